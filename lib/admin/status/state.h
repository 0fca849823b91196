/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One guest's state, from a view. Where they differ, the nodes know better than Pacemaker. */
#pragma once

#include "lib/admin/status/timeline.h"
#include "lib/admin/status/view.h"
#include "lib/drbd/events.h"

enum run_state {
	STATE_UNKNOWN,
	STATE_STOPPED,
	STATE_STARTING,
	STATE_RUNNING,
	STATE_MIGRATING,
	STATE_PAUSED, /* by its user, a job or an I/O error */
	STATE_HELD,
	STATE_STOPPING,
	RUN_STATES
};

enum redundancy {
	REDUNDANCY_NONE, /* Ferry does not replicate its disks, or they are stopped */
	REDUNDANCY_FULL,
	REDUNDANCY_SYNCING,
	REDUNDANCY_LOST,
	REDUNDANCY_UNKNOWN, /* its replica is up to date, but that node has not been examined */
};

/* Strings are borrowed from the view. Those that do not apply are "". */
struct guest_state {
	const char *name; /* of the domain or container */
	const char *node;
	enum run_state state;

	/* Pacemaker's view */
	bool placed; /* it is active on NODE, and only there */
	bool pending; /* an action other than a monitor runs on one of its resources */
	bool failed; /* one of them has failed, and has not been recovered */
	bool refused; /* a start has failed because its memory does not match its disk */
	bool unmanaged;
	bool disabled; /* target-role is Stopped */
	bool missing; /* it should be running, but is stopped */
	GPtrArray *failed_parts; /* the IDs of those that have failed actions or fail counts */

	/* The nodes' views */
	bool incomplete; /* an online node that may run it has not answered */
	unsigned int copies; /* domains that are running or paused */
	const char *stale_node; /* where a held domain is left although it runs on NODE */
	bool in_doubt; /* its last migration is */
	const char *failure; /* why migrate_to has failed, until that is cleaned up */
	bool settling; /* the supervisor of its migration is at work */
	const char *noted_node; /* a node with the attribute FAILED_MIGRATION_PREFIX for it */

	enum redundancy redundancy;
	int sync_percent;
	bool verifying; /* DRBD is comparing the replicas */
	const char *redundancy_problem;
	const char *problem_node; /* whose DRBD reports that */
	bool has_spare; /* some Secondary is state_has_current_replica() */
	const char *obstacle; /* with VIEW_READINESS: why no other node could start it */
	enum drbd_repair repair; /* the highest that a node reports */
	const char *repair_node; /* that node */
	const char *repair_peer; /* if that has several peers, one towards which it is StandAlone */
	char repair_hint[256]; /* if redundancy is lost, and only an administrator can restore it */

	/* While a migration worker runs on NODE; see struct virt_progress. */
	const char *target;
	uint64_t total, remaining, rate;
	unsigned int iteration;

	int64_t checkpoint_ms; /* when the newest was made, or 0 */
	const char *checkpoint_node;
	struct timeline_summary history;

	GPtrArray *attention; /* texts, each with a hint; those about failed_parts come first */
};

/* The caller clears *RET_STATE, which may be cleared or filled already. */
void state_get(const struct view *view, const struct managed_guest *guest,
	       struct guest_state *ret_state);

void state_clear(struct guest_state *state);
#define state_auto ferry_cleanup(state_clear)

/* NODE's report on the guest (report.h), or NULL. */
struct json_object *state_report(const struct view_node *node, const struct managed_guest *guest);

/* The part of that about DRBD, or NULL. */
struct json_object *state_replica(const struct view_node *node, const struct managed_guest *guest);

/*
 * Whether DRBD has more than two nodes, and the guest could move to NODE's replica. With two, its
 * redundancy says that.
 */
bool state_has_current_replica(const struct view_node *node, const struct managed_guest *guest);

/* The guest's trace events in the view. The caller frees them. */
GArray *state_timeline(const struct view *view, const struct managed_guest *guest);

/* Why Pacemaker would start nothing on the online NODE, in static words; or NULL. */
const char *state_describe_unavailable(const struct view_node *node);

/* The percentage of its memory that a migrating guest has sent. */
int state_percent(const struct guest_state *state);

/* Static words. */
const char *state_name(enum run_state state);
const char *redundancy_name(enum redundancy redundancy);
