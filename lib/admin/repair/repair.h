/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ferry repair: makes a guest's replicas and files equal to the good ones. It has no journal: each
 * run looks at the nodes, and plans what is left to do. See doc/design/repair.md.
 *
 * Functions return 0 or -errno.
 */
#pragma once

#include "lib/admin/repair/sides.h"
#include "lib/admin/status/state.h"
#include "lib/drbd/conf.h"

struct repair_progress {
	const char *guest;
	const char *activity; /* precedes the percentage */
	uint64_t done, total; /* bytes */
	double rate; /* bytes per second; 0 if it is unknown */
};

/* The strings are the options of ferry(8), and may be NULL. */
struct repair_opts {
	const char *node, *keep, *files_from, *save, *vg, *overwrite, *replace, *network;
	bool add;
	struct ferry_deadline deadline;
	void (*progress)(const struct repair_progress *progress);
};

/* What is to be done on a node. */
enum repair_task {
	TASK_COMMON = 1 << 0, /* write DRBD's common section */
	TASK_CONFIG = 1 << 1, /* write the resource's section */
	TASK_XML = 1 << 2, /* write the domain XML */
	TASK_VOLUMES = 1 << 3, /* create or overwrite backing devices */
	TASK_CONNECT = 1 << 4, /* apply the network options, and connect */
	TASK_CONSTRAINTS = 1 << 5, /* let Pacemaker use it */
	TASK_CLEANUP = 1 << 6, /* forget the guest's failures there */
	TASK_START = 1 << 7, /* have Pacemaker start the replica */
	TASK_AWAIT = 1 << 8, /* wait for its resync */
	TASK_TIEBREAKER = 1 << 9, /* restart this tiebreaker if it refuses the replicas */
	TASK_REJOIN = 1 << 10, /* connect to the replicas besides the source after the resyncs */
};

struct repair {
	const struct repair_opts *opts;
	unsigned int disk_index; /* a guest with several DRBD resources gets a repair for each */

	struct view view; /* of one guest */
	const xmlNode *disk; /* that clone, or NULL if the guest has none */
	const char *resource; /* its DRBD resource, or "" */
	bool is_last; /* it also deals with what concerns the whole guest */
	struct guest_state state;
	int64_t planned_ms; /* by now_ms() */

	struct sides sides; /* the nodes of VIEW */
	unsigned int *tasks; /* for each of those, enum repair_task */
	const struct side *model; /* has the DRBD file to copy */
	GString *file, *snapshot; /* its texts (ops.h), with this repair's edits */
	struct drbd_conf conf; /* of SNAPSHOT, for its hosts */
	char *xml; /* the domain XML to copy */
	const struct side *xml_source; /* whose running domain has exactly that XML, or NULL */

	GPtrArray *notes; /* lines that describe the replicas in a dispute */
	GPtrArray *plan; /* a line for each change */
	struct ferry_error obstacle; /* what this repair will leave undone, and why */
	bool victims_may_wait; /* to discard their data when they connect, even after an error */
};

/*
 * Look at GUEST, a resource ID or a name, and plan its repair. This changes nothing. REPAIR must
 * have OPTS and DISK_INDEX, and be otherwise zeroed or planned already. The caller clears it in any
 * case, and can show its notes after an error too.
 */
int repair_plan(struct repair *repair, const char *guest, struct ferry_error *err);

/*
 * Take the guest's lock, and make the changes, without waiting for the resync. Returns -ESTALE if
 * the plan has gained a change since it was made.
 */
int repair_begin(struct repair *repair, struct ferry_error *err);

/* Whether this repair, or one that was interrupted, keeps the guest from running. */
bool repair_stops_guest(const struct repair *repair);

/*
 * If so, wait for the resync, and let the guest start. The repairs of all its disks must have
 * begun, or it could boot with one disk of each side.
 */
int repair_release(struct repair *repair, struct ferry_error *err);

/* Wait for the resync, and fail unless the guest could then run on the repaired nodes. */
int repair_finish(struct repair *repair, struct ferry_error *err);

void repair_clear(struct repair *repair);
