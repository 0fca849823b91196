/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The actions of ferry-fence(8); see doc/design/fencing.md. Only that program links this. Every
 * function returns 0, or -errno with ERR set.
 */
#pragma once

#include "lib/util/deadline.h"
#include "lib/util/error.h"

struct fence_opts {
	const char *resource; /* DRBD resource; name_valid() */
	const char *host; /* uname -n */
	const char *peer_host; /* uname -n of the lost peer; NULL: look it up */
	int peer_node_id; /* its node-id with DRBD 9; -1: the first peer */
	struct ferry_deadline deadline; /* does not apply to a suspended Primary */
	bool resync_begins; /* set by fence_before_resync() */
};

/*
 * Wait until the peer cannot be promoted. Only 0 allows this node to write alone. -ECANCELED: that
 * is no longer needed, e.g. because the peer has reconnected.
 */
int fence_peer(const struct fence_opts *opts, struct ferry_error *err);

/* Remove this node's ban if all replicas are in sync; write it again if it has been lost. */
int fence_update_ban(const struct fence_opts *opts, struct ferry_error *err);

/* Likewise for the source of a resync, after drbd_resend_missed_writes(). DRBD must not wait. */
int fence_end_resync(const struct fence_opts *opts, struct ferry_error *err);

/* Do the work of a handler that has died or was never called. */
int fence_reconcile(const struct fence_opts *opts, struct ferry_error *err);

/*
 * Make this node's disk UpToDate, after the administrator has declared the absent peer lost.
 * PREPARE is called after the checks, and before anything is changed.
 */
int fence_outdate_peer(const struct fence_opts *opts,
		       int (*prepare)(const struct fence_opts *opts, struct ferry_error *err),
		       struct ferry_error *err);

/* On a Primary with fence_peer_may_catch_up(): wait until no lost peer can be promoted. */
int fence_exclude(const struct fence_opts *opts, struct ferry_error *err);

/* On a Primary, ban the peer that is about to be synchronized. Takes at most two seconds. */
int fence_before_resync(const struct fence_opts *opts, struct ferry_error *err);

/*
 * Whether the resync waits for the before-resync-source handler. On DRBD 9, that after a resize
 * does not, and must not end first: see "Stalled resyncs" in doc/design/drbd9.md.
 */
bool fence_resync_waits(const struct fence_opts *opts);

/* After a resync of this node's disk: see "Stalled resyncs" in doc/design/drbd9.md. */
int fence_check_resync(const struct fence_opts *opts, struct ferry_error *err);
