/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The decisions of DRBD's fence-peer and unfence-peer handlers, without I/O. doc/design/fencing.md
 * explains why they are safe.
 */
#pragma once

#include <stdbool.h>

#include "lib/drbd/events.h"

/* Each fact is one bit, so that a row of the decision table can match several values. */
enum fence_local {
	FENCE_PRIMARY = 1 << 0, /* Primary, with I/O suspended */
	FENCE_UPTODATE = 1 << 1, /* being promoted */
	FENCE_CONSISTENT = 1 << 2, /* being promoted; has not seen the peer since it came up */
	FENCE_NO_DATA = 1 << 3, /* some volume is less than Consistent */
};

/* The peer's node, according to the CIB. */
enum fence_node {
	FENCE_NODE_MEMBER = 1 << 0,
	FENCE_NODE_JOINING = 1 << 1,
	FENCE_NODE_DOWN = 1 << 2, /* fenced or shut down, and DRBD not started since */
	FENCE_NODE_LOST = 1 << 3, /* unclean, never seen, or gone with DRBD still active */
};

/* The DRBD resource on the peer, according to the CIB. */
enum fence_role {
	FENCE_ROLE_STOPPED = 1 << 0,
	FENCE_ROLE_UNPROMOTED = 1 << 1, /* or failed, or unknown */
	FENCE_ROLE_PROMOTING = 1 << 2,
	FENCE_ROLE_PROMOTED = 1 << 3,
	FENCE_ROLE_DEMOTING = 1 << 4,
};

/* Whom the location constraint bans from the Promoted role. */
enum fence_ban {
	FENCE_BAN_NONE = 1 << 0, /* there is no constraint */
	FENCE_BAN_OTHERS = 1 << 1, /* neither this node nor the peer (3 replicas or more) */
	FENCE_BAN_PEER = 1 << 2,
	FENCE_BAN_SELF = 1 << 3,
};

enum fence_flag {
	FENCE_NO_QUORUM = 1 << 0,
	FENCE_PEER_ANSWERS = 1 << 1, /* its CIB manager has just answered a query */
	FENCE_PEER_HAS_BAN = 1 << 2, /* and that answer bans the peer */
	FENCE_PEER_UPTODATE = 1 << 3, /* by its promotion score */
	FENCE_PEER_FIRST = 1 << 4, /* of two Primaries, the peer seems to run the guest */
	FENCE_PENDING = 1 << 5, /* the fencer is working on the peer */
	FENCE_OVERDUE = 1 << 6, /* fencing is enabled, and the DC is late to request it */
	FENCE_BLOCKS_USER = 1 << 7, /* fence_may_detach(), and a device is open */
	FENCE_RIVAL_NEWER = 1 << 8, /* some disconnected replica reports data that this one lacks */
	FENCE_RIVAL_SILENT = 1 << 9, /* one that could have such data has not reported yet */
	FENCE_HANDED_OFF = 1 << 10, /* the peer may have promoted ahead of Pacemaker */
	FENCE_RIVAL_TIED = 1 << 11, /* a replica's report does not show which of the two is newer */
	FENCE_UNWATCHED = 1 << 12, /* the peer may have trusted a watchdog that was off here */
};

/* All blocks of some volume are marked. That need not come from writes, so it counts none. */
#define FENCE_MARKS_ALL UINT64_MAX

/* What one of two disconnected Secondaries has marked as out of sync: see fence_count_marks(). */
struct fence_marks {
	uint64_t for_rival;
	uint64_t for_primary; /* nonzero if the lost Primary has written without its disk */
};

struct fence_facts {
	enum fence_local local;
	enum fence_node node;
	enum fence_role role;
	enum fence_ban ban;
	unsigned int flags; /* enum fence_flag */
};

enum fence_action {
	FENCE_WAIT,
	FENCE_WRITE_BAN,
	FENCE_REQUEST, /* ask the fencer to fence the peer */
	FENCE_REFUSE, /* fail the promotion; a Primary keeps waiting */
	FENCE_DETACH, /* detach the disks, so that suspended I/O fails */
	FENCE_RELEASE, /* the peer cannot be promoted: this node may write alone */
};

struct fence_decision {
	enum fence_action action;
	const char *reason; /* static */
};

/* Returns what the fence-peer handler must do next, given FACTS. */
struct fence_decision fence_decide(const struct fence_facts *facts);

/* Returns the KiB that this node has marked as out of sync with PEER, or FENCE_MARKS_ALL. */
uint64_t fence_count_marks(const struct drbd_state *state, const struct drbd_peer *peer);

/*
 * Compare two Secondaries of the same data generation. Returns FENCE_RIVAL_NEWER, FENCE_RIVAL_TIED,
 * or 0 if the one with the marks OURS has every acknowledged write of the one with THEIRS.
 */
unsigned int fence_compare_marks(struct fence_marks ours, struct fence_marks theirs);

/* Whether the administrator may discard the peer's data: its disk is known not to be running. */
bool fence_may_give_up(const struct fence_facts *facts);

/* Whether the data is complete but known to be old, and no other replica is connected. */
bool fence_is_outdated_alone(const struct drbd_state *state);

/* Whether PEER is a disconnected replica that DRBD knows as Outdated. */
bool fence_peer_is_outdated(const struct drbd_peer *peer);

/* Whether the disk is UpToDate, or this is a Primary that uses a peer's disk instead. */
bool fence_has_current_data(const struct drbd_state *state);

/*
 * Find a rival: a disconnected replica that could be promoted without knowing of this node's data.
 * Only a Secondary that sees no Primary has one, and only with three or more replicas. Returns a
 * pointer into STATE, or NULL.
 */
const struct drbd_peer *fence_find_rival(const struct drbd_state *state);

/* The role and the worst disk state of the local node. */
enum fence_local fence_local_state(const struct drbd_state *state);

/* Whether PEER is connected, and all its volumes are UpToDate. */
bool fence_peer_in_sync(const struct drbd_peer *peer);

/* Whether this is a Primary whose I/O is suspended for fencing, or for fencing and quorum. */
bool fence_is_suspended(const struct drbd_state *state);

/* Whether PEER is a replica that is neither in sync nor a second Primary. */
bool fence_peer_is_behind(const struct drbd_peer *peer);

/*
 * Whether this Primary writes while a replica is behind. That replica must be banned even if DRBD
 * has called no handler, because it can become UpToDate without this node noticing.
 */
bool fence_is_ahead(const struct drbd_state *state);

/* Whether DRBD lets this node write without a disconnected peer. */
bool fence_has_outdated_peer(const struct drbd_state *state);

/* Whether an Outdated peer could become UpToDate through a third node, unnoticed by this one. */
bool fence_peer_may_catch_up(const struct drbd_state *state);

/*
 * Whether detaching the disks would make all suspended I/O fail. That is not so while a peer is
 * connected, or while requests are in flight, which DRBD would acknowledge.
 */
bool fence_may_detach(const struct drbd_state *state);

/* Whether this node, one of the NEXEMPT that the ban exempts, may remove the ban. */
bool fence_may_unban(const struct drbd_state *state, unsigned int nexempt);
