/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The actions of ocf:ferry:drbd. They are idempotent, and return 0 or -errno. */
#pragma once

#include <stdbool.h>

#include "lib/drbd/drbd.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

struct drbd_agent_opts {
	const char *resource;
	const char *instance; /* Pacemaker's resource ID; NULL outside the cluster */
	bool has_clone; /* promote: Pacemaker manages it, although INSTANCE is NULL */
	bool during_migration; /* dual_primary=during_migration */
	const char *promoting; /* notify: the nodes to be promoted, space-separated, or NULL */
	bool probe; /* the monitor is a probe */
	bool no_peer_wait; /* start: do not wait for the peer, which may be started later */
	int (*daemonize)(struct ferry_error *err); /* for a background process; NULL: start none */
	struct ferry_deadline deadline;
};

/*
 * Bring the resource up, create closed gates, wait briefly for the peers and for a resync, and set
 * the promotion score.
 */
int drbd_agent_start(const struct drbd_agent_opts *opts, struct ferry_error *err);

/*
 * Remove the gates, take the resource down, and delete the score. Fails if an open gate is in use.
 * One that a takeover has opened ahead of Pacemaker is closed first, and its guest held. A closed
 * gate that is in use by a held guest remains.
 */
int drbd_agent_stop(const struct drbd_agent_opts *opts, struct ferry_error *err);

/*
 * Promote, never by force. Waits up to 30 s for an incoming resync, and refuses an Inconsistent or
 * Outdated disk. Demotes again and fails unless every local disk ends up UpToDate.
 */
int drbd_agent_promote(const struct drbd_agent_opts *opts, struct ferry_error *err);

/* Whether the peer is connected, Secondary and UpToDate; or this node is Primary already. */
bool drbd_agent_peer_released(const struct drbd_state *state);

/*
 * Promote ahead of Pacemaker, and record that (handoff_file.h). The caller is the takeover, and
 * holds its lock. Returns -EBUSY unless drbd_agent_peer_released(). WATCH follows the resource;
 * *RET_STATE is the state before the promotion.
 */
int drbd_agent_promote_early(const struct drbd_agent_opts *opts, struct drbd_watch *watch,
			     struct drbd_state *ret_state, struct ferry_error *err);

/* Make the resource Secondary. Returns -EBUSY if a gate is open, and -ENOENT if it is down. */
int drbd_agent_demote(const struct drbd_agent_opts *opts, struct ferry_error *err);

/* Undo an early promotion that Pacemaker has not confirmed, and so would never undo itself. */
int drbd_agent_demote_unconfirmed(const struct drbd_agent_opts *opts, struct ferry_error *err);

/*
 * Set *RET_CODE to OCF_SUCCESS, OCF_RUNNING_PROMOTED or OCF_NOT_RUNNING, regardless of the peer.
 * If an idle cluster has an unconfirmed handoff or two Primaries, the code is a degraded one, with
 * the reason in ERR. A foreign gate and a failed or detached disk are errors (OCF_FAILED_PROMOTED
 * on a Primary).
 *
 * Also creates missing gates, and updates the promotion score and the redundancy attribute.
 */
int drbd_agent_monitor(const struct drbd_agent_opts *opts, int *ret_code,
		       struct drbd_state *ret_state, struct ferry_error *err);

/* LEVEL is OCF_CHECK_LEVEL. DRBD's configuration and the host are checked from 10 on. */
int drbd_agent_validate(const struct drbd_agent_opts *opts, int level, struct ferry_error *err);

/* Handle a NOTIFICATION such as "post-promote": update the score and allow-two-primaries. */
int drbd_agent_notify(const struct drbd_agent_opts *opts, const char *notification,
		      struct ferry_error *err);

/*
 * The promotion score of a node whose disks are all UpToDate. It must not depend on the role, or
 * clearing the constraint of "crm resource move" would pull the guest back. The guest's stickiness
 * in doc/examples/single-primary.crm must exceed this value.
 */
#define DRBD_AGENT_SCORE_UPTODATE 10000

#define DRBD_AGENT_SCORE_NONE (-1)

/* The promotion score by disk states alone. */
int drbd_agent_score(const struct drbd_state *state);

/* Whether a disk is only Consistent, and no connected peer can tell if it is current. */
bool drbd_agent_awaits_peer(const struct drbd_state *state);

/*
 * Whether DRBD is expected to make the disk UpToDate by itself: by a resync, or because the
 * survivors of a lost Primary are Consistent only until all of them have noticed the loss.
 */
bool drbd_agent_is_catching_up(const struct drbd_state *state);

/* Run "ferry-fence VERB" for the resource. Returns as run_checked() does. */
int drbd_agent_run_fence(const struct drbd_agent_opts *opts, const char *verb,
			 struct ferry_deadline deadline, struct ferry_error *err);
