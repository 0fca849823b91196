/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds a failed backing device that nothing accesses, as under a stopped guest.
 *
 * DRBD notices a failure only with its next request. Until then it calls the replica UpToDate, and
 * keeps the device open. A worker reads the device, because a failed disk may never answer.
 */
#include <errno.h>
#include <fcntl.h>
#include <glib.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd/superblock.h"
#include "lib/drbd_agent/actions_priv.h"
#include "lib/gate/device.h"
#include "lib/gate/exclusion.h"
#include "lib/util/detach.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"

#define INTERVAL_S 60
#define STEP_TIMEOUT_MS 30000

/* Locked by the worker. Its mtime says when the last one began. */
static const struct statefile reading_file = { STATEFILE_LOCK, ".reading", name_valid };

struct check {
	const struct drbd_agent_opts *opts;
	const struct drbd_state *state;
};

/*
 * Whether the device PATH fails to read its last block. That usually has DRBD's superblock, so it
 * is no hole of a thin volume, and a bad sector among the guest's data does not count.
 */
static bool is_unreadable(const char *path)
{
	ferry_autoclose int fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
	const off_t end = fd < 0 ? -errno : lseek(fd, 0, SEEK_END);
	struct drbd_superblock block;
	const off_t size = sizeof block;

	if (end < size)
		return end == -ENXIO; /* as for a SCSI disk that is offline */
	/*
	 * Source: blk_errors in Linux's block/blk-core.c. EILSEQ is left out, because dm-integrity
	 * returns it for a block that has never been written.
	 */
	switch (-io_pread_all(fd, &block, sizeof block, end / size * size - size)) {
	case EIO:
	case ENODATA:
	case ENODEV:
	case ENOLINK:
	case EREMOTEIO:
	case ETIMEDOUT:
		return true;
	default:
		return false;
	}
}

static bool has_failed_device(int minor)
{
	g_autofree char *below = g_strdup_printf("/sys/block/drbd%d/slaves", minor);
	g_autoptr(GDir) devices = g_dir_open(below, 0, NULL);
	const char *name;

	while (devices && (name = g_dir_read_name(devices))) {
		/* sysfs writes the slash of a name such as cciss/c0d0 as "!". */
		g_autofree char *path = g_strdelimit(g_strconcat("/dev/", name, NULL), "!", '/');

		if (is_unreadable(path))
			return true;
	}
	return false;
}

/*
 * A forced detach would panic the kernel if a request in flight then succeeded. An orderly one
 * waits for those, and with DRBD 8.4 blocks the fence-peer handler meanwhile. So the gates are
 * drained first.
 */
static int detach_failed(const char *resource, int minor, struct ferry_error *err)
{
	volumes_autounlock int lock = volumes_lock(resource, deadline_in(STEP_TIMEOUT_MS), err);
	struct drbd_state state;
	char holder[200];
	int r;

	if (lock < 0)
		return lock;
	r = drbd_get_state(resource, deadline_in(STEP_TIMEOUT_MS), &state, err);
	if (r < 0 || !drbd_has_second_replica(&state))
		return r;
	/* What bypasses the gate cannot be drained, and will meet the failure by itself. */
	if (gate_resource_state(resource) != GATE_OPEN && state.role == DRBD_PRIMARY &&
	    drbd_find_holder(&state, holder, sizeof holder))
		return 0;
	log_error("%s: the backing device of drbd%d cannot be read; detaching it", resource, minor);
	trace_event("disk-unreadable", "%s", resource);
	r = volumes_drain(resource, deadline_in(STEP_TIMEOUT_MS), err);
	if (r == 0)
		r = drbd_detach(minor, deadline_in(STEP_TIMEOUT_MS), err);
	call_or_warn(volumes_resume, resource);
	return r;
}

static int worker_main(void *arg, struct detached *self, struct ferry_error *err)
{
	const struct check *check = arg;
	const char *resource = check->opts->resource;
	ferry_autoclose int lock =
		statefile_lock(&reading_file, resource, LOCK_EX, deadline_in(0), err);
	int r;

	if (lock < 0)
		return lock == -EWOULDBLOCK ? 0 : lock;
	statefile_renew(&reading_file, resource);
	r = check->opts->daemonize(err);
	if (r < 0)
		return r;
	detach_succeed(self);
	/* The second read keeps an error that has passed from costing a replica. */
	drbd_for_each_volume (volume, check->state)
		if (has_failed_device(volume->minor) && has_failed_device(volume->minor))
			return call_or_warn(detach_failed, resource, volume->minor);
	return 0;
}

void drbd_agent_check_idle_disks(const struct drbd_agent_opts *opts, const struct drbd_state *state)
{
	struct check check = { opts, state };

	if (opts->daemonize && !drbd_is_tiebreaker(state) && drbd_has_second_replica(state) &&
	    !statefile_is_recent(&reading_file, opts->resource, INTERVAL_S))
		call_or_warn(detach_run, worker_main, &check);
}
