/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Changing a gate's state: the device-mapper operations that gate_next() selects. */
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>

#include "lib/gate/device.h"
#include "lib/gate/devmapper.h"
#include "lib/gate/empty_loop.h"
#include "lib/util/blockdev.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"

/* No transition needs more than six operations, unless another process interferes. */
#define OPERATIONS_MAX 10

struct swap_args {
	const struct gate_device *gate;
	const struct gate_info *old;
	enum gate_goal goal;
};

static int flush_device(const char *path, struct ferry_error *err)
{
	ferry_autoclose int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0 || fsync(fd) < 0)
		return error_fail(err, errno,
				  "cannot flush %s: %s; the guest's last writes may not be on disk",
				  path, strerror(errno));
	return 0;
}

/* Flush the gate at PATH, which passes that on to its DRBD device. */
static int flush_open_gate(const char *path, const struct gate_info *info, struct ferry_error *err)
{
	char lower[NAME_SIZE];

	if (!info->suspended)
		return flush_device(path, err);
	/* fsync() would block on a suspended gate. Its queued writes were never acknowledged. */
	if (blockdev_path(info->major, info->minor, lower, sizeof lower) < 0)
		return error_fail(err, ENODEV, "%s: no device name in /sys/dev/block/%u:%u/uevent",
				  path, info->major, info->minor);
	return flush_device(lower, err);
}

/*
 * A flush fails if DRBD has lost its last usable disk. A guest that has the gate open must then not
 * go on as if its writes were safe. Without one, nothing is gained by keeping the gate open, and a
 * failed stop would get the node fenced, with all of its other guests.
 */
static int flush_before_closing(const char *path, const struct gate_info *info,
				struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	const int r = flush_open_gate(path, info, &cause);

	if (r == 0)
		return 0;
	if (r != -EIO || info->open_count > 0)
		return error_copy_as(err, -r, &cause);
	log_warning("%s", cause.text);
	return 0;
}

/* Pages that were cached before the gate opened may be stale. */
static int drop_caches(const char *path, struct ferry_error *err)
{
	ferry_autoclose int fd = open(path, O_RDONLY | O_CLOEXEC);

	if (fd < 0 || ioctl(fd, BLKFLSBUF, 0) < 0)
		return error_errno(err, errno, "cannot drop the caches of %s", path);
	return 0;
}

/*
 * Flush a gate that is being closed, and activate its new table. This runs under bounded(), because
 * every call can block on I/O that DRBD has frozen.
 */
static int swap_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct swap_args *args = arg;
	const char *name = args->gate->name;
	ferry_autofree char *path = g_strconcat("/dev/mapper/", name, NULL);
	int r;

	if (args->goal != GATE_WANT_OPEN && args->old->major != 0) {
		r = flush_before_closing(path, args->old, err);
		if (r < 0)
			return r;
	}
	if (args->old->sectors > 0)
		r = devmapper_swap(name, err);
	else
		r = devmapper_resume(name, err);
	if (r < 0)
		return r;
	if (args->goal == GATE_WANT_OPEN)
		return drop_caches(path, err);
	return 0;
}

static int load_table(const struct gate_device *gate, const struct devmapper_table *table,
		      struct ferry_error *err)
{
	int r = devmapper_load(gate->name, table, err);

	if (r < 0)
		return r;
	trace_event("gate-loaded", "%s: %s %s, %" PRIu64 " sectors", gate->name, table->target,
		    table->params, table->sectors);
	return 0;
}

/*
 * Build a table that fails all I/O. The caller keeps *RET_LOOP, a descriptor or -1, open until the
 * kernel has the table.
 */
static int make_closed_table(const struct gate_device *gate, struct devmapper_table *ret_table,
			     int *ret_loop, struct ferry_error *err)
{
	dev_t dev = 0;
	int r;

	*ret_table = (struct devmapper_table){ "error", "", gate->sectors };
	*ret_loop = -1;
	if (gate->block_size <= 512)
		return 0;
	r = empty_loop_create(gate->block_size, &dev, err);
	if (r < 0)
		return error_wrap(err, r, "%s, with blocks of %u bytes", gate->name,
				  gate->block_size);
	*ret_loop = r;
	if (gate->alignment > 512) {
		g_strlcpy(ret_table->target, "crypt", sizeof ret_table->target);
		snprintf(ret_table->params, sizeof ret_table->params,
			 GATE_NO_CIPHER " %u:%u 0 1 sector_size:%u", major(dev), minor(dev),
			 gate->block_size);
	} else {
		g_strlcpy(ret_table->target, "linear", sizeof ret_table->target);
		snprintf(ret_table->params, sizeof ret_table->params, "%u:%u 0", major(dev),
			 minor(dev));
	}
	return 0;
}

static int load_closed_table(const struct gate_device *gate, struct ferry_error *err)
{
	struct devmapper_table table;
	ferry_autoclose int loop = -1;
	int r = make_closed_table(gate, &table, &loop, err);

	if (r < 0)
		return r;
	return load_table(gate, &table, err);
}

/* Load a closed table with the size and the limits that QEMU has seen. */
static int load_closed_like_live(const struct gate_device *gate, const struct gate_info *info,
				 struct ferry_error *err)
{
	const struct devmapper_table error_table = { "error", "", info->sectors };
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct gate_device live = *gate;

	live.sectors = info->sectors;
	live.block_size = blockdev_block_size(info->own_major, info->own_minor);
	if (live.block_size > 512) {
		live.alignment = blockdev_memory_alignment(info->own_major, info->own_minor);
		if (load_closed_table(&live, &cause) == 0)
			return 0;
		/* A failure would get the node fenced. gate_resize() corrects the limits later. */
		log_warning("%s", cause.text);
	}
	return load_table(gate, &error_table, err);
}

/*
 * After a failed swap, drop the new table, or close the gate if it was left suspended. ERR already
 * has the cause; this adds the state in which the gate is left.
 */
static void recover_failed_swap(const struct gate_device *gate, struct ferry_deadline deadline,
				struct ferry_error *err)
{
	struct gate_info info;
	struct swap_args args = { gate, &info, GATE_WANT_CLOSED };

	if (deadline_passed(deadline)) {
		error_context(err, "%s may be left suspended until the next attempt", gate->name);
		return;
	}
	if (gate_get_info(gate, &info, NULL) < 0 || info.state == GATE_FOREIGN || info.sectors == 0)
		return;

	/* The old table is still in service. */
	if (!info.suspended) {
		if (info.loaded)
			devmapper_clear(gate->name, NULL);
		return;
	}

	info.major = 0; /* skips the flush, which cannot pass a suspended device */
	if (load_closed_like_live(gate, &info, NULL) < 0 ||
	    bounded("closing the gate", swap_in_child, &args, NULL, 0, deadline, NULL) < 0)
		error_context(err, "%s is left suspended", gate->name);
	else
		error_context(err, "%s was closed again", gate->name);
}

/*
 * Activate the inactive table, or just resume if there is none. OLD is the gate's state from before
 * that table was loaded.
 */
static int swap_tables(const struct gate_device *gate, const struct gate_info *old,
		       enum gate_goal goal, struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *verb = goal == GATE_WANT_OPEN ? "opening" : "closing";
	ferry_autofree char *what = g_strdup_printf("%s the gate %s", verb, gate->name);
	struct swap_args args = { gate, old, goal };
	int r = bounded(what, swap_in_child, &args, NULL, 0, deadline, err);

	if (r < 0) {
		recover_failed_swap(gate, deadline, err);
		return r;
	}
	trace_event("gate-swapped", "%s", gate->name);
	return 0;
}

static int verify_released(const struct gate_device *gate, const struct gate_info *old,
			   struct ferry_error *err)
{
	char path[96];

	if (old->major == 0)
		return 0;
	snprintf(path, sizeof path, "/sys/dev/block/%u:%u/holders/dm-%u", old->major, old->minor,
		 old->own_minor);
	if (access(path, F_OK) == 0)
		return error_fail(err, EBUSY, "%s: closed, but still holds device %u:%u",
				  gate->name, old->major, old->minor);
	return 0;
}

static int switch_to_linear(const struct gate_device *gate, const struct gate_info *info,
			    struct ferry_deadline deadline, struct ferry_error *err)
{
	struct devmapper_table table = { "linear", "", gate->sectors };
	int r;

	snprintf(table.params, sizeof table.params, "%u:%u 0", gate->major, gate->minor);
	r = load_table(gate, &table, err);
	if (r < 0)
		return r;
	return swap_tables(gate, info, GATE_WANT_OPEN, deadline, err);
}

static int switch_to_closed(const struct gate_device *gate, const struct gate_info *info,
			    struct ferry_deadline deadline, struct ferry_error *err)
{
	int r;

	if (info->major != 0)
		r = load_closed_like_live(gate, info, err);
	else
		r = load_closed_table(gate, err);
	if (r < 0)
		return r;
	r = swap_tables(gate, info, GATE_WANT_CLOSED, deadline, err);
	if (r < 0)
		return r;
	return verify_released(gate, info, err);
}

/* Check that the DRBD device is large enough. The kernel would accept a table that exceeds it. */
static int check_lower_device(const struct gate_device *gate, struct ferry_error *err)
{
	uint64_t sectors = 0;
	int r;

	if (gate->major == 0 || gate->sectors == 0)
		return error_fail(err, EINVAL, "%s: cannot open without a device and a size",
				  gate->name);
	r = blockdev_sectors(gate->major, gate->minor, &sectors);
	if (r < 0)
		return error_errno(err, -r, "%s: cannot read the size of device %u:%u", gate->name,
				   gate->major, gate->minor);
	if (sectors < gate->sectors)
		return error_fail(err, EINVAL,
				  "%s: device %u:%u has only %" PRIu64 " of %" PRIu64 " sectors",
				  gate->name, gate->major, gate->minor, sectors, gate->sectors);
	return 0;
}

/*
 * Check that the live table has GATE's size. Call this before replacing the table, which is the
 * only record of the size that QEMU has seen. -ERANGE means that gate_resize() can correct it.
 */
static int check_size(const struct gate_device *gate, const struct gate_info *info,
		      struct ferry_error *err)
{
	if (info->sectors == gate->sectors)
		return 0;
	if (info->sectors < gate->sectors && (info->major != 0 || info->open_count == 0))
		return error_fail(err, ERANGE,
				  "%s: the volume has grown from %" PRIu64 " to %" PRIu64
				  " sectors",
				  gate->name, info->sectors, gate->sectors);
	return error_fail(err, EINVAL,
			  "%s: the volume was resized from %" PRIu64 " to %" PRIu64 " sectors; "
			  "stop the guest, then restart its disk resource on this node",
			  gate->name, info->sectors, gate->sectors);
}

static int open_device(const struct gate_device *gate, const struct gate_info *info,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	int r = check_lower_device(gate, err);

	if (r < 0)
		return r;
	r = check_size(gate, info, err);
	if (r < 0)
		return r;
	return switch_to_linear(gate, info, deadline, err);
}

static int create_closed(const struct gate_device *gate, struct ferry_error *err)
{
	ferry_autofree char *uuid = gate_device_uuid(gate);
	struct devmapper_table table;
	ferry_autoclose int loop = -1;
	int r;

	if (gate->sectors == 0)
		return error_fail(err, EINVAL, "%s: cannot create without a size", gate->name);
	r = make_closed_table(gate, &table, &loop, err);
	if (r < 0)
		return r;
	r = devmapper_create(gate->name, uuid, &table, err);
	if (r < 0)
		return r;
	trace_event("gate-created", "%s: %" PRIu64 " sectors", gate->name, gate->sectors);
	return 0;
}

static int resume_closed(const struct gate_device *gate, const struct gate_info *info,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	/* An interrupted creation has left no table to resume. */
	if (info->sectors == 0) {
		int r;

		if (gate->sectors == 0)
			return error_fail(err, EINVAL, "%s has no table", gate->name);
		r = load_closed_table(gate, err);
		if (r < 0)
			return r;
	}
	return swap_tables(gate, info, GATE_WANT_CLOSED, deadline, err);
}

static int resize_closed(const struct gate_device *gate, const struct gate_info *info,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	if (info->open_count > 0)
		return check_size(gate, info, err);
	return switch_to_closed(gate, info, deadline, err);
}

static int remove_device(const struct gate_device *gate, const struct gate_info *info,
			 struct ferry_error *err)
{
	int r;

	if (info->open_count > 0)
		return error_fail(err, EBUSY,
				  "%s: closed, but in use (open count %d); "
				  "stop the guest, see fuser -v /dev/mapper/%s",
				  gate->name, info->open_count, gate->name);
	r = devmapper_remove(gate->name, err);
	if (r < 0)
		return r;
	trace_event("gate-removed", "%s", gate->name);
	return 0;
}

/* Do one operation towards GOAL and return 0, or return 1 if the gate has reached it, or -errno. */
static int advance(const struct gate_device *gate, enum gate_goal goal,
		   struct ferry_deadline deadline, struct ferry_error *err)
{
	struct gate_info info;
	int r = gate_get_info(gate, &info, err);

	if (r < 0)
		return r;
	if (goal == GATE_WANT_CLOSED) {
		if (info.state == GATE_CLOSED && gate->sectors > 0 && info.sectors != gate->sectors)
			return resize_closed(gate, &info, deadline, err);
		if (gate_needs_limits(gate, &info))
			return switch_to_closed(gate, &info, deadline, err);
		/* No table, and no size to make one from: the device passes no I/O as it is. */
		if (info.state == GATE_CLOSED_SUSPENDED && info.sectors == 0 && gate->sectors == 0)
			return 1;
	}

	switch (gate_next(info.state, goal)) {
	case GATE_DONE:
		if (goal == GATE_WANT_OPEN && info.sectors < gate->sectors)
			return check_size(gate, &info, err);
		return 1;
	case GATE_CREATE_CLOSED:
		return create_closed(gate, err);
	case GATE_LOAD_LINEAR:
		return open_device(gate, &info, deadline, err);
	case GATE_LOAD_ERROR:
		return switch_to_closed(gate, &info, deadline, err);
	case GATE_CLEAR:
		return devmapper_clear(gate->name, err);
	case GATE_RESUME:
		return resume_closed(gate, &info, deadline, err);
	case GATE_REMOVE:
		return remove_device(gate, &info, err);
	case GATE_REFUSE:
		break;
	}
	return error_fail(err, EEXIST,
			  "%s: not a Ferry gate (%s); see dmsetup table %s, and remove it if "
			  "unused",
			  gate->name, info.reason, gate->name);
}

int gate_set_state(const struct gate_device *gate, enum gate_goal goal,
		   struct ferry_deadline deadline, struct ferry_error *err)
{
	for (int i = 0; i < OPERATIONS_MAX; i++) {
		int r = advance(gate, goal, deadline, err);

		if (r != 0)
			return r < 0 ? r : 0;
	}
	return error_fail(err, EBUSY, "%s: modified concurrently; is dmsetup being run on it?",
			  gate->name);
}

int gate_create(const struct gate_device *gate, struct ferry_error *err)
{
	struct gate_info info;
	int r = gate_get_info(gate, &info, err);

	if (r < 0 || info.state != GATE_ABSENT)
		return r;
	return create_closed(gate, err);
}

int gate_extend(const struct gate_device *gate, struct ferry_deadline deadline,
		struct ferry_error *err)
{
	struct gate_info info;
	int r = gate_get_info(gate, &info, err);

	if (r < 0 || info.state == GATE_ABSENT || info.sectors >= gate->sectors)
		return r;
	if (info.state != GATE_OPEN)
		return gate_set_state(gate, GATE_WANT_CLOSED, deadline, err);
	r = check_lower_device(gate, err);
	if (r < 0)
		return r;
	return switch_to_linear(gate, &info, deadline, err);
}
