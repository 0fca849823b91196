/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The promote and demote actions. They add to migration downtime, so they avoid forking. */
#include <errno.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd/dual.h"
#include "lib/drbd/find.h"
#include "lib/drbd_agent/actions_priv.h"
#include "lib/drbd_agent/handoff_file.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/fence/ban.h"
#include "lib/fence/decision.h"
#include "lib/fence/file.h"
#include "lib/gate/device.h"
#include "lib/gate/exclusion.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

/* For the DRBD event that confirms a promotion. */
#define EXPORT_POLL_MS 200
#define CONFIRM_TIMEOUT_MS 5000

#define RESYNC_TIMEOUT_MS 30000
#define BAN_TIMEOUT_MS 10000
#define BAN_POLL_MS 10

/* Time left for the promotion after waiting for a peer or the lock; see deadline_reserve(). */
#define RESERVE_SHARE 2
#define RESERVE_MAX_MS 15000

static int not_up_error(const struct drbd_agent_opts *opts, struct ferry_error *err)
{
	return error_set(err, OCF_NOT_RUNNING, ENOENT, "DRBD resource '%s' is not up on this node",
			 opts->resource);
}

static bool is_promoted(const struct drbd_state *state, void *arg)
{
	return !state->exists || (state->role == DRBD_PRIMARY && drbd_all_uptodate(state));
}

static bool resync_done(const struct drbd_state *state, void *arg)
{
	return !state->exists || !drbd_agent_is_catching_up(state);
}

static bool is_uptodate(const struct drbd_state *state, void *arg)
{
	return drbd_all_uptodate(state);
}

/*
 * Wait for a disk that DRBD is about to make UpToDate, and update STATE.
 *
 * A node that crashed as Primary may be back before this one is promoted in its place, and then
 * resyncs its last writes to this disk. Refusing the promotion meanwhile would count as a failure,
 * and ban this disk until an administrator cleans up.
 */
static void wait_for_resync(const struct drbd_agent_opts *opts, struct drbd_state *state)
{
	const struct drbd_peer *stalled;

	if (resync_done(state, NULL))
		return;
	trace_event("resync-awaited", "%s", opts->resource);
	drbd_wait(opts->resource, resync_done, NULL,
		  deadline_min(opts->deadline, RESYNC_TIMEOUT_MS), state, NULL);
	/* See "Stalled resyncs" in doc/design/drbd9.md. */
	stalled = drbd_find_outdated_peer(state);
	if (stalled && drbd_agent_awaits_peer(state))
		drbd_restart_connection(opts->resource, stalled, opts->deadline, NULL);
	/* The disk becomes UpToDate a moment after either side has ended a stalled connection. */
	if (state->npeers > 1)
		drbd_wait(opts->resource, is_uptodate, NULL,
			  deadline_min(opts->deadline, CONFIRM_TIMEOUT_MS), state, NULL);
}

static bool no_peer_is_primary(const struct drbd_state *state, void *arg)
{
	return !state->exists || !drbd_any_peer_primary(state);
}

/*
 * Wait until no peer is Primary, and update STATE. A reversed migration may have left the peer
 * Primary after an early handoff. The peer demotes itself once the guest has left it. And
 * Pacemaker may have fenced a Primary before DRBD notices its loss.
 */
static int wait_for_peer_demotion(const struct drbd_agent_opts *opts, struct drbd_watch *watch,
				  struct drbd_state *state, struct ferry_error *err)
{
	if (opts->during_migration || no_peer_is_primary(state, NULL))
		return 0;
	trace_event("peer-awaited", "%s", opts->resource);
	drbd_watch_until(watch, no_peer_is_primary, NULL,
			 deadline_reserve(opts->deadline, RESERVE_SHARE, RESERVE_MAX_MS), state,
			 NULL);
	/*
	 * One change of state is several events, and the peer's role comes first. The watch has not
	 * seen yet what the loss of a Primary has done to the local disk, so ask the kernel.
	 */
	return drbd_get_state(opts->resource, opts->deadline, state, err);
}

static int promote(const struct drbd_agent_opts *opts, struct drbd_watch *watch,
		   struct ferry_error *err)
{
	ferry_autoclose int vouch = -1;
	struct drbd_state state;
	char text[200];
	int r = drbd_watch_until(watch, NULL, NULL, opts->deadline, &state, err);

	if (r < 0)
		return r;
	if (!state.exists)
		return not_up_error(opts, err);
	/*
	 * DRBD 8.4 reports the highest role of all volumes. With several volumes, an interrupted
	 * promotion may have left some Secondary.
	 */
	if (is_promoted(&state, NULL) && state.nvolumes == 1)
		return drbd_agent_leave_shared_generation(opts, drbd_watch_all_peers(watch), err);

	/*
	 * Wait for the demotion before the resync: losing a Primary can leave this disk Consistent.
	 */
	r = wait_for_peer_demotion(opts, watch, &state, err);
	if (r < 0)
		return r;
	/* DRBD would not refuse if somebody has set allow-two-primaries. */
	if (!opts->during_migration && state.role != DRBD_PRIMARY && drbd_any_peer_primary(&state))
		return error_fail(err, EBUSY,
				  "%s: cannot promote: a peer is Primary; "
				  "demote it on the other node first",
				  opts->resource);
	wait_for_resync(opts, &state);
	/*
	 * A Consistent disk passes, because DRBD 9 may be about to make it UpToDate. Otherwise the
	 * fence-peer handler refuses the promotion.
	 */
	if (drbd_agent_score(&state) < 0 && !drbd_agent_awaits_peer(&state)) {
		drbd_redundancy_text(&state, text, sizeof text);
		return error_fail(err, EINVAL,
				  "%s: cannot promote: disk is not up to date (%s); "
				  "wait for the resync, or promote the other node",
				  opts->resource, text);
	}
	r = drbd_agent_prepare_generation(opts, &state, &vouch, err);
	if (r < 0)
		return r;
	r = drbd_primary(&state, opts->deadline, err);
	if (r < 0) {
		/* DRBD 8.4 promotes volume by volume: do not leave some of them promoted. */
		if (state.nvolumes > 1)
			drbd_secondary(&state, opts->deadline, NULL);
		return r;
	}
	/* The kernel's success is not enough: it also promotes a SyncTarget. */
	r = drbd_watch_until(watch, is_promoted, NULL,
			     deadline_min(opts->deadline, CONFIRM_TIMEOUT_MS), &state, NULL);
	if (r == 0 && state.exists)
		r = drbd_agent_leave_shared_generation(opts, drbd_watch_all_peers(watch), err);
	else
		r = error_fail(err, EIO,
			       "%s: disk is not up to date after promotion (role %s); demoted "
			       "again",
			       opts->resource, drbd_role_name(state.role));
	if (r < 0)
		drbd_secondary(&state, opts->deadline, NULL);
	return r;
}

bool drbd_agent_peer_released(const struct drbd_state *state)
{
	return state->exists && (state->role == DRBD_PRIMARY ||
				 (drbd_fully_redundant(state) && !drbd_any_peer_primary(state)));
}

/*
 * Returns a descriptor that holds handoff_file_lock(), or -errno. Callers continue in either case.
 */
static int lock_role(const struct drbd_agent_opts *opts)
{
	return handoff_file_lock(opts->resource,
				 deadline_reserve(opts->deadline, RESERVE_SHARE, RESERVE_MAX_MS));
}

int drbd_agent_run_fence(const struct drbd_agent_opts *opts, const char *verb,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	return RUN(deadline, NULL, err, (FERRY_SBINDIR "/ferry-fence"), verb, "--drbd-resource",
		   opts->resource);
}

/*
 * On a new Primary, ban the disconnected replicas before the gate opens. DRBD calls no fence-peer
 * handler for a peer that it knows as Outdated, although a third node may since have synchronized
 * that peer and lifted its ban.
 */
static int exclude_outdated_peers(const struct drbd_agent_opts *opts,
				  const struct drbd_watch *watch, struct ferry_error *err)
{
	const struct drbd_state *state = drbd_watch_all_peers(watch);
	const struct ferry_deadline deadline =
		deadline_reserve(opts->deadline, RESERVE_SHARE, RESERVE_MAX_MS);

	if (!fence_peer_may_catch_up(state) || gate_resource_state(opts->resource) == GATE_OPEN ||
	    fence_ban_covers_outdated(state, deadline))
		return 0;
	return drbd_agent_run_fence(opts, "exclude", deadline, err);
}

int drbd_agent_promote_early(const struct drbd_agent_opts *opts, struct drbd_watch *watch,
			     struct drbd_state *ret_state, struct ferry_error *err)
{
	const struct drbd_state *state;
	int r = drbd_watch_poll(watch, &state, err);

	if (r < 0)
		return r;
	if (!drbd_agent_peer_released(state))
		return error_fail(err, EBUSY,
				  "%s: the peer is Primary, disconnected or out of date",
				  opts->resource);
	*ret_state = *state;

	/* The role does not change, so there is nothing to record. */
	if (ret_state->role == DRBD_PRIMARY) {
		r = promote(opts, watch, err);
		if (r < 0)
			return r;
		return exclude_outdated_peers(opts, watch, err);
	}

	r = handoff_file_begin(HANDOFF_DISK, opts->resource, HANDOFF_ACQUIRED, err);
	if (r < 0)
		return r;
	r = promote(opts, watch, err);
	if (r < 0)
		return r;
	handoff_file_done(HANDOFF_DISK, opts->resource, HANDOFF_ACQUIRED);
	return exclude_outdated_peers(opts, watch, err);
}

int drbd_agent_promote(const struct drbd_agent_opts *opts, struct ferry_error *err)
{
	VOLUMES_SHARE(opts->resource, opts->deadline);
	TAKEOVER_EXCLUDE(opts->resource, opts->deadline);
	ferry_autoclose int lock_fd = lock_role(opts);
	struct drbd_watch *watch = NULL;
	int r;

	if (drbd_module_major() == -ENODEV)
		return not_up_error(opts, err);
	takeover_cancel(opts->resource);
	r = drbd_watch_open(opts->resource, &watch, err);
	if (r < 0)
		return r;
	r = promote(opts, watch, err);
	if (r == 0 && (opts->instance || opts->has_clone))
		r = exclude_outdated_peers(opts, watch, err);
	drbd_watch_close(watch);
	if (r < 0)
		return r;

	handoff_file_end(HANDOFF_DISK, opts->resource);
	/* The node must keep its role although the incoming guest has not opened the device yet. */
	if (opts->during_migration)
		drbd_agent_set_score(opts, DUAL_SCORE_PRIMARY);
	return 0;
}

static int check_gates_closed(const char *resource, struct ferry_error *err)
{
	struct gate_set gates = { .count = 0 };
	struct gate_info info;
	int r = gate_list(resource, &gates, err);

	if (r < 0)
		return r;
	for (unsigned int i = 0; i < gates.count; i++) {
		r = gate_get_info(&gates.devices[i], &info, err);
		if (r < 0)
			return r;
		if (info.major != 0)
			return error_fail(err, EBUSY,
					  "%s: cannot demote: gate %s is open; first run "
					  "ferry-gate close --drbd-resource %s --domain GUEST",
					  resource, gates.devices[i].name, resource);
	}
	return 0;
}

void drbd_agent_confirm_ban(const struct drbd_agent_opts *opts, const struct drbd_state *state)
{
	const struct ferry_deadline deadline =
		deadline_min(deadline_reserve(opts->deadline, RESERVE_SHARE, RESERVE_MAX_MS),
			     BAN_TIMEOUT_MS);

	if (!fence_is_ahead(state))
		return;
	/* DRBD calls no handler on a Primary whose disk has failed, so there may be no ban yet. */
	if (!drbd_all_uptodate(state))
		fence_file_mark(opts->resource, FENCE_FILE_BANNED);
	if (!fence_file_is_marked(opts->resource, FENCE_FILE_BANNED))
		return;
	fence_file_expire(opts->resource, FENCE_FILE_BANNED);
	if (call_or_warn(drbd_agent_run_fence, opts, "reconcile", deadline) < 0)
		return;
	/*
	 * ferry-fence continues in the background. It renews or removes the marker once it has seen
	 * the CIB.
	 */
	while (fence_file_is_marked(opts->resource, FENCE_FILE_BANNED) &&
	       !fence_file_is_recent(opts->resource, FENCE_FILE_BANNED, BAN_TIMEOUT_MS / 1000)) {
		if (deadline_passed(deadline)) {
			log_warning("%s: the ban of the replicas that are behind was not "
				    "confirmed; see ferry status",
				    opts->resource);
			return;
		}
		deadline_sleep(deadline, BAN_POLL_MS);
	}
}

static int demote(const struct drbd_agent_opts *opts, struct ferry_error *err)
{
	struct drbd_state state;
	int r = drbd_get_state(opts->resource, opts->deadline, &state, err);

	if (r < 0)
		return r;
	if (!state.exists)
		return not_up_error(opts, err);
	if (state.role != DRBD_SECONDARY) {
		ferry_autoclose int lock = -1;

		drbd_agent_confirm_ban(opts, &state);
		/* Stay Primary for as long as ferry-fence is relaxing the ban. */
		if (state.npeers > 1) {
			lock = fence_file_lock_ban(opts->resource, opts->deadline, err);
			if (lock < 0)
				return lock;
		}
		r = check_gates_closed(opts->resource, err);
		if (r < 0)
			return r;
		r = drbd_secondary(&state, opts->deadline, err);
		if (r < 0)
			return r;
	}
	handoff_file_end(HANDOFF_DISK, opts->resource);
	return 0;
}

int drbd_agent_demote(const struct drbd_agent_opts *opts, struct ferry_error *err)
{
	VOLUMES_SHARE(opts->resource, opts->deadline);
	TAKEOVER_EXCLUDE(opts->resource, opts->deadline);
	const struct ferry_deadline half = deadline_half(opts->deadline);
	const bool was_exported = volumes_end_export(opts->resource, opts->deadline);
	int r;

	while ((r = demote(opts, err)) == -EBUSY && was_exported &&
	       deadline_retry(half, EXPORT_POLL_MS))
		error_clear(err);
	return r;
}

int drbd_agent_demote_unconfirmed(const struct drbd_agent_opts *opts, struct ferry_error *err)
{
	ferry_autoclose int lock_fd = lock_role(opts);

	if (handoff_file_read(HANDOFF_DISK, opts->resource, NULL) != HANDOFF_ACQUIRED)
		return 0;
	return demote(opts, err);
}
