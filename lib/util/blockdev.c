/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Block device queries through sysfs and procfs. */
#include "lib/util/blockdev.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/mountinfo.h"
#include "lib/util/proc.h"
#include "lib/util/run.h"

/* From OpenZFS, include/sys/fs/zfs.h */
#define ZVOL_NAME_SIZE 256
#define BLKZNAME _IOR(0x12, 125, char[ZVOL_NAME_SIZE])

#define PARTITION_AT ", partition at sector "
#define ZFS_TIMEOUT_MS 60000

static int read_sysfs(unsigned int major, unsigned int minor, const char *name, char **ret_text)
{
	g_autofree char *path = g_strdup_printf("/sys/dev/block/%u:%u/%s", major, minor, name);

	return io_read_file(path, 4096, ret_text, NULL);
}

/* Uses the kernel's name for the device: links in /dev/block exist only where udev runs. */
int blockdev_path(unsigned int major, unsigned int minor, char *ret_path, size_t size)
{
	ferry_autofree char *text = io_try_read(4096, "/sys/dev/block/%u:%u/uevent", major, minor);
	const char *name = text ? strstr(text, "DEVNAME=") : NULL;

	if (!name)
		return -ENODEV;
	name += strlen("DEVNAME=");
	snprintf(ret_path, size, "/dev/%.*s", (int)strcspn(name, "\n"), name);
	return 0;
}

static int read_number(unsigned int major, unsigned int minor, const char *name, uint64_t *ret)
{
	ferry_autofree char *text = NULL;
	int r = read_sysfs(major, minor, name, &text);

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
	int r = read_sysfs(major, minor, "stat", &text);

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
	g_autofree char *path = g_strdup_printf("/sys/dev/block/%u:%u/holders", major, minor);
	g_autoptr(GDir) dir = g_dir_open(path, 0, NULL);
	const char *holder = dir ? g_dir_read_name(dir) : NULL;
	g_autofree char *name = NULL;

	if (!holder)
		return false;
	name = io_try_read(256, "/sys/block/%s/dm/name", holder);
	if (name)
		snprintf(buf, size, "the device /dev/mapper/%s", g_strchomp(name));
	else
		snprintf(buf, size, "the device /dev/%s", holder);
	return true;
}

static bool find_mount(dev_t dev, char *buf, size_t size)
{
	g_autoptr(GPtrArray) mounts = mountinfo_read(MOUNTINFO_SELF, NULL);

	for (unsigned int i = 0; mounts && i < mounts->len; i++) {
		const struct mount_info *mount = mounts->pdata[i];

		if (mount->dev == dev) {
			snprintf(buf, size, "the mount %s", mount->dir);
			return true;
		}
	}
	return false;
}

static bool find_process(dev_t dev, char *buf, size_t size)
{
	const struct stat device = { .st_mode = S_IFBLK, .st_rdev = dev };
	ferry_autoclosedir DIR *dir = opendir("/proc");
	struct dirent *entry;

	while (dir && (entry = readdir(dir))) {
		const pid_t pid = (pid_t)g_ascii_strtoll(entry->d_name, NULL, 10);
		ferry_autofree char *comm = NULL;

		if (pid <= 0 || !proc_has_open(pid, &device))
			continue;
		comm = io_try_read(64, "/proc/%s/comm", entry->d_name);
		if (!comm)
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

/* The first of FILES in DIR that is not empty, or NULL. The caller frees the result. */
static char *read_attribute(const char *dir, const char *const files[])
{
	for (; *files; files++) {
		g_autofree char *path = g_build_filename(dir, *files, NULL), *text = NULL;

		if (g_file_get_contents(path, &text, NULL, NULL) && g_strchomp(text)[0])
			return take_ptr(text);
	}
	return NULL;
}

static int get_zvol_guid(const char *path, char **ret_guid)
{
	char name[ZVOL_NAME_SIZE];
	ferry_autoclose int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0 || ioctl(fd, BLKZNAME, name) < 0)
		return -errno;
	return RUN(deadline_in(ZFS_TIMEOUT_MS), ret_guid, NULL, "zfs", "get", "-Hpo", "value",
		   "guid", name);
}

/*
 * Identify the disk PATH, whose directory in sysfs is DIR. Device numbers can change with a boot,
 * so a disk without a UUID or a serial number is identified by its place on the bus.
 */
static int get_disk_id(const char *path, const char *dir, char **ret_id)
{
	static const char *const uuids[] = { "dm/uuid", "md/uuid",	  "wwid", "device/wwid",
					     "../wwid", "../device/wwid", NULL };
	static const char *const names[] = { "serial", "../serial", "../md/uuid", "dm/name", NULL };
	static const char *const loops[] = { "loop/backing_file", "../loop/backing_file", NULL };
	g_autofree char *id = read_attribute(dir, uuids), *file = read_attribute(dir, loops);
	g_autofree char *place = g_file_read_link(dir, NULL), *text = NULL;
	int r = 0;

	if (id) {
		*ret_id = g_strescape(id, NULL);
		return 0;
	}
	if (file)
		r = blockdev_get_id(file, &id);
	else if (place && strstr(place, "/block/zd"))
		r = get_zvol_guid(path, &id);
	else
		id = read_attribute(dir, names);
	if (r < 0 || !place)
		return -ENODEV; /* never -ENOENT: the disk is there */
	if (!id) {
		/* Drop the rest of the path, which is numbered in the order of probing. */
		g_auto(GStrv) parts =
			g_regex_split_simple("/(block/|(virtio|ata|host|usb)\\d)", place, 0, 0);

		id = g_strdup(parts[0]);
	}
	text = g_strescape(g_strchomp(id), NULL);
	*ret_id = g_strconcat("device ", text, NULL);
	return 0;
}

static int get_device_id(const char *path, const struct statx *st, char **ret_id)
{
	static const char *const starts[] = { "start", NULL };
	g_autofree char *dir =
		g_strdup_printf("/sys/dev/block/%u:%u", st->stx_rdev_major, st->stx_rdev_minor);
	g_autofree char *start = read_attribute(dir, starts), *disk = NULL;
	const int r = get_disk_id(path, dir, &disk);

	if (r < 0)
		return r;
	*ret_id = start ? g_strconcat(disk, PARTITION_AT, start, NULL) : take_ptr(disk);
	return 0;
}

static bool is_partition_of(const char *id, const char *disk)
{
	return g_str_has_prefix(id, disk) && g_str_has_prefix(id + strlen(disk), PARTITION_AT);
}

bool blockdev_ids_overlap(const char *a, const char *b)
{
	return strcmp(a, b) == 0 || is_partition_of(a, b) || is_partition_of(b, a);
}

int blockdev_get_id(const char *path, char **ret_id)
{
	struct statx st;

	if (statx(AT_FDCWD, path, 0, STATX_TYPE | STATX_INO | STATX_BTIME, &st) < 0)
		return -errno;
	if (!(st.stx_mask & STATX_BTIME))
		st.stx_btime = (struct statx_timestamp){ 0 };
	if (S_ISBLK(st.stx_mode))
		return get_device_id(path, &st, ret_id);
	*ret_id = g_strdup_printf("inode %llu, created %lld.%09u", (unsigned long long)st.stx_ino,
				  (long long)st.stx_btime.tv_sec, st.stx_btime.tv_nsec);
	return 0;
}
