/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What ocf:ferry:drbd tells the cluster: its promotion score, and its node attributes. */
#include <glib.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/dual.h"
#include "lib/drbd/files.h"
#include "lib/drbd/generation.h"
#include "lib/drbd_agent/actions_priv.h"
#include "lib/fence/cib.h"
#include "lib/util/cleanup.h"
#include "lib/util/detach.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"

#define ATTRIBUTE_TIMEOUT_MS 5000
#define UPDATE_TIMEOUT_MS 20000
/*
 * How long to wait for the lock of an earlier follower. That process may be about to exit, after a
 * monitor has overwritten the score that it has set.
 */
#define FOLLOWER_EXIT_MS 2000

static const struct statefile follower_lock = { STATEFILE_LOCK, ".resync", name_valid };

int drbd_agent_score(const struct drbd_state *state)
{
	return drbd_all_uptodate(state) ? DRBD_AGENT_SCORE_UPTODATE : DRBD_AGENT_SCORE_NONE;
}

bool drbd_agent_awaits_peer(const struct drbd_state *state)
{
	bool consistent = state->exists && state->nvolumes > 0 && !drbd_all_uptodate(state);

	drbd_for_each_volume (volume, state)
		if (volume->disk < DRBD_CONSISTENT)
			consistent = false;
	drbd_for_each_peer (peer, state)
		if (peer->connected &&
		    (state->npeers == 1 || peer->volumes[0].disk == DRBD_UPTODATE))
			consistent = false;
	return consistent;
}

bool drbd_agent_is_catching_up(const struct drbd_state *state)
{
	bool consistent = false;

	drbd_for_each_volume (volume, state)
		consistent |= volume->disk == DRBD_CONSISTENT;
	if (state->npeers > 1 && consistent && drbd_any_peer_connected(state))
		return true;
	return drbd_agent_score(state) < 0 && !drbd_agent_awaits_peer(state) &&
	       drbd_is_sync_target(state);
}

void drbd_agent_set_score(const struct drbd_agent_opts *opts, int score)
{
	if (!opts->instance || score == DUAL_SCORE_KEEP)
		return;
	/* The next monitor makes up for a failure, whereas an action that is late has failed. */
	call_or_warn(cluster_set_promotion, opts->instance, score,
		     deadline_reserve(opts->deadline, UPKEEP_RESERVE_SHARE, INT32_MAX));
}

unsigned int drbd_agent_count_members(const struct drbd_agent_opts *opts,
				      const struct drbd_conf *conf)
{
	const struct ferry_deadline deadline = deadline_half(opts->deadline);
	struct cluster_membership membership;
	unsigned int members = 0;

	if (!opts->instance || conf->nhosts == 0 ||
	    cluster_get_membership(deadline, &membership, NULL) < 0)
		return DRBD_MAX_HOSTS; /* so that a start waits */
	for (unsigned int i = 0; i < conf->nhosts; i++)
		members += cluster_has_host(&membership, conf->hosts[i], deadline);
	return members;
}

int drbd_agent_base_score(const struct drbd_agent_opts *opts, const struct drbd_state *state)
{
	if (opts->instance && drbd_agent_awaits_peer(state))
		log_warning("%s: not promotable: the disk is only Consistent, and a peer may have "
			    "newer data; start the peer's disk, or see ferry-drbd(8), "
			    "A NODE THAT COMES UP ALONE",
			    opts->resource);
	return drbd_agent_score(state);
}

void drbd_agent_update_score(const struct drbd_agent_opts *opts, const struct drbd_state *state,
			     const char *notification)
{
	const bool peer_stopped = strcmp(notification, "post-stop") == 0;
	int score = drbd_agent_base_score(opts, state);

	if (opts->during_migration)
		score = dual_score(state, score, false, false, peer_stopped);
	drbd_agent_set_score(opts, score);
}

/* The value of the attribute FENCE_GENERATION_PREFIX, or NULL. The caller frees it. */
static char *format_generation(const struct drbd_state *state, const char *history)
{
	g_autofree char *generation = drbd_generation_of(history);
	GString *text;

	if (!generation)
		return NULL;
	text = g_string_new(generation);
	/*
	 * A Primary that is back from a crash has marked its activity log, but has no newer data.
	 */
	if (!drbd_all_uptodate(state) && drbd_history_has_crash(history))
		return g_string_free(text, FALSE);
	drbd_for_each_peer (peer, state)
		if (!fence_peer_in_sync(peer))
			g_string_append_printf(text, " %s=%" PRIu64, peer->name,
					       fence_count_marks(state, peer));
	return g_string_free(text, FALSE);
}

/*
 * Publish the data generation for the fence-peer handler of another replica, or delete it when none
 * needs it. See "A failed disk" in doc/design/fencing.md.
 */
static void report_generation(const struct drbd_agent_opts *opts, const struct drbd_state *state)
{
	const struct ferry_deadline deadline = deadline_min(opts->deadline, ATTRIBUTE_TIMEOUT_MS);
	const struct drbd_peer *rival = fence_find_rival(state);
	g_autofree char *name = g_strconcat(FENCE_GENERATION_PREFIX, opts->resource, NULL);
	g_autofree char *history = NULL, *generation = NULL;
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (state->npeers > 1 && state->role == DRBD_SECONDARY && drbd_all_uptodate(state))
		drbd_agent_report_shared_generation(opts, state, deadline);
	if (rival && drbd_get_history(state, rival, deadline, &history, &cause) == 0)
		generation = format_generation(state, history);
	cluster_set_attribute(name, generation, opts->probe, deadline, &cause);
	if (cause.code)
		log_warning("%s", cause.text);
}

void drbd_agent_report_last_generation(const struct drbd_agent_opts *opts)
{
	struct drbd_state state;
	struct drbd_conf conf;

	if (opts->instance && drbd_snapshot_read(opts->resource, &conf) == 0 && conf.nhosts > 2 &&
	    call_or_warn(drbd_get_state, opts->resource,
			 deadline_min(opts->deadline, ATTRIBUTE_TIMEOUT_MS), &state) == 0 &&
	    state.exists)
		report_generation(opts, &state);
}

/*
 * This uses a node attribute, because Pacemaker records a degraded exit code as a failed action. If
 * the lost peer was the DC, the new DC then does not find that monitor in the history, and waits
 * for its cancellation to time out before it fences.
 */
void drbd_agent_report_redundancy(const struct drbd_agent_opts *opts,
				  const struct drbd_state *state)
{
	const char *value = state ? drbd_degradation(state) : NULL;
	char name[NAME_SIZE + 16], text[200];
	int r;

	if (!opts->instance)
		return;
	if (state)
		report_generation(opts, state);
	snprintf(name, sizeof name, DEGRADED_PREFIX "%s", opts->resource);
	r = call_or_warn(cluster_set_attribute, name, value, opts->probe,
			 deadline_min(opts->deadline, ATTRIBUTE_TIMEOUT_MS));
	if (r == 0 || !state)
		return;
	drbd_redundancy_text(state, text, sizeof text);
	if (value)
		log_warning("%s is not redundant: %s", opts->resource, text);
	else
		log_info("%s is redundant again", opts->resource);
}

static bool is_uptodate_or_down(const struct drbd_state *state, void *arg)
{
	return !state->exists || drbd_all_uptodate(state) || drbd_is_tiebreaker(state);
}

/*
 * Whether the disk is UpToDate, and has published a generation that a Primary will make obsolete.
 */
static bool has_report(const struct drbd_state *state)
{
	return drbd_all_uptodate(state) && fence_find_rival(state);
}

static bool lacks_report(const struct drbd_state *state, void *arg)
{
	return !has_report(state);
}

/* The background process of drbd_agent_follow_resync(). */
static int follower_main(void *arg, struct detached *self, struct ferry_error *err)
{
	struct drbd_agent_opts *opts = arg;
	ferry_autoclose int lock = -1;
	struct drbd_state state;
	int r = opts->daemonize(err);

	if (r < 0)
		return r;
	detach_succeed(self);
	signal(SIGTERM, SIG_DFL); /* nothing here must be completed */
	lock = statefile_lock(&follower_lock, opts->resource, LOCK_EX,
			      deadline_in(FOLLOWER_EXIT_MS), err);
	if (lock < 0)
		return lock;
	r = drbd_wait(opts->resource, lacks_report, NULL, deadline_never(), &state, err);
	if (r == 0)
		r = drbd_wait(opts->resource, is_uptodate_or_down, NULL, deadline_never(), &state,
			      err);
	if (r < 0 || !state.exists)
		return r;

	opts->deadline = deadline_in(UPDATE_TIMEOUT_MS);
	drbd_agent_update_score(opts, &state, "");
	drbd_agent_report_redundancy(opts, &state);
	/* A stop may have deleted the score just before it was set. */
	if (drbd_get_state(opts->resource, opts->deadline, &state, NULL) == 0 && !state.exists) {
		cluster_invalidate_promotion(opts->instance);
		drbd_agent_set_score(opts, DRBD_AGENT_SCORE_NONE);
	}
	return 0;
}

void drbd_agent_follow_resync(const struct drbd_agent_opts *opts, const struct drbd_state *state)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct drbd_agent_opts copy = *opts;

	if (opts->instance && opts->daemonize &&
	    (!is_uptodate_or_down(state, NULL) || has_report(state)) &&
	    detach_run(follower_main, &copy, &cause) < 0)
		log_warning("%s: %s", opts->resource, cause.text);
}
