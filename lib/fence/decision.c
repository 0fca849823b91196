/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The decision table of the fence handlers. */
/* Pure: no I/O, no clock. */
#include "lib/fence/decision.h"

#include <glib.h>
#include <string.h>

/* The first row that matches decides. A column that is left out matches anything. */
static const struct row {
	unsigned int local, node, role, ban; /* any of these */
	unsigned int with, without; /* all, and none, of these flags */
	struct fence_decision then;
} table[] = {
	/* The loser of two Primaries cannot be demoted while a process is blocked on its device. */
	{ .role = FENCE_ROLE_PROMOTED,
	  .ban = FENCE_BAN_SELF,
	  .with = FENCE_PEER_ANSWERS | FENCE_BLOCKS_USER,
	  .then = { FENCE_DETACH, "the other Primary has banned this node" } },
	{ .local = FENCE_NO_DATA, .then = { FENCE_REFUSE, "the local disk is not up to date" } },
	{ .ban = FENCE_BAN_SELF,
	  .then = { FENCE_REFUSE, "this node is banned: another has newer data" } },
	/* A missing ban proves nothing: it may have been lost, or never been written. */
	{ .local = FENCE_CONSISTENT,
	  .then = { FENCE_REFUSE, "the peer has not connected, and may have newer data" } },
	{ .local = FENCE_UPTODATE,
	  .with = FENCE_HANDED_OFF,
	  .then = { FENCE_REFUSE, "the peer may have taken over a migrated guest" } },
	{ .node = FENCE_NODE_DOWN | FENCE_NODE_MEMBER,
	  .ban = FENCE_BAN_NONE | FENCE_BAN_OTHERS,
	  .with = FENCE_UNWATCHED,
	  .without = FENCE_PEER_UPTODATE,
	  .then = { FENCE_REFUSE, "the peer may have written while Pacemaker was stopped here; see "
				  "A LOST PEER in ferry-fence(8)" } },
	{ .with = FENCE_RIVAL_NEWER,
	  .then = { FENCE_REFUSE, "a disconnected replica has newer data" } },
	{ .with = FENCE_NO_QUORUM, .then = { FENCE_WAIT, "this partition has no quorum" } },
	{ .node = FENCE_NODE_JOINING, .then = { FENCE_WAIT, "the peer is joining the cluster" } },
	{ .with = FENCE_RIVAL_TIED,
	  .then = { FENCE_WAIT, "a disconnected replica may have newer data; connect it" } },
	{ .with = FENCE_RIVAL_SILENT,
	  .then = { FENCE_WAIT, "a disconnected replica has not reported its data generation; "
				"connect it, or end any maintenance of its node" } },

	{ .node = FENCE_NODE_DOWN,
	  .ban = FENCE_BAN_PEER,
	  .then = { FENCE_RELEASE, "the peer is fenced or shut down, and banned" } },
	{ .node = FENCE_NODE_DOWN, .then = { FENCE_WRITE_BAN, "the peer is fenced or shut down" } },

	{ .node = FENCE_NODE_LOST,
	  .with = FENCE_PENDING,
	  .then = { FENCE_WAIT, "fencing of the peer is in progress" } },
	{ .node = FENCE_NODE_LOST,
	  .with = FENCE_OVERDUE,
	  .then = { FENCE_REQUEST, "the peer is lost, and the cluster is not fencing it" } },
	{ .node = FENCE_NODE_LOST, .then = { FENCE_WAIT, "the peer is lost, and not fenced yet" } },

	/* The peer is a member, unless corosync has not noticed a partition yet. */
	{ .without = FENCE_PEER_ANSWERS, .then = { FENCE_WAIT, "the peer does not answer" } },
	{ .local = FENCE_UPTODATE,
	  .role = FENCE_ROLE_PROMOTED | FENCE_ROLE_DEMOTING,
	  .then = { FENCE_REFUSE, "the peer is promoted" } },
	{ .role = FENCE_ROLE_PROMOTED,
	  .ban = FENCE_BAN_NONE | FENCE_BAN_OTHERS,
	  .with = FENCE_PEER_FIRST,
	  .then = { FENCE_WAIT, "the peer is promoted too, and has precedence" } },
	{ .ban = FENCE_BAN_NONE | FENCE_BAN_OTHERS,
	  .then = { FENCE_WRITE_BAN, "the peer is a cluster member" } },
	{ .local = FENCE_PRIMARY,
	  .role = FENCE_ROLE_PROMOTING,
	  .then = { FENCE_WAIT, "a promotion of the peer is in progress" } },
	{ .node = FENCE_NODE_MEMBER,
	  .ban = FENCE_BAN_PEER,
	  .with = FENCE_PEER_HAS_BAN,
	  .then = { FENCE_RELEASE, "the peer has confirmed the ban" } },
};

static bool matches(unsigned int column, unsigned int fact)
{
	return column == 0 || (column & fact) != 0;
}

struct fence_decision fence_decide(const struct fence_facts *facts)
{
	array_for_each (row, table, G_N_ELEMENTS(table))
		if (matches(row->local, facts->local) && matches(row->node, facts->node) &&
		    matches(row->role, facts->role) && matches(row->ban, facts->ban) &&
		    (facts->flags & row->with) == row->with && (facts->flags & row->without) == 0)
			return row->then;
	return (struct fence_decision){ FENCE_WAIT, "the peer has not confirmed the ban yet" };
}

uint64_t fence_count_marks(const struct drbd_state *state, const struct drbd_peer *peer)
{
	drbd_for_each_volume (volume, state) {
		const struct drbd_peer_volume *remote = drbd_peer_find_volume(peer, volume->volume);

		if (remote && volume->size_kib > 0 && remote->out_of_sync_kib >= volume->size_kib)
			return FENCE_MARKS_ALL;
	}
	return drbd_peer_out_of_sync_kib(peer);
}

unsigned int fence_compare_marks(struct fence_marks ours, struct fence_marks theirs)
{
	const uint64_t fewer = MIN(ours.for_primary, theirs.for_primary);

	if (theirs.for_rival == 0)
		return 0;
	/* A full bitmap may have been filled for a resync, and hide any number of writes. */
	if (fewer > 0 && MAX(ours.for_primary, theirs.for_primary) == FENCE_MARKS_ALL)
		ours.for_primary = theirs.for_primary = fewer;
	/* Each has a prefix of the same writes, so more blocks prove a longer prefix. */
	if (ours.for_primary != theirs.for_primary)
		return ours.for_primary < theirs.for_primary ? FENCE_RIVAL_NEWER : 0;
	/* The same number proves nothing, because a block may have been written again. */
	if (ours.for_primary > 0 && ours.for_rival > 0)
		return FENCE_RIVAL_TIED;
	return ours.for_rival < theirs.for_rival ? FENCE_RIVAL_NEWER : 0;
}

bool fence_may_give_up(const struct fence_facts *facts)
{
	/* A cleanup erases the history of a disk that is running, but not its score. */
	return facts->node == FENCE_NODE_DOWN ||
	       (facts->node == FENCE_NODE_MEMBER && facts->role == FENCE_ROLE_STOPPED &&
		!(facts->flags & FENCE_PEER_UPTODATE));
}

bool fence_is_outdated_alone(const struct drbd_state *state)
{
	bool outdated = false;

	drbd_for_each_peer (peer, state)
		if (peer->connected && !drbd_peer_is_tiebreaker(peer))
			return false;
	drbd_for_each_volume (volume, state) {
		if (volume->disk < DRBD_OUTDATED || volume->disk == DRBD_DISK_UNKNOWN)
			return false;
		outdated |= volume->disk == DRBD_OUTDATED;
	}
	return outdated;
}

bool fence_peer_in_sync(const struct drbd_peer *peer)
{
	drbd_for_each_volume (volume, peer)
		if (volume->disk != DRBD_UPTODATE)
			return false;
	return peer->connected && peer->nvolumes > 0;
}

bool fence_has_current_data(const struct drbd_state *state)
{
	for (unsigned int i = 0; state->role == DRBD_PRIMARY && i < state->npeers; i++)
		if (fence_peer_in_sync(&state->peers[i]))
			return true;
	return drbd_all_uptodate(state);
}

const struct drbd_peer *fence_find_rival(const struct drbd_state *state)
{
	const struct drbd_peer *rival = NULL;
	unsigned int replicas = 1;

	if (state->role != DRBD_SECONDARY || drbd_any_peer_primary(state) ||
	    fence_local_state(state) == FENCE_NO_DATA)
		return NULL;
	drbd_for_each_peer (peer, state) {
		if (drbd_peer_is_tiebreaker(peer))
			continue;
		replicas++;
		if (!peer->connected)
			rival = peer;
	}
	return replicas > 2 ? rival : NULL;
}

enum fence_local fence_local_state(const struct drbd_state *state)
{
	if (state->role == DRBD_PRIMARY && fence_has_current_data(state))
		return FENCE_PRIMARY;
	drbd_for_each_volume (volume, state)
		if (volume->disk < DRBD_CONSISTENT)
			return FENCE_NO_DATA;
	if (state->role == DRBD_PRIMARY)
		return FENCE_PRIMARY;
	return drbd_all_uptodate(state) ? FENCE_UPTODATE : FENCE_CONSISTENT;
}

bool fence_is_suspended(const struct drbd_state *state)
{
	return state->role == DRBD_PRIMARY && state->suspended &&
	       (strcmp(state->suspended_reason, "fencing") == 0 ||
		strcmp(state->suspended_reason, "fencing,quorum") == 0);
}

bool fence_peer_is_behind(const struct drbd_peer *peer)
{
	return !fence_peer_in_sync(peer) && !drbd_peer_is_tiebreaker(peer) &&
	       peer->role != DRBD_PRIMARY;
}

bool fence_is_ahead(const struct drbd_state *state)
{
	if (state->role != DRBD_PRIMARY || state->suspended || !fence_has_current_data(state))
		return false;
	drbd_for_each_peer (peer, state)
		if (fence_peer_is_behind(peer))
			return true;
	return state->npeers == 0; /* DRBD 8.4 lists no peer while it is StandAlone */
}

bool fence_peer_is_outdated(const struct drbd_peer *peer)
{
	return !peer->connected && peer->nvolumes > 0 && !drbd_peer_is_tiebreaker(peer) &&
	       peer->volumes[0].disk == DRBD_OUTDATED;
}

bool fence_has_outdated_peer(const struct drbd_state *state)
{
	drbd_for_each_peer (peer, state)
		if (fence_peer_is_outdated(peer))
			return drbd_all_uptodate(state);
	return false;
}

bool fence_peer_may_catch_up(const struct drbd_state *state)
{
	return state->npeers > 1 && fence_has_outdated_peer(state);
}

bool fence_may_detach(const struct drbd_state *state)
{
	if (drbd_any_peer_connected(state))
		return false;
	drbd_for_each_volume (volume, state)
		if (!volume->drained)
			return false;
	return fence_is_suspended(state);
}

bool fence_may_unban(const struct drbd_state *state, unsigned int nexempt)
{
	/*
	 * Only the Primary, or the only node that can become one, knows that no write is missing.
	 * Another node may not have noticed a broken connection yet.
	 */
	return drbd_fully_redundant(state) && (nexempt == 1 || state->role == DRBD_PRIMARY);
}
