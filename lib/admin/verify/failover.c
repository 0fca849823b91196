/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the scheduler on a copy of the CIB in which a node is down. */
#include "lib/admin/verify/failover.h"

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/simulate.h"
#include "lib/util/xml.h"

static void mark_fenced(xmlDoc *cib, const char *node)
{
	xmlNode *state = (xmlNode *)cib_node_state(xmlDocGetRootElement(cib), node);

	if (!state)
		return;
	xml_remove_all(state, "*");
	xml_set(state, "in_ccm", "false");
	xml_set(state, "crmd", "offline");
	xml_set(state, "join", "down");
	xml_set(state, "expected", "down");
}

/* Apply the ACTIONS of a transition to the guest's PLACEMENT. A guest waits for its gate. */
static void follow_guest(xmlNode *const *actions, const struct managed_guest *guest,
			 struct json_object *placement)
{
	const char *start = guest->kind == GUEST_COLO ? "promote" : "start";
	const char *stop = guest->kind == GUEST_COLO ? "demote" : "stop";
	const char *id = guest->gate[0] ? guest->gate : guest->id;

	for (; *actions; actions++) {
		const char *operation = cib_attr(*actions, "operation");

		if (!g_str_equal(cib_id(xml_child(*actions, "primitive")), id))
			continue;
		if (g_str_equal(operation, start) || g_str_equal(operation, "migrate_from")) {
			json_add_string(placement, guest->id, cib_attr(*actions, "on_node"));
			return;
		}
		if (g_str_equal(operation, stop))
			json_add_string(placement, guest->id, "");
	}
}

/* Apply the next transition of CIB to PLACEMENT. Returns how many guests run nowhere, or -errno. */
static int follow_transition(xmlDoc *cib, const GPtrArray *guests, struct json_object *placement,
			     struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree xmlNode **actions = NULL;
	xml_autodoc xmlDoc *graph = NULL;
	const int r = simulate_plan(cib, deadline, &graph, err);
	int stopped = 0;

	if (r < 0)
		return r;
	actions = xml_xpath_nodes(xmlDocGetRootElement(graph), SIMULATE_ACTIONS_XPATH);
	ptr_array_for_each (const struct managed_guest, guest, guests) {
		if (!json_object_object_get(placement, guest->id))
			continue;
		follow_guest(actions, guest, placement);
		stopped += !json_get_optional(placement, guest->id);
	}
	return stopped;
}

int failover_predict(const xmlDoc *cib, const char *node, const GPtrArray *guests,
		     struct json_object *placement, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	xml_autodoc xmlDoc *fenced = xmlCopyDoc((xmlDoc *)cib, 1), *graph = NULL, *next = NULL;
	int r;

	mark_fenced(fenced, node);
	ptr_array_for_each (const struct managed_guest, guest, guests)
		if (g_str_equal(json_get_string(placement, guest->id), node))
			json_add_string(placement, guest->id, "");
	r = follow_transition(fenced, guests, placement, deadline, err);
	if (r <= 0)
		return r;
	/*
	 * Some configurations need a promotion first, and start the guest in the next transition.
	 */
	r = simulate_transition(fenced, deadline, &graph, &next, err);
	if (r < 0)
		return r;
	r = follow_transition(next, guests, placement, deadline, err);
	return r < 0 ? r : 0;
}
