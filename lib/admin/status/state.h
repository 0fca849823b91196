/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One guest's state, derived from a view. The nodes' reports override Pacemaker's view. */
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

/* Whether a guest has a checkpoint that a start may resume. */
enum saved {
	SAVED_UNKNOWN, /* none was found, but a node or a store was not read */
	SAVED_NO,
	SAVED_YES,
};

/* Strings are borrowed from the view. Those that do not apply are "". */
struct guest_state {
	const char *name; /* of the domain or container */
	const char *node;
	enum run_state state;

	/* Pacemaker's view */
	bool placed; /* it is active on NODE, and only there */
	bool pending; /* an action other than a monitor runs on one of its resources */
	bool failed; /* one of its resources has failed or is blocked */
	bool impaired; /* that is more than a failed replica on another node than its own */
	bool refused; /* a start has failed because its memory does not match its disk */
	bool unmanaged;
	bool disabled; /* target-role is Stopped */
	bool missing; /* it should be running, but is stopped */
	GPtrArray *failed_parts; /* the IDs of its resources with failed actions or fail counts */
	bool faulted; /* one of those is more than a pause by its user */
	bool arrival_failed; /* one of those is a migrate_from */
	bool disk_failed; /* one of those is a failed or missing backing device */
	bool needs_only_repair; /* that is a peer's and the only one, so ferry repair cleans up */

	/* The nodes' views */
	bool incomplete; /* an online node that may run it has not answered */
	unsigned int copies; /* domains that are running or paused */
	const char *stale_node; /* where a held domain is left although it runs on NODE */
	bool in_doubt; /* its last migration is in doubt, or its paused domain is unproved */
	const char *failure; /* why migrate_to has failed, until that is cleaned up */
	bool moving; /* ferry migrate is at work, and will remove its constraint */
	bool settling; /* the supervisor of its migration is at work */
	const char *noted_node; /* a node with the attribute FAILED_MIGRATION_PREFIX for it */

	enum redundancy redundancy;
	int sync_percent;
	bool verifying; /* DRBD is comparing the replicas */
	const char *redundancy_problem;
	const char *problem_node; /* the node that reports REDUNDANCY_PROBLEM */
	bool has_spare; /* some Secondary is state_has_current_replica() */
	const char *obstacle; /* with VIEW_READINESS: why no other node could start it */
	enum drbd_repair repair; /* the highest that a node reports */
	const char *repair_node; /* the first node that reports it, or "" */
	char repair_hint[256]; /* if redundancy is lost, and only an administrator can restore it */

	/* While a migration worker runs on NODE; see struct virt_progress. */
	const char *target;
	uint64_t total, remaining, rate;
	unsigned int iteration, throttle;

	int64_t checkpoint_ms; /* when the newest checkpoint was made, since 1970; or 0 */
	const char *checkpoint_node;
	bool checkpoint_stale; /* a later epoch proves that; any other checkpoint is preferred */
	enum saved saved;
	const char *unread_node; /* with SAVED_UNKNOWN: one that has not reported on all stores */
	const char *store_error; /* from UNREAD_NODE, if that has answered */
	struct timeline_summary history;

	GPtrArray *attention; /* struct problem; those about failed_parts come first */
};

/* Derive GUEST's state. *RET_STATE must be zeroed or filled already; the caller clears it. */
void state_get(const struct view *view, const struct managed_guest *guest,
	       struct guest_state *ret_state);

void state_clear(struct guest_state *state);
#define state_auto ferry_cleanup(state_clear)

/* Returns the member "drbd" of view_report(), or NULL. */
struct json_object *state_replica(const struct view_node *node, const struct managed_guest *guest);

/*
 * Whether the DRBD resource has more than two nodes, and the guest could move to NODE's replica.
 * For two nodes, use the guest's redundancy instead.
 */
bool state_has_current_replica(const struct view_node *node, const struct managed_guest *guest);

/* Returns the guest's trace events from all nodes (timeline.h). The caller frees the array. */
GArray *state_timeline(const struct view *view, const struct managed_guest *guest);

/* Returns a static phrase that says why Pacemaker starts nothing on the online NODE, or NULL. */
const char *state_describe_unavailable(const struct view_node *node);

/* The percentage of its memory that a migrating guest has sent. */
int state_percent(const struct guest_state *state);

/* Returns what ferry repair needs if files differ: a stopped guest does not show which is right. */
const char *state_files_option(const struct guest_state *state);

/* These return static strings. */
const char *state_name(enum run_state state);
const char *redundancy_name(enum redundancy redundancy);
