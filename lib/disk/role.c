/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Promote and demote. The guest is paused meanwhile, so no process is started without need. */
#include "lib/disk/disk.h"

#include <errno.h>

#include "lib/disk/handoff_file.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/dual.h"
#include "lib/gate/device.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

/* How long DRBD's own events may take to report a successful promotion. */
#define PROVED_MS 5000
/* How long a promotion waits for a resync to this disk. */
#define RESYNC_MS 30000
/* While waiting for a Primary peer, keep half of the action's time in reserve, at most this. */
#define PEER_SHARE 2
#define PEER_MAX_MS 15000
/* How long the news of the source's demotion may take to arrive. */
#define LEFT_MS 2000

static int need_up(const struct disk_opts *opts, const struct drbd_state *state,
		   struct ferry_error *err)
{
	return state && state->exists
		       ? 0
		       : error_set(err, OCF_NOT_RUNNING, ENOENT,
				   "DRBD resource '%s' is not up on this node", opts->resource);
}

static bool is_promoted(const struct drbd_state *state, void *arg)
{
	(void)arg;
	return !state->exists || (state->role == DRBD_PRIMARY && drbd_all_uptodate(state));
}

static bool resync_over(const struct drbd_state *state, void *arg)
{
	(void)arg;
	return !state->exists || disk_score(state) >= 0 || !drbd_is_sync_target(state);
}

/*
 * A node that crashed as Primary may be back before this one is promoted in its place, and then
 * resyncs its last writes to this disk. Refusing the promotion meanwhile would count as a failure,
 * and ban this disk until an administrator cleans up.
 */
static void await_resync(const struct disk_opts *opts, struct drbd_watch *w,
			 struct drbd_state *state)
{
	if (resync_over(state, NULL))
		return;
	trace_event("resync-awaited", "%s", opts->resource);
	drbd_watch_until(w, resync_over, NULL, deadline_min(opts->deadline, RESYNC_MS), state,
			 NULL);
}

static bool peer_let_go(const struct drbd_state *state, void *arg)
{
	(void)arg;
	return !state->exists || !drbd_any_peer_primary(state);
}

/*
 * The early hand-off of a move that was then turned back may have left the peer Primary. The peer
 * demotes its disk once the guest has left it again.
 */
static void await_peer(const struct disk_opts *opts, struct drbd_watch *w, struct drbd_state *state)
{
	if (opts->during_migration || peer_let_go(state, NULL))
		return;
	trace_event("peer-awaited", "%s", opts->resource);
	drbd_watch_until(w, peer_let_go, NULL,
			 deadline_reserve(opts->deadline, PEER_SHARE, PEER_MAX_MS), state, NULL);
}

static int promote(const struct disk_opts *opts, struct drbd_watch *w, struct ferry_error *err)
{
	struct drbd_state state;
	char text[200];
	int r = drbd_watch_until(w, NULL, NULL, opts->deadline, &state, err);

	if (r == 0)
		r = need_up(opts, &state, err);
	/* DRBD 8.4 reports the highest role of all volumes. With several, an earlier promotion may
	 * have been killed half-way, so go on. */
	if (r < 0 || (is_promoted(&state, NULL) && state.nvolumes == 1))
		return r;
	await_resync(opts, w, &state);
	await_peer(opts, w, &state);
	if (disk_score(&state) < 0) {
		drbd_redundancy_text(&state, text, sizeof text);
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "DRBD resource '%s' is not promoted here: its disk is not up to "
				 "date (%s); wait for the resync, or promote the other node",
				 opts->resource, text);
	}
	r = drbd_primary(&state, opts->deadline, err);
	if (r < 0) {
		/* DRBD 8.4 promotes volume by volume: do not leave some of them promoted. */
		if (state.nvolumes > 1)
			drbd_secondary(&state, opts->deadline, NULL);
		return r;
	}
	/* The kernel's success is not enough: it also promotes a SyncTarget. */
	r = drbd_watch_until(w, is_promoted, NULL, deadline_min(opts->deadline, PROVED_MS), &state,
			     NULL);
	if (r == 0 && state.exists)
		return 0;
	r = error_set(err, OCF_ERR_GENERIC, EIO,
		      "DRBD resource '%s' was promoted, but is %s with a disk that is not up to "
		      "date: demoted again",
		      opts->resource, drbd_role_name(state.role));
	drbd_secondary(&state, opts->deadline, NULL);
	return r;
}

/* Has the source handed its disk over, or is nothing left to wait for? */
static bool is_left(const struct drbd_state *state, void *arg)
{
	(void)arg;
	return !state->exists || state->role == DRBD_PRIMARY ||
	       (drbd_fully_redundant(state) && !drbd_any_peer_primary(state));
}

/* If the lock cannot be had, the action goes on without it. */
static int lock(const struct disk_opts *opts)
{
	return handoff_file_lock(opts->resource,
				 deadline_reserve(opts->deadline, PEER_SHARE, PEER_MAX_MS));
}

int disk_promote_early(const struct disk_opts *opts, struct drbd_state *ret_state,
		       struct ferry_error *err)
{
	ferry_autoclose int locked = lock(opts);
	struct drbd_watch *w = NULL;
	char text[200];
	bool ahead;
	int r = drbd_watch_open(opts->resource, &w, err);

	(void)locked; /* held until this function returns */
	if (r == 0)
		r = drbd_watch_until(w, is_left, NULL, deadline_min(opts->deadline, LEFT_MS),
				     ret_state, err);
	if (r == -ETIMEDOUT) {
		drbd_redundancy_text(ret_state, text, sizeof text);
		error_context(err, "%s", text[0] ? text : "the peer is still Primary");
	}
	/* No record for a disk that is Primary already: Pacemaker believes it to be. */
	ahead = r == 0 && ret_state->role != DRBD_PRIMARY;
	if (ahead)
		r = handoff_file_begin(HANDOFF_DISK, opts->resource, HANDOFF_ACQUIRED, err);
	if (r == 0)
		r = promote(opts, w, err);
	if (r == 0 && ahead)
		handoff_file_done(HANDOFF_DISK, opts->resource, HANDOFF_ACQUIRED);
	drbd_watch_close(w);
	return r;
}

int disk_promote(const struct disk_opts *opts, struct ferry_error *err)
{
	ferry_autoclose int locked = lock(opts);
	struct drbd_watch *w = NULL;
	int r;

	(void)locked;
	if (drbd_module_major() == -ENODEV)
		return need_up(opts, NULL, err);
	r = drbd_watch_open(opts->resource, &w, err);
	if (r == 0)
		r = promote(opts, w, err);
	drbd_watch_close(w);
	if (r == 0)
		handoff_file_end(HANDOFF_DISK, opts->resource);
	/* The guest is about to arrive, and has not opened the device yet. It must not be sent away
	 * for that, so set the score of a node that has the guest. */
	if (r == 0 && opts->during_migration)
		disk_set_score(opts, DUAL_SCORE_PRIMARY);
	return r;
}

int disk_demote(const struct disk_opts *opts, struct ferry_error *err)
{
	struct gate_device gates[DRBD_MAX_VOLUMES];
	struct drbd_state state;
	struct gate_info info;
	unsigned int n = 0;
	int r = drbd_get_state(opts->resource, opts->deadline, &state, err);

	if (r == 0)
		r = need_up(opts, &state, err);
	if (r == 0 && state.role == DRBD_SECONDARY)
		handoff_file_end(HANDOFF_DISK, opts->resource);
	if (r < 0 || state.role == DRBD_SECONDARY)
		return r;
	r = gate_list(opts->resource, gates, DRBD_MAX_VOLUMES, &n, err);
	for (unsigned int i = 0; r == 0 && i < n; i++) {
		r = gate_get_info(&gates[i], &info, err);
		if (r == 0 && info.major != 0)
			r = error_set(err, OCF_ERR_GENERIC, EBUSY,
				      "DRBD resource '%s' is not demoted: its gate %s is open; "
				      "close it first: ferry-gate close --drbd-resource %s "
				      "--domain GUEST",
				      opts->resource, gates[i].name, opts->resource);
	}
	if (r == 0)
		r = drbd_secondary(&state, opts->deadline, err);
	if (r == 0)
		handoff_file_end(HANDOFF_DISK, opts->resource);
	return r;
}

int disk_demote_unconfirmed(const struct disk_opts *opts, struct ferry_error *err)
{
	ferry_autoclose int locked = lock(opts);

	(void)locked;
	return handoff_file_read(HANDOFF_DISK, opts->resource, NULL) == HANDOFF_ACQUIRED
		       ? disk_demote(opts, err)
		       : 0;
}
