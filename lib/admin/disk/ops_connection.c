/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Disconnects and connects this node's replica around a change of its volumes. */
#include <errno.h>

#include "lib/admin/disk/ops_priv.h"
#include "lib/drbd/drbd.h"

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
	if (drbd_module_major() < 9 || ctx->state.role != DRBD_PRIMARY)
		return 0;
	return drbd_begin_generation(&ctx->state, ctx->deadline, err);
}

static int require_local_data(struct step_context *ctx, struct ferry_error *err)
{
	struct drbd_state state = ctx->state;

	if (ctx->change.action != DISK_GROW)
		step_forget_volume(&state, (int)ctx->change.volume);
	if (state.role != DRBD_PRIMARY || drbd_all_uptodate(&state))
		return 0;
	return error_fail(err, EIO, "the Primary of %s depends on a peer's data; see ferry status",
			  ctx->change.resource);
}

/*
 * DRBD 9 announces a new volume before its disk is attached. A connected peer then loses the size
 * or the generation of its own, and the attach can hang. So the Secondaries disconnect meanwhile.
 */
static int isolate(struct step_context *ctx, struct ferry_error *err)
{
	int r = 0;

	if (drbd_module_major() < 9 || ctx->state.role == DRBD_PRIMARY)
		return 0;
	drbd_for_each_peer (peer, &ctx->state) {
		/* A Primary refuses if it is alone with a volume. It then fences this node. */
		if (peer->connected && drbd_disconnect_peer(ctx->change.resource, peer, false,
							    ctx->deadline, NULL) < 0)
			drbd_disconnect_peer(ctx->change.resource, peer, true, ctx->deadline, NULL);
		if (r == 0)
			r = drbd_make_standalone(ctx->change.resource, peer, ctx->deadline, err);
	}
	return r;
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
		return drbd_standalone(&ctx->state)
			       ? 0
			       : drbd_drop_connection(ctx->change.resource, ctx->deadline, err);
	drbd_for_each_peer (peer, &ctx->state)
		if (r == 0 && !peer->connected) {
			drbd_disconnect_peer(ctx->change.resource, peer, true, ctx->deadline, NULL);
			r = drbd_make_standalone(ctx->change.resource, peer, ctx->deadline, err);
		}
	return r;
}

int step_reconnect(struct step_context *ctx, struct ferry_error *err)
{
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
	char text[256];

	if (drbd_wait(ctx->change.resource, step_is_redundant, NULL,
		      deadline_min(ctx->deadline, STEP_SETTLE_MS), &ctx->state, NULL) == 0)
		return drbd_conf_has_quorum(&ctx->conf)
			       ? drbd_restore_quorum(ctx->change.resource, ctx->deadline, err)
			       : 0;
	drbd_redundancy_text(&ctx->state, text, sizeof text);
	return error_fail(err, ENOTCONN, "%s is not redundant: %s; see ferry status",
			  ctx->change.resource, text);
}

const struct node_step disk_connection_steps[] = {
	{ "check-data", .run = require_local_data },
	{ "isolate", .run = isolate },
	{ "end-handshakes", .run = end_handshakes },
	{ "await-primary", .run = await_primary },
	{ "reconnect", .run = step_reconnect },
	{ "connect", .run = await_peers },
	{ 0 },
};
