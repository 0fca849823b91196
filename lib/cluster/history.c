/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pruning of completed migrations from Pacemaker's operation history. */
#include "lib/cluster/history.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/statefile.h"
#include "lib/util/xml.h"

#define PRUNE_TIMEOUT_MS 5000
#define RECHECK_S 60

/* The entries to prune. call-id increases with each operation on a node. tests/sim reads this. */
#define OBSOLETE_ENTRIES \
	"lrm_rsc_op[" \
	"(@operation='migrate_to' or @operation='migrate_from') and " \
	"../lrm_rsc_op[((@operation='start' or @operation='stop') and @rc-code='0') or " \
	"(@operation='monitor' and @rc-code='7')]/@call-id>@call-id or " \
	"(@id=concat(../@id,'_last_failure_0') and @operation='monitor' and @rc-code='0')]"

#define OBSOLETE_XPATH "//node_state//lrm_resource[@id='%s']/" OBSOLETE_ENTRIES
/* The migrate_to of a source that was probed instead of stopped. */
#define UNFINISHED_XPATH \
	OBSOLETE_XPATH "[@operation='migrate_to']" \
		       "[../lrm_rsc_op[@id=concat(../@id,'_last_0')]/@operation='monitor']"
#define NODE_XPATH "/cib/status/node_state[@uname='%s']"
#define RESOURCE_XPATH NODE_XPATH "//lrm_resource[@id='%s']"
#define IS_ARRIVAL "[@operation='migrate_from']"
#define IS_MIGRATION "[starts-with(@operation,'migrate_')]"
#define IS_FAILED_MIGRATION IS_MIGRATION "[@rc-code!='0']"
#define FAILED_DEPARTURE_XPATH \
	RESOURCE_XPATH "/lrm_rsc_op" IS_FAILED_MIGRATION \
		       "[@operation='migrate_to'][@migrate_target]"
#define HAS_NOT_FAILED "[not(@rc-code!='0')]"
/* The failed ones are left to those who call supersede_failures(). */
#define OBSOLETE_ARRIVALS_XPATH \
	NODE_XPATH "//lrm_resource[@provider='ferry']/" OBSOLETE_ENTRIES IS_ARRIVAL HAS_NOT_FAILED
/* A member's latest action has left the resource stopped, and began no later than some second. */
#define EARLY_STOP_XPATH \
	NODE_XPATH "[@join='member']//lrm_resource[@id='%s']" \
		   "/lrm_rsc_op[not(../lrm_rsc_op/@call-id>@call-id)][@last-rc-change<=%lld]" \
		   "[(@operation='stop' and @rc-code='0') or @rc-code='7']"

/*
 * An entry from another transition than the pending stop of a node and resource. A transition key
 * is ACTION:TRANSITION:CODE:DC, and a pending action has call-id -1.
 */
#define IS_BEFORE_STOP \
	"[substring-after(@transition-key,':')!=substring-after(" RESOURCE_XPATH \
	"/lrm_rsc_op[@operation='stop'][@call-id=-1]/@transition-key,':')]"

/* A migrate_to whose source has not been stopped, or only together with the target. */
#define DANGLING_XPATH \
	"//lrm_resource[@id='%s']/lrm_rsc_op[@operation='migrate_to'][@rc-code='0']" \
	"[@migrate_target='%s'][not(../lrm_rsc_op" IS_BEFORE_STOP "/@call-id>@call-id)]"

/* A failed migration with a later result on its node. A pending stop hides that of the start. */
#define PAST_FAILURE_XPATH \
	"//lrm_resource[@id='%s']/lrm_rsc_op" IS_FAILED_MIGRATION "[@call-id>=0]" \
	"[../lrm_rsc_op[@rc-code='0' or @rc-code='7' or @rc-code='190']/@call-id>@call-id]"
/*
 * A member's history, if it has lost its half of the migration, and has nothing from after some
 * second, except together with a stop.
 */
#define NOTHING_LATER_XPATH \
	NODE_XPATH "[@join='member']//lrm_resource[@id='%s'][lrm_rsc_op]" \
		   "[not(lrm_rsc_op" IS_MIGRATION HAS_NOT_FAILED ")]" \
		   "[not(lrm_rsc_op[@last-rc-change>%lld]" IS_BEFORE_STOP ")]"

/* The following are relative to an <lrm_resource>. */
#define PENDING_STOP "lrm_rsc_op[@operation='stop'][@call-id=-1]"
/* A migrate_to that has no later stop which meets the CONDITION. */
#define DEPARTURE_WITHOUT_STOP(condition) \
	"lrm_rsc_op[@operation='migrate_to']" \
	"[not(../lrm_rsc_op[@operation='stop']" condition "/@call-id>@call-id)]"

#define UNFINISHED_STOP_XPATH \
	RESOURCE_XPATH "[" PENDING_STOP " or " DEPARTURE_WITHOUT_STOP("[@rc-code='0']") "]"
#define UNSTARTED_STOP_XPATH \
	RESOURCE_XPATH "[not(" PENDING_STOP ")]/" DEPARTURE_WITHOUT_STOP("") "[@rc-code='0']"

#define EXPECTED_CODE \
	"substring-before(substring-after(substring-after(@transition-key,':'),':'),':')"

/* The failure of a recurring monitor that expected OCF_SUCCESS, and a later demote. */
#define OLD_FAILURE \
	"lrm_rsc_op[@id=concat(../@id,'_last_failure_0')][@interval>0]" \
	"[" EXPECTED_CODE "=0]" \
	"[../lrm_rsc_op[@operation='demote'][@rc-code='0']/@call-id>@call-id]"

#define PENDING_MONITOR_XPATH \
	RESOURCE_XPATH "/lrm_rsc_op[@operation='monitor'][@interval=%u][@call-id=-1]" \
		       "[" EXPECTED_CODE "=%d]"

static const struct statefile lock_file = { STATEFILE_LOCK, "", NULL };
static const struct statefile history_file = { STATEFILE_RUN "/history", "", name_valid };
/* A probe has found the guest running on this node. The mtime is that of the last check. */
static const struct statefile probed_file = { STATEFILE_RUN "/probed", "", name_valid };
/* The instance is unpromoted. The mtime is that of the last search for OLD_FAILURE. */
static const struct statefile unpromoted_file = { STATEFILE_RUN "/unpromoted", "", name_valid };

static const char *const state_names[] = {
	[HISTORY_CLEAN] = "clean",
	[HISTORY_LEAVING] = "leaving",
	[HISTORY_DUE] = "due",
	[HISTORY_PROBED] = "probed",
};

void history_set(const char *instance, enum history state)
{
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (!instance || !name_valid(instance))
		return;
	if (statefile_write(&history_file, instance, state_names[state], &cause) < 0)
		log_warning("%s; a cleanup of %s may reboot the guest", cause.text, instance);
}

enum history history_get(const char *instance)
{
	g_autofree char *text = NULL;

	if (statefile_read(&history_file, instance, &text, NULL, NULL) < 0)
		return HISTORY_CLEAN;
	for (size_t i = 0; i < G_N_ELEMENTS(state_names); i++)
		if (strcmp(text, state_names[i]) == 0)
			return (enum history)i;
	return HISTORY_DUE; /* pruning is always safe, and removes the invalid file */
}

/*
 * Serialize the CIB requests of this node's guests. Returns as statefile_lock() does.
 *
 * After a standby, all guests prune at once, and Pacemaker 2.1.5 kills a CIB manager that is busy
 * for 30 s. Each removal costs it a copy of the CIB, even if nothing matches.
 */
static int lock_requests(struct ferry_deadline deadline)
{
	return statefile_lock(&lock_file, "history", LOCK_EX,
			      deadline_reserve(deadline, 4, INT32_MAX), NULL);
}

/* Returns the node that took part in the MIGRATION, other than the one that has this entry. */
static const char *get_other_node(const xmlNode *migration)
{
	const bool is_arrival = g_str_equal(cib_attr(migration, "operation"), "migrate_from");

	return cib_attr(migration, is_arrival ? "migrate_source" : "migrate_target");
}

/* Returns the second in which the action of ENTRY began, by its node's clock. */
static long long get_begin(const xmlNode *entry)
{
	return g_ascii_strtoll(cib_attr(entry, "last-rc-change"), NULL, 10);
}

/* Have the other node of FAILURE's migration probed, if its stop does not seem later. */
static int supersede_failure(const char *instance, const xmlNode *failure,
			     struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *other = get_other_node(failure);
	g_autofree char *xpath = NULL;
	int r;

	if (!name_valid(other))
		return 0;
	xpath = g_strdup_printf(EARLY_STOP_XPATH, other, instance, get_begin(failure));
	r = cluster_cib_has(xpath, deadline, err);
	return r <= 0 ? r : cluster_refresh_on(instance, other, deadline, err);
}

/*
 * Likewise for the failed migrations among ENTRIES, an XPath from the root of DOC, which may be
 * NULL. Returns their number, or -errno.
 */
static int supersede_failures(const char *instance, const xmlDoc *doc, const char *entries,
			      struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *xpath = g_strconcat(entries, IS_FAILED_MIGRATION, NULL);
	int count = 0;

	xml_for_each_match (failure, xmlDocGetRootElement(doc), xpath) {
		const int r = supersede_failure(instance, failure, deadline, err);

		if (r < 0)
			return r;
		count++;
	}
	return count;
}

int history_prune(const char *instance, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *xpath = NULL;
	ferry_autoclose int lock = -1;
	xml_autodoc xmlDoc *entries = NULL;
	int r;

	if (!instance || !name_valid(instance))
		return error_set(err, OCF_ERR_ARGS, EINVAL, "invalid resource name '%s'",
				 instance ? instance : "");
	/*
	 * Check before taking the lock too, because migrations need it while the cluster is busy.
	 */
	r = pacemaker_is_idle(deadline, err);
	if (r <= 0)
		return r;
	lock = lock_requests(deadline);
	if (lock == -EWOULDBLOCK)
		return 0;
	r = pacemaker_is_idle(deadline, err);
	if (r <= 0)
		return r;
	xpath = g_strdup_printf(OBSOLETE_XPATH, instance);
	r = pacemaker_query(NULL, xpath, deadline, &entries, err);
	if (r < 0)
		return r;
	r = supersede_failures(instance, entries, "//lrm_rsc_op", deadline, err);
	if (r < 0)
		return r;
	r = pacemaker_remove_history(xpath, deadline, err);
	if (r < 0)
		return r;
	statefile_remove(&history_file, instance, NULL);
	trace_event("migration-history-pruned", "%s", instance);
	return 0;
}

bool history_end_restarts(const xmlNode *cib, const char *instance, struct ferry_deadline deadline)
{
	g_autofree char *xpath = NULL;

	if (!instance || !name_valid(instance))
		return false;
	xpath = g_strdup_printf(UNFINISHED_XPATH, instance);
	if (!xml_xpath_node(cib, xpath))
		return false;
	trace_event("migration-unfinished", "%s", instance);
	call_or_warn(pacemaker_remove_history, xpath, deadline);
	return true;
}

bool history_is_dangling(const xmlNode *cib, const char *instance, const char *node)
{
	g_autofree char *xpath = NULL;

	if (!instance || !name_valid(instance) || !name_valid(node))
		return false;
	xpath = g_strdup_printf(DANGLING_XPATH, instance, node, node, instance);
	return xml_xpath_node(cib, xpath) != NULL;
}

bool history_seems_active_twice(const xmlNode *cib, const char *instance, const char *node)
{
	g_autofree char *failures = NULL;

	if (!instance || !name_valid(instance) || !name_valid(node))
		return false;
	failures = g_strdup_printf(PAST_FAILURE_XPATH, instance);
	xml_for_each_match (failure, cib, failures) {
		const char *other = get_other_node(failure);
		g_autofree char *xpath = NULL;

		if (!name_valid(other) || g_str_equal(other, node))
			continue;
		xpath = g_strdup_printf(NOTHING_LATER_XPATH, other, instance, get_begin(failure),
					node, instance);
		if (xml_xpath_node(cib, xpath))
			return true;
	}
	return false;
}

const char *history_get_missed_target(const xmlNode *cib, const char *instance, const char *node)
{
	g_autofree char *xpath = g_strdup_printf(FAILED_DEPARTURE_XPATH, node, instance);

	if (!name_valid(instance) || !name_valid(node))
		return "";
	return cib_attr(xml_xpath_node(cib, xpath), "migrate_target");
}

void history_erase_in(xmlNode *cib, const char *instance)
{
	g_autofree char *xpath = g_strdup_printf("status//lrm_resource[@id='%s']", instance);

	xml_remove_all(cib, xpath);
}

bool history_awaits_stop(const xmlNode *cib, const char *instance, const char *node)
{
	g_autofree char *xpath = g_strdup_printf(UNFINISHED_STOP_XPATH, node, instance);

	return !name_valid(instance) || !name_valid(node) || xml_xpath_node(cib, xpath);
}

int history_skip_stop(const xmlNode *cib, const char *instance, const char *node,
		      struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *xpath = g_strdup_printf(UNSTARTED_STOP_XPATH, node, instance);

	if (!name_valid(instance) || !name_valid(node))
		return error_fail(err, EINVAL, "invalid resource or node name");
	if (!xml_xpath_node(cib, xpath))
		return 0;
	trace_event("stop-skipped", "%s on %s", instance, node);
	return cluster_refresh_on(instance, node, deadline, err);
}

/* Delete an earlier failed migrate_from in HISTORY, the guest's <lrm_resource> on TARGET. */
static int remove_failed_arrival(const char *instance, const char *target, const xmlDoc *history,
				 struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *xpath =
		g_strdup_printf(RESOURCE_XPATH "/" OBSOLETE_ENTRIES IS_ARRIVAL, target, instance);
	const int r =
		supersede_failures(instance, history, OBSOLETE_ENTRIES IS_ARRIVAL, deadline, err);

	return r <= 0 ? r : pacemaker_remove_history(xpath, deadline, err);
}

/* Remove from HISTORY, as above, what would hide the end of a migration with a takeover. */
static int prepare_takeover(const char *target, const xmlDoc *history,
			    struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *later =
		g_strdup_printf("lrm_rsc_op[@last-rc-change>%lld]", (long long)(wall_ms() / 1000));
	g_autofree char *obsolete = g_strdup_printf(OBSOLETE_ARRIVALS_XPATH, target);

	if (xml_xpath_node(xmlDocGetRootElement(history), later))
		return error_fail(err, ETIME,
				  "the clock of %s is ahead; synchronize the nodes' clocks",
				  target);
	if (!xml_xpath_node(xmlDocGetRootElement(history), "lrm_rsc_op" IS_ARRIVAL HAS_NOT_FAILED))
		return 0;
	return pacemaker_remove_history(obsolete, deadline, err);
}

int history_leave(const char *instance, const char *target, bool has_takeover,
		  struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *resource = NULL;
	ferry_autoclose int lock = -1;
	xml_autodoc xmlDoc *history = NULL;
	int r;

	if (!instance)
		return 0;
	if (!name_valid(instance) || !name_valid(target))
		return error_fail(err, EINVAL, "invalid resource or node name");
	history_set(instance, HISTORY_LEAVING);
	/* Removals are expensive, so read first, and remove the entries of all guests together. */
	if (has_takeover)
		lock = lock_requests(deadline);
	resource = g_strdup_printf(RESOURCE_XPATH, target, instance);
	r = pacemaker_query(NULL, resource, deadline, &history, err);
	if (r < 0 || !history)
		return r;
	r = remove_failed_arrival(instance, target, history, deadline, err);
	if (r < 0 || !has_takeover)
		return r;
	return prepare_takeover(target, history, deadline, err);
}

void history_demote(const char *instance)
{
	if (instance)
		statefile_remove(&unpromoted_file, instance, NULL);
}

/* The part of a monitor's DEADLINE that it may spend on the history. */
static struct ferry_deadline monitor_share(struct ferry_deadline deadline)
{
	return deadline_min(deadline_half(deadline), PRUNE_TIMEOUT_MS);
}

void history_monitor_unpromoted(const char *instance, const char *node,
				struct ferry_deadline deadline)
{
	g_autofree char *xpath = NULL;
	int r;

	if (!instance || !name_valid(instance) || !name_valid(node) ||
	    statefile_is_recent(&unpromoted_file, instance, RECHECK_S))
		return;
	deadline = monitor_share(deadline);
	xpath = g_strdup_printf(RESOURCE_XPATH "/" OLD_FAILURE, node, instance);
	r = cluster_cib_has(xpath, deadline, NULL);
	if (r > 0)
		r = call_or_warn(pacemaker_remove_history, xpath, deadline);
	if (r == 0)
		statefile_write(&unpromoted_file, instance, "", NULL);
}

bool history_monitor_awaits(const char *instance, const char *node, unsigned int interval_ms,
			    int code, struct ferry_deadline deadline)
{
	g_autofree char *xpath = NULL;

	if (!instance || !name_valid(instance) || !name_valid(node))
		return false;
	deadline = monitor_share(deadline);
	xpath = g_strdup_printf(PENDING_MONITOR_XPATH, node, instance, interval_ms, code);
	return cluster_cib_has(xpath, deadline, NULL) > 0;
}

/* The controller remembers a probe's second entry, and writes it again after each DC election. */
static bool has_probe_returned(const char *instance, struct ferry_deadline deadline)
{
	g_autofree char *xpath = NULL;

	if (!statefile_exists(&probed_file, instance) ||
	    statefile_is_recent(&probed_file, instance, RECHECK_S))
		return false;
	statefile_renew(&probed_file, instance);
	xpath = g_strdup_printf(OBSOLETE_XPATH "[@operation='monitor']", instance);
	return cluster_cib_has(xpath, deadline, NULL) > 0;
}

void history_monitor(const char *instance, bool probe, struct ferry_deadline deadline)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	enum history history = history_get(instance);

	if (probe) {
		history_set(instance, HISTORY_PROBED);
		statefile_write(&probed_file, instance, "", NULL);
		return;
	}
	deadline = monitor_share(deadline);
	if (history == HISTORY_CLEAN && has_probe_returned(instance, deadline)) {
		history = HISTORY_DUE;
		history_set(instance, history);
	}
	if ((history == HISTORY_DUE || history == HISTORY_PROBED) &&
	    history_prune(instance, deadline, &err) < 0)
		log_info("%s: cannot prune the migration history yet: %s", instance, err.text);
}
