/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Replaces one table by another, with the flushes that must come before and the checks that must
 * follow. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "lib/gate/device_priv.h"
#include "lib/util/blockdev.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

struct swap {
	const struct gate_device *g;
	const struct gate_info *before;
	enum gate_goal goal;
};

static int sync_path(const char *path, struct ferry_error *err)
{
	ferry_autoclose int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0 || fsync(fd) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno,
				 "cannot flush %s: %s; what the guest wrote last may not be on the "
				 "disk",
				 path, strerror(errno));
	return 0;
}

/* Path of the device below. */
static int below_path(const struct gate_info *l, char *ret_path, size_t size,
		      struct ferry_error *err)
{
	int r = blockdev_path(l->major, l->minor, ret_path, size);

	return r < 0 ? error_set(err, OCF_ERR_GENERIC, ENODEV,
				 "/sys/dev/block/%u:%u/uevent does not name the device below the "
				 "gate",
				 l->major, l->minor)
		     : 0;
}

/* Skip fsync(2) on a suspended gate, where it would block: what waits in there was never
 * acknowledged. */
static int sync_before_close(const struct swap *s, struct ferry_error *err)
{
	char path[64 + sizeof s->g->name];
	int r = 0;

	if (!s->before->suspended) {
		snprintf(path, sizeof path, "/dev/mapper/%s", s->g->name);
		r = sync_path(path, err);
	}
	if (r == 0)
		r = below_path(s->before, path, sizeof path, err);
	return r == 0 ? sync_path(path, err) : r;
}

/* Without this, pages that were read through the `error` table might be served later. */
static int drop_caches(const struct gate_device *gate, struct ferry_error *err)
{
	char path[64 + sizeof gate->name];
	ferry_autoclose int fd = -1;

	snprintf(path, sizeof path, "/dev/mapper/%s", gate->name);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || ioctl(fd, BLKFLSBUF, 0) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno, "cannot drop the caches of %s: %s",
				 path, strerror(errno));
	return 0;
}

/* Runs in a child: each of these can wait for I/O that DRBD has frozen. */
static int swap_tables(void *arg, void *reply, struct ferry_error *err)
{
	const struct swap *s = arg;
	const char *name = s->g->name;
	int r = 0;

	(void)reply;
	if (s->goal != GATE_WANT_OPEN && s->before->major != 0)
		r = sync_before_close(s, err);
	if (r == 0 && !s->before->suspended && s->before->sectors > 0)
		r = dm_change(DM_DEVICE_SUSPEND, name, NULL, NULL, err);
	if (r == 0)
		r = dm_change(DM_DEVICE_RESUME, name, NULL, NULL, err);
	if (r == 0 && s->goal == GATE_WANT_OPEN)
		r = drop_caches(s->g, err);
	return r;
}

int dm_load(const struct gate_device *gate, const struct dm_table *table, struct ferry_error *err)
{
	int r = dm_change(DM_DEVICE_RELOAD, gate->name, NULL, table, err);

	if (r == 0)
		trace_event("gate-loaded", "%s: %s %s, %" PRIu64 " sectors", gate->name,
			    table->target, table->params, table->sectors);
	return r;
}

int dm_load_error(const struct gate_device *gate, uint64_t sectors, struct ferry_error *err)
{
	const struct dm_table table = { "error", "", sectors };

	return dm_load(gate, &table, err);
}

/* Clean up after a failed swap. ERR already has the cause; this only adds what state is left. */
static void recover(const struct gate_device *gate, struct ferry_deadline deadline,
		    struct ferry_error *err)
{
	struct gate_info l;
	struct swap s = { gate, &l, GATE_WANT_CLOSED };

	if (deadline_passed(deadline)) {
		error_context(err, "%s may be left suspended: a repetition goes on from there",
			      gate->name);
		return;
	}
	if (gate_get_info(gate, &l, NULL) < 0 || l.state == GATE_FOREIGN || l.sectors == 0)
		return;
	/* Not suspended: the old table is still live, and only the new one must be dropped. */
	if (!l.suspended) {
		if (l.loaded)
			dm_change(DM_DEVICE_CLEAR, gate->name, NULL, NULL, NULL);
		return;
	}
	/* Suspended: replace the old table, whatever it is, by an error table. Without a flush,
	 * which is impossible through a suspended device. */
	l.major = 0;
	if (dm_load_error(gate, l.sectors, NULL) < 0 ||
	    bounded("resuming it closed", swap_tables, &s, NULL, 0, deadline, NULL) < 0)
		error_context(err, "%s is left suspended", gate->name);
	else
		error_context(err, "%s was closed again", gate->name);
}

int dm_swap(const struct gate_device *gate, const struct gate_info *before, enum gate_goal goal,
	    struct ferry_deadline deadline, struct ferry_error *err)
{
	struct swap s = { gate, before, goal };
	char what[64 + sizeof gate->name];
	int r;

	snprintf(what, sizeof what, "%s the gate %s",
		 goal == GATE_WANT_OPEN ? "opening" : "closing", gate->name);
	r = bounded(what, swap_tables, &s, NULL, 0, deadline, err);
	if (r < 0) {
		recover(gate, deadline, err);
		return r;
	}
	trace_event("gate-swapped", "%s", gate->name);
	return 0;
}

/* The kernel lists who holds a block device in its directory of holders. */
int dm_verify_released(const struct gate_device *gate, const struct gate_info *before,
		       struct ferry_error *err)
{
	char path[96];

	if (before->major == 0)
		return 0;
	snprintf(path, sizeof path, "/sys/dev/block/%u:%u/holders/dm-%u", before->major,
		 before->minor, before->own_minor);
	if (access(path, F_OK) == 0)
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "%s is closed, but the kernel still lists it as a "
				 "holder of the device %u:%u",
				 gate->name, before->major, before->minor);
	return 0;
}
