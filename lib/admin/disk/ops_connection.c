/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Disconnects and connects this node's replica around a change of its volumes. */
#include <errno.h>

#include "lib/admin/disk/ops_priv.h"
#include "lib/admin/replica/metadata.h"
#include "lib/drbd/drbd.h"
#include "lib/fence/decision.h"
#include "lib/fence/file.h"
#include "lib/gate/exclusion.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"

/* If the link has just failed, the writes in flight wait until the peer is fenced. */
#define DRAIN_TIMEOUT_MS 300000

bool step_is_redundant(const struct drbd_state *state, void *arg)
{
	return !drbd_degradation(state);
}

/*
 * If an Outdated peer connects and needs no resync, a Primary of DRBD 9.3 can miss that it has
 * become UpToDate, and then sends it no writes. A new generation costs only an empty resync.
 */
int step_require_resync(const struct step_context *ctx, struct ferry_error *err)
{
	if (drbd_module_major() < 9 || ctx->state.role != DRBD_PRIMARY ||
	    !fence_has_outdated_peer(&ctx->state))
		return 0;
	return drbd_begin_generation(&ctx->state, ctx->deadline, err);
}

/* DRBD finds that a disk has failed only with its next access, which could be the disconnection. */
static int probe_disks(const struct drbd_conf *conf, struct ferry_error *err)
{
	for (unsigned int i = 0; i < conf->nvolumes && !conf->is_tiebreaker; i++) {
		struct replica_layout layout;
		const int r = replica_read_layout(conf->disks[i], &layout, NULL);

		if (r < 0 && r != -ENODATA)
			return error_fail(err, -r, "cannot read %s: %s; " DRBD_FAILED_DISK_HINT,
					  conf->disks[i], g_strerror(-r));
	}
	return 0;
}

static int require_local_data(struct step_context *ctx, struct ferry_error *err)
{
	struct drbd_state state = ctx->state;

	if (ctx->change.action != DISK_GROW)
		step_forget_volume(&state, (int)ctx->change.volume);
	if (state.role != DRBD_PRIMARY)
		return 0;
	if (drbd_all_uptodate(&state))
		return probe_disks(&ctx->conf, err);
	return error_fail(err, EIO, "the Primary of %s depends on a peer's data; see ferry status",
			  ctx->change.resource);
}

/* If the command dies with its node, the monitor connects PEER again. */
static int drop_peer(const struct step_context *ctx, const struct drbd_peer *peer,
		     struct ferry_error *err)
{
	fence_file_mark(ctx->change.resource, FENCE_FILE_PLANNED);
	drbd_disconnect_briefly(ctx->change.resource, peer, ctx->deadline, NULL);
	return drbd_make_standalone(ctx->change.resource, peer, ctx->deadline, err);
}

/*
 * DRBD 9 announces a new volume before its disk is attached. A connected peer then loses the size
 * or the generation of its own, and the attach can hang. So all nodes disconnect meanwhile. The
 * Secondaries begin, because one that still reaches a lost Primary through another is outdated.
 */
static int separate_secondaries(struct step_context *ctx, struct ferry_error *err)
{
	const char *primary = json_get_string(ctx->args, "primary");
	ferry_autoclose int lock = -1;
	int r = 0;

	if (ctx->state.role == DRBD_PRIMARY)
		return 0;
	/* After a resync, a handler may be about to connect two Secondaries again. */
	lock = fence_file_lock(ctx->change.resource, FENCE_FILE_RESYNC);
	if (lock < 0)
		return error_errno(err, -lock, "%s: cannot wait for ferry-fence",
				   ctx->change.resource);
	drbd_for_each_peer (peer, &ctx->state)
		if (r == 0 && peer->role != DRBD_PRIMARY && !g_str_equal(peer->name, primary))
			r = drop_peer(ctx, peer, err);
	return r;
}

int step_run_drained(struct step_context *ctx,
		     int (*change)(struct step_context *ctx, struct ferry_error *err),
		     struct ferry_error *err)
{
	const struct ferry_deadline deadline = deadline_min(ctx->deadline, DRAIN_TIMEOUT_MS);
	int resumed, r = volumes_drain(ctx->change.resource, deadline, err);

	if (r == 0)
		r = step_refresh(ctx, err);
	if (r == 0)
		r = change(ctx, err);
	resumed = volumes_resume(ctx->change.resource, r < 0 ? NULL : err);
	return r < 0 ? r : resumed;
}

static int drop_peers(const struct step_context *ctx, struct ferry_error *err)
{
	int r = 0;

	if (drbd_module_major() < 9)
		return drbd_standalone(&ctx->state)
			       ? 0
			       : drbd_drop_connection(ctx->change.resource, ctx->deadline, err);
	drbd_for_each_peer (peer, &ctx->state)
		if (r == 0)
			r = drop_peer(ctx, peer, err);
	return r;
}

static int check_and_drop_peers(struct step_context *ctx, struct ferry_error *err)
{
	const int r = require_local_data(ctx, err);

	if (r < 0)
		return r;
	trace_event("gates-suspended", "%s", ctx->change.resource);
	return drop_peers(ctx, err);
}

/*
 * An orderly disconnection would outdate the Secondaries, and leave the Primary with the only copy.
 * After a forced one, DRBD suspends I/O, and the fence-peer handler waits for their return. No
 * write may be in flight then: if the disk failed, DRBD would report it as done. Nor may a flush,
 * which DRBD 8.4 would never complete.
 */
static int isolate_primary(struct step_context *ctx, struct ferry_error *err)
{
	if (ctx->state.role != DRBD_PRIMARY)
		return 0;
	/* A stuck handshake of 8.4 can keep I/O suspended, so that the gates would never drain. */
	if (drbd_module_major() < 9 && ctx->state.suspended)
		return drop_peers(ctx, err);
	return step_run_drained(ctx, check_and_drop_peers, err);
}

/*
 * Nodes with different volumes never finish their handshake, which blocks a change of the volumes.
 * With DRBD 8.4, the state of the connection does not show that.
 */
static int end_handshakes(struct step_context *ctx, struct ferry_error *err)
{
	int r = 0;

	if (ctx->state.role == DRBD_PRIMARY || !ctx->state.exists)
		return 0;
	if (drbd_module_major() < 9)
		return drop_peers(ctx, err);
	drbd_for_each_peer (peer, &ctx->state)
		if (r == 0 && !peer->connected)
			r = drop_peer(ctx, peer, err);
	return r;
}

int step_reconnect(struct step_context *ctx, struct ferry_error *err)
{
	/* The monitor may repair connections again. A Primary's handler still needs the marker. */
	if (ctx->state.role != DRBD_PRIMARY)
		fence_file_expire(ctx->change.resource, FENCE_FILE_PLANNED);
	return drbd_standalone(&ctx->state) ? drbd_connect(&ctx->state, ctx->deadline, err) : 0;
}

static bool has_met_primary(const struct drbd_state *state, void *arg)
{
	drbd_for_each_peer (peer, state)
		if (g_str_equal(peer->connection, "Disconnecting"))
			return false;
	return state->role == DRBD_PRIMARY || drbd_any_peer_primary(state);
}

/* After a timeout, await_peers() says what is missing. */
static int await_primary(struct step_context *ctx, struct ferry_error *err)
{
	drbd_wait(ctx->change.resource, has_met_primary, NULL,
		  deadline_min(ctx->deadline, STEP_SETTLE_MS), &ctx->state, NULL);
	return 0;
}

static int await_peers(struct step_context *ctx, struct ferry_error *err)
{
	const int r = drbd_wait(ctx->change.resource, step_is_redundant, NULL,
				deadline_min(ctx->deadline, STEP_SETTLE_MS), &ctx->state, NULL);
	char text[256];

	fence_file_expire(ctx->change.resource, FENCE_FILE_PLANNED);
	if (r == 0)
		return drbd_conf_has_quorum(&ctx->conf)
			       ? drbd_restore_quorum(ctx->change.resource, ctx->deadline, err)
			       : 0;
	drbd_redundancy_text(&ctx->state, text, sizeof text);
	return error_fail(err, ENOTCONN, "%s is not redundant: %s; see ferry status",
			  ctx->change.resource, text);
}

const struct node_step disk_connection_steps[] = {
	{ "check-data", .run = require_local_data },
	{ "separate", .run = separate_secondaries },
	{ "isolate", .run = isolate_primary, .is_atomic = true },
	{ "end-handshakes", .run = end_handshakes },
	{ "await-primary", .run = await_primary },
	{ "reconnect", .run = step_reconnect },
	{ "connect", .run = await_peers },
	{ 0 },
};
