/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The supervisor of a migration: the process "ferry settle", which migrate_to starts on the source.
 *
 * Pacemaker blocks a guest whose migrate_to has failed, and then neither monitors it nor shuts its
 * node down. The supervisor outlives the action, and returns the guest to Pacemaker's care
 * (move_settle() in lib/admin/move/move.h). This file has what it shares with the agent:
 *
 *   /run/ferry/lock/INSTANCE.settle   flock(2) lock, held while the supervisor is at work
 *   /run/ferry/eviction/INSTANCE      its request to the agent; void unless the lock is held
 *
 * INSTANCE is the resource's ID. NULL, for a helper that is run by hand, has no supervisor.
 */
#pragma once

#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

/* How a guest that cannot migrate leaves its node. */
enum eviction {
	EVICTION_NONE,
	EVICTION_STOP, /* as its stop_mode says */
	EVICTION_CHECKPOINT, /* in a checkpoint if at all possible */
};

/*
 * Start the supervisor. Returns a socket that is connected to it, or -1 after logging a warning. If
 * the caller and its forked children all close the socket without calling supervisor_dismiss(), the
 * supervisor concludes that the migration has failed.
 */
int supervisor_start(const char *instance);

/*
 * Report that the migration has succeeded. The supervisor then acts only if Pacemaker blocks the
 * guest all the same. Accepts -1, and does not close FD.
 */
void supervisor_dismiss(int fd);

/* In the supervisor: wait on its end FD, and return whether it was dismissed. */
bool supervisor_is_dismissed(int fd);

/* In the supervisor: take the lock, and drop an older request. Returns as statefile_lock(). */
int supervisor_lock(const char *instance, struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Try to take the lock that lets only one guest at a time leave this node by way of a stop, whose
 * timeout is short: in an eviction, or as in lib/vm/agent/vm_standby.h. Returns as
 * statefile_lock().
 */
int supervisor_take_turn(struct ferry_error *err);

/* Whether a supervisor holds the lock of INSTANCE. */
bool supervisor_is_at_work(const char *instance);

/*
 * Announce an eviction, or with EVICTION_NONE its end. Returns 0 or -errno. The supervisor runs the
 * agent's stop meanwhile, and migrate_to fails.
 */
int supervisor_set_eviction(const char *instance, enum eviction eviction, struct ferry_error *err);

/* Return the eviction that a running supervisor has announced, or EVICTION_NONE. */
enum eviction supervisor_get_eviction(const char *instance);
