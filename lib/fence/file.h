/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The locks and markers of ferry-fence, in /run/ferry/lock and /run/ferry/fence. From them the
 * disk's monitor can tell, without loading Pacemaker's libraries, whether ferry-fence has work to
 * do.
 */
#pragma once

#include <stdbool.h>

#include "lib/drbd/events.h"
#include "lib/util/deadline.h"

enum fence_file {
	FENCE_FILE_ACTIVE, /* shared lock: a ferry-fence is running */
	FENCE_FILE_UPDATE, /* exclusive lock: from reading DRBD's state until acting on it */
	FENCE_FILE_RELAX, /* exclusive lock, taken before that: the ban may be getting weaker */
	FENCE_FILE_OVERRIDE, /* exclusive lock: "ferry-fence outdate-peer" is running */
	FENCE_FILE_CONNECTED, /* exclusive lock: refuse a promotion without the peer */
	FENCE_FILE_RESYNC, /* exclusive lock: a handler is checking the result of a resync */
	FENCE_FILE_CLEAR, /* marker: when the CIB was seen to have no ban by this node */
	FENCE_FILE_BANNED, /* marker: when it was seen to have one */
	FENCE_FILE_TIMEOUT, /* marker: when a promotion timed out */
	FENCE_FILE_PLANNED, /* marker: when "ferry disk" last disconnected a peer */
	FENCE_FILE_WATCHED, /* marker: the last run of Pacemaker that could trust the disk */
};

/* Wait for the lock. Returns a descriptor, which the caller closes to unlock, or -errno. */
int fence_file_lock(const char *resource, enum fence_file kind);

/*
 * Take the lock FENCE_FILE_RELAX, which a demotion must hold. Only a Primary may relax a ban that
 * exempts several nodes, so the node must stay Primary until that change is written. Returns a
 * descriptor, which the caller closes, or -errno.
 */
int fence_file_lock_ban(const char *resource, struct ferry_deadline deadline,
			struct ferry_error *err);

/*
 * For a promotion that disconnects from PEER while both are in sync: tell the handler that this
 * replica cannot be newer. Returns a descriptor, which the caller closes to end that, or -errno.
 */
int fence_file_vouch_for(const char *resource, const struct drbd_peer *peer,
			 struct ferry_deadline deadline, struct ferry_error *err);
bool fence_file_is_vouched_for(const char *resource, const struct drbd_peer *peer);

bool fence_file_is_locked(const char *resource, enum fence_file kind);

/* Set a marker; CLEAR and BANNED remove each other. Best effort. */
void fence_file_mark(const char *resource, enum fence_file kind);

/* Set FENCE_FILE_CLEAR, with the ID of the ban, so that the monitor notices if it comes back. */
void fence_file_mark_clear(const char *resource, const char *ban_id);

/*
 * Set FENCE_FILE_BANNED, with a list of the peers that are behind, so that the monitor notices if
 * another falls behind.
 */
void fence_file_mark_banned(const struct drbd_state *state);

/* Whether fence_file_mark_banned() was called within the last minute, and for the same peers. */
bool fence_file_ban_is_current(const struct drbd_state *state);

bool fence_file_is_marked(const char *resource, enum fence_file kind);

/* Keep the marker, but make it count as old. */
void fence_file_expire(const char *resource, enum fence_file kind);

bool fence_file_is_recent(const char *resource, enum fence_file kind, int seconds);

/*
 * Whether Pacemaker was stopped here while the resource stayed up, and the resource has not been
 * seen in sync since. See "Fencing by a watchdog" in doc/design/fencing.md.
 */
bool fence_file_is_unwatched(const char *resource);

/* End that state: the resource has just been started, or the administrator accepts its data. */
void fence_file_mark_watched(const char *resource);

/* For a monitor: end that state if STATE proves that no write was missed. */
void fence_file_update_watched(const struct drbd_state *state, bool is_probe,
			       struct ferry_deadline deadline);

/* Whether "ferry-fence reconcile" should run for a resource in state STATE. */
bool fence_file_reconcile_due(const struct drbd_state *state);
