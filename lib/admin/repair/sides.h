/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which replica of a DRBD resource is good, and which must give up its data. See
 * doc/design/repair.md.
 */
#pragma once

#include "lib/drbd/events.h"
#include "lib/util/json.h"

/* A node of the cluster. */
struct side {
	const char *name;
	struct json_object *facts; /* from repair_op_inspect; NULL if the node was not asked */
	struct drbd_state drbd;
	bool to_overwrite; /* the administrator has given up its devices, so it has no say */
	int64_t new_volumes; /* bit I: this repair gives volume I another device, or its first */
	bool is_renewed; /* this repair gives all of its volumes new metadata */
	bool has_diverged; /* it is stopped, and has writes that the source lacks */
	bool is_unreadable; /* it is stopped, stays so, and may have such writes */
	uint64_t kept_apart; /* bit I: the peer with that node ID stays StandAlone */
	bool is_victim; /* set by sides_choose() */
};

enum dispute { DISPUTE_NONE, DISPUTE_SPLIT_BRAIN, DISPUTE_MISMATCH };

struct sides {
	struct side *nodes;
	unsigned int count;
	bool is_held; /* an earlier run keeps all replicas demoted */
	/* Set by sides_choose() */
	const struct side *source; /* NULL if no replica is provably good */
	enum dispute dispute;
	bool must_stop; /* a victim is Primary */
};

#define for_each_side(side, sides) array_for_each (side, (sides)->nodes, (sides)->count)

/* Returns what SIDE knows about OTHER, or NULL if that is none of its peers. */
const struct drbd_peer *side_find_peer(const struct side *side, const struct side *other);

/* Whether they are the same or connected. */
bool side_is_linked(const struct side *side, const struct side *other);

/* Whether OTHER is UpToDate, but SIDE, although it is connected, does not see it so. */
bool side_distrusts(const struct side *side, const struct side *other);

/* The KiB that SIDE has marked as out of sync with OTHER. */
uint64_t side_marked_kib(const struct side *side, const struct side *other);

/* The generations (lib/drbd/generation.h) that SIDE has for OTHER while they are apart, or "". */
const char *side_get_history(const struct side *side, const struct side *other);

/* Whether all its volumes have a consistent copy of the disk, however old. */
bool side_has_data(const struct side *side);

/*
 * Whether SIDE is connected to the source, and refuses the third replica OTHER. That may be the
 * victim of an interrupted repair, which only the source may synchronize.
 */
bool side_refuses(const struct sides *sides, const struct side *side, const struct side *other);

/* Choose the source if nothing is in dispute. Returns 0, or -ENODATA if none is provably good. */
int sides_find_source(struct sides *sides, struct ferry_error *err);

/*
 * Choose the source and the victims. KEEP is the administrator's choice, or NULL. Returns 0;
 * -ENOTUNIQ if there is a dispute, and no choice; or -ENODATA if no replica is provably good, or
 * KEEP is not.
 */
int sides_choose(struct sides *sides, const struct side *keep, struct ferry_error *err);
