/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Merges the layout of a guest into the resources that the administrator has made. */
/* Pure: no I/O, no clock. */
#include "lib/admin/adopt/cib_edit.h"

#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/util/xml.h"

/* Notifications, and older names of promoted-max that would contradict it */
#define OBSOLETE_META \
	"meta_attributes/nvpair[@name='notify' or @name='master-max' or @name='master-node-max']"

struct edit {
	xmlNode *configuration;
	const struct managed_guest *guest;
	bool gated;
	GPtrArray *changes;
};

G_GNUC_PRINTF(2, 3)
static void list_change(const struct edit *edit, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	g_ptr_array_add(edit->changes, g_strdup_vprintf(fmt, ap));
	va_end(ap);
}

/* List the change of a setting from OLD, which is "" if it was not set, to VALUE. */
static void list_setting(const struct edit *edit, const xmlNode *resource, const char *kind,
			 const char *name, const char *old, const char *value)
{
	if (strcmp(old, value) != 0)
		list_change(edit, "%s: %s %s=%s%s%s", cib_id(resource), kind, name, value,
			    old[0] ? ", instead of " : "", old);
}

static xmlNode *add_copy(xmlNode *parent, const xmlNode *node)
{
	return xmlAddChild(parent, xmlDocCopyNode((xmlNode *)node, parent->doc, 1));
}

static xmlNode *add_meta_set(xmlNode *resource, const char *suffix)
{
	g_autofree char *id = g_strconcat(cib_id(resource), suffix, NULL);

	return xml_add(resource, "meta_attributes", "id", id, NULL);
}

static void add_pair(xmlNode *meta, const char *name, const char *value)
{
	g_autofree char *id = g_strconcat(cib_id(meta), "-", name, NULL);

	xml_add(meta, "nvpair", "id", id, "name", name, "value", value, NULL);
}

/* Put RESOURCE into maintenance. The ID of the new set marks the adoption as unfinished. */
static void set_maintenance(xmlNode *resource)
{
	xmlNode *meta = add_meta_set(resource, ADOPTION_SUFFIX);

	xml_set(meta, "score", "INFINITY");
	add_pair(meta, "maintenance", "true");
}

/* Whether NAME is resource-stickiness, and the administrator's OLD value is at least VALUE. */
static bool is_sticky_enough(const char *name, const char *old, const char *value)
{
	return strcmp(name, "resource-stickiness") == 0 &&
	       (strstr(old, "INFINITY") ||
		(!strstr(value, "INFINITY") && atoll(old) >= atoll(value)));
}

static void set_meta(const struct edit *edit, xmlNode *resource, const char *name,
		     const char *value)
{
	g_autofree char *xpath = g_strdup_printf("meta_attributes/nvpair[@name='%s']", name);
	xmlNode *old = xml_xpath_node(resource, xpath);
	xmlNode *meta = xml_xpath_node(resource, "meta_attributes[@id][not(rule)]");

	list_setting(edit, resource, "meta", name, cib_attr(old, "value"), value);
	if (old)
		xml_set(old, "value", value);
	else
		add_pair(meta ? meta : add_meta_set(resource, "-meta_attributes"), name, value);
}

static void merge_meta(const struct edit *edit, xmlNode *resource, const xmlNode *wanted)
{
	xml_for_each_match (pair, wanted, "meta_attributes/nvpair") {
		const char *name = cib_attr(pair, "name"), *value = cib_attr(pair, "value");

		if (!is_sticky_enough(name, cib_meta(resource, name), value))
			set_meta(edit, resource, name, value);
	}
}

/*
 * Add the operation WANTED to PRIMITIVE, or update the existing one. The administrator's interval
 * is kept, and so is a timeout that is longer than ours.
 */
static void merge_operation(const struct edit *edit, xmlNode *primitive, const xmlNode *wanted)
{
	const char *name = cib_attr(wanted, "name"), *timeout = cib_attr(wanted, "timeout");
	const char *on_fail = cib_attr(wanted, "on-fail");
	xmlNode *operations = xml_need_child(primitive, "operations");
	xmlNode *op = (xmlNode *)cib_child(operations, "op", "name", name);
	const char *old = inventory_op(edit->guest, name, "timeout");
	const bool missing = !op;

	if (old[0] && (cib_seconds(old) == 0 || cib_seconds(old) >= cib_seconds(timeout)))
		timeout = old;
	if (missing)
		op = add_copy(operations, wanted);
	if (missing || timeout != old) {
		list_change(edit, "%s: op %s timeout=%s%s%s", cib_id(primitive), name, timeout,
			    old[0] && timeout != old ? ", instead of " : "",
			    timeout != old ? old : "");
		xml_set(op, "timeout", timeout);
	}
	if (on_fail[0] && (missing || strcmp(cib_attr(op, "on-fail"), on_fail) != 0)) {
		xml_set(op, "on-fail", on_fail);
		list_change(edit, "%s: op %s on-fail=%s", cib_id(primitive), name, on_fail);
	}
}

/* Lists the parameters that are dropped, changed or added. */
static void list_params(const struct edit *edit, const xmlNode *primitive, const xmlNode *wanted)
{
	xml_for_each_match (pair, primitive, "instance_attributes/nvpair")
		if (!cib_param(wanted, cib_attr(pair, "name"))[0])
			list_change(edit, "%s: delete params %s=%s", cib_id(primitive),
				    cib_attr(pair, "name"), cib_attr(pair, "value"));
	xml_for_each_match (pair, wanted, "instance_attributes/nvpair") {
		const char *name = cib_attr(pair, "name");

		list_setting(edit, primitive, "params", name, cib_param(primitive, name),
			     cib_attr(pair, "value"));
	}
}

static void replace_agent(const struct edit *edit, xmlNode *primitive, const xmlNode *wanted)
{
	list_change(edit, "%s: ocf:%s:%s becomes ocf:ferry:%s", cib_id(primitive),
		    cib_attr(primitive, "provider"), cib_attr(primitive, "type"),
		    cib_attr(wanted, "type"));
	list_params(edit, primitive, wanted);
	xml_set(primitive, "provider", "ferry");
	xml_set(primitive, "type", cib_attr(wanted, "type"));
	xml_remove_all(primitive, "instance_attributes");
	add_copy(primitive, xml_child(wanted, "instance_attributes"));
}

static void edit_guest(const struct edit *edit, xmlNode *primitive, const xmlNode *wanted)
{
	const bool migrates = edit->gated || inventory_migrates(edit->guest);

	replace_agent(edit, primitive, wanted);
	if (edit->gated)
		merge_meta(edit, primitive, wanted);
	/* Without stickiness, each move makes Pacemaker move another guest, for balance. */
	if (!cib_meta(primitive, "resource-stickiness")[0])
		set_meta(edit, primitive, "resource-stickiness", "1");
	xml_for_each_match (op, wanted, "operations/op")
		if (migrates || !g_str_has_prefix(cib_attr(op, "name"), "migrate_"))
			merge_operation(edit, primitive, op);
	set_maintenance(primitive);
}

static void edit_disk(const struct edit *edit, xmlNode *clone, const xmlNode *wanted)
{
	xmlNode *primitive = xml_child(clone, "primitive");
	const xmlNode *wanted_primitive = xml_child(wanted, "primitive");

	replace_agent(edit, primitive, wanted_primitive);
	list_change(edit, "%s: the operations of ocf:ferry:drbd, without notifications",
		    cib_id(primitive));
	xml_remove_all(primitive, "operations");
	add_copy(primitive, xml_child(wanted_primitive, "operations"));
	xmlNodeSetName(clone, BAD_CAST "clone"); /* it may be a <master> */
	xml_remove_all(clone, OBSOLETE_META);
	merge_meta(edit, clone, wanted);
	set_maintenance(clone);
}

/*
 * Delete the orderings and colocations that involve only the guest and its disk. The usual "promote
 * the disk, then start the guest" would prevent a live migration.
 */
static void delete_ties(const struct edit *edit)
{
	xml_for_each_match (tie, edit->configuration,
			    "constraints/*[self::rsc_order or self::rsc_colocation]") {
		bool own = true;

		xml_for_each_match (name, tie,
				    "@rsc | @with-rsc | @first | @then | .//resource_ref/@id")
			own &= inventory_is_part(edit->guest,
						 cib_attr(name->parent, (const char *)name->name));
		if (!own)
			continue;
		list_change(edit, "delete the constraint %s", cib_id(tie));
		xml_remove_all(tie, ".");
	}
}

/* Copy the elements of SECTION from WANTED, except those whose IDs the CIB already has. */
static void add_section(const struct edit *edit, const xmlNode *wanted, const char *section)
{
	xmlNode *parent = xml_child(edit->configuration, section);

	for (xmlNode *node = xmlFirstElementChild(xml_child(wanted, section)); node;
	     node = xmlNextElementSibling(node)) {
		if (inventory_is_part(edit->guest, cib_id(node)) ||
		    cib_child(parent, (const char *)node->name, "id", cib_id(node)))
			continue;
		list_change(edit, "add the %.*s %s", (int)strlen(section) - 1, section,
			    cib_id(node));
		if (xml_is(node, "primitive"))
			set_maintenance(add_copy(parent, node));
		else
			add_copy(parent, node);
	}
}

void adoption_edit(xmlNode *configuration, const struct managed_guest *guest, struct layout *layout,
		   GPtrArray *changes)
{
	const struct edit edit = { configuration, guest, layout->storage == LAYOUT_SINGLE_PRIMARY,
				   changes };
	xml_autodoc xmlDoc *doc = NULL;
	const xmlNode *wanted, *resources;

	layout->id = guest->id;
	if (edit.gated) {
		layout->clone_id = cib_id(guest->disk);
		layout->disk_id = inventory_disk_id(guest->disk);
		layout->drbd_resource = guest->drbd;
	}
	layout->has_remote_nodes = layout_has_remote_nodes(configuration);
	doc = layout_build(layout);
	wanted = xmlDocGetRootElement(doc);
	resources = xml_child(wanted, "resources");

	edit_guest(&edit, (xmlNode *)guest->primitive,
		   cib_child(resources, "primitive", "id", guest->id));
	if (edit.gated) {
		edit_disk(&edit, (xmlNode *)guest->disk,
			  cib_child(resources, "clone", "id", layout->clone_id));
		delete_ties(&edit);
	}
	add_section(&edit, wanted, "resources");
	add_section(&edit, wanted, "constraints");
}
