/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Promote and demote. The guest is paused meanwhile, so no process is started without need. */
#include "lib/disk/disk.h"

#include <errno.h>

#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/gate/device.h"
#include "lib/drbd/drbd.h"
#include "lib/disk/handoff_file.h"
#include "lib/drbd/dual.h"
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

static int need_up(const struct disk_opts *o, const struct drbd_state *s, struct ferry_error *e)
{
	return s && s->exists ? 0
			      : error_set(e, OCF_NOT_RUNNING, ENOENT,
					  "DRBD resource '%s' is not up on this node", o->resource);
}

static bool is_promoted(const struct drbd_state *s, void *arg)
{
	(void)arg;
	return !s->exists || (s->role == DRBD_PRIMARY && drbd_all_uptodate(s));
}

static bool resync_over(const struct drbd_state *s, void *arg)
{
	(void)arg;
	return !s->exists || disk_score(s) >= 0 || !drbd_resync_to_here(s);
}

/*
 * A node that crashed as Primary may be back before this one is promoted in its place, and then
 * resyncs its last writes to this disk. Refusing the promotion meanwhile would count as a failure,
 * and ban this disk until an administrator cleans up.
 */
static void await_resync(const struct disk_opts *o, struct drbd_watch *w, struct drbd_state *s)
{
	if (resync_over(s, NULL))
		return;
	step("resync-awaited", "%s", o->resource);
	drbd_watch_until(w, resync_over, NULL, deadline_min(o->deadline, RESYNC_MS), s, NULL);
}

static bool peer_let_go(const struct drbd_state *s, void *arg)
{
	(void)arg;
	return !s->exists || !drbd_any_peer_primary(s);
}

/*
 * The early hand-off of a move that was then turned back may have left the peer Primary. The peer
 * demotes its disk once the guest has left it again.
 */
static void await_peer(const struct disk_opts *o, struct drbd_watch *w, struct drbd_state *s)
{
	if (o->during_move || peer_let_go(s, NULL))
		return;
	step("peer-awaited", "%s", o->resource);
	drbd_watch_until(w, peer_let_go, NULL, deadline_keep(o->deadline, PEER_SHARE, PEER_MAX_MS),
			 s, NULL);
}

static int promote(const struct disk_opts *o, struct drbd_watch *w, struct ferry_error *e)
{
	struct drbd_state s;
	char text[200];
	int r = drbd_watch_until(w, NULL, NULL, o->deadline, &s, e);

	if (r == 0)
		r = need_up(o, &s, e);
	/* DRBD 8.4 reports the highest role of all volumes. With several, an earlier promotion may
	 * have been killed half-way, so go on. */
	if (r < 0 || (is_promoted(&s, NULL) && s.nvolumes == 1))
		return r;
	await_resync(o, w, &s);
	await_peer(o, w, &s);
	if (disk_score(&s) < 0) {
		drbd_redundancy_text(&s, text, sizeof text);
		return error_set(e, OCF_ERR_GENERIC, EINVAL,
				 "DRBD resource '%s' is not promoted here: its disk is not up to "
				 "date (%s); wait for the resync, or promote the other node",
				 o->resource, text);
	}
	r = drbd_primary(&s, o->deadline, e);
	if (r < 0) {
		/* DRBD 8.4 promotes volume by volume: do not leave some of them promoted. */
		if (s.nvolumes > 1)
			drbd_secondary(&s, o->deadline, NULL);
		return r;
	}
	/* The kernel's success is not enough: it also promotes a SyncTarget. */
	r = drbd_watch_until(w, is_promoted, NULL, deadline_min(o->deadline, PROVED_MS), &s, NULL);
	if (r == 0 && s.exists)
		return 0;
	r = error_set(e, OCF_ERR_GENERIC, EIO,
		      "DRBD resource '%s' was promoted, but is %s with a disk that is not up to "
		      "date: demoted again",
		      o->resource, drbd_role_name(s.role));
	drbd_secondary(&s, o->deadline, NULL);
	return r;
}

/* Has the source handed its disk over, or is nothing left to wait for? */
static bool is_left(const struct drbd_state *s, void *arg)
{
	(void)arg;
	return !s->exists || s->role == DRBD_PRIMARY ||
	       (drbd_fully_redundant(s) && !drbd_any_peer_primary(s));
}

/* If the lock cannot be had, the action goes on without it. */
static int lock(const struct disk_opts *o)
{
	return handoff_file_lock(o->resource, deadline_keep(o->deadline, PEER_SHARE, PEER_MAX_MS));
}

int disk_succeed(const struct disk_opts *o, struct drbd_state *ret_state, struct ferry_error *e)
{
	ferry_autoclose int locked = lock(o);
	struct drbd_watch *w = NULL;
	char text[200];
	bool ahead;
	int r = drbd_watch_open(o->resource, &w, e);

	(void)locked; /* held until this function returns */
	if (r == 0)
		r = drbd_watch_until(w, is_left, NULL, deadline_min(o->deadline, LEFT_MS),
				     ret_state, e);
	if (r == -ETIMEDOUT) {
		drbd_redundancy_text(ret_state, text, sizeof text);
		error_context(e, "%s", text[0] ? text : "the peer is still Primary");
	}
	/* No record for a disk that is Primary already: Pacemaker believes it to be. */
	ahead = r == 0 && ret_state->role != DRBD_PRIMARY;
	if (ahead)
		r = handoff_file_begin(HANDOFF_DISK, o->resource, HANDOFF_TOOK, e);
	if (r == 0)
		r = promote(o, w, e);
	if (r == 0 && ahead)
		handoff_file_done(HANDOFF_DISK, o->resource, HANDOFF_TOOK);
	drbd_watch_close(w);
	return r;
}

int disk_promote(const struct disk_opts *o, struct ferry_error *e)
{
	ferry_autoclose int locked = lock(o);
	struct drbd_watch *w = NULL;
	int r;

	(void)locked;
	if (drbd_module_major() == -ENODEV)
		return need_up(o, NULL, e);
	r = drbd_watch_open(o->resource, &w, e);
	if (r == 0)
		r = promote(o, w, e);
	drbd_watch_close(w);
	if (r == 0)
		handoff_file_end(HANDOFF_DISK, o->resource);
	/* The guest is about to arrive, and has not opened the device yet. It must not be sent away
	 * for that, so set the score of a node that has the guest. */
	if (r == 0 && o->during_move)
		disk_set_score(o, DUAL_SCORE_HERE);
	return r;
}

int disk_demote(const struct disk_opts *o, struct ferry_error *e)
{
	struct dm_gate gates[DRBD_MAX_VOLUMES];
	struct drbd_state s;
	struct dm_seen seen;
	unsigned int n = 0;
	int r = drbd_state_now(o->resource, o->deadline, &s, e);

	if (r == 0)
		r = need_up(o, &s, e);
	if (r == 0 && s.role == DRBD_SECONDARY)
		handoff_file_end(HANDOFF_DISK, o->resource);
	if (r < 0 || s.role == DRBD_SECONDARY)
		return r;
	r = dm_gate_list(o->resource, gates, DRBD_MAX_VOLUMES, &n, e);
	for (unsigned int i = 0; r == 0 && i < n; i++) {
		r = dm_gate_look(&gates[i], &seen, e);
		if (r == 0 && seen.major != 0)
			r = error_set(e, OCF_ERR_GENERIC, EBUSY,
				      "DRBD resource '%s' is not demoted: its gate %s is open; "
				      "close it first: ferry-gate close --drbd-resource %s "
				      "--domain GUEST",
				      o->resource, gates[i].name, o->resource);
	}
	if (r == 0)
		r = drbd_secondary(&s, o->deadline, e);
	if (r == 0)
		handoff_file_end(HANDOFF_DISK, o->resource);
	return r;
}

int disk_give_back(const struct disk_opts *o, struct ferry_error *e)
{
	ferry_autoclose int locked = lock(o);

	(void)locked;
	return handoff_file_read(HANDOFF_DISK, o->resource, NULL) == HANDOFF_TOOK
		       ? disk_demote(o, e)
		       : 0;
}
