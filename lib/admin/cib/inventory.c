/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the guests in the CIB. */
/* Pure: no I/O, no clock. */
#include "lib/admin/cib/inventory.h"

#include <string.h>

#include "lib/admin/cib/layout.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/util/for_each.h"
#include "lib/util/xml.h"

struct index {
	GHashTable *resources; /* by ID */
	xmlNode **colocations, **bans;
};

bool inventory_has_agent(const xmlNode *resource, const char *provider, const char *type)
{
	const xmlNode *primitive = resource && xml_is(resource, "primitive")
					   ? resource
					   : xml_child(resource, "primitive");

	return g_str_equal(cib_attr(primitive, "type"), type) &&
	       g_str_equal(cib_attr(primitive, "provider"), provider);
}

const char *inventory_disk_id(const xmlNode *disk)
{
	return cib_id(xml_child(disk, "primitive"));
}

const char *inventory_drbd(const xmlNode *disk)
{
	return cib_param(xml_child(disk, "primitive"), "drbd_resource");
}

bool id_list_has(GPtrArray *list, const char *id)
{
	return g_ptr_array_find_with_equal_func(list, id, g_str_equal, NULL);
}

bool inventory_is_part(const struct managed_guest *guest, const char *id)
{
	return id_list_has(guest->parts, id);
}

const char *inventory_find_part(const struct managed_guest *guest, const char *key,
				const char *next)
{
	ptr_array_for_each (const char, id, guest->parts)
		if (g_str_has_prefix(key, id) && g_str_has_prefix(key + strlen(id), next))
			return id;
	return NULL;
}

bool inventory_may_run(const struct managed_guest *guest, const char *node)
{
	return !id_list_has(guest->banned, node);
}

bool inventory_may_have(const struct managed_guest *guest, const char *node)
{
	const xmlNode *status = xml_child(xmlDocGetRootElement(guest->primitive->doc), "status");
	const xmlNode *lrm, *history;

	if (inventory_may_run(guest, node))
		return true;
	lrm = xml_child(cib_child(status, "node_state", "uname", node), "lrm");
	history = cib_child(xml_child(lrm, "lrm_resources"), "lrm_resource", "id", guest->id);
	return xml_xpath_node(history, "lrm_rsc_op[@operation!='monitor' or @rc-code='0']") != NULL;
}

/* Add RESOURCE, and any group or clone that contains it, to the guest's parts. */
static void add_part(struct managed_guest *guest, const xmlNode *resource)
{
	for (; !xml_is(resource, "resources"); resource = resource->parent)
		if (!inventory_is_part(guest, cib_id(resource)))
			g_ptr_array_add(guest->parts, (char *)cib_id(resource));
}

/*
 * Whether a move of the guest takes its placeholder along; see doc/examples/dual-primary.crm. In
 * the configuration that earlier versions wrote, the placeholder itself must be moved.
 */
static bool placeholder_follows(const struct managed_guest *guest, const struct index *index)
{
	for (xmlNode **node = index->colocations; *node; node++)
		if (g_str_equal(cib_attr(*node, "rsc"), guest->id) &&
		    g_str_equal(cib_attr(*node, "with-rsc-role"), "Promoted") &&
		    g_str_equal(cib_attr(*node, "influence"), "false"))
			return true;
	return false;
}

/* Add LEADER, with which a part is colocated, if it is a disk, placeholder or file system. */
static void add_leader(struct managed_guest *guest, const xmlNode *leader,
		       const struct index *index)
{
	g_autofree char *placeholder = layout_placeholder_id(guest->id);

	if (inventory_has_agent(leader, "ferry", "drbd") ||
	    inventory_has_agent(leader, "linbit", "drbd")) {
		const xmlNode *primitive = xml_child(leader, "primitive");

		if (!primitive)
			return;
		if (!guest->disk) {
			guest->disk = leader;
			guest->drbd = inventory_drbd(leader);
		}
		if (!g_ptr_array_find(guest->disks, leader, NULL))
			g_ptr_array_add(guest->disks, (xmlNode *)leader);
		add_part(guest, primitive);
	} else if (g_str_equal(cib_id(leader), placeholder)) {
		if (!placeholder_follows(guest, index))
			guest->placed = cib_id(leader);
		guest->placeholder = cib_id(leader);
		add_part(guest, leader);
	} else if (inventory_has_agent(leader, "heartbeat", "Filesystem")) {
		add_part(guest, leader);
	}
}

static void add_colocated(struct managed_guest *guest, const struct index *index)
{
	for (xmlNode **node = index->colocations; *node; node++) {
		const char *rsc = cib_attr(*node, "rsc"), *with = cib_attr(*node, "with-rsc");

		if (g_str_equal(with, guest->id)) {
			const xmlNode *follower = g_hash_table_lookup(index->resources, rsc);

			if (inventory_has_agent(follower, "ferry", "gate")) {
				guest->gate = cib_id(follower);
				add_part(guest, follower);
			}
		} else if (inventory_is_part(guest, rsc)) {
			const xmlNode *leader = g_hash_table_lookup(index->resources, with);

			if (leader)
				add_leader(guest, leader, index);
		}
	}
}

static void guest_free(void *arg)
{
	struct managed_guest *guest = arg;

	g_ptr_array_unref(guest->disks);
	g_ptr_array_unref(guest->parts);
	g_ptr_array_unref(guest->banned);
	g_free(guest);
}

static struct managed_guest *guest_new(const xmlNode *primitive, enum guest_kind kind,
				       const struct index *index)
{
	struct managed_guest *guest = g_new(struct managed_guest, 1);
	const bool is_top = xml_is(primitive->parent, "resources");
	unsigned int known;

	*guest = (struct managed_guest){
		.id = cib_id(primitive),
		.kind = kind,
		.primitive = primitive,
		.placed = cib_id(is_top ? primitive : primitive->parent),
		.placeholder = "",
		.gate = "",
		.drbd = "",
		.disks = g_ptr_array_new(),
		.parts = g_ptr_array_new(),
		.banned = g_ptr_array_new(),
	};
	add_part(guest, primitive);
	/* Follow chains of colocations, as from a container to its file system to its disk. */
	do {
		known = guest->parts->len;
		add_colocated(guest, index);
	} while (guest->parts->len > known);
	for (xmlNode **ban = index->bans; *ban; ban++)
		if (inventory_is_part(guest, cib_attr(*ban, "rsc")))
			g_ptr_array_add(guest->banned, (char *)cib_attr(*ban, "node"));
	return guest;
}

GPtrArray *inventory_list(const xmlNode *configuration)
{
	static const char *const agents[][2] = {
		[GUEST_VM] = { "ferry", "vm" },
		[GUEST_CONTAINER] = { "ferry", "container" },
		[GUEST_COLO] = { "ferry", "colo" },
		[GUEST_VIRTUALDOMAIN] = { "heartbeat", "VirtualDomain" },
	};
	g_autofree xmlNode **resources =
		xml_xpath_nodes(configuration,
				"resources//*[self::primitive or self::group or self::clone or "
				"self::master]");
	g_autofree xmlNode **colocations =
		xml_xpath_nodes(configuration,
				"constraints/rsc_colocation[not(starts-with(@score, '-'))]");
	g_autofree xmlNode **bans =
		xml_xpath_nodes(configuration, "constraints/rsc_location[@score='-INFINITY'"
					       "][not(starts-with(@id, 'cli-'))]");
	g_autoptr(GHashTable) by_id = g_hash_table_new(g_str_hash, g_str_equal);
	const struct index index = { by_id, colocations, bans };
	GPtrArray *guests = g_ptr_array_new_with_free_func(guest_free);

	for (xmlNode **node = resources; *node; node++)
		if (name_valid(cib_id(*node)))
			g_hash_table_insert(by_id, (char *)cib_id(*node), *node);
	for (xmlNode **node = resources; *node; node++) {
		if (!xml_is(*node, "primitive") || !name_valid(cib_id(*node)) ||
		    !(xml_is((*node)->parent, "resources") || name_valid(cib_id((*node)->parent))))
			continue;
		for (size_t kind = 0; kind < G_N_ELEMENTS(agents); kind++)
			if (inventory_has_agent(*node, agents[kind][0], agents[kind][1]))
				g_ptr_array_add(guests,
						guest_new(*node, (enum guest_kind)kind, &index));
	}
	return guests;
}

const char *inventory_name(const struct managed_guest *guest)
{
	return cib_param(guest->primitive, guest->kind == GUEST_CONTAINER ? "name" : "domain");
}

GPtrArray *inventory_params(const struct managed_guest *guest, const char *node)
{
	GPtrArray *params = g_ptr_array_new_with_free_func(g_free);

	xml_for_each_match (pair, guest->primitive, "instance_attributes/nvpair")
		g_ptr_array_add(params, g_strconcat(cib_attr(pair, "name"), "=",
						    cib_attr(pair, "value"), NULL));
	g_ptr_array_add(params, g_strconcat("CRM_meta_on_node=", node, NULL));
	return params;
}

bool inventory_migrates(const struct managed_guest *guest)
{
	return guest->kind != GUEST_COLO &&
	       cib_is_true(cib_meta(guest->primitive, "allow-migrate"));
}

const char *inventory_op(const struct managed_guest *guest, const char *name, const char *attribute)
{
	const xmlNode *op =
		cib_child(xml_child(guest->primitive, "operations"), "op", "name", name);
	const xmlNode *defaults =
		xml_xpath_node(guest->primitive, "ancestor::configuration/op_defaults");

	if (cib_attr(op, attribute)[0])
		return cib_attr(op, attribute);
	if (cib_nvpair(op, "meta_attributes", attribute)[0])
		return cib_nvpair(op, "meta_attributes", attribute);
	return cib_nvpair(defaults, "meta_attributes", attribute);
}

uint64_t inventory_timeout(const struct managed_guest *guest, const char *name)
{
	const uint64_t configured = cib_seconds(inventory_op(guest, name, "timeout"));
	const uint64_t pacemaker_default = 20;

	return configured ? configured : pacemaker_default;
}

bool adoption_is_unfinished(const struct managed_guest *guest)
{
	g_autofree char *id = g_strconcat(guest->id, ADOPTION_SUFFIX, NULL);

	return cib_child(guest->primitive, "meta_attributes", "id", id) != NULL;
}
