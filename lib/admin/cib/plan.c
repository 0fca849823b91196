/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares a guest's resources and constraints with the CIB. */
/* Pure: no I/O, no clock. */
#include "lib/admin/cib/plan.h"

#include <errno.h>
#include <string.h>

#include "lib/admin/cib/inventory.h"
#include "lib/admin/cib/layout.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"

/* In these elements, id refers to another element. */
#define REFERENCES "self::resource_ref or self::obj_ref or self::role"

/* The first match of XPATH whose attribute NAME is VALUE. VALUE need not be safe in an XPath. */
static const xmlNode *find(const xmlNode *root, const char *xpath, const char *name,
			   const char *value)
{
	xml_for_each_match (node, root, xpath)
		if (strcmp(cib_attr(node, name), value) == 0)
			return node;
	return NULL;
}

static const xmlNode *primitive_of(const xmlNode *resource)
{
	return xml_is(resource, "clone") ? xml_child(resource, "primitive") : resource;
}

/*
 * Returns -EEXIST if a resource of the same type as PRIMITIVE has the same drbd_resource. The
 * provider is ignored, so that ocf:linbit:drbd is found too.
 */
static int check_unmanaged(const xmlNode *cib, const xmlNode *primitive, struct ferry_error *err)
{
	const char *resource = cib_param(primitive, "drbd_resource");
	g_autofree xmlNode **others = xml_xpath_nodes(cib, "resources//primitive");

	for (size_t i = 0; *resource && others[i]; i++)
		if (strcmp(cib_param(others[i], "drbd_resource"), resource) == 0 &&
		    strcmp(cib_attr(others[i], "type"), cib_attr(primitive, "type")) == 0)
			return error_set(err, OCF_ERR_CONFIGURED, EEXIST,
					 "resource %s has drbd_resource=%s already; remove it "
					 "first",
					 cib_id(others[i]), resource);
	return 0;
}

static int check_same_resource(const xmlNode *present, const xmlNode *wanted,
			       struct ferry_error *err)
{
	const xmlNode *primitive = primitive_of(wanted);

	if (!inventory_has_agent(present, cib_attr(primitive, "provider"),
				 cib_attr(primitive, "type")))
		return error_set(err, OCF_ERR_CONFIGURED, EEXIST,
				 "resource %s exists, and is no ocf:%s:%s; remove or rename it",
				 cib_id(present), cib_attr(primitive, "provider"),
				 cib_attr(primitive, "type"));
	xml_for_each_match (pair, wanted, ".//instance_attributes/nvpair") {
		const char *name = cib_attr(pair, "name"), *value = cib_attr(pair, "value");
		const char *old = cib_param(primitive_of(present), name);

		if (strcmp(old, value) != 0)
			return error_set(err, OCF_ERR_CONFIGURED, EEXIST,
					 "resource %s exists with %s='%s', not '%s'; change that "
					 "with crm or pcs",
					 cib_id(primitive_of(present)), name, old, value);
	}
	return 0;
}

/* Whether both constraints name the same resources. The administrator may change the rest. */
static bool is_same_constraint(const xmlNode *present, const xmlNode *wanted)
{
	static const char *const names[] = { "rsc", "with-rsc", "first", "then" };

	for (size_t i = 0; i < G_N_ELEMENTS(names); i++)
		if (strcmp(cib_attr(present, names[i]), cib_attr(wanted, names[i])) != 0)
			return false;
	return true;
}

static int report_taken(const xmlNode *present, struct ferry_error *err)
{
	return error_set(err, OCF_ERR_CONFIGURED, EEXIST,
			 "the ID %s is used by a <%s> in the CIB; remove or rename that",
			 cib_id(present), (const char *)present->name);
}

static const xmlNode *find_id(const xmlNode *cib, const char *id)
{
	return find(cib, "*[not(self::nodes)]//*[@id][not(" REFERENCES ")]", "id", id);
}

/* Returns 1 if CIB has WANTED, a resource or a constraint; 0 if it can be added; or -EEXIST. */
static int is_present(const xmlNode *cib, const xmlNode *wanted, struct ferry_error *err)
{
	const bool is_resource = xml_is(wanted->parent, "resources");
	const xmlNode *present = find_id(cib, cib_id(wanted));
	int r;

	if (!present && !is_resource)
		return 0;
	if (!present) {
		/* A new clone also needs the ID of its primitive. */
		present = find_id(cib, cib_id(primitive_of(wanted)));
		if (present)
			return report_taken(present, err);
		return check_unmanaged(cib, primitive_of(wanted), err);
	}
	if (!xmlStrEqual(present->name, wanted->name))
		return report_taken(present, err);
	if (is_resource) {
		r = check_same_resource(present, wanted, err);
		return r < 0 ? r : 1;
	}
	if (!is_same_constraint(present, wanted))
		return report_taken(present, err);
	return 1;
}

int resources_plan_add(const xmlNode *cib, xmlNode *wanted, struct ferry_error *err)
{
	xml_for_each_match (node, wanted, "*/*") {
		int r = is_present(cib, node, err);

		if (r < 0)
			return r;
		if (r > 0)
			xml_remove(node);
	}
	return 0;
}

void removal_clear(struct removal *removal)
{
	g_clear_pointer(&removal->resources, g_ptr_array_unref);
	g_clear_pointer(&removal->constraints, g_ptr_array_unref);
}

static const xmlNode *find_resource(const xmlNode *cib, const char *id)
{
	return find(cib, "resources//*[self::primitive or self::clone]", "id", id);
}

static void add_once(GPtrArray *ids, const xmlNode *node)
{
	if (!id_list_has(ids, cib_id(node)))
		g_ptr_array_add(ids, (char *)cib_id(node));
}

/* Add the resources that ID is colocated with, if they are the guest's own. */
static void find_parts(const xmlNode *cib, const char *id, struct removal *removal)
{
	g_autofree char *placeholder = layout_placeholder_id(removal->vm);
	g_autofree char *filesystem = layout_filesystem_id(removal->vm);

	xml_for_each_match (colocation, cib, "constraints/rsc_colocation") {
		const xmlNode *follower = find_resource(cib, cib_attr(colocation, "rsc"));
		const xmlNode *leader = find_resource(cib, cib_attr(colocation, "with-rsc"));

		/* The gate must stop right after the guest, and before the disk. */
		if (strcmp(cib_id(leader), id) == 0 &&
		    inventory_has_agent(follower, "ferry", "gate"))
			g_ptr_array_insert(removal->resources, 1, (char *)cib_id(follower));
		if (strcmp(cib_id(follower), id) == 0 &&
		    (inventory_has_agent(leader, "ferry", "drbd") ||
		     strcmp(cib_id(leader), placeholder) == 0 ||
		     strcmp(cib_id(leader), filesystem) == 0))
			add_once(removal->resources, leader);
	}
}

/* A resource set, tag or ACL that names RESOURCE, or NULL. */
static const xmlNode *find_reference(const xmlNode *cib, const xmlNode *resource)
{
	const xmlNode *user = find(cib, ".//*[" REFERENCES "]", "id", cib_id(resource));

	return user ? user : find(cib, "acls//*", "reference", cib_id(resource));
}

/* Returns -EBUSY if the resource ID is in a group, resource set, tag or ACL. */
static int check_removable(const xmlNode *cib, const char *id, struct ferry_error *err)
{
	const xmlNode *resource = find_resource(cib, id);
	const xmlNode *user = find_reference(cib, resource);

	if (strchr(id, '\''))
		return error_fail(err, EINVAL, "invalid resource ID in the CIB");
	if (!user && primitive_of(resource))
		user = find_reference(cib, primitive_of(resource));
	if (!user && !xml_is(resource->parent, "resources"))
		user = resource;
	if (!user)
		return 0;
	/* Name the constraint, tag, role or group. */
	while (user->parent->parent != cib)
		user = user->parent;
	return error_set(err, OCF_ERR_CONFIGURED, EBUSY, "%s is part of <%s> %s; take it out first",
			 id, (const char *)user->name, cib_id(user));
}

/* Whether ID is one of the resources to remove, or is the primitive of such a clone. */
static bool is_part(const xmlNode *cib, const struct removal *removal, const char *id)
{
	const xmlNode *resource = find_resource(cib, id);

	return resource && (id_list_has(removal->resources, id) ||
			    id_list_has(removal->resources, cib_id(resource->parent)));
}

/* Whether the constraint NODE keeps its dependent resource from running without the other. */
static bool is_mandatory(const xmlNode *node)
{
	const char *kind = cib_attr(node, "kind"), *score = cib_attr(node, "score");

	if (xml_is(node, "rsc_order"))
		return *kind ? strcmp(kind, "Mandatory") == 0 : strcmp(score, "0") != 0;
	return *score != '-' && g_str_has_suffix(score, "INFINITY");
}

/*
 * Add the constraint NODE to REMOVAL if it names one of the guest's resources. Returns -EBUSY if it
 * would make another resource stop with the guest.
 */
static int add_constraint(const xmlNode *cib, const xmlNode *node, struct removal *removal,
			  struct ferry_error *err)
{
	const bool is_order = xml_is(node, "rsc_order");
	const char *needed = cib_attr(node, is_order ? "first" : "with-rsc");
	const char *dependent = cib_attr(node, is_order ? "then" : "rsc");

	if (!is_part(cib, removal, dependent)) {
		if (!is_part(cib, removal, needed))
			return 0;
		if (is_mandatory(node))
			return error_set(err, OCF_ERR_CONFIGURED, EBUSY,
					 "%s would stop with %s; first delete the constraint %s",
					 dependent, needed, cib_id(node));
	}
	if (strchr(cib_id(node), '\''))
		return error_fail(err, EINVAL, "invalid constraint ID in the CIB");
	add_once(removal->constraints, node);
	return 0;
}

int resources_plan_remove(const xmlNode *cib, const char *id, struct removal *ret_removal,
			  struct ferry_error *err)
{
	g_autofree xmlNode **constraints = xml_xpath_nodes(cib, "constraints/*");
	g_autofree char *filesystem = layout_filesystem_id(id);
	const xmlNode *vm = find_resource(cib, id);
	int r = 0;

	if (inventory_has_agent(vm, "ferry", "colo") && xml_is(vm->parent, "clone"))
		vm = vm->parent;
	*ret_removal = (struct removal){ cib_id(vm), g_ptr_array_new(), g_ptr_array_new(),
					 vm ? primitive_of(vm) : NULL };
	if (vm && !inventory_has_agent(vm, "ferry", "vm") &&
	    !inventory_has_agent(vm, "ferry", "container") &&
	    !inventory_has_agent(vm, "ferry", "colo"))
		return error_set(err, OCF_ERR_CONFIGURED, ENOENT,
				 "resource %s is not an ocf:ferry:vm, container or colo; remove it "
				 "with crm or pcs",
				 id);
	if (!vm)
		return error_set(err, OCF_ERR_CONFIGURED, ENOENT,
				 "the cluster has no guest or resource '%s'; see crm_resource "
				 "--list",
				 id);
	add_once(ret_removal->resources, vm);
	find_parts(cib, ret_removal->vm, ret_removal);
	if (id_list_has(ret_removal->resources, filesystem))
		find_parts(cib, filesystem, ret_removal);
	for (unsigned int i = 0; r == 0 && i < ret_removal->resources->len; i++)
		r = check_removable(cib, ret_removal->resources->pdata[i], err);
	for (size_t i = 0; r == 0 && constraints[i]; i++)
		r = add_constraint(cib, constraints[i], ret_removal, err);
	return r;
}
