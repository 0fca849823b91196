/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Combines what Pacemaker and the nodes say about a guest. */
/* Pure: no I/O, no clock. */
#include "lib/admin/status/state.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/status/checkpoints.h"
#include "lib/admin/status/state_priv.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/cluster.h"
#include "lib/colo/rules.h"
#include "lib/owner/claim.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"
#include "lib/vm/agent/vm.h"

const char *state_name(enum run_state state)
{
	static const char *const names[RUN_STATES] = {
		[STATE_UNKNOWN] = "unknown",	 [STATE_STOPPED] = "stopped",
		[STATE_STARTING] = "starting",	 [STATE_RUNNING] = "running",
		[STATE_MIGRATING] = "migrating", [STATE_PAUSED] = "paused",
		[STATE_HELD] = "held",		 [STATE_STOPPING] = "stopping",
	};

	return names[state];
}

const char *redundancy_name(enum redundancy redundancy)
{
	static const char *const names[] = {
		[REDUNDANCY_NONE] = "none",	  [REDUNDANCY_FULL] = "redundant",
		[REDUNDANCY_SYNCING] = "syncing", [REDUNDANCY_LOST] = "degraded",
		[REDUNDANCY_UNKNOWN] = "unknown",
	};

	return names[redundancy];
}

void state_clear(struct guest_state *state)
{
	g_clear_pointer(&state->attention, g_ptr_array_unref);
	g_clear_pointer(&state->failed_parts, g_ptr_array_unref);
}

int state_percent(const struct guest_state *state)
{
	if (state->total == 0 || state->remaining > state->total)
		return 0;
	return (int)(100.0 * (double)(state->total - state->remaining) / (double)state->total);
}

struct json_object *state_replica(const struct view_node *node, const struct managed_guest *guest)
{
	return json_object_object_get(view_report(node, guest), "drbd");
}

bool state_has_current_replica(const struct view_node *node, const struct managed_guest *guest)
{
	struct json_object *drbd = state_replica(node, guest);

	return json_get_number(drbd, "peers") > 1 && json_get_bool(drbd, "current");
}

GArray *state_timeline(const struct view *view, const struct managed_guest *guest)
{
	GArray *timeline = timeline_new();
	bool partial = false;

	view_for_each_node (node, view) {
		partial |= !node->report && inventory_may_have(guest, node->name);
		timeline_add(timeline, node->name,
			     json_object_object_get(view_report(node, guest), "events"));
	}
	if (partial)
		timeline_keep_since_return(timeline);
	return timeline;
}

/* Pacemaker's view */

static bool has_flag(const xmlNode *node, const char *name)
{
	return strcmp(cib_attr(node, name), "true") == 0;
}

/* Whether ROLE names a pending action, which crm_mon shows in place of the role. */
static bool is_pending(const char *role)
{
	static const char *const roles[] = { "Starting",  "Stopping", "Migrating",
					     "Promoting", "Demoting", NULL };

	return g_strv_contains(roles, role);
}

/* Take the guest's node and state from INSTANCE, a <resource> in crm_mon's output. */
static void read_placement(const struct managed_guest *guest, const xmlNode *instance,
			   struct guest_state *state)
{
	static const char *const primary[] = { "Promoted", "Master", "Promoting", "Demoting",
					       NULL };
	const xmlNode *node = xml_child(instance, "node");
	const char *role = cib_attr(instance, "role");

	if (!node || (guest->kind == GUEST_COLO && !g_strv_contains(primary, role)))
		return;
	state->node = cib_attr(node, "name");
	state->placed = !xml_next(node, "node");
	if (strcmp(role, "Starting") == 0 || strcmp(role, "Promoting") == 0)
		state->state = STATE_STARTING;
	else if (strcmp(role, "Stopping") == 0 || strcmp(role, "Demoting") == 0)
		state->state = STATE_STOPPING;
	else if (strcmp(role, "Migrating") == 0)
		state->state = STATE_MIGRATING;
	else /* "cached" means that the node is online */
		state->state = has_flag(node, "cached") ? STATE_RUNNING : STATE_UNKNOWN;
}

static bool is_disk(const struct managed_guest *guest, const char *id)
{
	ptr_array_for_each (const xmlNode, disk, guest->disks)
		if (g_str_equal(inventory_disk_id(disk), id))
			return true;
	return false;
}

static void read_resources(const struct view *view, const struct managed_guest *guest,
			   struct guest_state *state)
{
	const GPtrArray *own = g_hash_table_lookup(view->instances, guest->id);

	for (unsigned int i = 0; own && i < own->len; i++)
		read_placement(guest, own->pdata[i], state);
	for (unsigned int i = 0; i < guest->parts->len; i++) {
		const char *id = guest->parts->pdata[i];
		const GPtrArray *instances = g_hash_table_lookup(view->instances, id);

		for (unsigned int j = 0; instances && j < instances->len; j++) {
			const xmlNode *instance = instances->pdata[j];
			const char *node = cib_attr(xml_child(instance, "node"), "name");
			const bool is_guest = strcmp(id, guest->id) == 0;
			const bool has_failed = has_flag(instance, "failed");
			const bool is_blocked = has_flag(instance, "blocked");
			const bool is_peer_replica = state->placed && is_disk(guest, id) &&
						     !g_str_equal(node, state->node);

			state->pending |= is_pending(cib_attr(instance, "role"));
			state->failed |= has_failed || is_blocked;
			state->impaired |= (has_failed && !is_peer_replica) || is_blocked;
			/*
			 * The guest is still managed if only the Secondary's node is in
			 * maintenance.
			 */
			if (is_guest || !view_node_is(view_find_node(view, node), "maintenance"))
				state->unmanaged |= !has_flag(instance, "managed") && !is_blocked;
		}
	}
}

/*
 * Whether the configuration tells Pacemaker not to manage the guest on NODE. For a blocked
 * resource, crm_mon does not reveal this, because it always shows one as unmanaged.
 */
static bool is_in_maintenance(const struct view *view, const struct managed_guest *guest,
			      const char *node)
{
	const xmlNode *options = xml_child(view->configuration, "crm_config");
	const char *managed = cib_meta(guest->primitive, "is-managed");

	return (managed[0] && !cib_is_true(managed)) ||
	       cib_is_true(cib_meta(guest->primitive, "maintenance")) ||
	       cib_is_true(cib_nvpair(options, "cluster_property_set", "maintenance-mode")) ||
	       view_node_is(view_find_node(view, node), "maintenance");
}

/*
 * Report the fail counts on one node. A fail count can outlast the record of its failed action, and
 * still keeps the resource off the node.
 */
static void read_fail_counts(const xmlNode *node_state, const struct managed_guest *guest,
			     struct guest_state *state)
{
	const xmlNode *set =
		xml_child(xml_child(node_state, "transient_attributes"), "instance_attributes");

	xml_for_each_child (pair, set, "nvpair") {
		const char *name = cib_attr(pair, "name");
		const char *id = NULL;

		if (g_str_has_prefix(name, FAIL_COUNT))
			id = inventory_find_part(guest, name + strlen(FAIL_COUNT), "#");
		state->faulted |= id != NULL;
		if (!id || g_ptr_array_find(state->failed_parts, id, NULL))
			continue;
		g_ptr_array_add(state->failed_parts, (char *)id);
		attend(state, PROBLEM_PAST_FAILURE, cib_attr(node_state, "uname"),
		       "%s has a fail count on %s", id, cib_attr(node_state, "uname"));
	}
}

/* Report a failed migration that the supervisor has recorded in an attribute of NODE. */
static void read_note(const xmlNode *node, const struct managed_guest *guest,
		      struct guest_state *state)
{
	g_autofree char *name = g_strconcat(FAILED_MIGRATION_PREFIX, guest->id, NULL);
	const char *reason = cib_nvpair(node, "instance_attributes", name);

	if (!reason[0])
		return;
	state->noted_node = cib_attr(node, "uname");
	if (!state->failure[0])
		attend(state, PROBLEM_PAST_FAILURE, state->noted_node,
		       "a migration from %s has failed: %s", state->noted_node, reason);
}

/* Whether a monitor's REASON is a pause that has ended, according to its node's REPORT. */
static bool is_past_pause(const char *reason, struct json_object *report)
{
	return strstr(reason, VM_PAUSED_BY_USER) && report &&
	       strcmp(json_get_string(report, "state"), "paused") != 0;
}

/* STATUS is Pacemaker's execution status of an action that has given no reason. */
static const char *describe_status(const char *status)
{
	return g_str_equal(status, "Error") ? "the agent was killed, or could not be run" : status;
}

/* If REASON begins with a parameter's value that the guest still has, a cleanup would not help. */
static void advise_on_parameter(const struct managed_guest *guest, const char *reason,
				struct guest_state *state)
{
	g_autofree char *name = g_strndup(reason, strcspn(reason, "="));
	g_autofree char *prefix = NULL;

	if (!name_valid(name))
		return;
	prefix = g_strdup_printf("%s=\"%s\":", name, cib_param(guest->primitive, name));
	if (g_str_has_prefix(reason, prefix))
		advise(state, "correct that first: crm_resource -r %s -p %s -v VALUE", guest->id,
		       name);
}

static void read_failures(const struct view *view, const struct managed_guest *guest,
			  struct guest_state *state)
{
	const xmlNode *failures = xml_child(xmlDocGetRootElement(view->mon), "failures");
	const xmlNode *nodes = xml_child(view->configuration, "nodes");
	const xmlNode *status = xml_child(xmlDocGetRootElement(view->cib), "status");

	xml_for_each_child (xml, failures, "failure") {
		const char *task = cib_attr(xml, "task");
		g_autofree char *suffix = g_strconcat("_", task, NULL);
		const char *id = inventory_find_part(guest, cib_attr(xml, "op_key"), suffix);
		const char *name = cib_attr(xml, "node"), *reason = cib_attr(xml, "exitreason");
		const struct view_node *node = view_find_node(view, name);

		if (!id)
			continue;
		if (!g_ptr_array_find(state->failed_parts, id, NULL))
			g_ptr_array_add(state->failed_parts, (char *)id);
		if (strcmp(task, "migrate_to") == 0) {
			const char *traced = json_get_string(view_report(node, guest), "failure");

			if (traced[0])
				reason = traced;
			else if (!reason[0])
				reason = describe_status(cib_attr(xml, "status"));
			state->failure = reason;
		}
		if (!reason[0])
			reason = cib_attr(xml, "exitstatus");
		state->refused |= strstr(reason, OWNER_REFUSED_HINT) != NULL;
		state->arrival_failed |= strcmp(task, "migrate_from") == 0;
		state->disk_failed |= strstr(reason, DRBD_FAILED_DISK_HINT) != NULL;
		state->faulted |= !strstr(reason, VM_PAUSED_BY_USER);
		if (is_past_pause(reason, view_report(node, guest)))
			attend(state, PROBLEM_PAST_FAILURE, name,
			       "crm_mon still lists an earlier pause on %s", name);
		else if (ocf_is_degraded(atoi(cib_attr(xml, "exitcode"))))
			attend(state, PROBLEM_PAST_FAILURE, name, "%s was degraded on %s: %s", id,
			       name, reason);
		else
			attend(state, PROBLEM_PAST_FAILURE, name, "%s of %s has failed on %s: %s",
			       task, id, name, reason);
		advise_on_parameter(guest, reason, state);
	}
	xml_for_each_child (xml, status, "node_state")
		read_fail_counts(xml, guest, state);
	xml_for_each_child (xml, nodes, "node")
		read_note(xml, guest, state);
}

/* The nodes' views */

static void read_migration(struct json_object *migration, struct guest_state *state)
{
	state->target = json_get_string(migration, "target");
	state->total = (uint64_t)json_get_number(migration, "total");
	state->remaining = (uint64_t)json_get_number(migration, "remaining");
	state->rate = (uint64_t)json_get_number(migration, "rate");
	state->iteration = (unsigned int)json_get_number(migration, "iteration");
	state->throttle = (unsigned int)json_get_number(migration, "throttle");
}

static void read_drbd(struct json_object *drbd, const char *node, struct guest_state *state)
{
	/*
	 * Take the most serious repair that any node reports: the first node to detect a split
	 * brain may disconnect before the other has detected it.
	 */
	if (json_get_number(drbd, "repair") > state->repair) {
		state->repair = (enum drbd_repair)json_get_number(drbd, "repair");
		state->repair_node = node;
	}
	/* For everything else, use the Primary's report, or without a Primary the first one. */
	if (!drbd || (state->redundancy != REDUNDANCY_NONE && !json_get_bool(drbd, "primary")))
		return;
	state->redundancy_problem = json_get_string(drbd, "problem");
	state->problem_node = node;
	state->verifying = json_get_bool(drbd, "verifying");
	state->sync_percent = (int)MIN(json_get_number(drbd, "percent"), 100);
	if (json_object_object_get(drbd, "percent"))
		state->redundancy = REDUNDANCY_SYNCING;
	else if (state->redundancy_problem[0])
		state->redundancy = REDUNDANCY_LOST;
	else
		state->redundancy = REDUNDANCY_FULL;
}

static void read_colo(struct json_object *colo, const char *node, struct guest_state *state)
{
	const int64_t phase = json_get_number(colo, "phase");
	const char *problem = json_get_string(colo, "problem");

	if (phase < COLO_TAKING_OVER)
		return;
	state->node = node;
	if (phase == COLO_HELD || (phase == COLO_TAKING_OVER && problem[0]))
		state->state = STATE_HELD;
	else if (state->state == STATE_UNKNOWN || state->state == STATE_STOPPED)
		state->state = STATE_RUNNING;
	state->sync_percent = (int)MIN(json_get_number(colo, "percent"), 100);
	state->redundancy_problem = problem[0] ? problem : json_get_string(colo, "summary");
	if (phase == COLO_PRIMARY)
		state->redundancy = REDUNDANCY_FULL;
	else if (phase >= COLO_OFFERING && phase < COLO_PRIMARY)
		state->redundancy = REDUNDANCY_SYNCING;
	else
		state->redundancy = REDUNDANCY_LOST;
}

/* For each state, a node that has such a domain, or NULL. SOURCE runs a migration worker. */
struct domains {
	const char *running, *paused, *held, *source;
};

static void read_report(const char *node, struct json_object *report, struct domains *domains,
			struct guest_state *state)
{
	struct json_object *migration = json_object_object_get(report, "migration");
	const char *domain = json_get_string(report, "state");

	if (!state->name[0] || domain[0])
		state->name = json_get_string(report, "name");
	if (strcmp(domain, "paused") == 0 && json_get_bool(report, "unproved")) {
		domains->held = node;
		state->in_doubt = true;
		state->copies++;
	} else if (strcmp(domain, "running") == 0) {
		domains->running = node;
		state->copies++;
	} else if (strcmp(domain, "paused") == 0) {
		domains->paused = node;
		state->copies++;
	} else if (strcmp(domain, "held") == 0) {
		domains->held = node;
	}
	if (migration) {
		domains->source = node;
		read_migration(migration, state);
	}
	state->moving |= json_get_bool(report, "moving");
	state->settling |= json_get_bool(report, "settling");
	state->in_doubt |= json_get_bool(report, "in_doubt");
	read_drbd(json_object_object_get(report, "drbd"), node, state);
	read_colo(json_object_object_get(report, "colo"), node, state);
}

/* Correct Pacemaker's idea of the guest's node and state by the DOMAINS that really exist. */
static void locate(const struct view *view, const struct managed_guest *guest,
		   const struct domains *domains, struct guest_state *state)
{
	const bool is_domain = guest->kind == GUEST_VM || guest->kind == GUEST_VIRTUALDOMAIN;
	const bool changing = state->state == STATE_STARTING || state->state == STATE_STOPPING;
	const struct view_node *believed = view_find_node(view, state->node);
	/* The lack of a domain counts only if the nodes that could have one have answered. */
	const bool answered = believed ? believed->report != NULL : !state->incomplete;

	if (domains->source) {
		state->node = domains->source;
		state->state = STATE_MIGRATING;
	} else if (domains->running) {
		if (!changing || strcmp(state->node, domains->running) != 0)
			state->state = STATE_RUNNING;
		state->node = domains->running;
		state->stale_node = domains->held ? domains->held : "";
	} else if (domains->paused || domains->held) {
		state->node = domains->paused ? domains->paused : domains->held;
		if (!state->pending || state->state == STATE_RUNNING)
			state->state = domains->paused ? STATE_PAUSED : STATE_HELD;
	} else if (is_domain && !state->pending && answered) {
		state->node = "";
		state->state = STATE_STOPPED;
	}
	state->placed &= believed && strcmp(believed->name, state->node) == 0;
}

/* Whether a replica misses writes, while only one node believes that a resync is running. */
static bool resync_lacks_target(const struct view *view, const struct managed_guest *guest,
				const struct guest_state *state)
{
	unsigned int ends = 0;

	if (state->incomplete || state->repair != DRBD_REPAIR_MISMATCH)
		return false;
	view_for_each_node (node, view)
		if (json_object_object_get(state_replica(node, guest), "percent"))
			ends++;
	return ends == 1;
}

static void describe_repair(const struct view *view, const struct managed_guest *guest,
			    struct guest_state *state)
{
	char *hint = state->repair_hint;
	const size_t size = sizeof state->repair_hint;

	if (resync_lacks_target(view, guest, state)) {
		state->redundancy = REDUNDANCY_LOST;
		snprintf(hint, size,
			 "do not reconnect DRBD: see \"A resync that does not end\" "
			 "in " DRBD_REPAIR_GUIDE);
		return;
	}
	if (state->redundancy != REDUNDANCY_LOST)
		return;
	if (state->repair == DRBD_REPAIR_MISMATCH || state->repair == DRBD_REPAIR_STANDALONE)
		snprintf(hint, size, "run: ferry repair %s", guest->id);
	else if (state->repair == DRBD_REPAIR_SPLIT_BRAIN)
		snprintf(hint, size,
			 "DRBD has detected a split brain, so choose the data to keep, and run: "
			 "ferry repair %s --keep NODE",
			 guest->id);
}

/*
 * Read the Secondaries' reports if DRBD has more than two nodes. The Primary does not see the links
 * between them, and after the loss of one replica another may still be current.
 */
static void read_other_links(const struct view *view, const struct managed_guest *guest,
			     struct guest_state *state)
{
	view_for_each_node (node, view) {
		struct json_object *drbd = state_replica(node, guest);

		if (json_get_number(drbd, "peers") < 2 || json_get_bool(drbd, "primary"))
			continue;
		state->has_spare |= state_has_current_replica(node, guest);
		if (state->redundancy == REDUNDANCY_FULL && json_get_string(drbd, "problem")[0]) {
			state->redundancy = REDUNDANCY_LOST;
			state->redundancy_problem = json_get_string(drbd, "problem");
			state->problem_node = node->name;
		}
	}
}

/* A guest is no more redundant than the further DRBD resources with which it is colocated. */
static void read_more_drbd(const struct view *view, const struct managed_guest *guest,
			   struct guest_state *state)
{
	view_for_each_node (node, view) {
		const char *problem = json_get_optional(view_report(node, guest), "more_drbd");

		if (!problem)
			continue;
		state->has_spare = false;
		if (state->redundancy != REDUNDANCY_FULL)
			continue;
		state->redundancy = REDUNDANCY_LOST;
		state->redundancy_problem = problem;
		state->problem_node = node->name;
	}
}

static void read_reports(const struct view *view, const struct managed_guest *guest,
			 struct guest_state *state)
{
	g_autoptr(GArray) timeline = state_timeline(view, guest);
	struct domains domains = { 0 };

	view_for_each_node (node, view) {
		state->incomplete |= node->silent && inventory_may_have(guest, node->name);
		if (view_report(node, guest))
			read_report(node->name, view_report(node, guest), &domains, state);
	}
	locate(view, guest, &domains, state);
	checkpoints_find(view, guest, state);
	read_other_links(view, guest, state);
	read_more_drbd(view, guest, state);
	describe_repair(view, guest, state);
	state->history = timeline_summarize(timeline);
}

static void read_overlay_ban(const struct view *view, const struct managed_guest *guest,
			     struct guest_state *state)
{
	const xmlNode *note = view_overlay_note(view, guest);

	if (strcmp(cib_attr(note, "operation"), "ne") == 0) {
		attend(state, PROBLEM_OFF_DRBD, "",
		       "the constraint " OVERLAY_BAN_PREFIX
		       "%s prevents its start, because it was writing to %s when it ended",
		       guest->id, cib_attr(note, "value"));
		advise(state, "see \"External snapshots\" in doc/howto/backup.md");
	}
}

static enum problem_code classify_lost_redundancy(enum drbd_repair repair)
{
	switch (repair) {
	case DRBD_REPAIR_MISMATCH:
		return PROBLEM_MISMATCH;
	case DRBD_REPAIR_STANDALONE:
		return PROBLEM_STANDALONE;
	case DRBD_REPAIR_SPLIT_BRAIN:
		return PROBLEM_SPLIT_BRAIN;
	default:
		return PROBLEM_NOT_REDUNDANT;
	}
}

static void warn_of_lost_redundancy(const struct view *view, const struct managed_guest *guest,
				    struct guest_state *state)
{
	const enum problem_code code = classify_lost_redundancy(state->repair);
	const bool is_damaged = code == PROBLEM_MISMATCH || code == PROBLEM_SPLIT_BRAIN;
	const char *reporter = state->problem_node, *text = state->redundancy_problem;
	const char *node = code == PROBLEM_STANDALONE ? state->repair_node : "";

	/* A problem may speak of "the peer", so name its reporter unless the guest is there. */
	if (state->has_spare)
		attend(state, is_damaged ? code : PROBLEM_LESS_REDUNDANT, node,
		       "less redundant: on %s, %s", reporter, text);
	else if (reporter[0] && state->node[0] && strcmp(reporter, state->node) != 0)
		attend(state, code, node, "not redundant: as %s sees it, %s", reporter, text);
	else
		attend(state, code, node, "not redundant: %s", text);
	if (state->repair_hint[0])
		advise(state, "%s", state->repair_hint);
	else if (guest->kind == GUEST_COLO)
		advise(state, "see: ferry-colo status %s",
		       inventory_name(guest)[0] ? inventory_name(guest) : guest->id);
	else if (!state_lacks_node(view, guest))
		advise(state, "if that lasts, run: ferry repair %s", guest->id);
}

/* Warn of the CONSTRAINT of a move or ban of RESOURCE, if it exists. */
static void warn_of_move(const struct view *view, const char *constraint, const char *resource,
			 struct guest_state *state)
{
	if (view_find_location(view, constraint)) {
		attend(state, PROBLEM_CONSTRAINT, "", "a move has left the constraint %s",
		       constraint);
		advise(state, for_shell("run: crm resource clear %s"), resource);
	}
}

static void warn_of_moves(const struct view *view, const struct managed_guest *guest,
			  struct guest_state *state)
{
	const char *placeholder = guest->placeholder;
	g_autofree char *pin = g_strconcat(PIN_PREFIX, guest->placed, NULL);
	g_autofree char *placeholder_pin = g_strconcat(PIN_PREFIX, placeholder, NULL);

	warn_of_move(view, pin, guest->placed, state);
	if (!placeholder[0] || g_str_equal(placeholder, guest->placed))
		return;
	/* These keep the placeholder from following the guest's next move. */
	warn_of_move(view, placeholder_pin, placeholder, state);
	view_for_each_node (node, view) {
		g_autofree char *ban =
			g_strdup_printf(BAN_PREFIX "%s-on-%s", placeholder, node->name);

		warn_of_move(view, ban, placeholder, state);
	}
}

/* Returns the ID of a part of the guest that its target-role keeps from serving it, or NULL. */
static const char *find_disabled_part(const struct view *view, const struct managed_guest *guest)
{
	static const char *const roles[] = { "stopped", "unpromoted", "slave", NULL };

	ptr_array_for_each (const char, id, guest->parts) {
		const xmlNode *primitive = cib_find_primitive(view->configuration, id);
		g_autofree char *role = NULL;

		if (!primitive)
			continue;
		role = g_ascii_strdown(cib_meta(primitive, "target-role"), -1);
		if (g_strv_contains(roles, role))
			return xml_is(primitive->parent, "resources") ? id
								      : cib_id(primitive->parent);
	}
	return NULL;
}

static bool is_held_by_repair(const struct managed_guest *guest)
{
	ptr_array_for_each (const xmlNode, disk, guest->disks)
		if (resources_hold_sets(disk, "target-role"))
			return true;
	return g_str_equal(resources_held_by(guest->primitive), CIB_HOLDER_REPAIR);
}

static void warn_of_missing(const struct view *view, const struct managed_guest *guest,
			    struct guest_state *state)
{
	const char *disabled = find_disabled_part(view, guest);

	attend(state, PROBLEM_NOT_RUNNING, "", "it should be running");
	if (is_held_by_repair(guest))
		advise(state,
		       "a repair has stopped it; if that was interrupted, run it again: ferry "
		       "repair %s",
		       guest->id);
	else if (resources_hold_sets(guest->primitive, "target-role"))
		advise(state, "%s has stopped it; if that was interrupted, run it again",
		       resources_held_by(guest->primitive));
	else if (disabled)
		advise(state, for_shell("%s is disabled, so run: crm resource start %s"), disabled,
		       disabled);
	else if (state_lacks_node(view, guest))
		advise(state, "see crm_mon, and " VIEW_ALONE_GUIDE);
	else
		advise(state, "see crm_mon");
}

/* Whether the only failure is a peer's lost disk, which ferry repair both mends and cleans up. */
static bool needs_only_repair(const struct managed_guest *guest, const struct guest_state *state)
{
	ptr_array_for_each (const char, id, state->failed_parts)
		if (!is_disk(guest, id))
			return false;
	return state->disk_failed && state->redundancy == REDUNDANCY_LOST && state->placed &&
	       !state->impaired;
}

/* Whether ferry recover has anything to clean up. A pause that lasts would be reported again. */
static bool needs_recovery(const struct guest_state *state)
{
	const bool only_paused =
		!state->faulted && state->state == STATE_PAUSED && !state->in_doubt;

	return state->noted_node[0] ||
	       (state->failed_parts->len > 0 && !only_paused && !state->needs_only_repair);
}

static void add_warnings(const struct view *view, const struct managed_guest *guest,
			 struct guest_state *state)
{
	g_autofree char *saved = checkpoints_warning(guest, state);

	state->needs_only_repair = needs_only_repair(guest, state);
	if (state->failure[0] && state->failed && state->state == STATE_RUNNING &&
	    view_node_is(view_find_node(view, state->node), "standby")) {
		attend(state, PROBLEM_ADVICE, "",
		       for_shell("it stays on %s until the cause is mended, or until: crm node "
				 "online %s"),
		       state->node, state->node);
	} else if (state->refused && state->state != STATE_RUNNING) {
		attend(state, PROBLEM_NOT_RUNNING, "", "it cannot run with its memory");
		advise(state, OWNER_REFUSED_HINT);
	} else if (needs_recovery(state)) {
		attend(state, PROBLEM_ADVICE, "", "run: ferry recover %s", guest->id);
	}
	if (state->redundancy == REDUNDANCY_LOST)
		warn_of_lost_redundancy(view, guest, state);
	read_overlay_ban(view, guest, state);
	if (saved)
		attend(state, PROBLEM_ADVICE, "", "%s", saved);
	if (adoption_is_unfinished(guest)) {
		attend(state, PROBLEM_JOB, "", "its adoption is unfinished");
		advise(state, "run: ferry adopt %s", guest->id);
	} else if (state->unmanaged) {
		attend(state, PROBLEM_UNMANAGED, "", "Pacemaker does not manage it");
		if (resources_is_held(guest->primitive))
			advise(state,
			       "a ferry command has put it into maintenance; do not end that "
			       "by hand, but finish or abort the command");
	}
	if (state->pending || state->state == STATE_MIGRATING)
		return;
	if (state->copies > 1)
		attend(state, PROBLEM_FAILED, "", "it has a domain on %u nodes", state->copies);
	state->missing =
		state->state == STATE_STOPPED && !state->disabled && !state->unmanaged && view->mon;
	if (state->missing)
		warn_of_missing(view, guest, state);
	if (!state->failure[0] && !state->moving)
		warn_of_moves(view, guest, state);
}

void state_get(const struct view *view, const struct managed_guest *guest,
	       struct guest_state *ret_state)
{
	state_clear(ret_state);
	*ret_state = (struct guest_state){
		.name = inventory_name(guest),
		.node = "",
		.state = view->mon ? STATE_STOPPED : STATE_UNKNOWN,
		.failed_parts = g_ptr_array_new(),
		.stale_node = "",
		.failure = "",
		.noted_node = "",
		.redundancy_problem = "",
		.problem_node = "",
		.repair_node = "",
		.obstacle = "",
		.target = "",
		.checkpoint_node = "",
		.unread_node = "",
		.store_error = "",
		.attention = problems_new(),
	};
	read_resources(view, guest, ret_state);
	if (view->mon)
		read_failures(view, guest, ret_state);
	read_reports(view, guest, ret_state);
	ret_state->disabled =
		g_ascii_strcasecmp(cib_meta(guest->primitive, "target-role"), "Stopped") == 0 &&
		!resources_hold_sets(guest->primitive, "target-role");
	if (ret_state->failed && is_in_maintenance(view, guest, ret_state->node))
		ret_state->unmanaged = true;
	add_warnings(view, guest, ret_state);
	if (view->has_readiness && guest->kind == GUEST_VM)
		state_judge_readiness(view, guest, ret_state);
}
