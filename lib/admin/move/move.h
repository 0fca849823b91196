/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moving a guest, cancelling a move, and recovering from a failed one. These functions act only as
 * an administrator could: by a location constraint and by a cleanup. So the process can be killed
 * at any time, and Pacemaker's own tools go on working. Functions return 0 or -errno.
 */
#pragma once

#include <signal.h>

#include "lib/admin/status/state.h"

struct move_opts {
	const char *guest; /* as for view_load() */
	struct ferry_deadline deadline;
	/* Optional. Called about twice a second while the guest is moving. */
	void (*progress)(void *arg, const struct guest_state *state);
	/* Optional. Called before each step of a recovery, with the equivalent command. */
	void (*step)(void *arg, const char *command);
	void *arg;
	/* Optional. Once this flag is set, move_run() cancels the move. */
	const volatile sig_atomic_t *interrupted;
	bool dry_run; /* recover: only call STEP */
	bool discard; /* recover: may destroy a held domain that nothing proves stale */
};

struct move_result {
	char node[NAME_SIZE]; /* where the guest is in the end; "" if nowhere */
	int64_t downtime_ms; /* -1 if unknown */
	bool rebooted;
	bool paused;
	bool pinned; /* the constraint is kept, because the guest would leave NODE without it */
};

/* Returns "paused" or "running", for a guest that is on RESULT's node. */
const char *move_result_state(const struct move_result *result);

/*
 * Move the guest to TARGET, wait until Pacemaker has finished, and clear the constraint. If the
 * migration fails and the guest still runs on its source, it is recovered there before the error is
 * returned. -ECANCELED if it was cancelled.
 */
int move_run(const struct move_opts *opts, const char *target, struct move_result *ret_result,
	     struct ferry_error *err);

/*
 * Cancel the guest's move, whoever has started it, and clean up. Returns -ESRCH if the guest is not
 * moving, and -EALREADY if it is too late, in which case the move continues.
 */
int move_cancel(const struct move_opts *opts, struct move_result *ret_result,
		struct ferry_error *err);

/*
 * Make Pacemaker manage the guest again, wherever it is, and then call move_check_recovered().
 * Returns -EPERM if its migration is in doubt and OPTS->discard is not set.
 */
int move_recover(const struct move_opts *opts, struct move_result *ret_result,
		 struct ferry_error *err);

/*
 * The work of a migration's supervisor (lib/vm/migration/supervisor.h), on its source. FD is its
 * end of the connection to migrate_to. If that action fails and blocks the guest:
 *
 *   the guest may stay where it is      the move is withdrawn, as by move_recover()
 *   it must leave, as after a standby   it is evicted; but unless this node is shutting down, it
 *                                       runs on here until another node can start it
 *   the migration is in doubt           it stays blocked, and this returns -EPERM
 *
 * The reason is kept in a node attribute (cluster.h) until move_recover(), or until a migration
 * from this node succeeds.
 */
int move_settle(const struct move_opts *opts, int fd, struct ferry_error *err);

/*
 * Fails, with the reason, if STATE has a failure, is incomplete or needs a repair of DRBD, or if
 * the guest should be running and is not.
 */
int move_check_recovered(const struct managed_guest *guest, const struct guest_state *state,
			 struct ferry_error *err);

/* Destroy the held domain "name" (lib/admin/remote/call.h). */
extern const struct node_op move_op_discard;

/* Start the disk resource "id" on this node, and make Pacemaker probe it. */
extern const struct node_op move_op_start_replica;
