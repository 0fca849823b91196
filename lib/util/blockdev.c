/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Block device queries through sysfs and procfs. */
#include "lib/util/blockdev.h"

#include <dirent.h>
#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"

/* Uses the kernel's name for the device: links in /dev/block exist only where udev runs. */
int blockdev_path(unsigned int major, unsigned int minor, char *ret_path, size_t size)
{
	ferry_autofree char *text = NULL;
	char path[64];
	char *name;
	int r;

	snprintf(path, sizeof path, "/sys/dev/block/%u:%u/uevent", major, minor);
	r = io_read_file(path, 4096, &text, NULL);
	name = r == 0 ? strstr(text, "DEVNAME=") : NULL;
	if (!name)
		return -ENODEV;
	name += strlen("DEVNAME=");
	snprintf(ret_path, size, "/dev/%.*s", (int)strcspn(name, "\n"), name);
	return 0;
}

static int read_number(unsigned int major, unsigned int minor, const char *name, uint64_t *ret)
{
	ferry_autofree char *text = NULL;
	char path[96];
	int r;

	snprintf(path, sizeof path, "/sys/dev/block/%u:%u/%s", major, minor, name);
	r = io_read_file(path, 64, &text, NULL);
	if (r < 0)
		return r;
	return sscanf(text, "%" SCNu64, ret) == 1 ? 0 : -EINVAL;
}

int blockdev_sectors(unsigned int major, unsigned int minor, uint64_t *ret_sectors)
{
	return read_number(major, minor, "size", ret_sectors);
}

int blockdev_written(unsigned int major, unsigned int minor, uint64_t *ret_sectors)
{
	ferry_autofree char *text = NULL;
	uint64_t written, discarded;
	char path[64];
	int r;

	snprintf(path, sizeof path, "/sys/dev/block/%u:%u/stat", major, minor);
	r = io_read_file(path, 4096, &text, NULL);
	if (r < 0)
		return r;
	if (sscanf(text, "%*s %*s %*s %*s %*s %*s %" SCNu64 " %*s %*s %*s %*s %*s %*s %" SCNu64,
		   &written, &discarded) != 2)
		return -EINVAL;
	*ret_sectors = written + discarded;
	return 0;
}

unsigned int blockdev_block_size(unsigned int major, unsigned int minor)
{
	uint64_t bytes = 0;

	read_number(major, minor, "queue/logical_block_size", &bytes);
	return (unsigned int)bytes;
}

unsigned int blockdev_memory_alignment(unsigned int major, unsigned int minor)
{
	uint64_t mask = 0;

	return read_number(major, minor, "queue/dma_alignment", &mask) < 0 ? 0
									   : (unsigned int)mask + 1;
}

static bool find_stacked_device(unsigned int major, unsigned int minor, char *buf, size_t size)
{
	char path[64], name_path[320];
	ferry_autoclosedir DIR *dir = NULL;
	struct dirent *entry;

	snprintf(path, sizeof path, "/sys/dev/block/%u:%u/holders", major, minor);
	dir = opendir(path);
	while (dir && (entry = readdir(dir))) {
		ferry_autofree char *name = NULL;

		if (entry->d_name[0] == '.')
			continue;
		snprintf(name_path, sizeof name_path, "/sys/block/%s/dm/name", entry->d_name);
		if (io_read_file(name_path, 256, &name, NULL) == 0)
			snprintf(buf, size, "the device /dev/mapper/%.*s", (int)strcspn(name, "\n"),
				 name);
		else
			snprintf(buf, size, "the device /dev/%s", entry->d_name);
		return true;
	}
	return false;
}

static bool find_mount(dev_t dev, char *buf, size_t size)
{
	ferry_autofclose FILE *mountinfo = fopen("/proc/self/mountinfo", "re");
	unsigned int major, minor;
	char line[4096], mount_point[1024];

	while (mountinfo && fgets(line, sizeof line, mountinfo)) {
		if (sscanf(line, "%*d %*d %u:%u %*s %1023s", &major, &minor, mount_point) == 3 &&
		    makedev(major, minor) == dev) {
			snprintf(buf, size, "the mount %s", mount_point);
			return true;
		}
	}
	return false;
}

static bool process_has_open(const char *pid, dev_t dev)
{
	char path[288];
	ferry_autoclosedir DIR *dir = NULL;
	struct dirent *entry;
	struct stat st;

	snprintf(path, sizeof path, "/proc/%s/fd", pid);
	dir = opendir(path);
	while (dir && (entry = readdir(dir)))
		if (entry->d_name[0] != '.' && fstatat(dirfd(dir), entry->d_name, &st, 0) == 0 &&
		    S_ISBLK(st.st_mode) && st.st_rdev == dev)
			return true;
	return false;
}

static bool find_process(dev_t dev, char *buf, size_t size)
{
	ferry_autoclosedir DIR *dir = opendir("/proc");
	struct dirent *entry;

	while (dir && (entry = readdir(dir))) {
		ferry_autofree char *comm = NULL;
		char path[288];

		if (!g_ascii_isdigit(entry->d_name[0]) || !process_has_open(entry->d_name, dev))
			continue;
		snprintf(path, sizeof path, "/proc/%s/comm", entry->d_name);
		if (io_read_file(path, 64, &comm, NULL) < 0)
			continue;
		snprintf(buf, size, "process %s (%.*s)", entry->d_name, (int)strcspn(comm, "\n"),
			 comm);
		return true;
	}
	return false;
}

bool blockdev_holder(unsigned int major, unsigned int minor, char *buf, size_t size)
{
	dev_t dev = makedev(major, minor);

	if (find_stacked_device(major, minor, buf, size) || find_mount(dev, buf, size) ||
	    find_process(dev, buf, size))
		return true;
	snprintf(buf, size, "an unknown holder");
	return false;
}
