/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes new DRBD metadata, whatever the device had before. */
#include "lib/admin/replica/metadata.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <linux/fs.h>
#include <sys/ioctl.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd/superblock.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/run.h"
#include "lib/util/units.h"

#define RELEASE_TIMEOUT_MS 10000
#define POLL_MS 200

/* Zero the last and then the first MiB of PATH, which must not be in use. */
static int wipe_ends(const char *path, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(RELEASE_TIMEOUT_MS);
	ferry_autoclose int fd = -1;
	uint64_t size = 0, range[2];

	/* A backing device can stay busy for a moment after "drbdsetup down" has returned. */
	do
		fd = open(path, O_WRONLY | O_EXCL | O_CLOEXEC);
	while (fd < 0 && errno == EBUSY && deadline_retry(deadline, POLL_MS));
	if (fd < 0 || ioctl(fd, BLKGETSIZE64, &size) < 0)
		return error_errno(err, errno, "%s", path);
	range[1] = MIN(size, MIB);
	range[0] = size - range[1];
	if (ioctl(fd, BLKZEROOUT, range) < 0 || fsync(fd) < 0)
		return error_errno(err, errno, "%s", path);
	range[0] = 0;
	if (ioctl(fd, BLKZEROOUT, range) < 0 || fsync(fd) < 0)
		return error_errno(err, errno, "%s", path);
	return 0;
}

/*
 * "create-md --force" would convert metadata of another version, or fetch it from where the device
 * used to end, and so keep its claim to have data. Hence the wipe, and the deletion of that hint.
 */
int replica_create_metadata(const char *path, bool external, int minor, int slots,
			    struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *device = g_strdup_printf("%d", minor);
	g_autofree char *peers = g_strdup_printf("%d", slots);
	const bool drbd9 = drbd_module_major() >= 9;
	int r = drbd_forget_metadata(minor, err);

	if (r == 0)
		r = wipe_ends(path, err);
	if (r < 0)
		return r;
	/* drbdadm would need the configuration file, and may report the new device to LINBIT. */
	return RUN(deadline, NULL, err, "drbdmeta", "--force", device, drbd9 ? "v09" : "v08", path,
		   external ? "flex-external" : "internal", "create-md", drbd9 ? peers : NULL);
}

int replica_read_layout(const char *path, struct replica_layout *ret_layout,
			struct ferry_error *err)
{
	ferry_autoclose int fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
	struct drbd_superblock block = { 0 };
	const off_t offset = drbd_superblock_read(fd, &block);

	if (offset < 0)
		return error_errno(err, (int)offset, "cannot read DRBD's metadata at the end of %s",
				   path);
	ret_layout->data_bytes = (uint64_t)MAX(offset + DRBD_SUPERBLOCK_BYTES -
						       (off_t)be32toh(block.own_sectors) * 512,
					       0);
	ret_layout->slots = be32toh(block.magic) == DRBD_MAGIC_9 ? be32toh(block.max_peers) : 1;
	return 0;
}

/* DRBD marks whatever lies beyond the size in its metadata as out of sync. */
static int write_size(const char *path, uint64_t bytes)
{
	ferry_autoclose int fd = open(path, O_RDWR | O_DIRECT | O_DSYNC | O_CLOEXEC);
	struct drbd_superblock block = { 0 };
	const off_t offset = drbd_superblock_read(fd, &block);

	if (offset < 0)
		return (int)offset;
	block.data_sectors = htobe64(bytes / 512);
	return io_pwrite_all(fd, &block, DRBD_SUPERBLOCK_BYTES, offset);
}

int replica_declare_zeroed(const char *path, int minor, uint64_t bytes, const char *generation,
			   struct ferry_deadline deadline, struct ferry_error *err)
{
	const bool drbd9 = drbd_module_major() >= 9;
	g_autofree char *device = g_strdup_printf("%d", minor);
	/* The flags are Consistent and UpToDate. To attach so, 8.4 also needs an Outdated peer. */
	g_autofree char *state =
		g_strconcat(generation, ":0:0:0:1:1", drbd9 ? "" : ":0:0:0:1", NULL);
	const int r = RUN(deadline, NULL, err, "drbdmeta", "--force", device, drbd9 ? "v09" : "v08",
			  path, "internal", "set-gi", state, drbd9 ? "--node-id=0" : NULL);

	if (r < 0)
		return r;
	return file_error(path, write_size(path, bytes), err);
}
