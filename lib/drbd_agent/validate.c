/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The host checks of ocf:ferry:drbd, shared by start and validate-all. */
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/drbd/upgrade.h"
#include "lib/drbd_agent/actions_priv.h"
#include "lib/gate/gate.h"
#include "lib/util/blockdev.h"
#include "lib/util/cleanup.h"
#include "lib/util/findings.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

static int check_gate_name(const char *resource, int volume, struct ferry_error *err)
{
	struct gate_device gate = { .volume = volume };
	struct gate_info info;
	int r = gate_device_name(resource, volume, gate.name, sizeof gate.name);

	if (r < 0)
		return error_set(err, OCF_ERR_CONFIGURED, -r,
				 "the name '%s' is too long for a gate device", resource);
	r = gate_get_info(&gate, &info, err);
	if (r < 0 || info.state != GATE_FOREIGN)
		return r;
	return error_fail(err, EEXIST, "/dev/mapper/%s: not a Ferry gate (%s); remove or rename it",
			  gate.name, info.reason);
}

/* Returns -EEXIST if another DRBD resource is known to use MINOR. */
static int check_minor(const struct drbd_agent_opts *opts, int minor, struct ferry_error *err)
{
	char owner[NAME_SIZE];
	uint64_t sectors;

	if (blockdev_sectors(DRBD_BLOCK_MAJOR, (unsigned int)minor, &sectors) < 0 ||
	    drbd_resource_of(minor, opts->deadline, owner, sizeof owner, NULL) < 0 ||
	    strcmp(owner, opts->resource) == 0)
		return 0;
	return error_set(err, OCF_ERR_INSTALLED, EEXIST,
			 "/dev/drbd%d belongs to DRBD resource %s; give %s another minor", minor,
			 owner, opts->resource);
}

static void check_backing_device(const struct drbd_agent_opts *opts, const char *disk, int volume,
				 bool check_metadata, struct findings *findings)
{
	ferry_autoclose int fd = open(disk, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	uint64_t bytes;
	int block_size;

	if (fd < 0 || ioctl(fd, BLKGETSIZE64, &bytes) < 0 ||
	    ioctl(fd, BLKSSZGET, &block_size) < 0) {
		int errnum = errno == ENOTTY ? ENOTBLK : errno;

		error_set(findings_next(findings), OCF_ERR_INSTALLED, errnum,
			  "disk '%s' of %s/%d: %s; activate it, or if it is "
			  "lost, " DRBD_FAILED_DISK_HINT,
			  disk, opts->resource, volume, strerror(errnum));
		return;
	}
	if (!opts->during_migration)
		gate_check_limits(disk, volume, bytes, (unsigned int)block_size,
				  findings_next(findings));
	if (check_metadata)
		drbd_files_check_metadata(opts->resource, volume, opts->deadline,
					  findings_next(findings));
}

/*
 * Check DRBD's handlers. Problems are ERRORS only when VALIDATING. A start just logs them, because
 * a cluster that is being upgraded must still be able to run its guests.
 */
static void check_handlers(const struct drbd_conf *conf, bool validating, struct findings *errors)
{
	struct findings warnings = FINDINGS_INIT, *findings = validating ? errors : &warnings;
	g_autofree char *program =
		g_strndup(conf->fence_peer, strcspn(conf->fence_peer, " \t;&|<>"));

	if (program[0] == '/' && access(program, X_OK) < 0)
		error_set(findings_next(findings), OCF_ERR_INSTALLED, ENOENT,
			  "DRBD resource %s: fence-peer handler %s is not installed; "
			  "use " FERRY_SBINDIR "/ferry-fence",
			  conf->resource, program);
	drbd_conf_handler_findings(conf, findings);
	/*
	 * This is only a warning: the monitor writes the same ban, unless a resync is very short.
	 */
	if (strstr(conf->fence_peer, "ferry-fence") && !strstr(conf->before_resync, "ferry-fence"))
		log_warning("DRBD resource %s: add the before-resync-source handler of "
			    "ferry-fence(8), or a partition during a resync can lose writes",
			    conf->resource);
	call_or_warn(findings_report, &warnings);
}

int drbd_agent_check_host(const struct drbd_agent_opts *opts, const struct drbd_conf *conf,
			  bool validating, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	/* The rules depend on the module's version. */
	drbd_load_module(opts->deadline, findings_next(&findings));
	drbd_conf_findings(conf, drbd_module_major() >= 9, &findings);
	check_handlers(conf, validating, &findings);
	for (unsigned int i = 0; i < conf->nvolumes; i++) {
		check_minor(opts, conf->minors[i], findings_next(&findings));
		if (conf->is_tiebreaker)
			continue;
		check_backing_device(opts, conf->disks[i], conf->volumes[i], validating, &findings);
		if (!opts->during_migration)
			check_gate_name(opts->resource, conf->volumes[i], findings_next(&findings));
	}
	if (drbd_address_missing(conf))
		log_warning("%s: this node lacks the address %s; no replication until it is added",
			    opts->resource, conf->address);
	return findings_report(&findings, err);
}

int drbd_agent_validate(const struct drbd_agent_opts *opts, int level, struct ferry_error *err)
{
	struct drbd_conf conf;
	int r;

	if (level < 10)
		return 0;
	r = drbd_files_read(opts->resource, opts->deadline, &conf, err);
	if (r == 0)
		r = drbd_agent_check_host(opts, &conf, true, err);
	if (r < 0)
		drbd_upgrade_explain(opts->resource, opts->deadline, err);
	return r;
}
