/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Adds a volume to this node, or removes it. */
#include <errno.h>

#include "lib/admin/disk/change.h"
#include "lib/admin/disk/ops_priv.h"
#include "lib/admin/replica/allocate.h"
#include "lib/admin/replica/lvm.h"
#include "lib/admin/replica/metadata.h"
#include "lib/admin/replica/ops.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/drbd/metadata.h"
#include "lib/fence/file.h"
#include "lib/gate/gate.h"
#include "lib/util/log.h"
#include "lib/util/run.h"

#define HANDSHAKE_MS 5000

const struct disk_place *step_find_place(const struct step_context *ctx, struct ferry_error *err)
{
	array_for_each (place, ctx->change.places, ctx->change.nplaces)
		if (place->vg[0] && g_str_equal(place->host, g_get_host_name()))
			return place;
	error_fail(err, ENXIO, "this node is new to the change; use --abort, and begin again");
	return NULL;
}

static int provide_lv(const struct step_context *ctx, const char *lv, const char *pool,
		      struct ferry_error *err)
{
	g_auto(GStrv) existing = NULL;
	const int r = lvm_list_tagged(ctx->change.id, ctx->deadline, &existing, err);

	if (r < 0)
		return r;
	if (g_strv_contains((const char *const *)existing, lv))
		return RUN(ctx->deadline, NULL, err, "lvchange", "--activate=y", lv);
	return lvm_create(lv, pool, replica_size_with_metadata(ctx->wanted), ctx->change.id,
			  ctx->deadline, err);
}

/* Once DRBD has the volume, it is never formatted again. */
static int create(struct step_context *ctx, struct ferry_error *err)
{
	g_autofree char *generation = g_strdup_printf("1%.14s0", ctx->change.id), *lv = NULL,
			*path = NULL;
	const struct disk_place *place;
	const int minor = (int)ctx->change.minor;
	int r;

	if (ctx->index >= 0 || ctx->minor >= 0 || ctx->conf.is_tiebreaker)
		return 0;
	place = step_find_place(ctx, err);
	if (!place)
		return -ENXIO;
	lv = disk_change_lv(&ctx->change, place);
	path = g_strconcat("/dev/", lv, NULL);
	r = provide_lv(ctx, lv, place->pool, err);
	if (r == 0 && !place->pool[0])
		r = step_zero_part(ctx, path, 0, ZERO_ALL, err);
	if (r < 0 || json_get_bool(ctx->reply, "more"))
		return r;
	r = replica_check_minor_free(ctx->change.minor, ctx->deadline, err);
	if (r == 0)
		r = replica_create_metadata(path, false, minor, DRBD_PEER_SLOTS, ctx->deadline,
					    err);
	if (r < 0)
		return r;
	return replica_declare_zeroed(path, minor, ctx->wanted, generation, ctx->deadline, err);
}

/* Give the new volume the role of the others, and a gate in the state of theirs. */
static int join(struct step_context *ctx, struct ferry_error *err)
{
	const bool primary = ctx->state.role == DRBD_PRIMARY;
	struct gate_set gates = { .count = 0 };
	struct gate_info first;
	int r = 0;

	if (primary && drbd_module_major() < 9) {
		/* A promotion before the handshake would begin a generation, and cause a resync. */
		drbd_wait(ctx->change.resource, step_is_redundant, NULL, deadline_in(HANDSHAKE_MS),
			  &ctx->state, NULL);
		r = step_drbdsetup(ctx, "primary", NULL, NULL, err);
	}
	if (r == 0)
		r = gate_list_configured(&ctx->conf, &gates, err);
	if (r == 0)
		r = gate_get_info(&gates.devices[0], &first, err);
	if (r < 0)
		return r;
	return gate_set_state(&gates.devices[ctx->index],
			      first.state == GATE_OPEN ? GATE_WANT_OPEN : GATE_WANT_CLOSED,
			      ctx->deadline, err);
}

/* Fail if the volume's GATE stays in use. */
static int await_unused(const struct step_context *ctx, struct gate_device *gate,
			struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(HANDSHAKE_MS);
	struct gate_info info;
	int r;

	*gate = (struct gate_device){ .volume = (int)ctx->change.volume };
	gate_device_name(ctx->change.resource, gate->volume, gate->name, sizeof gate->name);
	while ((r = gate_get_info(gate, &info, err)) == 0 && info.open_count > 0)
		if (!deadline_retry(deadline, STEP_POLL_MS))
			return error_fail(err, EBUSY,
					  "%s is in use; see ferry-gate status --drbd-resource %s",
					  gate->name, ctx->change.resource);
	return r;
}

static int tag(struct step_context *ctx, struct ferry_error *err)
{
	struct gate_device gate;

	if (ctx->index < 0 || ctx->conf.is_tiebreaker)
		return 0;
	for (const char *const *path =
		     ARGV(ctx->conf.disks[ctx->index], ctx->conf.meta_disks[ctx->index]);
	     *path; path++) {
		struct lvm_volume lv;
		int r = lvm_find_volume(*path, ctx->deadline, &lv, err);

		if (lv.is_ours)
			r = lvm_add_tag(lv.lv, ctx->change.id, ctx->deadline, err);
		if (r < 0)
			return r;
	}
	return await_unused(ctx, &gate, err);
}

static int remove_gate(const struct step_context *ctx, struct ferry_error *err)
{
	struct gate_device gate;
	const int r = await_unused(ctx, &gate, err);

	if (r < 0)
		return r;
	return gate_set_state(&gate, GATE_WANT_ABSENT, ctx->deadline, err);
}

/*
 * DRBD refuses to detach the last copy that a Primary can reach. The volume's quorum goes with that
 * copy, which would suspend the I/O of all volumes, even after this one is deleted.
 */
static int detach_by_force(const struct step_context *ctx, struct ferry_error *err)
{
	if (ctx->state.role == DRBD_PRIMARY && drbd_conf_has_quorum(&ctx->conf)) {
		const int r = drbd_lift_quorum(ctx->change.resource, ctx->deadline, err);

		if (r < 0)
			return r;
		/* The first monitor that finds the resource redundant turns it on again. */
		fence_file_expire(ctx->change.resource, FENCE_FILE_CLEAR);
	}
	step_drbdsetup(ctx, "detach", "--force", NULL, NULL);
	return 0;
}

static int delete_minor(const struct step_context *ctx, struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_in(HANDSHAKE_MS);
	int r;

	/* udev may open the device for a moment, and a detach ends in the background. */
	do {
		error_clear(err);
		r = drbd_module_major() < 9 ? step_drbdsetup(ctx, "secondary", NULL, NULL, err) : 0;
		if (r == 0 && step_drbdsetup(ctx, "detach", NULL, NULL, NULL) < 0)
			r = detach_by_force(ctx, err);
		if (r == 0)
			r = step_drbdsetup(ctx, "del-minor", NULL, NULL, err);
	} while (r < 0 && deadline_retry(deadline, STEP_POLL_MS));
	return r;
}

static int detach(struct step_context *ctx, struct ferry_error *err)
{
	int r = ctx->conf.is_tiebreaker ? 0 : remove_gate(ctx, err);

	if (r < 0)
		return r;
	if (ctx->minor >= 0)
		r = delete_minor(ctx, err);
	if (r == 0)
		return step_edit_file(ctx, 0, err);
	/* Something holds the device open. The agents must find the volume complete. */
	if (ctx->index >= 0 && call_or_warn(drbd_up, ctx->change.resource, ctx->deadline) == 0)
		call_or_warn(join, ctx);
	return r;
}

static int delete_lvs(struct step_context *ctx, struct ferry_error *err)
{
	if (ctx->index >= 0)
		return error_fail(err, EBUSY, "DRBD's file still has volume %u",
				  ctx->change.volume);
	return ctx->conf.is_tiebreaker ? 0 : lvm_delete_tagged(ctx->change.id, ctx->deadline, err);
}

static int attach(struct step_context *ctx, struct ferry_error *err)
{
	int r = 0;

	if (!ctx->state.exists)
		return error_fail(err, ENXIO, "the replica has been stopped; see ferry status");
	if (ctx->index < 0)
		r = replica_check_minor_free(ctx->change.minor, ctx->deadline, err);
	if (r == 0)
		r = step_edit_file(ctx, ctx->wanted, err);
	if (r == 0)
		r = step_require_resync(ctx, err);
	if (r == 0)
		r = drbd_up(ctx->change.resource, ctx->deadline, err);
	if (r == 0)
		r = step_refresh(ctx, err);
	if (r == 0)
		r = drbd_snapshot_register(&ctx->state, err);
	/* Until its peers are back, the new volume has no quorum, which would suspend all I/O. */
	if (r == 0 && ctx->state.role == DRBD_PRIMARY && drbd_conf_has_quorum(&ctx->conf))
		r = drbd_lift_quorum(ctx->change.resource, ctx->deadline, err);
	if (r == 0 && !ctx->conf.is_tiebreaker && ctx->index >= 0)
		r = join(ctx, err);
	/* The next monitor would stop the whole resource for half a volume. */
	if (r < 0 && step_refresh(ctx, NULL) == 0)
		call_or_warn(detach, ctx);
	return r;
}

static int adjust(struct step_context *ctx, struct ferry_error *err)
{
	return ctx->state.exists ? drbd_up(ctx->change.resource, ctx->deadline, err) : 0;
}

const struct node_step disk_volume_steps[] = {
	{ "create", .run = create },
	{ "attach", .run = attach, .is_atomic = true },
	{ "adjust", .run = adjust, .is_atomic = true },
	{ "tag", .run = tag },
	{ "detach", .run = detach, .is_atomic = true },
	{ "delete", .run = delete_lvs },
	{ 0 },
};
