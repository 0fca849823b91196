/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The DRBD devices below a mounted file system, for an owner record. Source: sysfs(5). */
#include "lib/owner/by_mount.h"

#include <errno.h>
#include <linux/major.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "lib/drbd/drbd.h"
#include "lib/owner/by_disk.h"
#include "lib/util/cleanup.h"

/*
 * File systems whose block devices cannot be determined. Any FUSE file system may keep its data in
 * local files, except those listed.
 */
#define OPAQUE_PATTERN \
	"^(zfs|btrfs|bcachefs|overlay|fuse|fuse\\.(?!(glusterfs|ceph-fuse|sshfs|lxcfs)$).*)$"

/* Returns the number of the block device DIR in sysfs, or after an error 0, which no device has. */
static dev_t read_device_number(const char *dir)
{
	g_autofree char *file = g_build_filename(dir, "dev", NULL), *text = NULL;
	unsigned int high, low;

	if (!g_file_get_contents(file, &text, NULL, NULL) ||
	    sscanf(text, "%u:%u", &high, &low) != 2)
		return 0;
	return makedev(high, low);
}

/* The devices below the whole disk DIR in sysfs, or NULL if unknown. The caller frees them. */
static char **list_slaves(const char *dir)
{
	g_autofree char *below = g_build_filename(dir, "slaves", NULL);
	g_autoptr(GDir) listing = g_dir_open(below, 0, NULL);
	g_autoptr(GPtrArray) paths = g_ptr_array_new_with_free_func(g_free);
	const char *name;

	if (!listing)
		return NULL;
	for (errno = 0; (name = g_dir_read_name(listing)); errno = 0)
		g_ptr_array_add(paths, g_build_filename(below, name, NULL));
	if (errno != 0)
		return NULL;
	g_ptr_array_add(paths, NULL);
	return g_strdupv((char **)paths->pdata);
}

/* Add the DRBD devices that the block device DEV is or stands on, as with LVM or LUKS. */
static void add_drbd(dev_t dev, struct ferry_deadline deadline, GString *disks)
{
	g_autofree char *link = g_strdup_printf("/sys/dev/block/%u:%u", major(dev), minor(dev));
	ferry_autofree char *real = realpath(link, NULL);
	const char *dir = real ? real : link;
	g_autofree char *name = g_path_get_basename(dir);
	g_autofree char *partition = g_build_filename(dir, "partition", NULL);
	g_autofree char *source = NULL;
	char resource[NAME_SIZE];

	if (major(dev) == DRBD_BLOCK_MAJOR) {
		/* Another host may have another minor number. */
		if (drbd_resource_of((int)minor(dev), deadline, resource, sizeof resource, NULL) ==
		    0)
			source = g_strconcat(OWNER_DRBD_BY_RES, resource, NULL);
		else
			source = g_strdup_printf("/dev/drbd%u", minor(dev));
		owner_add_disk(disks, "", "", source);
	} else if (major(dev) == LOOP_MAJOR || g_str_has_prefix(name, "zd")) {
		/* A loop device or a ZFS volume has no slaves that would show what it is on. */
		owner_add_disk(disks, "", "", OWNER_UNKNOWN_DISK);
	} else if (access(partition, F_OK) == 0) {
		g_autofree char *whole = g_path_get_dirname(dir);

		add_drbd(read_device_number(whole), deadline, disks);
	} else {
		g_auto(GStrv) slaves = list_slaves(dir);

		if (!slaves)
			owner_add_disk(disks, "", "", OWNER_UNKNOWN_DISK);
		for (size_t i = 0; slaves && slaves[i]; i++)
			add_drbd(read_device_number(slaves[i]), deadline, disks);
	}
}

void owner_add_mount(GString *disks, const struct mount_info *mount, struct ferry_deadline deadline)
{
	const char *source = mount->source;
	struct stat st;

	if (g_regex_match_simple(OPAQUE_PATTERN, mount->type, G_REGEX_RAW, 0))
		owner_add_disk(disks, "", "", OWNER_UNKNOWN_DISK);
	else if (major(mount->dev) != 0) /* its source may have been renamed since */
		add_drbd(mount->dev, deadline, disks);
	else if (source[0] == '/' && stat(source, &st) == 0 && S_ISBLK(st.st_mode))
		add_drbd(st.st_rdev, deadline, disks);
}
