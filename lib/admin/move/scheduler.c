/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Edits a copy of the CIB, and reads the scheduler's transition graph for it. */
#include "lib/admin/move/scheduler.h"

#include <errno.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/cluster/simulate.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/xml.h"

/* The pin of a move with a lifetime names its node in a rule. */
#define PIN_NODE_XPATH "@node | rule/expression[@attribute='#uname']/@value"
/* A format for the constraint with some ID, provided that it names one of two nodes. */
#define PIN_XPATH \
	"/cib/configuration/constraints/rsc_location[@id='%s']" \
	"[string(" PIN_NODE_XPATH ")='%s' or string(" PIN_NODE_XPATH ")='%s']"
#define TRANSITIONS_MAX 3 /* with a placeholder, the promotion may get one of its own */

static xmlNode *get_constraints(xmlDoc *cib)
{
	return xml_xpath_node(xmlDocGetRootElement(cib), "configuration/constraints");
}

static xmlNode *find_pin(xmlDoc *cib, const struct managed_guest *guest)
{
	g_autofree char *id = g_strconcat(PIN_PREFIX, guest->placed, NULL);

	return (xmlNode *)cib_child(get_constraints(cib), "rsc_location", "id", id);
}

/* The result belongs to no document. */
static xmlNode *make_pin(const struct managed_guest *guest, const char *node)
{
	g_autofree char *id = g_strconcat(PIN_PREFIX, guest->placed, NULL);
	xmlNode *pin = xmlNewNode(NULL, BAD_CAST "rsc_location");

	xml_set(pin, "id", id);
	xml_set(pin, "rsc", guest->placed);
	xml_set(pin, "role", "Started");
	xml_set(pin, "node", node);
	xml_set(pin, "score", "INFINITY");
	return pin;
}

void scheduler_set_pin(xmlDoc *cib, const struct managed_guest *guest, const char *node)
{
	xml_remove(find_pin(cib, guest));
	if (node)
		xmlAddChild(get_constraints(cib), make_pin(guest, node));
}

/* Returns the node that CONSTRAINT names, or "". CONSTRAINT may be NULL. */
static const char *get_node(const xmlNode *constraint)
{
	const xmlNode *node = xml_xpath_node(constraint, PIN_NODE_XPATH);

	return node ? cib_attr(node->parent, (const char *)node->name) : "";
}

const char *scheduler_get_pin(const struct view *view, const struct managed_guest *guest)
{
	return get_node(find_pin(view->cib, guest));
}

/* NODE may be "". It is named by the constraint with this ID, which a move of RSC has left. */
static int check_node(const char *node, const char *id, const char *rsc, struct ferry_error *err)
{
	if (!node[0] || name_valid(node))
		return 0;
	return error_fail(err, EINVAL,
			  for_shell("the constraint %s: invalid node name '%.60s'; run: "
				    "crm resource clear %s"),
			  id, node, rsc);
}

int scheduler_delete_move(const xmlNode *constraint, struct ferry_deadline deadline,
			  struct ferry_error *err)
{
	const char *id = cib_id(constraint), *node = get_node(constraint);
	g_autofree char *xpath = g_strdup_printf(PIN_XPATH, id, node, node);
	const int r = check_node(node, id, cib_attr(constraint, "rsc"), err);

	return r < 0 ? r : pacemaker_remove(xpath, deadline, err);
}

/* Store a pin to NODE in place of the match of XPATH, or as a new one if there is no pin. */
static int store_pin(const struct managed_guest *guest, const char *node, const char *xpath,
		     bool exists, struct ferry_deadline deadline, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = xml_new_doc(make_pin(guest, node));
	g_autofree char *xml = NULL;
	int r = xml_print(doc, &xml, err);

	if (r < 0)
		return r;
	/* EXISTS is only what the caller saw last, so the other request follows if one fails. */
	for (int attempt = 0; attempt < 2; attempt++, exists = !exists) {
		r = exists ? pacemaker_replace(xpath, xml, deadline, err)
			   : pacemaker_create("constraints", xml, deadline, err);
		if (r != -ESTALE)
			return r;
		error_clear(err);
	}
	return error_fail(err, ESTALE,
			  "another command has just changed the constraint " PIN_PREFIX
			  "%s; see ferry status %s",
			  guest->placed, guest->id);
}

int scheduler_pin(const struct managed_guest *guest, const char *from, const char *to,
		  struct ferry_deadline deadline, struct ferry_error *err)
{
	const char *const nodes[] = { from, to ? to : from };
	g_autofree char *id = g_strconcat(PIN_PREFIX, guest->placed, NULL), *xpath = NULL;

	for (size_t i = 0; i < G_N_ELEMENTS(nodes); i++) {
		const int r = check_node(nodes[i], id, guest->placed, err);

		if (r < 0)
			return r;
	}
	xpath = g_strdup_printf(PIN_XPATH, id, nodes[0], nodes[1]);
	if (!to)
		return pacemaker_remove(xpath, deadline, err);
	return store_pin(guest, to, xpath, from[0] != '\0', deadline, err);
}

/* Returns the ID of the resource on which ACTION, an <rsc_op> of the graph, operates. */
static const char *resource_of(const xmlNode *action)
{
	return cib_attr(xml_child(action, "primitive"), "id");
}

static bool is_action(const xmlNode *action, const char *id, const char *operation)
{
	return g_str_equal(resource_of(action), id) &&
	       g_str_equal(cib_attr(action, "operation"), operation);
}

/* Whether STOP, one of the ACTIONS, costs a guest its memory. */
static bool loses_memory(const xmlNode *stop, xmlNode *const *actions)
{
	static const char *const guests[] = { "vm", "container", "VirtualDomain", NULL };
	const xmlNode *primitive = xml_child(stop, "primitive"),
		      *params = xml_child(stop, "attributes");

	if (!g_strv_contains(guests, cib_attr(primitive, "type")) ||
	    cib_attr(params, "snapshot")[0] ||
	    strcmp(cib_attr(params, "stop_mode"), "checkpoint") == 0)
		return false;
	for (; *actions; actions++)
		if (is_action(*actions, resource_of(stop), "migrate_from"))
			return false;
	return true;
}

/* Describe in PREDICTION what happens to the resource of STOP, which is not the guest's. */
static void append_other(struct prediction *prediction, const xmlNode *stop,
			 xmlNode *const *actions)
{
	const char *id = resource_of(stop), *node = NULL;
	g_autofree char *text = NULL;

	for (; *actions; actions++)
		if (is_action(*actions, id, "start") || is_action(*actions, id, "migrate_from"))
			node = cib_attr(*actions, "on_node");
	if (!node)
		text = g_strconcat("stop ", id, NULL);
	else if (strcmp(node, cib_attr(stop, "on_node")) == 0)
		text = g_strconcat("restart ", id, NULL);
	else
		text = g_strdup_printf("move %s to %s", id, node);
	if (prediction->others[0])
		g_strlcat(prediction->others, ", ", sizeof prediction->others);
	g_strlcat(prediction->others, text, sizeof prediction->others);
}

static void read_action(const xmlNode *action, xmlNode *const *actions,
			const struct managed_guest *guest, struct prediction *prediction)
{
	const xmlNode *primitive = xml_child(action, "primitive");
	const char *id = cib_attr(primitive, "id"), *operation = cib_attr(action, "operation");
	const bool promotable = guest->kind == GUEST_COLO;
	const bool migrates = strcmp(operation, "migrate_from") == 0;

	if (strcmp(id, guest->id) == 0) {
		prediction->migrates |= migrates;
		prediction->leaves |= strcmp(operation, promotable ? "demote" : "stop") == 0;
		if (migrates || strcmp(operation, promotable ? "promote" : "start") == 0)
			g_strlcpy(prediction->node, cib_attr(action, "on_node"),
				  sizeof prediction->node);
	} else if (strcmp(operation, "stop") == 0 && !inventory_is_part(guest, id) &&
		   strcmp(cib_attr(primitive, "class"), "stonith") != 0 &&
		   strcmp(id, cib_meta(guest->primitive, "remote-node")) != 0) {
		append_other(prediction, action, actions);
		if (loses_memory(action, actions)) {
			g_strlcat(prediction->rebooted, " ", sizeof prediction->rebooted);
			g_strlcat(prediction->rebooted, id, sizeof prediction->rebooted);
		}
	}
}

int scheduler_predict(xmlDoc *cib, const struct managed_guest *guest,
		      struct ferry_deadline deadline, struct prediction *ret_prediction,
		      xmlDoc **ret_after, struct ferry_error *err)
{
	const int transitions = guest->placeholder[0] ? TRANSITIONS_MAX : 1;
	xml_autodoc xmlDoc *after = NULL;

	*ret_prediction = (struct prediction){ .leaves = false };
	for (int i = 0; i < transitions && !ret_prediction->leaves; i++) {
		xml_autodoc xmlDoc *before = take_ptr(after), *graph = NULL;
		g_autofree xmlNode **actions = NULL;
		int r = simulate_transition(before ? before : cib, deadline, &graph,
					    ret_after || transitions > 1 ? &after : NULL, err);

		if (r < 0 && r != -ELOOP)
			return r;
		actions = xml_xpath_nodes(xmlDocGetRootElement(graph), SIMULATE_ACTIONS_XPATH);
		for (xmlNode **action = actions; *action; action++)
			read_action(*action, actions, guest, ret_prediction);
		if (r < 0)
			return r;
		if (!actions[0])
			break;
	}
	if (ret_after)
		*ret_after = take_ptr(after);
	return 0;
}

/* Whether CONSTRAINT may hinder a move, as by tying the guest to a node or another resource. */
static bool is_suspect(const xmlNode *constraint, const struct managed_guest *guest)
{
	bool own = false, foreign = false;

	xml_for_each_match (name, constraint,
			    "@rsc | @with-rsc | @first | @then | .//resource_ref/@id") {
		const char *id = cib_attr(name->parent, (const char *)name->name);

		own |= inventory_is_part(guest, id);
		foreign |= !inventory_is_part(guest, id);
	}
	if (cib_attr(constraint, "rsc-pattern")[0])
		return true;
	/* With a gate, Ferry's own orders are asymmetrical, so a symmetrical one is suspect. */
	if (own && !foreign && xml_is(constraint, "rsc_order"))
		return guest->gate[0] && strcmp(cib_attr(constraint, "symmetrical"), "false") != 0;
	return own && (foreign || !xml_is(constraint, "rsc_colocation"));
}

static bool passes(xmlDoc *cib, const struct managed_guest *guest, prediction_test test,
		   const void *arg, struct ferry_deadline deadline)
{
	struct prediction prediction;

	return scheduler_predict(cib, guest, deadline, &prediction, NULL, NULL) == 0 &&
	       test(&prediction, arg);
}

/* Remove all suspects, then put them back one by one, except those that make TEST fail. */
char *scheduler_blame(xmlDoc *cib, const struct managed_guest *guest, prediction_test test,
		      const void *arg, struct ferry_deadline deadline)
{
	xml_autodoc xmlDoc *copy = xmlCopyDoc(cib, 1);
	g_autoptr(GPtrArray) suspects = g_ptr_array_new_with_free_func((GDestroyNotify)xmlFreeNode);
	const xmlNode *pin = find_pin(copy, guest);
	g_autoptr(GString) ids = g_string_new(NULL);

	xml_for_each_match (node, get_constraints(copy), "*") {
		if (node != pin && is_suspect(node, guest)) {
			xmlUnlinkNode(node);
			g_ptr_array_add(suspects, node);
		}
	}
	if (!passes(copy, guest, test, arg, deadline))
		return NULL;
	for (unsigned int i = 0; i < suspects->len; i++) {
		xmlNode *node =
			xmlAddChild(get_constraints(copy), xmlCopyNode(suspects->pdata[i], 1));

		if (passes(copy, guest, test, arg, deadline))
			continue;
		g_string_append_printf(ids, " %s", cib_attr(node, "id"));
		xml_remove(node);
	}
	return ids->len ? g_strdup(ids->str) : NULL;
}
