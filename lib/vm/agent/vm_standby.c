/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The migration of a guest whose node has left too early for Pacemaker to schedule one. */
#include "lib/vm/agent/vm_standby.h"

#include <errno.h>
#include <glib.h>
#include <stdlib.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/history.h"
#include "lib/cluster/pacemaker.h"
#include "lib/cluster/simulate.h"
#include "lib/drbd_agent/actions.h"
#include "lib/fence/cib.h"
#include "lib/fence/file.h"
#include "lib/util/bounded.h"
#include "lib/util/log.h"
#include "lib/util/xml.h"
#include "lib/vm/migration/supervisor.h"
#include "lib/vm/migration/worker.h"
#include "lib/vm/resource/migration_file.h"

#define POLL_MS 2000
#define RECHECK_BAN_S 10
/* A third of the time, or more if the target is ready sooner, is for the migration itself. */
#define MIGRATION_SHARE 3
/* With stop_mode=checkpoint, whatever exceeds the usual timeout is needed for the save. */
#define BEFORE_SAVE_MAX_MS 90000

bool vm_standby_is_shutdown(const xmlNode *cib, const char *name)
{
	const xmlNode *transient = xml_child(cib_node_state(cib, name), "transient_attributes");

	/* The attribute shutdown is the time of the request, or 0. */
	return strtoll(cib_param(transient, "shutdown"), NULL, 10) > 0;
}

bool vm_node_is_shutting_down(const struct vm_opts *opts)
{
	xml_autodoc xmlDoc *cib = NULL;

	return opts->instance && !pacemaker_is_stopped() &&
	       call_or_warn(pacemaker_query, NULL, NULL, deadline_half(opts->deadline), &cib) ==
		       0 &&
	       vm_standby_is_shutdown(xmlDocGetRootElement(cib), opts->node);
}

static bool is_leaving(const xmlNode *cib, const char *name)
{
	const xmlNode *node = cib_child(fence_cib_section(cib, "nodes"), "node", "uname", name);
	const xmlNode *transient = xml_child(cib_node_state(cib, name), "transient_attributes");

	return vm_standby_is_shutdown(cib, name) || cib_is_true(cib_param(node, "standby")) ||
	       cib_is_true(cib_param(transient, "standby"));
}

enum standby_target vm_standby_get_target(const xmlNode *cib, const struct vm_opts *opts,
					  const char *node)
{
	const xmlNode *vm = cib_find_primitive(xml_child(cib, "configuration"), opts->instance);
	struct fence_facts facts = { .flags = 0 };
	struct fence_resource disk;

	/* Pacemaker fences a guest node by this very stop, so that guest must really end. */
	if (cib_meta(vm, "remote-node")[0])
		return STANDBY_NO_TARGET;
	if (!cib_is_true(cib_meta(vm, "allow-migrate")) || g_str_equal(node, opts->node) ||
	    is_leaving(cib, node))
		return STANDBY_NO_TARGET;
	/* The stop on the earlier source would end a guest that returned before it. */
	if (!opts->gate)
		return history_awaits_stop(cib, opts->instance, node) ? STANDBY_TARGET_BEHIND
								      : STANDBY_TARGET_READY;
	if (!is_leaving(cib, opts->node) || fence_cib_resource(cib, opts->gate, &disk, NULL) < 0)
		return STANDBY_NO_TARGET;
	fence_cib_facts(cib, &disk, opts->node, node, &facts);
	if (facts.node != FENCE_NODE_MEMBER || facts.role == FENCE_ROLE_STOPPED)
		return STANDBY_NO_TARGET;
	if ((facts.flags & FENCE_PEER_UPTODATE) &&
	    (facts.ban == FENCE_BAN_NONE || facts.ban == FENCE_BAN_OTHERS))
		return STANDBY_TARGET_READY;
	return STANDBY_TARGET_BEHIND;
}

static bool has_target(const xmlNode *cib, const struct vm_opts *opts)
{
	if (!opts->gate && (opts->stop_mode == VM_STOP_CHECKPOINT ||
			    !history_is_dangling(cib, opts->instance, opts->node)))
		return false;
	xml_for_each_child (node, fence_cib_section(cib, "nodes"), "node")
		if (vm_standby_get_target(cib, opts, cib_attr(node, "uname")) != STANDBY_NO_TARGET)
			return true;
	return false;
}

/* Edit CIB to what it will be once the replicas that are behind have caught up. */
static void assume_caught_up(xmlNode *cib, const struct vm_opts *opts)
{
	g_autofree char *name = NULL, *ban = NULL;
	struct fence_resource disk;

	if (fence_cib_resource(cib, opts->gate, &disk, NULL) < 0)
		return;
	name = g_strconcat(CIB_PROMOTION_PREFIX, disk.primitive, NULL);
	xml_for_each_child (state, xml_child(cib, "status"), "node_state") {
		g_autofree char *id = g_strconcat("status-", cib_id(state), "-", name, NULL);
		xmlNode *set;

		if (vm_standby_get_target(cib, opts, cib_attr(state, "uname")) !=
		    STANDBY_TARGET_BEHIND)
			continue;
		set = xml_need_child(xml_need_child(state, "transient_attributes"),
				     "instance_attributes");
		xml_remove((xmlNode *)cib_child(set, "nvpair", "name", name));
		xml_add(set, "nvpair", "id", id, "name", name, "value",
			G_STRINGIFY(DRBD_AGENT_SCORE_UPTODATE), NULL);
	}
	ban = g_strdup_printf("configuration/constraints/*[@id='%s']", disk.ban_id);
	xml_remove_all(cib, ban);
}

/*
 * Ask the scheduler where it would start the guest after this stop; with CAUGHT_UP, once all
 * replicas have caught up. Returns 1 with that node, 0 if there is none, or -errno.
 */
static int predict_target(const struct vm_opts *opts, xmlDoc *cib, bool caught_up,
			  char ret_node[NAME_SIZE], struct ferry_error *err)
{
	g_autofree char *start =
		g_strdup_printf(SIMULATE_ACTIONS_XPATH "[@operation='start'][primitive/@id='%s']",
				opts->instance);
	xml_autodoc xmlDoc *copy = xmlCopyDoc(cib, 1), *graph = NULL;
	xmlNode *root = xmlDocGetRootElement(copy);
	const char *node;
	int r;

	history_erase_in(root, opts->instance);
	if (caught_up)
		assume_caught_up(root, opts);
	r = simulate_transition(copy, opts->deadline, &graph, NULL, err);
	/* After -ELOOP, the graph still shows where the guest belongs. */
	if (r < 0 && r != -ELOOP)
		return r;
	error_clear(err);
	node = cib_attr(xml_xpath_node(xmlDocGetRootElement(graph), start), "on_node");
	if (!name_valid(node) || vm_standby_get_target(root, opts, node) != STANDBY_TARGET_READY)
		return 0;
	g_strlcpy(ret_node, node, NAME_SIZE);
	return 1;
}

/*
 * Have ferry-fence remove a ban that is no longer needed: DRBD may not have called it, or crmsh may
 * have written back the ban together with the standby. This is the job of the disk's monitor, but
 * Pacemaker has cancelled that for the demotion.
 */
static void recheck_ban(const struct vm_opts *opts)
{
	const struct drbd_agent_opts disk = { .resource = opts->gate };

	if (!fence_file_is_recent(opts->gate, FENCE_FILE_BANNED, RECHECK_BAN_S) &&
	    !fence_file_is_locked(opts->gate, FENCE_FILE_ACTIVE))
		call_or_warn(drbd_agent_run_fence, &disk, "reconcile", opts->deadline);
}

/*
 * Wait until NODE is ready, and it is this guest's turn. Guests take turns because a stop has
 * little time: if they shared the network, all of them might be too late. Returns the lock of the
 * turn, -ECANCELED if the standby has ended, or another -errno. The caller frees *RET_CIB, the
 * latest CIB, in any case.
 */
static int await_target(const struct vm_opts *opts, const char *node, xmlDoc **ret_cib,
			struct ferry_error *err)
{
	const struct ferry_deadline deadline =
		deadline_reserve(opts->deadline, MIGRATION_SHARE, INT32_MAX);
	enum standby_target target = STANDBY_TARGET_BEHIND;

	do {
		xmlFreeDoc(take_ptr(*ret_cib));
		if (call_or_warn(pacemaker_query, NULL, NULL, opts->deadline, ret_cib) < 0)
			continue;
		if (opts->gate && !is_leaving(xmlDocGetRootElement(*ret_cib), opts->node))
			return error_fail(err, ECANCELED, "the standby has ended");
		target = vm_standby_get_target(xmlDocGetRootElement(*ret_cib), opts, node);
		if (target == STANDBY_NO_TARGET)
			return error_fail(err, EHOSTDOWN, "%s is leaving too, or has lost its disk",
					  node);
		if (target == STANDBY_TARGET_READY) {
			const int r = supervisor_take_turn(err);

			if (r != -EWOULDBLOCK)
				return r;
			error_clear(err);
		} else if (opts->gate) {
			recheck_ban(opts);
		} else {
			call_or_warn(history_skip_stop, xmlDocGetRootElement(*ret_cib),
				     opts->instance, node, deadline_half(deadline));
		}
	} while (deadline_retry(deadline, POLL_MS));
	if (target == STANDBY_TARGET_READY)
		return error_fail(err, ETIMEDOUT, "other guests have taken all the time");
	if (!opts->gate)
		return error_fail(err, ETIMEDOUT, "its stop on %s has not ended", node);
	return error_fail(err, ETIMEDOUT, "the replica on %s cannot be promoted yet", node);
}

/* Returns 0 if the guest has migrated or would be started nowhere, or fails as await_target(). */
static int migrate_when_ready(const struct vm_opts *opts, const char *domain, xmlDoc *cib,
			      struct ferry_error *err)
{
	xml_autodoc xmlDoc *latest = NULL;
	ferry_autoclose int turn = -1;
	char node[NAME_SIZE];
	int r = predict_target(opts, cib, false, node, err);

	if (r == 0 && opts->gate)
		r = predict_target(opts, cib, true, node, err);
	if (r <= 0)
		return r;
	log_info("%s: waiting until it can migrate to %s, instead of stopping", domain, node);
	trace_event("awaiting-replica", "%s on %s", domain, node);
	turn = await_target(opts, node, &latest, err);
	if (turn < 0)
		return turn;
	/* The guest may have been disabled or banned meanwhile. */
	r = predict_target(opts, latest, false, node, err);
	if (r <= 0)
		return r;
	/* The code is not passed on: a migration can be cancelled while the standby lasts. */
	return migration_run_bounded(opts, node, err) < 0 ? -EIO : 0;
}

enum standby_result vm_standby_migrate(const struct vm_opts *opts, const char *domain, xmlDoc *cib)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct vm_opts effective = *opts;
	int r;

	if (!name_valid(opts->instance) || !has_target(xmlDocGetRootElement(cib), opts))
		return STANDBY_NOT_TRIED;
	effective.deadline = deadline_half(opts->deadline);
	if (opts->stop_mode == VM_STOP_CHECKPOINT)
		effective.deadline = deadline_min(effective.deadline, BEFORE_SAVE_MAX_MS);
	effective.unscheduled = true;
	/* A takeover is safe only if Pacemaker knows of the migration. */
	effective.early_handoff = false;
	/* Any downtime is better than a shutdown. */
	effective.convergence = VIRT_CONVERGE_PAUSE;
	r = migrate_when_ready(&effective, domain, cib, &err);
	if (r < 0) {
		log_warning("%s: cannot migrate instead of stopping: %s", domain, err.text);
		trace_event("not-migrated", "%s: %s", domain, err.text);
	}
	return r == -ECANCELED ? STANDBY_ENDED : STANDBY_TRIED;
}

/* For bounded(). No migrate_from will resume a guest whose confirmation was lost. */
static int resume_on_target(void *arg, void *reply, struct ferry_error *err)
{
	const struct vm_opts *opts = arg;
	int r;

	while ((r = migration_recover_abandoned(opts, err)) < 0 &&
	       deadline_retry(opts->deadline, POLL_MS))
		error_clear(err);
	return r;
}

/* Behind a gate, what a migration in doubt has left can never run, and the next start ends it. */
static bool may_have_arrived(const struct vm_opts *opts, const struct migration_record *record)
{
	return migration_was_sent(record) || record->phase == MIGRATION_ROLLING_BACK ||
	       (!opts->gate && record->phase == MIGRATION_IN_DOUBT);
}

void vm_standby_announce(const struct vm_opts *opts, const char *domain)
{
	struct vm_opts effective = *opts;
	struct migration_record record;

	if (call_or_warn(migration_file_read, domain, &record) < 0 ||
	    !may_have_arrived(opts, &record))
		return;
	effective.domain = domain;
	effective.deadline = deadline_half(opts->deadline);
	if (!opts->gate)
		call_or_warn(bounded, "resuming the guest", resume_on_target, &effective, NULL, 0,
			     effective.deadline);
	call_or_warn(cluster_refresh_on, opts->instance, record.target,
		     deadline_half(opts->deadline));
}
