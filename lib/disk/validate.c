/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a start of the disk needs of this node. Start and validate share these checks. */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

#include "lib/disk/disk.h"
#include "lib/util/cleanup.h"
#include "lib/util/findings.h"
#include "lib/util/log.h"
#include "lib/util/blockdev.h"
#include "lib/gate/device.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/util/ocf.h"

static int check_gate_name(const char *resource, int volume, struct ferry_error *e)
{
	struct dm_gate g = { .volume = volume };
	struct dm_seen seen;
	int r = dm_gate_name(resource, volume, g.name, sizeof g.name);

	if (r < 0)
		return error_set(e, OCF_ERR_CONFIGURED, -r,
				 "the name '%s' is too long for a gate device", resource);
	r = dm_gate_look(&g, &seen, e);
	if (r < 0 || seen.state != GATE_FOREIGN)
		return r;
	return error_set(e, OCF_ERR_GENERIC, EEXIST,
			 "/dev/mapper/%s is not Ferry's (%s): remove or rename it", g.name,
			 seen.why);
}

static int check_minor(const struct disk_opts *o, int minor, struct ferry_error *e)
{
	char owner[NAME_SIZE];
	uint64_t sectors;

	if (blockdev_sectors(DRBD_BLOCK_MAJOR, (unsigned int)minor, &sectors) < 0 ||
	    drbd_resource_of(minor, o->deadline, owner, sizeof owner, NULL) < 0 ||
	    strcmp(owner, o->resource) == 0)
		return 0;
	return error_set(e, OCF_ERR_INSTALLED, EEXIST,
			 "/dev/drbd%d belongs to DRBD resource %s: "
			 "give %s another minor",
			 minor, owner, o->resource);
}

static void check_backing_device(const struct disk_opts *o, const char *disk, int volume,
				 bool metadata, struct findings *f)
{
	ferry_autoclose int fd = open(disk, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	uint64_t bytes;
	int block;

	if (fd < 0 || ioctl(fd, BLKGETSIZE64, &bytes) < 0 || ioctl(fd, BLKSSZGET, &block) < 0) {
		int err = errno == ENOTTY ? ENOTBLK : errno;

		error_set(findings_next(f), OCF_ERR_INSTALLED, err,
			  "disk '%s' of %s/%d: %s; create "
			  "or activate it",
			  disk, o->resource, volume, strerror(err));
		return;
	}
	if (!o->during_move)
		drbd_check_limits(disk, volume, bytes, (unsigned int)block, findings_next(f));
	if (metadata)
		drbd_files_check_metadata(o->resource, volume, o->deadline, findings_next(f));
}

/* A start only warns: a cluster that is being upgraded must still be able to run its guests. */
static void check_handlers(const struct drbd_conf *c, bool validating, struct findings *all)
{
	struct findings warnings = FINDINGS_INIT, *f = validating ? all : &warnings;
	struct ferry_error why = FERRY_ERROR_INIT;
	char program[sizeof c->fence_peer];

	snprintf(program, sizeof program, "%.*s", (int)strcspn(c->fence_peer, " \t;&|<>"),
		 c->fence_peer);
	if (program[0] == '/' && access(program, X_OK) < 0)
		error_set(findings_next(f), OCF_ERR_INSTALLED, ENOENT,
			  "DRBD resource %s: fence-peer handler %s is not installed; "
			  "use " FERRY_SBINDIR "/ferry-fence",
			  c->resource, program);
	drbd_conf_handler_findings(c, f);
	if (findings_report(&warnings, &why) < 0)
		log_warning("%s", why.text);
}

static int check_host(const struct disk_opts *o, const struct drbd_conf *c, bool validating,
		      struct ferry_error *e)
{
	struct findings f = FINDINGS_INIT;

	drbd_load_module(o->deadline, findings_next(&f)); /* the rules depend on its version */
	drbd_conf_findings(c, drbd_module_major() >= 9, &f);
	check_handlers(c, validating, &f);
	for (unsigned int i = 0; i < c->nvolumes; i++) {
		check_minor(o, c->minors[i], findings_next(&f));
		check_backing_device(o, c->disks[i], c->volumes[i], validating, &f);
		if (!o->during_move)
			check_gate_name(o->resource, c->volumes[i], findings_next(&f));
	}
	if (drbd_address_missing(c))
		log_warning("%s: this node lacks the address %s: no replication until it is there",
			    o->resource, c->address);
	return findings_report(&f, e);
}

int disk_check_host(const struct disk_opts *o, const struct drbd_conf *c, struct ferry_error *e)
{
	return check_host(o, c, false, e); /* attaching a disk checks its metadata */
}

int disk_validate(const struct disk_opts *o, int level, struct ferry_error *e)
{
	struct drbd_conf c;
	int r;

	if (level < 10)
		return 0;
	r = drbd_files_read(o->resource, o->deadline, &c, e);
	return r < 0 ? r : check_host(o, &c, true, e);
}
