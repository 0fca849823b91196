/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a COLO supervisor does next, and which node may be promoted, without I/O.
 * doc/design/colo.md explains why the rules are safe; tests/model/colo.pml checks that.
 */
#pragma once

#include <stdbool.h>

#include "lib/util/ids.h"

/* The state of a node's QEMU. */
enum colo_phase {
	COLO_IDLE, /* there is none */
	COLO_STARTING,
	COLO_RECEIVING, /* a secondary that is not synchronized */
	COLO_SECONDARY,
	/* From here on, this node has the guest. */
	COLO_TAKING_OVER,
	COLO_HELD, /* paused, until the node is promoted */
	COLO_UNPROTECTED,
	COLO_OFFERING, /* waits for the peer to start a secondary */
	COLO_COPYING_DISKS,
	COLO_COPYING_MEMORY,
	COLO_PRIMARY,
	COLO_ISOLATED, /* replication has ended, but the secondary could still be promoted */
	COLO_PHASES
};

/* What a node knows about its disks. It is stored before anything depends on it. */
enum colo_disk {
	COLO_DISK_UNKNOWN, /* there is no record */
	COLO_DISK_INCONSISTENT,
	COLO_DISK_REPLICA, /* consistent, but the peer's may be newer */
	COLO_DISK_ORIGINAL, /* a primary's: the newest, unless its secondary has taken over */
	COLO_DISK_NEWEST, /* the peer cannot run the guest */
	COLO_DISKS
};

/* What the agent wants of the supervisor. */
enum colo_goal {
	COLO_GOAL_STANDBY, /* Unpromoted */
	COLO_GOAL_RUN, /* Promoted */
	COLO_GOAL_REQUEST, /* likewise, but only by a handover: the primary may not be fenced */
	COLO_GOAL_HAND_OVER, /* to the peer, which resumes the guest at once */
	COLO_GOAL_HAND_OVER_HELD, /* likewise, but it waits for its promotion */
	COLO_GOAL_SHUT_DOWN, /* end replication, so that the agent can shut the guest down */
	COLO_GOAL_EXIT,
	COLO_GOALS
};

/* What the two supervisors tell each other. */
struct colo_member {
	enum colo_phase phase;
	enum colo_disk disk;
	enum colo_goal goal;
	char session[NONCE_SIZE]; /* the latest attempt to synchronize; "" if there was none */
	bool handed_over; /* has destroyed its primary, for the secondary to go on */
	bool handed_over_held;
	bool other_peer; /* "disk" was recorded when `nodes` named another peer */
};

struct colo_view {
	struct colo_member self;
	struct colo_member peer; /* its last message; zeroed if there was none */
	bool peer_present; /* its supervisor is in the process group, and has sent a message */
	bool peer_stopped; /* it is absent, and Pacemaker has fenced or stopped it */
	bool peer_missing; /* it is absent for longer than the restart of a supervisor takes */
	bool peer_responded; /* to this node's latest challenge */
	bool goal_served; /* all that can be done for this goal has been tried */
	bool unconfirmed; /* the primary has not responded to the last probe here */
	bool broken; /* replication has failed or stalled, or its remains must be removed */
	bool failed; /* the primary's QEMU hangs, or only its own disk fails */
	bool may_retry; /* the delay after a failed synchronization is over */
};

enum colo_step {
	COLO_WAIT,
	COLO_REFUSE, /* the goal cannot be reached */
	COLO_MARK_NEWEST,
	COLO_MARK_REPLICA,
	COLO_BOOT,
	COLO_RECEIVE, /* start a secondary */
	COLO_CONFIRM, /* the secondary is synchronized */
	COLO_TAKE_OVER,
	COLO_RESUME,
	COLO_OFFER,
	COLO_SYNCHRONIZE, /* begin or continue */
	COLO_ISOLATE,
	COLO_DETACH, /* go on alone */
	COLO_CLEAN_UP,
	COLO_HAND_OVER,
	COLO_DESTROY,
	COLO_EXIT,
};

struct colo_decision {
	enum colo_step step;
	const char *reason; /* static; NULL if the step needs no explanation */
};

struct colo_decision colo_decide(const struct colo_view *view);

#define COLO_SCORE_GUEST 1000
#define COLO_SCORE_SECONDARY 100
/* -INFINITY, which no location constraint overrides. */
#define COLO_SCORE_NEVER (-1000000)

/* This node's promotion score. */
int colo_score(const struct colo_view *view);

/* Why the peer's disks must not be overwritten, with a hint; NULL if they may be. Static. */
const char *colo_peer_conflict(const struct colo_view *view);

/* Why a node without a guest cannot boot it, with a hint; NULL if it can. Static. */
const char *colo_boot_obstacle(const struct colo_view *view);

/* Why a claim of this node's disks needs --force, with a hint; NULL if it does not. Static. */
const char *colo_claim_obstacle(const struct colo_view *view);

/* The goal that the peer is told. A node that requests the guest needs a secondary first. */
static inline enum colo_goal colo_announced_goal(const struct colo_member *self)
{
	if (self->goal != COLO_GOAL_REQUEST)
		return self->goal;
	return self->phase >= COLO_SECONDARY ? COLO_GOAL_RUN : COLO_GOAL_STANDBY;
}

static inline bool colo_has_guest(enum colo_phase phase)
{
	return phase >= COLO_TAKING_OVER;
}

/*
 * The phase to show to monitoring. Without the peer's supervisor a primary counts as unprotected:
 * QEMU still replicates, but nothing would make the secondary take over.
 */
static inline enum colo_phase colo_reported_phase(enum colo_phase phase, bool peer_present)
{
	return phase == COLO_PRIMARY && !peer_present ? COLO_UNPROTECTED : phase;
}

static inline bool colo_runs_guest(enum colo_phase phase)
{
	return phase >= COLO_UNPROTECTED;
}
