/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which of Pacemaker's events deserve an alert. No I/O. */
#include "lib/alert/rules.h"

#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/cluster.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"

/* Source: enum pcmk_exec_status */
enum { EXEC_PENDING = -1, EXEC_CANCELLED = 1 };

/* By how much the nodes' clocks may differ */
#define CLOCK_SLACK_S 3

static bool is_success(int64_t rc)
{
	return rc == OCF_SUCCESS || rc == OCF_DEGRADED;
}

static enum alert_class classify_action(const struct alert_event *event)
{
	if (event->status == EXEC_PENDING || event->status == EXEC_CANCELLED ||
	    is_success(event->rc) || event->rc == OCF_RUNNING_PROMOTED)
		return ALERT_IGNORE;
	if (g_str_equal(event->task, "migrate_to") || g_str_equal(event->task, "migrate_from"))
		return ALERT_MIGRATION_FAILED;
	if (!g_str_equal(event->task, "monitor") || event->interval == 0 ||
	    event->rc == event->target_rc)
		return ALERT_IGNORE;
	return event->rc == OCF_NOT_RUNNING ? ALERT_GONE : ALERT_MONITOR_FAILED;
}

static enum alert_class classify_attribute(const struct alert_event *event, const char **ret_name)
{
	const char *attribute = event->attribute_name;

	/* A controller sets this as it joins. A node alert comes before Pacemaker runs there. */
	if (g_str_equal(attribute, "#feature-set")) {
		*ret_name = event->node;
		return ALERT_JOINED;
	}
	if (g_str_has_prefix(attribute, DEGRADED_PREFIX)) {
		*ret_name = attribute + strlen(DEGRADED_PREFIX);
		return ALERT_DEGRADED;
	}
	if (g_str_has_prefix(attribute, CIB_PROMOTION_PREFIX)) {
		*ret_name = attribute + strlen(CIB_PROMOTION_PREFIX);
		return ALERT_SCORE;
	}
	return ALERT_IGNORE;
}

enum alert_class alert_classify(const struct alert_event *event, const char **ret_name)
{
	enum alert_class result = ALERT_IGNORE;

	*ret_name = "";
	if (g_str_equal(event->kind, "resource")) {
		*ret_name = event->rsc;
		result = classify_action(event);
	} else if (g_str_equal(event->kind, "attribute")) {
		result = classify_attribute(event, ret_name);
	} else if (g_str_equal(event->kind, "fencing")) {
		*ret_name = event->node;
		/* Only the description tells unfencing from fencing. */
		if (event->rc == 0 && !g_str_has_prefix(event->desc, "Operation on "))
			result = ALERT_FENCED;
	}
	return name_valid(*ret_name) ? result : ALERT_IGNORE;
}

enum alert_redundancy alert_judge_redundancy(GHashTable *degraded, GHashTable *scores, bool dual)
{
	unsigned int uptodate = 0;
	GHashTableIter iter;
	void *value;

	/* A tiebreaker has no data, and an alert for it would hide the later loss of a replica. */
	g_hash_table_iter_init(&iter, degraded);
	while (g_hash_table_iter_next(&iter, NULL, &value))
		if (!g_str_equal(value, "no-tiebreaker"))
			return ALERT_NOT_REDUNDANT;
	/*
	 * The attribute also goes when its disk stops or its node dies, so its absence proves
	 * nothing. A score does, but with DUAL a Secondary has none.
	 */
	g_hash_table_iter_init(&iter, scores);
	while (g_hash_table_iter_next(&iter, NULL, &value))
		uptodate += g_ascii_strtoll(value, NULL, 10) > 0;
	return uptodate >= (dual ? 1 : 2) ? ALERT_REDUNDANT : ALERT_UNDECIDED;
}

static int64_t number_of(const xmlNode *op, const char *name)
{
	return g_ascii_strtoll(cib_attr(op, name), NULL, 10);
}

/* The pending or else the last action in HISTORY, an <lrm_resource>, that does not recur. */
static const xmlNode *find_last_action(const xmlNode *history)
{
	const xmlNode *last = NULL;

	xml_for_each_child (op, history, "lrm_rsc_op") {
		if (number_of(op, "interval") != 0)
			continue;
		if (number_of(op, "op-status") == EXEC_PENDING)
			return op;
		if (!last || number_of(op, "call-id") > number_of(last, "call-id"))
			last = op;
	}
	return last;
}

static bool was_active(const xmlNode *history, int64_t when)
{
	const xmlNode *op = find_last_action(history);
	const char *task = cib_attr(op, "operation");
	const bool succeeded = op && is_success(number_of(op, "rc-code"));

	/* A later start is the failover itself, which does not wait for the alert agent. */
	if (g_str_equal(task, "start"))
		return number_of(op, "last-rc-change") < when - CLOCK_SLACK_S;
	if (g_str_equal(task, "stop") || g_str_equal(task, "migrate_to"))
		return !succeeded;
	return succeeded || g_str_equal(task, "migrate_from");
}

bool alert_was_on_fenced_node(const xmlNode *cib, const char *id, const char *node,
			      int64_t fenced_at)
{
	xml_for_each_match (ban, cib, "configuration/constraints/rsc_location[@score='-INFINITY']")
		/* A guest can still be on its way from a node after "crm resource ban". */
		if (g_str_equal(cib_attr(ban, "rsc"), id) &&
		    g_str_equal(cib_attr(ban, "node"), node) &&
		    !g_str_has_prefix(cib_id(ban), "cli-ban-"))
			return false;
	xml_for_each_child (state, xml_child(cib, "status"), "node_state") {
		const xmlNode *resources = xml_child(xml_child(state, "lrm"), "lrm_resources");

		if (!g_str_equal(cib_attr(state, "uname"), node) &&
		    was_active(cib_child(resources, "lrm_resource", "id", id), fenced_at))
			return false;
	}
	return true;
}
