/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes new DRBD metadata, whatever the device had before. */
#include "lib/admin/replica/metadata.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <linux/fs.h>
#include <sys/ioctl.h>

#include "lib/drbd/drbd.h"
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
	g_autofree char *hint = g_strdup_printf("/var/lib/drbd/drbd-minor-%d.lkbd", minor);
	g_autofree char *device = g_strdup_printf("%d", minor);
	g_autofree char *peers = g_strdup_printf("%d", slots);
	const bool drbd9 = drbd_module_major() >= 9;
	int r = file_error(hint, io_remove_file(hint), err);

	if (r == 0)
		r = wipe_ends(path, err);
	if (r < 0)
		return r;
	/* drbdadm would need the configuration file, and may report the new device to LINBIT. */
	return RUN(deadline, NULL, err, "drbdmeta", "--force", device, drbd9 ? "v09" : "v08", path,
		   external ? "flex-external" : "internal", "create-md", drbd9 ? peers : NULL);
}
