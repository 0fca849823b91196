/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which of Pacemaker's events deserve an alert. No I/O.
 * Source: Pacemaker Administration, "Writing an Alert Agent".
 */
#pragma once

#include <glib.h>
#include <libxml/tree.h>
#include <stdbool.h>
#include <stdint.h>

/* As XPath predicates, they select the primitives of guests and of their disks. */
#define ALERT_IS_GUEST "[@provider='ferry'][@type='vm' or @type='container']"
#define ALERT_IS_DISK "[@provider='ferry'][@type='drbd']"

/* The variables CRM_alert_*. A string that is not set is "", and such a number is 0. */
struct alert_event {
	const char *kind, *node, *desc, *rsc, *task, *attribute_name;
	int64_t rc, target_rc, status, interval, timestamp_epoch;
};

enum alert_class {
	ALERT_IGNORE,
	ALERT_DEGRADED, /* ferry-degraded-* was written; the name is a DRBD resource */
	ALERT_SCORE, /* a promotion score was written; the name is a resource ID */
	ALERT_JOINED, /* the name is a node, which may have joined long ago */
	ALERT_FENCED, /* the name is a node */
	/* For these the name is a resource ID, which need not be a guest's. */
	ALERT_MIGRATION_FAILED,
	ALERT_GONE,
	ALERT_MONITOR_FAILED,
};

/* Unless the result is ALERT_IGNORE, *RET_NAME points into EVENT, and is name_valid(). */
enum alert_class alert_classify(const struct alert_event *event, const char **ret_name);

enum alert_redundancy { ALERT_UNDECIDED, ALERT_REDUNDANT, ALERT_NOT_REDUNDANT };

/*
 * Judge a disk by two tables from nodes to values: its ferry-degraded-*, and its promotion scores.
 * DUAL says that it has dual_primary=during_migration.
 */
enum alert_redundancy alert_judge_redundancy(GHashTable *degraded, GHashTable *scores, bool dual);

/*
 * Whether the resource ID must have been on NODE, if it was running when that node was fenced at
 * the time FENCED_AT. Pacemaker erases a fenced node's history at once, so this is inferred from
 * the other nodes' in CIB, the <cib> element.
 */
bool alert_was_on_fenced_node(const xmlNode *cib, const char *id, const char *node,
			      int64_t fenced_at);
