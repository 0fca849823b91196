/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collects the facts that rules.c judges. */
#include "lib/admin/verify/verify.h"

#include <errno.h>
#include <string.h>

#include "lib/admin/move/scheduler.h"
#include "lib/admin/preflight/check_target.h"
#include "lib/admin/preflight/facts.h"
#include "lib/admin/verify/failover.h"
#include "lib/admin/verify/rules.h"
#include "lib/admin/verify/survey.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"

#define SURVEY_TIMEOUT_MS 120000
#define QUORUM_TIMEOUT_MS 30000

struct verification {
	struct view view;
	GArray *states; /* struct guest_state */
	struct verify_facts facts;
	GPtrArray *findings;
	struct ferry_deadline deadline;
};

static void verification_clear(struct verification *verification)
{
	json_object_put(verification->facts.surveys);
	json_object_put(verification->facts.placements);
	g_array_unref(verification->states);
	view_clear(&verification->view);
}

/* DRBD's options differ from its files for good reasons during a migration or a failure. */
static bool is_at_rest(const struct view *view, const struct managed_guest *guest,
		       const struct guest_state *state)
{
	unsigned int primaries = 0;

	view_for_each_node (node, view)
		primaries += json_get_bool(state_replica(node, guest), "primary");
	/*
	 * A move allows two Primaries before the guest migrates, and forbids them some time later.
	 */
	if (primaries > 1 || (guest->placeholder[0] && scheduler_get_pin(view, guest)[0]))
		return false;
	return !state->pending && state->state != STATE_MIGRATING && !state->redundancy_problem[0];
}

static void list_agents(const struct view *view, struct json_object *types)
{
	g_autoptr(GHashTable) seen = g_hash_table_new(g_str_hash, g_str_equal);

	xml_for_each_match (primitive, view->configuration,
			    "resources//primitive[@provider='ferry']")
		if (g_hash_table_add(seen, (char *)cib_attr(primitive, "type")))
			json_append(types, json_object_new_string(cib_attr(primitive, "type")));
}

static void describe_container(const struct managed_guest *guest, struct json_object *obj)
{
	g_autoptr(GPtrArray) params = inventory_params(guest, "");
	struct json_object *list = json_add_array(obj, "params");

	json_add_string(obj, "id", guest->id);
	ptr_array_for_each (const char, param, params)
		json_append(list, json_object_new_string(param));
}

static struct json_object *make_request(const struct verify_facts *facts)
{
	const struct view *view = facts->view;
	struct json_object *args = json_object_new_object();
	struct json_object *drbd = json_add_object(args, "drbd");
	struct json_object *disks = json_add_array(args, "disks");
	struct json_object *containers = json_add_array(args, "containers");
	struct json_object *fence = json_add_array(args, "fence");

	xml_for_each_match (pair, view->configuration, "resources//nvpair[@name='drbd_resource']")
		json_add_bool(drbd, cib_attr(pair, "value"), false);
	ptr_array_for_each (const struct managed_guest, guest, view->guests) {
		if (guest->kind == GUEST_CONTAINER)
			describe_container(guest, json_append_object(containers));
		ptr_array_for_each (const xmlNode, disk, guest->disks) {
			const char *name = inventory_drbd(disk);

			json_add_bool(drbd, name,
				      is_at_rest(view, guest, &facts->states[guest_index]));
			if (inventory_has_agent(disk, "ferry", "drbd"))
				json_append(disks, JSON_STRINGS({ "id", guest->id },
								{ "resource", name }));
		}
	}
	view_for_each_node (node, view)
		json_append(fence, json_object_new_string(node->name));
	list_agents(view, json_add_array(args, "agents"));
	return args;
}

/* Before the first guest exists, any node may be meant for guests. */
static bool is_for_guests(const struct view *view, const struct view_node *node)
{
	return node->report || (node->online && view->guests->len == 0);
}

static bool is_only_tiebreaker(const struct view *view, const struct view_node *node)
{
	if (node->report || node->silent || !node->online)
		return false;
	ptr_array_for_each (const struct managed_guest, guest, view->guests)
		ptr_array_for_each (const xmlNode, disk, guest->disks)
			if (view_clone_belongs_on(view, disk, node->name))
				return true;
	return false;
}

static void survey_nodes(const struct verification *verification, struct json_object *args,
			 bool tiebreakers)
{
	const struct view *view = &verification->view;
	g_autofree struct node_result *results = g_new0(struct node_result, view->nodes->len);
	size_t count = 0;

	json_add_bool(args, "tiebreaker", tiebreakers);
	view_for_each_node (node, view)
		if (tiebreakers ? is_only_tiebreaker(view, node) : is_for_guests(view, node))
			results[count++].node = node_if_remote(node->name, view->self);
	node_call_all(results, count, &survey_op, args,
		      deadline_min(verification->deadline, SURVEY_TIMEOUT_MS));
	array_for_each (result, results, count) {
		const char *node = result->node ? result->node : view->self;

		if (!json_object_object_get(result->reply, "problems")) {
			g_clear_pointer(&result->reply, json_object_put);
			error_fail(&result->error, EPROTO, "ferry has sent no survey");
		}
		if (!json_add(verification->facts.surveys, node, result->reply))
			verify_add(verification->findings, PROBLEM_NO_ANSWER, "", node, "%s",
				   result->error.text);
	}
}

/* Guests on other nodes count too: they may have to make room, or depend on something on NODE. */
static void predict_failover(const struct verification *verification, const char *node)
{
	const struct view *view = &verification->view;
	json_auto struct json_object *placement = json_object_new_object();
	struct ferry_error err = FERRY_ERROR_INIT;

	ptr_array_for_each (const struct managed_guest, guest, view->guests) {
		const struct guest_state *state = &verification->facts.states[guest_index];

		/* A guest in transition is not judged, but it competes for memory. */
		if (state->node[0] && !state->disabled)
			json_add_string(placement, guest->id, state->node);
	}
	if (json_object_object_length(placement) == 0)
		return;
	if (failover_predict(view->cib, node, view->guests, placement, verification->deadline,
			     &err) < 0)
		verify_add(verification->findings, PROBLEM_NO_ANSWER, "", node,
			   "cannot simulate its loss: %s", err.text);
	else
		json_add(verification->facts.placements, node, take_ptr(placement));
}

/* Whether the guest may migrate to NODE, and the libvirtd there has answered. */
static bool can_host(const struct managed_guest *guest, const struct view_node *node)
{
	return guest->kind == GUEST_VM && inventory_migrates(guest) &&
	       inventory_may_run(guest, node->name) &&
	       json_object_object_get(node->report, "hypervisor");
}

/* Connect from one node to another, once for each way in which the guests do that. */
static void check_connections(const struct verification *verification, const struct view_node *from,
			      const struct view_node *to)
{
	g_autoptr(GHashTable) tried = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);

	ptr_array_for_each (const struct managed_guest, guest, verification->view.guests) {
		g_autoptr(GPtrArray) params = inventory_params(guest, from->name);
		struct ferry_error err = FERRY_ERROR_INIT;

		g_ptr_array_add(params, NULL);
		if (!can_host(guest, from) || !can_host(guest, to) ||
		    !g_hash_table_add(tried, preflight_describe_route((char **)params->pdata)))
			continue;
		if (preflight_require_connection(node_if_remote(from->name,
								verification->view.self),
						 to->name, (char **)params->pdata,
						 verification->deadline, &err) < 0)
			verify_add(verification->findings, PROBLEM_CONNECTION, "", to->name,
				   "%s cannot migrate %s, or guests with the same route, here: %s",
				   from->name, guest->id, err.text);
	}
}

static void check_jobs(struct verification *verification)
{
	g_autoptr(GArray) entries = view_list_jobs(&verification->view);

	for (unsigned int i = 0; i < entries->len; i++) {
		const struct job_entry *entry = &g_array_index(entries, struct job_entry, i);
		const enum job_state state =
			view_job_state(&verification->view, entry, verification->deadline);
		json_auto struct json_object *job = job_describe(entry, state);

		verification->facts.has_jobs |= state != JOB_STALE;
		if (state != JOB_STALE && state != JOB_RUNNING)
			verify_add_error(verification->findings, PROBLEM_JOB, "", entry->node,
					 json_get_string(job, "message"));
	}
}

/* Returns corosync's votes, which the caller frees, or NULL. */
static char *read_votes(const struct verification *verification)
{
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	struct ferry_error err = FERRY_ERROR_INIT;

	/* The exit status also says whether there is a quorum, so it does not show a failure. */
	if (run(ARGV("corosync-quorumtool", "-s", "-i"), NULL,
		deadline_min(verification->deadline, QUORUM_TIMEOUT_MS), &result, &err) == 0 &&
	    strstr(result.out, "\nTotal votes:"))
		return take_ptr(result.out);
	verify_add(verification->findings, PROBLEM_NO_ANSWER, "", verification->view.self,
		   "corosync-quorumtool shows no votes: %s%s", err.text, result.err);
	return NULL;
}

static int load_states(struct verification *verification, struct ferry_error *err)
{
	struct view *view = &verification->view;
	/* A node that hangs must leave time for examining the others. */
	int r = view_load(view, NULL, VIEW_LIVE | VIEW_READINESS | VIEW_DETAILS,
			  deadline_half(verification->deadline), err);

	if (r < 0)
		return r;
	g_array_set_clear_func(verification->states, (GDestroyNotify)state_clear);
	g_array_set_size(verification->states, view->guests->len);
	ptr_array_for_each (const struct managed_guest, guest, view->guests)
		state_get(view, guest,
			  &g_array_index(verification->states, struct guest_state, guest_index));
	verification->facts.view = view;
	verification->facts.states = (void *)verification->states->data;
	return 0;
}

static int compare_severities(const void *a, const void *b)
{
	const struct verify_finding *const *left = a, *const *right = b;

	return (int)(*right)->severity - (int)(*left)->severity;
}

static void drop_other_guests(GPtrArray *findings, const char *id)
{
	for (unsigned int i = findings->len; i-- > 0;) {
		const struct verify_finding *finding = findings->pdata[i];

		if (finding->guest[0] && !g_str_equal(finding->guest, id))
			g_ptr_array_remove_index(findings, i);
	}
}

static int count_checked(const GPtrArray *findings, int guests)
{
	ptr_array_for_each (const struct verify_finding, finding, findings)
		guests -= finding->code == PROBLEM_IN_TRANSITION;
	return guests;
}

int verify_cluster(const char *guest, GPtrArray *findings, struct ferry_deadline deadline,
		   struct ferry_error *err)
{
	ferry_cleanup(verification_clear) struct verification verification = {
		.states = g_array_new(false, true, sizeof(struct guest_state)),
		.facts = { .surveys = json_object_new_object(),
			   .placements = json_object_new_object() },
		.findings = findings,
		.deadline = deadline,
	};
	const struct managed_guest *only = NULL;
	json_auto struct json_object *request = NULL;
	g_autofree char *votes = NULL;
	/* Even one guest's fate depends on all others, with which it competes for memory. */
	int r = load_states(&verification, err);

	if (r < 0)
		return r;
	if (guest) {
		only = view_require_guest(&verification.view, guest, 0, err);
		if (!only)
			return -ENOENT;
	}
	request = make_request(&verification.facts);
	survey_nodes(&verification, request, false);
	survey_nodes(&verification, request, true);
	view_for_each_node (node, &verification.view) {
		if (node->online)
			predict_failover(&verification, node->name);
		view_for_each_node (peer, &verification.view)
			if (peer != node)
				check_connections(&verification, node, peer);
	}
	check_jobs(&verification);
	verification.facts.votes = votes = read_votes(&verification);
	verify_judge(&verification.facts, findings);

	if (only)
		drop_other_guests(findings, only->id);
	g_ptr_array_sort(findings, compare_severities); /* stable */
	return count_checked(findings, only ? 1 : (int)verification.view.guests->len);
}
