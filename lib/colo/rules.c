/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The rules of a COLO supervisor. */
/* Pure: no I/O, no clock. */
#include "lib/colo/rules.h"

#include <string.h>

#define STEP(step, reason) ((struct colo_decision){ COLO_##step, reason })

static bool same_session(const struct colo_view *view)
{
	return view->self.session[0] && strcmp(view->self.session, view->peer.session) == 0;
}

static bool peer_is(const struct colo_view *view, enum colo_phase phase)
{
	return view->peer_present && view->peer.phase == phase;
}

static bool is_handing_over(const struct colo_view *view)
{
	return view->self.goal == COLO_GOAL_HAND_OVER ||
	       view->self.goal == COLO_GOAL_HAND_OVER_HELD;
}

static bool is_leaving(const struct colo_view *view)
{
	return is_handing_over(view) || view->self.goal == COLO_GOAL_SHUT_DOWN;
}

/*
 * Whether the peer has neither a secondary nor disks to boot from. That stays true after it has
 * left, because only this node can give it either.
 */
static bool peer_is_outdated(const struct colo_view *view)
{
	return view->peer.phase == COLO_IDLE &&
	       (view->peer.disk == COLO_DISK_INCONSISTENT || view->peer.disk == COLO_DISK_REPLICA);
}

/*
 * Whether both disk records were written for this pair of nodes. If not, they cannot be compared,
 * because a third node may have gone on with the guest.
 */
static bool same_pair(const struct colo_view *view)
{
	return !view->self.other_peer && !view->peer.other_peer;
}

/*
 * Whether MEMBER has usable disks from a pair with a third node. No record of the present pair can
 * show that they are outdated.
 */
static bool has_other_copy(const struct colo_member *member)
{
	return member->other_peer && member->disk >= COLO_DISK_REPLICA;
}

/* Whether the peer cannot be promoted, so that the primary may go on alone. */
static bool peer_is_barred(const struct colo_view *view)
{
	return peer_is_outdated(view) || view->peer_stopped ||
	       (peer_is(view, COLO_IDLE) && view->peer.disk == COLO_DISK_UNKNOWN);
}

const char *colo_peer_conflict(const struct colo_view *view)
{
	if (view->peer_present && view->peer.disk == COLO_DISK_NEWEST)
		return "both nodes claim the newest disks; run ferry-colo discard on one";
	if (view->peer_present && has_other_copy(&view->peer))
		return "the other node has had the guest with a third; run ferry-colo discard on "
		       "the outdated one";
	return NULL;
}

const char *colo_boot_obstacle(const struct colo_view *view)
{
	const bool peer_newest = view->peer.disk == COLO_DISK_NEWEST;

	if (view->self.disk == COLO_DISK_NEWEST && colo_peer_conflict(view))
		return colo_peer_conflict(view);
	if (view->peer_present && view->peer.phase >= COLO_SECONDARY)
		return "the other node has the guest";
	if (view->self.disk == COLO_DISK_NEWEST)
		return NULL;
	if (!view->peer_present)
		return "the other node may have newer disks, and the resource is not started there";
	if (has_other_copy(&view->self) || (!peer_newest && !same_pair(view)))
		return "a former node may have newer disks; put it back into nodes, or run "
		       "ferry-colo claim";
	if (peer_newest || (view->peer.disk == COLO_DISK_ORIGINAL && view->self.disk))
		return "the other node has newer disks";
	return "no node is known to have the newest disks; run ferry-colo claim on one";
}

/* A peer without a record is no obstacle, because its data is not overwritten: see images.h. */
const char *colo_claim_obstacle(const struct colo_view *view)
{
	const enum colo_disk self = view->self.disk, peer = view->peer.disk;

	if (self == COLO_DISK_INCONSISTENT)
		return "the disks here are an incomplete copy; use the other node";
	if (!view->peer_present)
		return "the other node may have newer disks; start the resource on both nodes";
	if (has_other_copy(&view->self) || (peer != COLO_DISK_NEWEST && !same_pair(view)))
		return "a former node may have newer disks; put it back into nodes";
	if (peer >= COLO_DISK_REPLICA && peer >= self)
		return "the disks here are possibly not the newest; use the other node";
	if (self == COLO_DISK_REPLICA)
		return "the disks here may lack the last writes; look for newer ones on the other "
		       "node";
	return NULL;
}

static struct colo_decision decide_idle(const struct colo_view *view)
{
	const struct colo_member *self = &view->self;

	if (self->disk == COLO_DISK_ORIGINAL && view->peer.disk == COLO_DISK_NEWEST &&
	    !self->other_peer)
		return STEP(MARK_REPLICA, "the other node has taken over");
	if (self->disk == COLO_DISK_ORIGINAL && peer_is_outdated(view) && same_pair(view))
		return STEP(MARK_NEWEST, "the other node has not taken over");
	if (self->goal == COLO_GOAL_EXIT)
		return STEP(EXIT, NULL);
	if (self->goal == COLO_GOAL_RUN && !view->goal_served)
		return colo_boot_obstacle(view) ? STEP(REFUSE, colo_boot_obstacle(view))
						: STEP(BOOT, NULL);
	if (colo_announced_goal(self) == COLO_GOAL_STANDBY && self->disk != COLO_DISK_NEWEST &&
	    !has_other_copy(self) && peer_is(view, COLO_OFFERING) && !same_session(view))
		return STEP(RECEIVE, NULL);
	return STEP(WAIT, NULL);
}

static struct colo_decision decide_receiving(const struct colo_view *view)
{
	if (!view->peer_present || !same_session(view) || view->peer.phase < COLO_OFFERING ||
	    view->peer.phase == COLO_ISOLATED)
		return STEP(DESTROY, "the synchronization was interrupted");
	if (view->peer.phase == COLO_PRIMARY)
		return STEP(CONFIRM, NULL);
	if (view->self.goal == COLO_GOAL_RUN && !view->goal_served)
		return STEP(REFUSE, "the secondary is not synchronized");
	return is_leaving(view) ? STEP(DESTROY, "it is being stopped") : STEP(WAIT, NULL);
}

static struct colo_decision decide_secondary(const struct colo_view *view)
{
	if (view->peer.disk == COLO_DISK_NEWEST || peer_is(view, COLO_ISOLATED))
		return STEP(DESTROY, "the primary has ended replication");
	if (view->peer.handed_over && same_session(view))
		return STEP(TAKE_OVER, "the primary has handed the guest over");
	if (is_leaving(view))
		return STEP(DESTROY, "it is being stopped");
	if (view->self.goal != COLO_GOAL_RUN || view->goal_served)
		return STEP(WAIT, NULL);
	/* The primary is handing over or has been fenced, so wait for its last message. */
	if (view->peer_present && colo_has_guest(view->peer.phase))
		return STEP(WAIT, NULL);
	if (view->unconfirmed)
		return STEP(REFUSE, "the primary may have gone on while Pacemaker was down here");
	return STEP(TAKE_OVER, "the primary is gone");
}

static struct colo_decision decide_unprotected(const struct colo_view *view)
{
	const bool available = peer_is(view, COLO_IDLE) && view->peer.goal == COLO_GOAL_STANDBY &&
			       !colo_peer_conflict(view);

	if (view->broken)
		return STEP(CLEAN_UP, NULL);
	if (is_handing_over(view) && view->goal_served)
		return STEP(REFUSE, "the other node could not be synchronized");
	if ((view->self.goal == COLO_GOAL_RUN || is_handing_over(view)) && available &&
	    view->may_retry)
		return STEP(OFFER, NULL);
	if (!is_handing_over(view))
		return STEP(WAIT, NULL);
	if (view->peer_missing)
		return STEP(REFUSE, "the other node is not available");
	if (colo_peer_conflict(view))
		return STEP(REFUSE, colo_peer_conflict(view));
	return STEP(WAIT, NULL);
}

/* The secondary cannot be promoted yet, so the primary may give up at any time. */
static struct colo_decision decide_synchronizing(const struct colo_view *view)
{
	if (view->self.goal == COLO_GOAL_SHUT_DOWN)
		return STEP(DETACH, "the guest is being stopped");
	if (view->broken)
		return STEP(DETACH, "the synchronization has failed");
	if (!view->peer_present)
		return STEP(DETACH, "the other node has left");
	if (peer_is(view, COLO_RECEIVING) && same_session(view))
		return STEP(SYNCHRONIZE, NULL);
	if (view->peer.goal != COLO_GOAL_STANDBY ||
	    (same_session(view) && view->peer.phase == COLO_IDLE))
		return STEP(DETACH, "the other node has no secondary");
	return STEP(WAIT, NULL);
}

static struct colo_decision decide_primary(const struct colo_view *view)
{
	const bool isolated = view->self.phase == COLO_ISOLATED;

	if (view->self.disk == COLO_DISK_NEWEST || peer_is_barred(view))
		return STEP(DETACH, "the secondary is gone");
	if (view->peer.disk == COLO_DISK_NEWEST || colo_has_guest(view->peer.phase))
		return STEP(DESTROY, "the other node has taken over");
	/*
	 * This happens after a loss of quorum, for example. The secondary takes over once this node
	 * is fenced.
	 */
	if (is_leaving(view) && view->peer_missing)
		return STEP(DESTROY, "it is being demoted, and the secondary cannot be reached");
	if (isolated)
		return STEP(WAIT, NULL);
	/* An isolation would give up the secondary, which may be the only good copy. */
	if (view->failed && peer_is(view, COLO_SECONDARY))
		return view->peer_responded ? STEP(DESTROY, "its disk has failed, or QEMU hangs")
					    : STEP(WAIT, NULL);
	if (view->broken)
		return STEP(ISOLATE, "replication has failed");
	if (view->self.goal == COLO_GOAL_SHUT_DOWN && view->peer_present)
		return STEP(ISOLATE, "the guest is being stopped");
	/* After a reload, Pacemaker can promote the secondary without demoting this node. */
	if ((is_handing_over(view) || view->peer.goal == COLO_GOAL_RUN) &&
	    peer_is(view, COLO_SECONDARY))
		return STEP(HAND_OVER, NULL);
	return STEP(WAIT, NULL);
}

struct colo_decision colo_decide(const struct colo_view *view)
{
	const enum colo_goal goal = view->self.goal;

	if (view->self.phase != COLO_IDLE && goal == COLO_GOAL_EXIT)
		return STEP(DESTROY, "it is being stopped");
	switch (view->self.phase) {
	case COLO_IDLE:
		return decide_idle(view);
	case COLO_RECEIVING:
		return decide_receiving(view);
	case COLO_SECONDARY:
		return decide_secondary(view);
	case COLO_TAKING_OVER:
		return STEP(TAKE_OVER, NULL);
	case COLO_HELD:
		return goal == COLO_GOAL_STANDBY ? STEP(WAIT, NULL) : STEP(RESUME, NULL);
	case COLO_UNPROTECTED:
		return decide_unprotected(view);
	case COLO_OFFERING:
	case COLO_COPYING_DISKS:
	case COLO_COPYING_MEMORY:
		return decide_synchronizing(view);
	case COLO_PRIMARY:
	case COLO_ISOLATED:
		return decide_primary(view);
	default:
		return STEP(DESTROY, "its start has failed");
	}
}

int colo_score(const struct colo_view *view)
{
	if (colo_has_guest(view->self.phase))
		return COLO_SCORE_GUEST;
	if (view->self.phase == COLO_SECONDARY)
		return view->unconfirmed ? COLO_SCORE_NEVER : COLO_SCORE_SECONDARY;
	return colo_boot_obstacle(view) ? COLO_SCORE_NEVER : COLO_SCORE_GUEST;
}
