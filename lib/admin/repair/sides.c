/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The choice of the replica to keep. */
/* Pure: no I/O, no clock. */
#include "lib/admin/repair/sides.h"

#include <errno.h>

#include "lib/admin/status/view.h"
#include "lib/drbd/generation.h"

const struct drbd_peer *side_find_peer(const struct side *side, const struct side *other)
{
	if (side == other)
		return NULL;
	drbd_for_each_peer (peer, &side->drbd)
		if (g_str_equal(peer->name, json_get_string(other->facts, "host")))
			return peer;
	/* DRBD 8.4 and floating hosts give a peer no host name. */
	return side->drbd.npeers == 1 && other->drbd.npeers == 1 ? &side->drbd.peers[0] : NULL;
}

bool side_is_linked(const struct side *side, const struct side *other)
{
	const struct drbd_peer *there = side_find_peer(side, other),
			       *back = side_find_peer(other, side);

	return side == other || (there && there->connected && back && back->connected);
}

bool side_distrusts(const struct side *side, const struct side *other)
{
	const struct drbd_peer *peer = side_find_peer(side, other);

	if (!peer || !peer->connected || !drbd_all_uptodate(&other->drbd))
		return false;
	drbd_for_each_volume (volume, peer)
		if (volume->disk != DRBD_UPTODATE)
			return true;
	return false;
}

uint64_t side_marked_kib(const struct side *side, const struct side *other)
{
	const struct drbd_peer *peer = side_find_peer(side, other);

	return peer ? drbd_peer_out_of_sync_kib(peer) : 0;
}

bool side_has_data(const struct side *side)
{
	drbd_for_each_volume (volume, &side->drbd)
		if (volume->disk < DRBD_OUTDATED)
			return false;
	return side->drbd.nvolumes > 0;
}

bool side_refuses(const struct sides *sides, const struct side *side, const struct side *other)
{
	const struct drbd_peer *peer = side_find_peer(side, other);

	if (!sides->source || side == sides->source || other == sides->source)
		return false;
	return peer && g_str_equal(peer->connection, "StandAlone") &&
	       !drbd_is_tiebreaker(&side->drbd) && side_is_linked(side, sides->source);
}

const char *side_get_history(const struct side *side, const struct side *other)
{
	const struct drbd_peer *peer = side_find_peer(side, other);

	return json_get_string(json_object_object_get(side->facts, "histories"),
			       peer ? peer->name : "");
}

/* Whether SIDE is known to be in a generation that OTHER has never had. */
static bool is_ahead(const struct side *side, const struct side *other)
{
	g_autofree char *generation = drbd_generation_of(side_get_history(side, other));

	return generation && !drbd_history_includes(side_get_history(other, side), generation);
}

/*
 * Whether a repair was interrupted while SIDE had deleted its connection to the victim OTHER. DRBD
 * shows no generations without one.
 */
static bool lacks_connection(const struct side *side, const struct side *other)
{
	return json_get_number(side->facts, "drbd_major") >= 9 &&
	       side->drbd.role == DRBD_SECONDARY && !drbd_any_peer_primary(&side->drbd) &&
	       !side_find_peer(side, other) &&
	       (side->drbd.npeers == 0 || side_find_peer(other, side));
}

/* The kernel's log alone would not do: it wraps, and a disconnect hides the verdict. */
static bool are_split(const struct side *a, const struct side *b)
{
	if (side_is_linked(a, b) || !side_has_data(a) || !side_has_data(b) || a->to_overwrite ||
	    b->to_overwrite)
		return false;
	if (lacks_connection(a, b) || lacks_connection(b, a))
		return true;
	return (is_ahead(a, b) && is_ahead(b, a)) || json_get_bool(a->facts, "split_brain") ||
	       json_get_bool(b->facts, "split_brain");
}

/* Whether SIDE has marks that a verification has left, and no resync will clear. */
static bool sees_mismatch(const struct side *side, const struct side *other)
{
	const struct drbd_peer *peer = side_find_peer(side, other);

	if (!peer || !peer->connected)
		return false;
	/* Two Secondaries also have marks while the Primary's writes are on their way. */
	if (peer->role != DRBD_PRIMARY && drbd_any_peer_primary(&side->drbd))
		return false;
	drbd_for_each_volume (own, &side->drbd) {
		const struct drbd_peer_volume *volume = drbd_peer_find_volume(peer, own->volume);

		if (volume && own->disk == DRBD_UPTODATE && volume->disk == DRBD_UPTODATE &&
		    volume->out_of_sync_kib > 0 &&
		    (g_str_equal(volume->replication, "Established") ||
		     g_str_has_prefix(volume->replication, "Verify")))
			return true;
	}
	return false;
}

static bool differ(const struct side *a, const struct side *b)
{
	return sees_mismatch(a, b) || sees_mismatch(b, a);
}

static enum dispute find_dispute(const struct sides *sides)
{
	enum dispute dispute = DISPUTE_NONE;

	for_each_side (a, sides)
		for_each_side (b, sides) {
			if (are_split(a, b))
				return DISPUTE_SPLIT_BRAIN;
			if (differ(a, b))
				dispute = DISPUTE_MISMATCH;
		}
	return dispute;
}

/*
 * A Secondary that has lost its connection stays UpToDate while the Primary goes on writing. So it
 * is good only if it sees the Primary, or every other replica.
 */
static bool is_good(const struct side *side)
{
	return drbd_all_uptodate(&side->drbd) && !side->drbd.suspended &&
	       (side->drbd.role == DRBD_PRIMARY || drbd_any_peer_primary(&side->drbd) ||
		drbd_all_replicas_connected(&side->drbd));
}

/* No replica that is away can have been Primary since an earlier run has taken its hold. */
static bool may_keep(const struct sides *sides, const struct side *keep)
{
	bool is_undisputed = sides->is_held && drbd_all_uptodate(&keep->drbd);

	for_each_side (side, sides)
		is_undisputed &= side_is_linked(side, keep) || !side_has_data(side);
	return is_undisputed || is_good(keep);
}

int sides_find_source(struct sides *sides, struct ferry_error *err)
{
	for_each_side (side, sides)
		if (is_good(side) && (!sides->source || side->drbd.role == DRBD_PRIMARY))
			sides->source = side;
	if (!sides->source)
		return error_fail(err, ENODATA,
				  "no replica is provably up to date; start the node or the disk "
				  "that was Primary last, or see " VIEW_ALONE_GUIDE);
	return 0;
}

/*
 * A verification compares the Primary with the others, but not those with each other. So unless
 * KEEP is known to equal the Primary, nothing proves that any other replica equals KEEP.
 */
static void choose_damaged(struct sides *sides, const struct side *keep)
{
	bool follows_primary = false;

	for_each_side (side, sides)
		if (!follows_primary && side->drbd.role == DRBD_PRIMARY && !differ(side, keep)) {
			sides->source = side;
			follows_primary = true;
		}
	for_each_side (side, sides)
		side->is_victim = differ(side, sides->source) ||
				  (!follows_primary && side != keep &&
				   !drbd_is_tiebreaker(&side->drbd) && side_is_linked(side, keep));
}

static bool are_in_sync(const struct side *a, const struct side *b)
{
	return side_is_linked(a, b) && drbd_all_uptodate(&a->drbd) && drbd_all_uptodate(&b->drbd);
}

/*
 * A connection does not show that two replicas are on one side. DRBD 9 ignores a split brain with a
 * Secondary for as long as that follows a Primary, and then settles it by a resync of its own.
 */
static bool is_ally(const struct sides *sides, const struct side *side, const struct side *keep)
{
	for_each_side (other, sides)
		if (side != keep && are_split(other, keep) && are_in_sync(side, other))
			return false;
	return side == keep || are_in_sync(side, keep);
}

static void choose_diverged(struct sides *sides, const struct side *keep)
{
	for_each_side (side, sides) {
		if (!is_ally(sides, side, keep))
			side->is_victim = side_has_data(side) && !side->to_overwrite;
		else if (side->drbd.role == DRBD_PRIMARY)
			sides->source = side;
	}
}

/* DRBD would refuse to discard such data, but only after the guest had been stopped. */
static int check_related(const struct sides *sides, struct ferry_error *err)
{
	for_each_side (a, sides)
		for_each_side (b, sides)
			if (are_split(a, b) && drbd_histories_unrelated(side_get_history(a, b),
									side_get_history(b, a)))
				return error_fail(err, ENODATA,
						  "%s and %s have no data generation in common; "
						  "see \"Unrelated data\" in " DRBD_REPAIR_GUIDE,
						  a->name, b->name);
	return 0;
}

/* Such a replica could become a complete copy of a victim, without being treated as one. */
static int check_no_follower(const struct sides *sides, struct ferry_error *err)
{
	for_each_side (side, sides)
		for_each_side (victim, sides)
			if (victim->is_victim && side_is_linked(side, victim) &&
			    !side_has_data(side) && !drbd_is_tiebreaker(&side->drbd))
				return error_fail(err, EBUSY,
						  "%s is being synchronized, perhaps from %s; let "
						  "that end first",
						  side->name, victim->name);
	return 0;
}

/* Such a replica may equal the Primary, and no later resync would copy the blocks that differ. */
static int check_all_reached(const struct sides *sides, struct ferry_error *err)
{
	const struct side *source = sides->source;

	if (source->drbd.role == DRBD_PRIMARY)
		return 0;
	for_each_side (side, sides)
		if (side->drbd.exists && !drbd_is_tiebreaker(&side->drbd) && !side->to_overwrite &&
		    !side_is_linked(side, source))
			return error_fail(err, ENOTCONN,
					  "--keep \"%s\": its replica is not connected to that on "
					  "%s, which needs its data too; check the replication "
					  "network, and where it is StandAlone run: "
					  "drbdadm connect %s:PEER",
					  source->name, side->name, source->drbd.resource);
	return 0;
}

int sides_choose(struct sides *sides, const struct side *keep, struct ferry_error *err)
{
	sides->dispute = find_dispute(sides);
	if (keep && sides->is_held && may_keep(sides, keep))
		sides->source = keep;
	if (sides->dispute == DISPUTE_NONE) {
		const int r = sides_find_source(sides, err);

		if (r == 0 && keep && !may_keep(sides, keep))
			return error_fail(err, ENODATA,
					  "--keep \"%s\": that replica is not up to date, and "
					  "there is no split brain; leave out --keep to repair it "
					  "from %s",
					  keep->name, sides->source->name);
		return r;
	}
	if (check_related(sides, err) < 0)
		return -ENODATA;
	if (!keep)
		return error_fail(err, ENOTUNIQ,
				  "%s; name the node whose data is right with --keep NODE, and add "
				  "--save DIR to copy the other's first",
				  sides->dispute == DISPUTE_SPLIT_BRAIN
					  ? "split brain"
					  : "the replicas differ, and DRBD cannot tell which is "
					    "damaged");
	if (sides->dispute == DISPUTE_SPLIT_BRAIN ? !side_has_data(keep) : !may_keep(sides, keep))
		return error_fail(err, ENODATA,
				  "--keep \"%s\": its replica is incomplete, or not connected to "
				  "all others; see ferry status",
				  keep->name);
	sides->source = keep;
	if (sides->dispute == DISPUTE_MISMATCH)
		choose_damaged(sides, keep);
	else
		choose_diverged(sides, keep);
	for_each_side (side, sides)
		sides->must_stop |= side->is_victim && side->drbd.role == DRBD_PRIMARY;
	return sides->dispute == DISPUTE_SPLIT_BRAIN ? check_no_follower(sides, err)
						     : check_all_reached(sides, err);
}
