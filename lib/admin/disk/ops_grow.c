/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Grows a volume on this node. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>

#include "lib/admin/disk/ops_priv.h"
#include "lib/admin/replica/allocate.h"
#include "lib/admin/replica/lvm.h"
#include "lib/admin/replica/metadata.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/metadata.h"
#include "lib/gate/gate.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/units.h"
#include "lib/vm/guest/firmware.h"

#define BYTES_PER_BITMAP_BYTE (8 * 4096)

/* Make the backing device PATH at least BYTES large, or only check that. */
static int extend_device(const struct step_context *ctx, const char *path, uint64_t bytes,
			 bool apply, struct ferry_error *err)
{
	g_autofree char *size = g_strdup_printf("--size=%" PRIu64 "b", bytes);
	ferry_autoclose int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct lvm_volume lv;
	int r;

	if (fd < 0)
		return error_errno(err, errno, "%s", path);
	if (lseek(fd, 0, SEEK_END) >= (off_t)bytes)
		return 0;
	r = lvm_find_volume(path, ctx->deadline, &lv, err);
	if (r < 0)
		return r;
	if (r == 0)
		return error_set(err, OCF_ERR_INSTALLED, ENOSPC,
				 "%s is not a logical volume; first enlarge it to %" PRIu64 " MiB",
				 path, bytes / MIB + 1);
	if (lv.has_snapshots)
		return error_fail(err, EBUSY,
				  "%s has snapshots, so LVM cannot extend it; delete them", lv.lv);
	if (!apply)
		return step_check_space(ctx, lv.vg, lv.pool, bytes - MIN(lv.bytes, bytes), err);
	/* LVM may have been interrupted before it told the kernel. */
	if (lv.bytes >= bytes)
		return RUN(ctx->deadline, NULL, err, "lvchange", "--refresh", lv.lv);
	return RUN(ctx->deadline, NULL, err, "lvextend", size, lv.lv);
}

int step_extend_devices(const struct step_context *ctx, bool apply, struct ferry_error *err)
{
	const char *disk = ctx->conf.disks[ctx->index], *meta = ctx->conf.meta_disks[ctx->index];
	struct replica_layout layout = { .slots = 0 };
	uint64_t bytes = ctx->wanted;
	int r = 0;

	/* Metadata with an index has a fixed size. */
	if (meta[0] && !strchr(meta, '['))
		r = extend_device(ctx, meta, replica_size_of_metadata(bytes), apply, err);
	if (r < 0)
		return r;
	if (!meta[0] && replica_read_layout(disk, &layout, NULL) == 0 &&
	    layout.slots > DRBD_PEER_SLOTS)
		bytes += bytes / BYTES_PER_BITMAP_BYTE * layout.slots;
	return extend_device(ctx, disk, meta[0] ? bytes : replica_size_with_metadata(bytes), apply,
			     err);
}

static int resize_to(const struct step_context *ctx, uint64_t bytes, struct ferry_error *err)
{
	g_autofree char *size = g_strdup_printf("--size=%" PRIu64 "s", bytes / 512);
	int r;

	if (ctx->present == 0 || bytes < ctx->present)
		return error_fail(err, ENXIO,
				  "volume %u is down, or larger than expected; see ferry status",
				  ctx->change.volume);
	r = step_drbdsetup(ctx, "resize", size, "--assume-clean", err);
	if (r == 0 || drbd_module_major() >= 9 || ctx->state.role == DRBD_PRIMARY)
		return r;
	/* Without a connection, 8.4 refuses --assume-clean. So any zeros will be resynchronized. */
	error_clear(err);
	return step_drbdsetup(ctx, "resize", size, NULL, err);
}

static int resize_to_present(struct step_context *ctx, struct ferry_error *err)
{
	return resize_to(ctx, ctx->present, err);
}

static int resize_to_wanted(struct step_context *ctx, struct ferry_error *err)
{
	return resize_to(ctx, ctx->wanted, err);
}

static int start_replicator(const struct step_context *ctx, struct ferry_error *err)
{
	if (ctx->state.role != DRBD_PRIMARY ||
	    gate_resource_state(ctx->change.resource) != GATE_OPEN)
		return 0;
	return firmware_start_replicator(ctx->change.resource, ctx->change.domain, ctx->deadline,
					 err);
}

/*
 * A resize of DRBD 8.4 waits for the writes in flight, and blocks every other drbdsetup meanwhile.
 * If the link has just failed, those writes wait for the fence-peer handler, which needs drbdsetup.
 */
static int run_resize(struct step_context *ctx,
		      int (*change)(struct step_context *ctx, struct ferry_error *err),
		      struct ferry_error *err)
{
	int r;

	if (drbd_module_major() >= 9 || ctx->state.role != DRBD_PRIMARY)
		return change(ctx, err);
	r = step_run_drained(ctx, change, err);
	call_or_warn(start_replicator, ctx);
	return r;
}

/* Keep DRBD from growing by itself, into space that has not been zeroed. */
static int pin(struct step_context *ctx, struct ferry_error *err)
{
	return ctx->present > 0 ? step_edit_file(ctx, ctx->present, err) : 0;
}

/* Likewise in the kernel. A run that has left DRBD disconnected has done this. */
static int pin_kernel(struct step_context *ctx, struct ferry_error *err)
{
	if (ctx->conf.is_tiebreaker || ctx->change.uneven)
		return 0;
	return run_resize(ctx, resize_to_present, err);
}

/* Until DRBD has moved internal metadata, only this note can find it after a power loss. */
static int note_backing_size(const struct step_context *ctx, struct ferry_error *err)
{
	const int r = step_drbdsetup(ctx, "check-resize", NULL, NULL, err);

	if (r < 0)
		return r;
	return file_error("/var/lib/drbd", io_sync_file_system("/var/lib/drbd"), err);
}

static int extend(struct step_context *ctx, struct ferry_error *err)
{
	struct replica_layout layout;
	int r = 0;

	if (ctx->conf.is_tiebreaker)
		return 0;
	/* After an interruption, the note that is there must stay. */
	if (replica_read_layout(ctx->conf.disks[ctx->index], &layout, NULL) == 0)
		r = note_backing_size(ctx, err);
	if (r == 0)
		r = step_extend_devices(ctx, true, err);
	if (r == 0 && ctx->state.role == DRBD_PRIMARY)
		trace_event("lv-extended", "%s", ctx->conf.disks[ctx->index]);
	return r;
}

/*
 * Have DRBD move its metadata to the new end. DRBD 9 ignores a resize that keeps the size, but does
 * that at both ends of a new connection.
 */
static int move_metadata(struct step_context *ctx, struct ferry_error *err)
{
	int r;

	if (drbd_module_major() < 9)
		return run_resize(ctx, resize_to_present, err);
	r = step_require_resync(ctx, err);
	if (r < 0)
		return r;
	return step_reconnect(ctx, err);
}

static int zero(struct step_context *ctx, struct ferry_error *err)
{
	const char *path = ctx->conf.disks[ctx->index];
	struct replica_layout layout = { .data_bytes = UINT64_MAX };
	struct lvm_volume lv;
	int r;

	if (ctx->conf.is_tiebreaker)
		return 0;
	r = lvm_find_volume(path, ctx->deadline, &lv, err);
	if (r >= 0 && !ctx->conf.meta_disks[ctx->index][0])
		r = replica_read_layout(path, &layout, err);
	if (r < 0)
		return r;
	if (ctx->present == 0 || layout.data_bytes < ctx->wanted)
		return error_fail(err, ENXIO,
				  "%s is not attached, or DRBD's metadata is in the way; see ferry "
				  "status",
				  path);
	r = note_backing_size(ctx, err);
	if (r < 0)
		return r;
	return step_zero_part(ctx, path, ctx->present, lv.pool[0] ? ZERO_DATA : ZERO_ALL, err);
}

static int write_size(struct step_context *ctx, struct ferry_error *err)
{
	return step_edit_file(ctx, MAX(ctx->wanted, ctx->present), err);
}

static int resize(struct step_context *ctx, struct ferry_error *err)
{
	return ctx->state.role == DRBD_PRIMARY ? run_resize(ctx, resize_to_wanted, err) : 0;
}

/* If the link has just failed, a Primary of DRBD 8.4 grows, and then refuses its smaller peer. */
static int follow_primary(struct step_context *ctx, struct ferry_error *err)
{
	if (ctx->state.role == DRBD_PRIMARY || ctx->present == ctx->wanted)
		return 0;
	return resize_to_wanted(ctx, err);
}

/*
 * DRBD 9 remembers a size that it could not apply, and grows when its peer returns. Here the wanted
 * size is the one from before the change.
 */
static int withdraw_size(struct step_context *ctx, struct ferry_error *err)
{
	const struct disk_change *change = &ctx->change;
	struct ferry_error cause = FERRY_ERROR_INIT;
	uint64_t limit = 0;
	int r = 0;

	/* A resize can fail although DRBD has taken the size, so only the result counts. */
	if (ctx->present == ctx->wanted)
		resize_to_wanted(ctx, &cause);
	drbd_for_each_volume (volume, &ctx->state)
		if (volume->minor == ctx->minor && volume->disk != DRBD_DISKLESS)
			r = drbd_get_size_option(change->resource, volume->volume, ctx->deadline,
						 &limit, err);
	if (r < 0)
		return r;
	if (step_device_bytes(ctx->minor) > ctx->wanted)
		return error_fail(err, EALREADY,
				  "%s has grown meanwhile; to finish, leave out --abort",
				  change->target);
	if (limit > ctx->wanted)
		return error_fail(err, EBUSY,
				  "DRBD would still grow %s; run this again when no resync is "
				  "running. %s",
				  change->target, cause.text);
	return 0;
}

static int await_size(struct step_context *ctx, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_min(ctx->deadline, STEP_SETTLE_MS);

	while (!ctx->conf.is_tiebreaker && step_device_bytes(ctx->minor) != ctx->wanted)
		if (!deadline_retry(deadline, STEP_POLL_MS))
			return error_fail(err, ETIMEDOUT,
					  "DRBD has not resized volume %u; see the kernel's log",
					  ctx->change.volume);
	return 0;
}

static int extend_gates(struct step_context *ctx, struct ferry_error *err)
{
	const bool primary = ctx->state.role == DRBD_PRIMARY;
	const int r =
		ctx->conf.is_tiebreaker ? 0 : gate_resize(&ctx->conf, primary, ctx->deadline, err);

	return r < 0 ? r : start_replicator(ctx, err);
}

const struct node_step disk_grow_steps[] = {
	{ "pin", .run = pin },
	{ "pin-kernel", .run = pin_kernel, .is_atomic = true },
	{ "extend", .run = extend },
	{ "move", .run = move_metadata, .is_atomic = true },
	{ "zero", .run = zero },
	{ "size", .run = write_size },
	{ "resize", .run = resize, .is_atomic = true },
	{ "follow", .run = follow_primary, .is_atomic = true },
	{ "withdraw-size", .run = withdraw_size, .is_atomic = true },
	{ "await-size", .run = await_size },
	{ "gates", .run = extend_gates, .is_atomic = true },
	{ 0 },
};
