/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds each guest's layout again, and looks for its constraints. Source: Pacemaker Explained. */
/* Pure: no I/O, no clock. */
#include "lib/admin/verify/constraints.h"

#include "lib/admin/cib/inventory.h"
#include "lib/admin/cib/layout.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/util/xml.h"

#define CONSTRAINTS_XPATH "constraints/*[self::rsc_order or self::rsc_colocation]"
#define SCORE_INFINITY 1000000

struct index {
	const xmlNode *configuration;
	GHashTable *outermost; /* by a resource's ID, that of its group or clone, or its own */
	GHashTable *effects; /* of all constraints, from describe() */
};

static const char *get_or(const xmlNode *constraint, const char *name, const char *fallback)
{
	return cib_attr(constraint, name)[0] ? cib_attr(constraint, name) : fallback;
}

static const char *get_role(const xmlNode *colocation, const char *name)
{
	const char *role = get_or(colocation, name, "Started");

	if (g_str_equal(role, "Master"))
		return "Promoted";
	return g_str_equal(role, "Slave") ? "Unpromoted" : role;
}

static const char *get_kind(const xmlNode *constraint)
{
	const char *score = get_or(constraint, "score", "INFINITY");
	const int64_t number = g_ascii_strtoll(score, NULL, 10);

	if (score[0] == '-')
		return "Apart";
	if (g_str_has_suffix(score, "INFINITY") || number >= SCORE_INFINITY ||
	    (number > 0 && xml_is(constraint, "rsc_order")))
		return get_or(constraint, "kind", "Mandatory");
	return "Optional";
}

static const char *invert(const char *action)
{
	static const char *const pairs[] = { "start", "stop", "promote", "demote" };

	for (size_t i = 0; i < G_N_ELEMENTS(pairs); i++)
		if (g_str_equal(action, pairs[i]))
			return pairs[i ^ 1];
	return action;
}

/*
 * Returns a text for the effect of CONSTRAINT, or for the REVERSE one of a symmetrical order. The
 * caller frees it. It is NULL if a resource does not exist, or both are in one group.
 */
static char *describe(const struct index *index, const xmlNode *constraint, bool reverse)
{
	const bool is_order = xml_is(constraint, "rsc_order");
	const char *a = g_hash_table_lookup(index->outermost,
					    cib_attr(constraint, is_order ? "first" : "rsc"));
	const char *b = g_hash_table_lookup(index->outermost,
					    cib_attr(constraint, is_order ? "then" : "with-rsc"));
	const char *first = get_or(constraint, "first-action", "start");
	const char *then = get_or(constraint, "then-action", first);
	const char *kind = get_kind(constraint);

	if (!a || !b || g_str_equal(a, b))
		return NULL;
	if (!is_order)
		return g_strjoin(" ", kind, a, get_role(constraint, "rsc-role"), b,
				 get_role(constraint, "with-rsc-role"), NULL);
	if (reverse && cib_is_true(get_or(constraint, "symmetrical", "true")) &&
	    !g_str_equal(kind, "Serialize"))
		return g_strjoin(" ", kind, b, invert(then), a, invert(first), NULL);
	return g_strjoin(" ", kind, a, first, b, then, NULL);
}

static void add_effect(const struct index *index, const xmlNode *constraint, bool reverse)
{
	char *effect = describe(index, constraint, reverse);

	if (effect)
		g_hash_table_add(index->effects, effect);
}

static bool lacks_effect(const struct index *index, const xmlNode *constraint, bool reverse)
{
	g_autofree char *effect = describe(index, constraint, reverse);

	return effect && !g_hash_table_contains(index->effects, effect);
}

/* Only the storage and the IDs of LAYOUT matter. */
static void judge_layout(const struct index *index, const struct managed_guest *guest,
			 struct layout layout, GPtrArray *findings)
{
	static char *const none[] = { NULL };
	xml_autodoc xmlDoc *doc = NULL;

	layout.domain = layout.drbd_resource = "";
	layout.params = layout.banned_nodes = none;
	doc = layout_build(&layout);
	xml_for_each_match (wanted, xmlDocGetRootElement(doc), CONSTRAINTS_XPATH) {
		g_autofree char *id = NULL, *xml = NULL;

		if (!lacks_effect(index, wanted, false) && !lacks_effect(index, wanted, true))
			continue;
		/* The ID may be taken by a constraint that was edited, or is for another disk. */
		id = g_strdup(cib_id(wanted));
		for (int n = 2; cib_child(xml_child(index->configuration, "constraints"),
					  (const char *)wanted->name, "id", cib_id(wanted));
		     n++) {
			g_autofree char *next = g_strdup_printf("%s-%d", id, n);

			xml_set(wanted, "id", next);
		}
		xml = xml_node_to_text(xmlCopyNode(wanted, 1));
		verify_add(findings, PROBLEM_MISSING_CONSTRAINT, guest->id, "",
			   "it lacks the constraint %s", id);
		if (xml)
			verify_advise(findings,
				      "run: cibadmin --create --scope constraints --xml-text '%s'",
				      g_strchomp(xml));
	}
}

/* Returns the outermost ID of the agent TYPE for the DRBD RESOURCE, or NULL. */
static const char *find_by_drbd(const struct index *index, const char *type, const char *resource)
{
	xml_for_each_match (primitive, index->configuration, "resources//primitive")
		if (g_str_equal(cib_attr(primitive, "type"), type) &&
		    g_str_equal(cib_param(primitive, "drbd_resource"), resource))
			return g_hash_table_lookup(index->outermost, cib_id(primitive));
	return NULL;
}

/* The inventory does not find a part that has lost its colocation, but the parameters show it. */
static void judge_gated(const struct index *index, const struct managed_guest *guest,
			const char *resource, GPtrArray *findings)
{
	struct layout layout = { LAYOUT_SINGLE_PRIMARY, guest->id, .clone_id = cib_id(guest->disk),
				 .gate_id = guest->gate };

	if (!g_str_equal(guest->drbd, resource))
		layout.clone_id = find_by_drbd(index, "drbd", resource);
	if (!guest->gate[0])
		layout.gate_id = find_by_drbd(index, "gate", resource);
	if (layout.gate_id && g_strcmp0(g_hash_table_lookup(index->outermost, layout.gate_id),
					g_hash_table_lookup(index->outermost, guest->id)) == 0) {
		verify_add(findings, PROBLEM_MISSING_CONSTRAINT, guest->id, "",
			   "it is in one group with its gate, but must both start and stop before "
			   "it");
		verify_advise(findings, "replace the group by the constraints of "
					"doc/examples/single-primary.crm");
		return;
	}
	if (layout.clone_id && layout.gate_id) {
		judge_layout(index, guest, layout, findings);
		return;
	}
	verify_add(findings, PROBLEM_MISSING_CONSTRAINT, guest->id, "",
		   "the cluster has no ocf:ferry:%s for %s", layout.gate_id ? "drbd" : "gate",
		   resource);
	verify_advise(findings,
		      "add it and its constraints, as in doc/examples/single-primary.crm");
}

/* Returns the part of the guest that is colocated with DISK, such as its file system. */
static const char *find_user(const struct index *index, const struct managed_guest *guest,
			     const xmlNode *disk)
{
	xml_for_each_child (xml, xml_child(index->configuration, "constraints"), "rsc_colocation")
		if (g_str_equal(cib_attr(xml, "with-rsc"), cib_id(disk)) &&
		    inventory_is_part(guest, cib_attr(xml, "rsc")))
			return cib_attr(xml, "rsc");
	return guest->id;
}

/* Without a gate, a part that has lost its colocation is known by the ID that Ferry gave it. */
static void judge_gateless(const struct index *index, const struct managed_guest *guest,
			   const xmlNode *disk, GPtrArray *findings)
{
	g_autofree char *placeholder = layout_placeholder_id(guest->id);
	g_autofree char *filesystem = layout_filesystem_id(guest->id);
	struct layout layout = { LAYOUT_ACTIVE_PASSIVE, guest->id,
				 .clone_id = disk ? cib_id(disk) : NULL };

	if (g_hash_table_contains(index->outermost, placeholder))
		layout.storage = LAYOUT_DUAL_PRIMARY;
	else if (g_hash_table_contains(index->outermost, filesystem) && disk == guest->disk)
		layout.storage = LAYOUT_CONTAINER_DRBD;
	else if (disk)
		layout.id = find_user(index, guest, disk);
	judge_layout(index, guest, layout, findings);
}

void constraints_judge(const xmlNode *configuration, const GPtrArray *guests, GPtrArray *findings)
{
	g_autoptr(GHashTable) outermost = g_hash_table_new(g_str_hash, g_str_equal);
	g_autoptr(GHashTable) effects =
		g_hash_table_new_full(g_str_hash, g_str_equal, g_free, NULL);
	const struct index index = { configuration, outermost, effects };

	xml_for_each_match (top, configuration, "resources/*")
		xml_for_each_match (resource, top, ". | group | primitive | group/primitive")
			g_hash_table_insert(outermost, (char *)cib_id(resource),
					    (char *)cib_id(top));
	xml_for_each_match (constraint, configuration, CONSTRAINTS_XPATH) {
		add_effect(&index, constraint, false);
		add_effect(&index, constraint, true);
	}
	ptr_array_for_each (const struct managed_guest, guest, guests) {
		const char *gate = cib_param(guest->primitive, "gate");

		if (gate[0])
			judge_gated(&index, guest, gate, findings);
		else if (!guest->disk)
			judge_gateless(&index, guest, NULL, findings);
		ptr_array_for_each (const xmlNode, disk, guest->disks)
			if (!g_str_equal(inventory_drbd(disk), gate))
				judge_gateless(&index, guest, disk, findings);
	}
}
