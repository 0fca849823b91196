/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What migrate.c, recover.c and supervisor.c share. Functions return 0 or -errno. */
#pragma once

#include "lib/admin/move/move.h"

#define MOVE_POLL_MS 400
/* The cluster counts as idle after this many polls, as the DC may not see a change at once. */
#define MOVE_IDLE_POLLS 3

struct move {
	const struct move_opts *opts;
	struct view view;
	unsigned int view_flags; /* in addition to VIEW_LIVE */
	const struct managed_guest *guest;
	struct guest_state state;
	unsigned int idle_polls; /* consecutive polls that found the DC idle before reading STATE */
	int64_t silent_since_ms; /* the now_ms() since which the DC has not answered, or 0 */
	bool silence_reported;
	struct move_result *result;
	bool supervising; /* this process is the supervisor of the migration */
	bool noted; /* the supervisor has recorded the reason of the failure */
	bool recovered; /* the supervisor has had the agent finish the migration */
	bool stranded; /* the supervisor has found that the guest can neither stay nor leave */
	bool replica_tried; /* the supervisor has tried to start the missing replica */
	bool final; /* the last error needs an administrator, or the resource has been deleted */
	bool was_busy; /* some poll has found the guest busy */
};

/* move.c */

void move_clear(struct move *move);

/* Whether an action, a migration or another process's supervisor is working on the guest. */
bool move_is_busy(const struct move *move);

/*
 * Read the cluster's state anew. This invalidates all pointers into the view, the guest and its
 * state, even if it fails. Returns -ENOENT if the cluster has no such guest.
 */
int move_load(struct move *move, struct ferry_error *err);

/* Sleep for MOVE_POLL_MS, call move_load() with a few retries, and report the progress. */
int move_poll(struct move *move, struct ferry_error *err);

bool move_is_on(const struct move *move, const char *node);

/* Whether the guest is running or paused, as opposed to held, stopped or in transition. */
bool move_is_active(const struct move *move);

bool move_runs_here(const struct move *move);

/* Report the command that is equivalent to the next step. Returns false in a dry run. */
bool move_announce(const struct move *move, const char *fmt, ...) G_GNUC_PRINTF(2, 3);

/* Call scheduler_pin() for the guest, and count the cluster as busy. */
int move_pin(struct move *move, const char *from, const char *to, struct ferry_error *err);

/*
 * Pin the guest to NODE, and delete the constraints of other moves away from NODE, as far as
 * move_load() has seen them. Returns -ESTALE, and changes nothing, if the pin has been changed to
 * another node since.
 */
int move_keep_on(struct move *move, const char *node, struct ferry_error *err);

/*
 * Delete the pin to NODE, unless the guest might leave its node without it; the result's member
 * "pinned" says which. A pin to another node has the same ID, but belongs to a later move, and
 * stays. The cluster must be idle.
 */
int move_release(struct move *move, const char *node, struct ferry_error *err);

/* Run OP on NODE, with the resource's "id" and the domain's "name" as its arguments. */
int move_call(const struct move *move, const char *node, const struct node_op *op,
	      struct ferry_error *err);

/*
 * Predict the node on which Pacemaker would start the guest after a refresh, and after
 * move_keep_on() for SOURCE unless that is NULL. RET_NODE is "" if there is no such node, or if the
 * prediction fails.
 */
void move_predict_node(const struct move *move, const char *source, char ret_node[NAME_SIZE]);

/* recover.c */

/*
 * Return the guest to Pacemaker's management: destroy an obsolete domain, and clean up the
 * failures. Returns -EPERM if the migration is in doubt and OPTS->discard is not set, and -EEXIST
 * if the guest has several domains and the right one is unknown.
 */
int move_recover_guest(struct move *move, struct ferry_error *err);

/*
 * Destroy a held domain that is left on another node than the running guest. Returns -EEXIST if
 * nothing proves that this domain is obsolete.
 */
int move_discard_stale(struct move *move, struct ferry_error *err);

/* Delete the node attribute in which the supervisor has recorded a failed migration. */
int move_acknowledge(const struct move *move, struct ferry_error *err);

/*
 * Whether this node, the source of the migration, knows without an answer from the target that the
 * guest has stayed, has left or is lost. In each case Pacemaker's probes can do the rest.
 */
bool move_knows_outcome(const struct move *move);

/* Whether a cleanup would stop the guest only because its node is in standby, and no other fits. */
bool move_has_nowhere_to_go(const struct move *move);
