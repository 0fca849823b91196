/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a Primary from writing in a generation that a lost replica has too, which would then return
 * without a resync. See "A failed disk" in doc/design/fencing.md.
 */
#include <errno.h>

#include "lib/cluster/attrd.h"
#include "lib/cluster/cluster.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/generation.h"
#include "lib/drbd_agent/actions_priv.h"
#include "lib/fence/decision.h"
#include "lib/fence/file.h"
#include "lib/util/log.h"

/*
 * With a resource's name, a node attribute: "GENERATION HOST HOST". It need not be deleted, because
 * it stays true for as long as that generation is the current one.
 */
#define SHARED_PREFIX "ferry-shared-generation-"

static bool is_lost_replica(const struct drbd_peer *peer)
{
	return !peer->connected && !drbd_peer_is_tiebreaker(peer);
}

void drbd_agent_report_shared_generation(const struct drbd_agent_opts *opts,
					 const struct drbd_state *state,
					 struct ferry_deadline deadline)
{
	g_autofree char *name = g_strconcat(SHARED_PREFIX, opts->resource, NULL);

	drbd_for_each_peer (peer, state) {
		g_autofree char *history = NULL, *generation = NULL, *value = NULL;

		if (!is_lost_replica(peer) ||
		    call_or_warn(drbd_get_history, state, peer, deadline, &history) < 0 ||
		    !drbd_history_shares_current(history))
			continue;
		generation = drbd_generation_of(history);
		if (!generation)
			continue;
		value = g_strjoin(" ", generation, g_get_host_name(), peer->name, NULL);
		call_or_warn(cluster_set_attribute, name, value, true, deadline);
		return;
	}
}

/* Returns 1 if a node has reported that HOST has the GENERATION, or else 0 or -errno. */
static int is_reported(const struct drbd_agent_opts *opts, const char *host, const char *generation,
		       struct ferry_error *err)
{
	g_autofree char *name = g_strconcat(SHARED_PREFIX, opts->resource, NULL);
	g_autoptr(GHashTable) reports = NULL;
	const int r = attrd_query(name, opts->deadline, &reports, err);
	GHashTableIter iter;
	void *value;

	if (r < 0)
		return r;
	g_hash_table_iter_init(&iter, reports);
	while (g_hash_table_iter_next(&iter, NULL, &value)) {
		g_auto(GStrv) words = g_strsplit(value, " ", 0);

		if (drbd_generations_match(words[0], generation) &&
		    g_strv_contains((const char *const *)words, host))
			return 1;
	}
	return 0;
}

/* Returns 1 if PEER has the current generation, and DRBD will begin no other; or 0 or -errno. */
static int would_miss_resync(const struct drbd_agent_opts *opts, const struct drbd_state *state,
			     const struct drbd_peer *peer, struct ferry_error *err)
{
	g_autofree char *history = NULL, *generation = NULL;
	const int r = drbd_get_history(state, peer, opts->deadline, &history, err);

	if (r < 0 || !drbd_history_seems_ahead(history))
		return r;
	if (drbd_history_shares_current(history))
		return 1;
	generation = drbd_generation_of(history);
	/* An early handoff follows a Primary that has made this check. */
	return opts->instance ? is_reported(opts, peer->name, generation, err) : 0;
}

/* Returns 1 if that holds for any lost replica, or else 0 or -errno. */
static int needs_generation(const struct drbd_agent_opts *opts, const struct drbd_state *state,
			    struct ferry_error *err)
{
	int r = 0;

	drbd_for_each_peer (peer, state)
		if (r == 0 && state->npeers > 1 && is_lost_replica(peer))
			r = would_miss_resync(opts, state, peer, err);
	return r;
}

/* Between Secondaries, a disconnection outdates neither. */
int drbd_agent_prepare_generation(const struct drbd_agent_opts *opts, struct drbd_state *state,
				  int *ret_lock, struct ferry_error *err)
{
	const struct drbd_peer *connected = NULL;
	int r;

	drbd_for_each_peer (peer, state)
		if (peer->connected)
			connected = peer;
	if (!opts->instance || !connected || state->role != DRBD_SECONDARY ||
	    drbd_any_peer_primary(state))
		return 0;
	r = needs_generation(opts, state, err);
	if (r <= 0)
		return r;
	/* Its published marks may be from before the resync that has just ended. */
	if (drbd_all_uptodate(state) && fence_peer_in_sync(connected)) {
		*ret_lock = fence_file_vouch_for(opts->resource, connected, opts->deadline, err);
		if (*ret_lock < 0)
			return *ret_lock;
	}
	r = drbd_disconnect_briefly(opts->resource, connected, opts->deadline, err);
	if (r == 0)
		r = drbd_make_standalone(opts->resource, connected, opts->deadline, err);
	if (r < 0)
		return r;
	return drbd_get_state(opts->resource, opts->deadline, state, err);
}

int drbd_agent_leave_shared_generation(const struct drbd_agent_opts *opts,
				       const struct drbd_state *state, struct ferry_error *err)
{
	const int r = needs_generation(opts, state, err);

	if (r <= 0)
		return r;
	trace_event("generation-shared", "%s", opts->resource);
	if (drbd_any_peer_connected(state))
		return error_fail(err, EISCONN,
				  "%s: a lost replica would return without a resync, which DRBD "
				  "can prevent only without connections; bring that replica back, "
				  "or put the other nodes into standby, and run: ferry recover",
				  opts->resource);
	return drbd_begin_generation(state, opts->deadline, err);
}
