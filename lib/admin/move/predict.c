/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The checks of a move: the scheduler first, then the disks, the configuration and the nodes. */
#include "lib/admin/move/predict.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "lib/admin/cib/layout.h"
#include "lib/admin/move/scheduler.h"
#include "lib/admin/preflight/check_target.h"
#include "lib/admin/status/readiness.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/colo/rules.h"
#include "lib/fence/cib.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/units.h"
#include "lib/vm/domain/domxml.h"
#include "lib/vm/guest/definition.h"

struct check {
	const struct view *view;
	const struct managed_guest *guest;
	const struct guest_state *state;
	const struct view_node *target;
	struct check_result *result;
	struct ferry_deadline deadline;
	bool live; /* Pacemaker would migrate a domain */
};

const char *outcome_name(enum outcome outcome)
{
	static const char *const names[] = {
		[OUTCOME_LIVE] = "live",     [OUTCOME_CHECKPOINT] = "checkpoint",
		[OUTCOME_REBOOT] = "reboot", [OUTCOME_FAILS] = "fails",
		[OUTCOME_STOPS] = "stops",   [OUTCOME_STAYS] = "stays",
	};

	return names[outcome];
}

G_GNUC_PRINTF(4, 5)
static void note(const struct check *check, enum severity severity, const char *topic,
		 const char *fmt, ...)
{
	struct ferry_error message = { OCF_ERR_GENERIC, EINVAL, "" };
	va_list ap;

	va_start(ap, fmt);
	g_vsnprintf(message.text, sizeof message.text, fmt, ap);
	va_end(ap);
	findings_add(&check->result->findings, severity, topic, &message);
}

static void worsen(const struct check *check, enum outcome outcome)
{
	check->result->outcome = MAX(check->result->outcome, outcome);
}

static const char *get_param(const struct check *check, const char *name)
{
	return cib_param(check->guest->primitive, name);
}

/* The scheduler */

/* Whether the guest would get to the target, and by a migration if its resource allows that. */
static bool arrives(const struct prediction *prediction, const void *arg)
{
	const struct check *check = arg;

	return strcmp(prediction->node, check->target->name) == 0 &&
	       (prediction->migrates || !inventory_migrates(check->guest));
}

/*
 * Why the guest would not arrive, if the state of a node or of the guest explains that; otherwise
 * NULL. The caller frees the text.
 */
static char *explain_by_state(const struct check *check)
{
	const struct view_node *source = view_find_node(check->view, check->state->node);
	const char *id = check->guest->id, *target = check->target->name;

	if (!check->target->online)
		return g_strdup_printf("%s is offline; start Pacemaker there", target);
	if (view_node_is(check->target, "standby"))
		return g_strdup_printf(for_shell("%s is in standby; run: crm node online %s"),
				       target, target);
	if (view_node_is(check->target, "maintenance"))
		return g_strdup_printf(for_shell(
					       "a node is in maintenance; run: crm node ready %s"),
				       target);
	if (view_node_is(source, "maintenance"))
		return g_strdup_printf(for_shell(
					       "a node is in maintenance; run: crm node ready %s"),
				       check->state->node);
	if (check->guest->drbd[0] && !inventory_may_run(check->guest, target) &&
	    !state_replica(check->target, check->guest))
		return g_strdup_printf("a constraint keeps it off %s; to add a replica there, see "
				       "doc/howto/drbd9.md",
				       target);
	if (check->state->failed)
		return g_strdup_printf("a resource has failed; run: ferry recover %s", id);
	if (check->state->unmanaged)
		return g_strdup("a resource is unmanaged; see maintenance-mode, and the "
				"meta-attributes maintenance and is-managed");
	if (!xml_xpath_node(xmlDocGetRootElement(check->view->mon),
			    "summary/current_dc[@with_quorum='true']"))
		return g_strdup("the cluster has no quorum; start more nodes");
	if (check->state->redundancy > REDUNDANCY_FULL &&
	    !state_has_current_replica(check->target, check->guest))
		return g_strdup_printf("the replica on %s is not up to date", target);
	return NULL;
}

/* Whether the guest would arrive if Pacemaker ignored the utilization attributes. */
static bool would_fit_without_limits(const struct check *check, xmlDoc *cib)
{
	xml_autodoc xmlDoc *copy = xmlCopyDoc(cib, 1);
	xmlNode *strategy =
		xml_xpath_node(xmlDocGetRootElement(copy),
			       "configuration/crm_config//nvpair[@name='placement-strategy']");
	struct prediction prediction;

	if (!strategy || !xmlSetProp(strategy, BAD_CAST "value", BAD_CAST "default"))
		return false;
	if (scheduler_predict(copy, check->guest, check->deadline, &prediction, NULL, NULL) < 0)
		return false;
	return arrives(&prediction, check);
}

static char *explain(const struct check *check, xmlDoc *cib)
{
	const char *target = check->target->name;
	char *reason = explain_by_state(check);
	g_autofree char *constraints = NULL;

	if (reason)
		return reason;
	constraints = scheduler_blame(cib, check->guest, arrives, check, check->deadline);
	if (constraints)
		return g_strdup_printf(for_shell("in the way is the constraint%s; see crm "
						 "configure show"),
				       constraints);
	if (would_fit_without_limits(check, cib))
		return g_strdup_printf("%s lacks the capacity; see its utilization attributes",
				       target);
	if (check->state->failed_parts->len > 0)
		return g_strdup_printf("%s has failed before; run: ferry recover %s",
				       (const char *)check->state->failed_parts->pdata[0],
				       check->guest->id);
	return g_strdup("see the scores in crm_simulate --live-check --show-scores");
}

static bool stays(const struct prediction *prediction, const void *arg)
{
	return !prediction->leaves;
}

/* The promotion scores follow a COLO guest, which the scheduler cannot foresee. */
static void move_promotion_scores(const struct check *check, xmlDoc *cib)
{
	g_autofree char *name = g_strconcat(CIB_PROMOTION_PREFIX, check->guest->id, NULL);

	xml_for_each_match (node, xmlDocGetRootElement(cib), "status/node_state") {
		const bool is_target = g_str_equal(cib_attr(node, "uname"), check->target->name);

		xml_for_each_match (pair, node, "transient_attributes/*/nvpair")
			if (g_str_equal(cib_attr(pair, "name"), name))
				xml_set(pair, "value",
					is_target ? G_STRINGIFY(COLO_SCORE_GUEST)
						  : G_STRINGIFY(COLO_SCORE_SECONDARY));
	}
}

/* Warn if the guest would leave the target again once the move's constraint is removed. */
static void check_return(const struct check *check, xmlDoc *after)
{
	struct prediction prediction;
	g_autofree char *constraints = NULL, *advice = NULL;

	if (check->guest->kind == GUEST_COLO)
		move_promotion_scores(check, after);
	scheduler_set_pin(after, check->guest, NULL);
	if (scheduler_predict(after, check->guest, check->deadline, &prediction, NULL, NULL) < 0 ||
	    !prediction.leaves)
		return;
	constraints = scheduler_blame(after, check->guest, stays, NULL, check->deadline);
	/* Stickiness holds an instance on its node, but not its role. */
	if (check->guest->kind == GUEST_COLO)
		advice = g_strdup_printf("keep its preference for a node below %d",
					 COLO_SCORE_GUEST - COLO_SCORE_SECONDARY);
	else
		advice = g_strdup_printf(for_shell("run: crm resource meta %s set "
						   "resource-stickiness 20000"),
					 check->guest->placed);
	note(check, SEVERITY_WARNING, "scheduler",
	     "the move's constraint will be kept, or %s would leave %s again because of%s; to "
	     "avoid that, %s",
	     check->guest->id, check->target->name, constraints ? constraints : " the scores",
	     advice);
}

/* How the guest gets there if Pacemaker stops and starts it, or migrates it. */
static enum outcome get_method(const struct check *check, bool migrates)
{
	if (check->guest->kind == GUEST_COLO || (migrates && check->guest->kind == GUEST_VM))
		return OUTCOME_LIVE;
	if (migrates || strcmp(get_param(check, "stop_mode"), "checkpoint") == 0)
		return OUTCOME_CHECKPOINT;
	return OUTCOME_REBOOT;
}

static const char *describe_refusal(const struct prediction *prediction, bool there)
{
	if (there)
		return "Pacemaker would stop and start it";
	if (prediction->leaves)
		return "Pacemaker would not start it there";
	return "Pacemaker would not move it";
}

static int check_scheduler(struct check *check, struct ferry_error *err)
{
	xml_autodoc xmlDoc *cib = xmlCopyDoc(check->view->cib, 1), *after = NULL;
	const char *target = check->target->name;
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct prediction prediction;
	g_autofree char *reason = NULL;
	bool there;
	int r;

	scheduler_set_pin(cib, check->guest, target);
	r = scheduler_predict(cib, check->guest, check->deadline, &prediction, &after, &cause);
	/* -ELOOP means that Pacemaker cannot execute all of its plan, which is a finding. */
	if (r < 0 && r != -ELOOP)
		return error_copy_as(err, -r, &cause);
	there = r == 0 && strcmp(prediction.node, target) == 0;
	check->live = there && prediction.migrates && check->guest->kind == GUEST_VM;
	if (there)
		worsen(check, get_method(check, prediction.migrates));
	else if (r == 0 && prediction.leaves && !prediction.node[0])
		worsen(check, OUTCOME_STOPS);
	else
		worsen(check, OUTCOME_STAYS);

	if (r < 0 || !arrives(&prediction, check)) {
		const bool keeps_memory = check->result->outcome == OUTCOME_CHECKPOINT;

		reason = explain(check, cib);
		note(check, keeps_memory ? SEVERITY_WARNING : SEVERITY_ERROR, "scheduler", "%s: %s",
		     r < 0 ? cause.text : describe_refusal(&prediction, there), reason);
	} else if (check->result->outcome == OUTCOME_REBOOT) {
		note(check, SEVERITY_ERROR, "scheduler",
		     "Pacemaker would stop and start it; set the meta-attribute "
		     "allow-migrate=true, or stop_mode=checkpoint");
	} else if (prediction.migrates) {
		note(check, SEVERITY_OK, "scheduler", "Pacemaker would migrate it to %s", target);
	} else {
		note(check, SEVERITY_OK, "scheduler", "Pacemaker would %s %s",
		     check->guest->kind == GUEST_COLO ? "promote" : "start it on", target);
	}
	if (r == 0 && prediction.others[0])
		note(check, SEVERITY_WARNING, "scheduler", "Pacemaker would also %s",
		     prediction.others);
	if (r == 0 && prediction.rebooted[0]) {
		note(check, SEVERITY_ERROR, "scheduler",
		     "these would lose their memory:%s; set allow-migrate=true or "
		     "stop_mode=checkpoint for them",
		     prediction.rebooted);
		worsen(check, OUTCOME_REBOOT);
	}
	if (there)
		check_return(check, after);
	return 0;
}

/* The disks and the configuration */

static void check_redundancy(const struct check *check)
{
	const struct guest_state *state = check->state;

	if (state->redundancy > REDUNDANCY_FULL &&
	    state_has_current_replica(check->target, check->guest)) {
		note(check, SEVERITY_WARNING, "replica", "up to date on %s; but on %s, %s",
		     check->target->name, state->problem_node, state->redundancy_problem);
		return;
	}
	if (state->redundancy == REDUNDANCY_FULL)
		note(check, SEVERITY_OK, "replica", "up to date");
	else if (state->redundancy == REDUNDANCY_SYNCING)
		note(check, SEVERITY_ERROR, "replica",
		     "%d%% synchronized; wait: ferry status --watch", state->sync_percent);
	else if (state->redundancy == REDUNDANCY_LOST && view_node_is(check->target, "standby"))
		note(check, SEVERITY_ERROR, "replica", "not connected until the standby ends");
	else if (state->redundancy == REDUNDANCY_LOST)
		note(check, SEVERITY_ERROR, "replica", "%s; %s", state->redundancy_problem,
		     state->repair_hint[0] ? state->repair_hint : "repair the replication");
	if (state->redundancy > REDUNDANCY_FULL)
		worsen(check, OUTCOME_FAILS);
}

static void check_configuration(const struct check *check)
{
	struct ferry_error unfenced = FERRY_ERROR_INIT;

	if (fence_cib_require_fencing(check->view->configuration, &unfenced) < 0)
		note(check, SEVERITY_WARNING, "fencing", "%s", unfenced.text);
	else
		note(check, SEVERITY_OK, "fencing", "enabled");
	if (check->live &&
	    strcmp(inventory_op(check->guest, "migrate_to", "on-fail"), "block") != 0)
		note(check, SEVERITY_WARNING, "operations",
		     "if the migration fails, Pacemaker stops the guest; set on-fail=block for "
		     "migrate_to");
}

/* The nodes */

/* Get NODE's facts for the rules in PREFLIGHT, with the parameters that Pacemaker would pass. */
static int collect_facts(const struct check *check, const char *node, struct preflight preflight,
			 struct json_object **ret_facts, struct ferry_error *err)
{
	g_autoptr(GPtrArray) params = inventory_params(check->guest, node);

	g_ptr_array_add(params, g_strconcat("CRM_meta_migrate_target=", check->target->name, NULL));
	g_ptr_array_add(params, NULL);
	preflight.params = (char **)params->pdata;
	preflight.name = check->state->name;
	preflight.peer = check->state->node;
	preflight.is_container = check->guest->kind == GUEST_CONTAINER;
	preflight.has_disks = !get_param(check, "gate")[0];
	return preflight_collect(node_if_remote(node, check->view->self), &preflight,
				 check->deadline, ret_facts, err);
}

/* Add the findings of PREFLIGHT. An error leads to OUTCOME. Returns true if all is well. */
static bool judge(const struct check *check, const struct preflight *preflight,
		  struct json_object *facts, const char *topic, enum outcome outcome)
{
	const int r = preflight_judge(preflight, facts, topic, &check->result->findings);

	if (r < 0 || r == SEVERITY_ERROR)
		worsen(check, outcome);
	return r == SEVERITY_OK;
}

/*
 * Apply PREFLIGHT to NODE, and report ALL_WELL (may be NULL) if there are no findings. Returns the
 * facts, including those for compare_nodes(), or NULL if the node does not answer.
 */
static struct json_object *check_node(const struct check *check, const char *node,
				      const struct preflight *preflight, const char *topic,
				      const char *all_well)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct preflight wanted = *preflight;
	struct json_object *facts = NULL;

	wanted.errors |= RULE_MEMORY;
	/* Pacemaker can move a guest without ssh, and between different versions of Ferry. */
	if (collect_facts(check, node, wanted, &facts, &err) < 0)
		note(check, SEVERITY_WARNING, topic, "not checked: %s", err.text);
	else if (judge(check, preflight, facts, topic, OUTCOME_FAILS) && all_well)
		note(check, SEVERITY_OK, topic, "%s", all_well);
	return facts;
}

static struct json_object *check_source(const struct check *check)
{
	struct preflight preflight = { RULE_LIBVIRT | RULE_GUEST,
				       .warnings = RULE_FIRMWARE_SHARED };
	const char *all_well = "the agent accepts this node";

	preflight.errors |= check->live ? RULE_CAN_SEND : RULE_AGENT;
	if (check->live) {
		preflight.warnings |= RULE_CONFIG;
		all_well =
			"no job is running; the devices can migrate; the target's libvirt answers";
	}
	return check_node(check, check->state->node, &preflight, "source", all_well);
}

static struct json_object *check_target(const struct check *check,
					const struct preflight_source *source)
{
	struct preflight preflight = { .xml = source->xml, .live_xml = source->live_xml };
	const char *all_well = NULL;

	if (check->guest->kind != GUEST_CONTAINER)
		preflight.errors = RULE_LIBVIRT;
	if (!check->live) {
		preflight.errors |= RULE_AGENT;
		all_well = "the agent accepts this node";
	} else {
		/* A live migration uses the source's XML. Only the next start needs the file. */
		preflight.warnings = RULE_CONFIG;
		if (source->xml[0]) {
			preflight.errors |= RULE_DOMAIN;
			preflight.warnings |= RULE_IMAGES;
			all_well = "has the machine type, networks and images";
		}
	}
	return check_node(check, check->target->name, &preflight, "target", all_well);
}

/* Compare the target's FACTS with the source of the domain DEF. */
static void compare_nodes(const struct check *check, const struct domxml *def,
			  const struct preflight_source *source, struct json_object *facts)
{
	struct preflight preflight = { .source = *source,
				       .def = def,
				       .target = check->target->name };
	struct virt_host_info host;

	/* A live migration may succeed between versions for which a restore is refused. */
	if (check->live)
		preflight.warnings = RULE_VERSIONS;
	else
		preflight.errors = RULE_VERSIONS;
	/* If the target's versions are unknown, check_target() has reported that. */
	if (check->result->outcome != OUTCOME_REBOOT && preflight_read_host(facts, &host))
		judge(check, &preflight, facts, "versions", OUTCOME_REBOOT);
	preflight.errors = RULE_MEMORY;
	preflight.warnings = RULE_MAX_MEMORY;
	judge(check, &preflight, facts, "memory", OUTCOME_FAILS);
}

static void check_timeout(const struct check *check, uint64_t used_mib)
{
	const char *action = check->live ? "migrate_to" : "stop";
	const uint64_t timeout_s = inventory_timeout(check->guest, action);
	const char *param = check->live ? "migration_bandwidth" : "checkpoint_bandwidth";
	const uint64_t limit = g_ascii_strtoull(get_param(check, param), NULL, 10);
	const uint64_t usual = check->live ? MIGRATION_MIB_S : CHECKPOINT_MIB_S;
	const uint64_t rate = limit ? MIN(limit, usual) : usual;
	const uint64_t needed_s = used_mib / rate + 1;

	/*
	 * Ask for twice the time: a quarter of the timeout is reserved for a rollback, and dirty
	 * memory is sent again.
	 */
	if (2 * needed_s > timeout_s)
		note(check, SEVERITY_WARNING, "timeout",
		     "%s has %" PRIu64 " s, and its memory takes %" PRIu64 " s at %" PRIu64
		     " MiB/s; raise the timeout",
		     action, timeout_s, needed_s, rate);
	else
		note(check, SEVERITY_OK, "timeout", "%s has %" PRIu64 " s", action, timeout_s);
}

static void check_nodes(const struct check *check)
{
	json_auto struct json_object *from = NULL, *to = NULL;
	g_autofree struct domxml *def = NULL;
	struct preflight_source source;
	bool has_source;

	if (check->guest->kind == GUEST_VM)
		from = check_source(check);
	has_source = preflight_read_source(from, &source);
	to = check_target(check, &source);
	if (!has_source || !to || domxml_new(source.xml, strlen(source.xml), &def, NULL) < 0)
		return;
	source.resident = MIN(source.resident / MIB, def->memory_mib) * MIB;
	compare_nodes(check, def, &source, to);
	if (check->result->outcome != OUTCOME_REBOOT)
		check_timeout(check, source.resident / MIB);
}

/* Returns 1 if the target passes PREFLIGHT, 0 if it does not, or -errno if that is unknown. */
static int target_passes(const struct check *check, struct preflight preflight)
{
	struct findings findings = FINDINGS_INIT;
	json_auto struct json_object *facts = NULL;
	int r = collect_facts(check, check->target->name, preflight, &facts, NULL);

	if (r < 0)
		return r;
	r = preflight_judge(&preflight, facts, NULL, &findings);
	return r < 0 ? r : r != SEVERITY_ERROR;
}

/* Whether QEMU starts on the target for XML, or for the target's own definition if that is "". */
static bool starts_on_target(const struct check *check, const char *xml)
{
	struct json_object *args =
		JSON_STRINGS({ "name", check->state->name },
			     { "config", get_param(check, "config") }, { "xml", xml });
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (view_call(check->view, check->target->name, &readiness_op_try_start, args,
		      check->deadline, NULL, &cause) == 0)
		return true;
	log_warning("%s would not start on %s: %s", check->guest->id, check->target->name,
		    cause.text);
	return false;
}

enum acceptance predict_acceptance(const struct view *view, const struct guest_state *state,
				   const char *target, struct ferry_deadline deadline)
{
	struct check check = { .view = view,
			       .guest = view->guest,
			       .state = state,
			       .target = view_find_node(view, target),
			       .deadline = deadline };
	const struct preflight describe = { .errors = RULE_LIBVIRT | RULE_GUEST };
	struct preflight restore = { .errors = RULE_LIBVIRT | RULE_DOMAIN };
	json_auto struct json_object *facts = NULL;
	struct preflight_source source;
	g_autofree char *saved = NULL;
	int r;

	if (!check.target || view->guest->kind == GUEST_CONTAINER ||
	    state->repair == DRBD_REPAIR_MISMATCH || definition_check_disks(state->name, NULL) < 0)
		return ACCEPTS_NOTHING;
	if (target_passes(&check, (struct preflight){ .errors = RULE_LIBVIRT | RULE_AGENT }) <= 0)
		return ACCEPTS_NOTHING;
	/* The start there asks this node's libvirt for the guest, and fails without an answer. */
	if (target_passes(&check, (struct preflight){ .errors = RULE_CONNECTION }) <= 0)
		return ACCEPTS_NOTHING;
	collect_facts(&check, state->node, describe, &facts, NULL);
	if (!preflight_read_source(facts, &source) || !source.xml[0])
		return ACCEPTS_NOTHING;

	restore.xml = source.xml;
	restore.live_xml = source.live_xml;
	/* A checkpoint would have the completed XML. */
	if (virt_complete_xml(source.xml, &saved, NULL) == 0 && saved)
		restore.xml = saved;
	r = target_passes(&check, restore);
	if (r < 0)
		return ACCEPTS_NOTHING;
	if (r == 0)
		return starts_on_target(&check, "") ? ACCEPTS_BOOT : ACCEPTS_NOTHING;
	return starts_on_target(&check, source.xml) ? ACCEPTS_MEMORY : ACCEPTS_NOTHING;
}

/*
 * Choose the node with the fewest resources among those that would take the guest. If none would,
 * choose any allowed node, preferably an online one, so that the check can explain why.
 */
static const struct view_node *choose_target(const struct check *check, struct ferry_error *err)
{
	const struct view_node *best = NULL;
	g_autoptr(GPtrArray) online = g_ptr_array_new();
	int fewest = INT_MAX;

	view_for_each_node (node, check->view) {
		if (strcmp(node->name, check->state->node) == 0 ||
		    !inventory_may_run(check->guest, node->name))
			continue;
		if (node->online)
			g_ptr_array_add(online, (void *)node);
		if (!best || (node->online && !best->online))
			best = node;
	}
	for (unsigned int i = 0; online->len > 1 && i < online->len; i++) {
		const struct view_node *node = online->pdata[i];
		const int load = atoi(cib_attr(node->status, "resources_running"));
		xml_autodoc xmlDoc *cib = xmlCopyDoc(check->view->cib, 1);
		struct prediction prediction;

		scheduler_set_pin(cib, check->guest, node->name);
		if (load < fewest &&
		    scheduler_predict(cib, check->guest, check->deadline, &prediction, NULL,
				      NULL) == 0 &&
		    strcmp(prediction.node, node->name) == 0) {
			best = node;
			fewest = load;
		}
	}
	if (!best)
		error_set(err, OCF_ERR_CONFIGURED, ENOENT,
			  "constraints allow %s on no other node than %s", check->guest->id,
			  check->state->node);
	return best;
}

static int check_movable(const struct check *check, struct ferry_error *err)
{
	const struct guest_state *state = check->state;
	const char *id = check->guest->id;

	if (state->state == STATE_MIGRATING)
		return error_fail(err, EBUSY,
				  "%s is migrating already; see ferry status, or ferry cancel", id);
	if (state->state != STATE_RUNNING && state->state != STATE_PAUSED)
		return error_fail(err, ESRCH, "%s is %s, not running; see ferry status", id,
				  state_name(state->state));
	if (check->target && strcmp(check->target->name, state->node) == 0)
		return error_set(err, OCF_ERR_ARGS, EALREADY, "%s is on %s already", id,
				 state->node);
	return 0;
}

int predict_move(const struct view *view, const char *target, struct ferry_deadline deadline,
		 struct check_result *ret_result, struct ferry_error *err)
{
	state_auto struct guest_state state = { 0 };
	struct check check = { view, view->guest, &state, NULL, ret_result, deadline, false };
	int r;

	*ret_result = (struct check_result){ .findings = FINDINGS_INIT };
	state_get(view, view->guest, &state);
	if (target && !(check.target = view_require_node(view, target, err)))
		return -ENOENT;
	r = check_movable(&check, err);
	if (r < 0)
		return r;
	if (!target && !(check.target = choose_target(&check, err)))
		return -ENOENT;
	g_strlcpy(ret_result->source, state.node, sizeof ret_result->source);
	g_strlcpy(ret_result->target, check.target->name, sizeof ret_result->target);

	r = check_scheduler(&check, err);
	if (r < 0)
		return r;
	check_redundancy(&check);
	check_configuration(&check);
	if (ret_result->outcome < OUTCOME_FAILS && view->guest->kind != GUEST_COLO)
		check_nodes(&check);
	return 0;
}
