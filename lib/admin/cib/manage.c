/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The meta-attributes that decide whether Pacemaker acts on a guest's resources. */
#include "lib/admin/cib/manage.h"

#include <errno.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/for_each.h"
#include "lib/util/log.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"

#define POLL_MS 250
#define SETTLE_TIMEOUT_MS 600000

int resources_read_configuration(struct ferry_deadline deadline, xmlDoc **ret_doc,
				 struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r = pacemaker_query(NULL, "/cib/configuration", deadline, ret_doc, &cause);

	if (r < 0 || !*ret_doc)
		return error_fail(err, r < 0 ? -r : ENODATA,
				  "%s; is Pacemaker running on this node?", cause.text);
	return 0;
}

int resources_merge(xmlDoc *doc, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *xml = NULL;
	int r = xml_print(doc, &xml, err);

	if (r < 0)
		return r;
	return pacemaker_merge((const char *)xmlDocGetRootElement(doc)->name, xml, deadline, err);
}

int resources_await_idle_with(resources_condition *condition, const void *arg,
			      struct ferry_deadline deadline, struct ferry_error *err)
{
	/* Two polls in a row are needed, as the DC may not have seen a change at the first. */
	int idle_polls = 0;
	bool silent = false;

	deadline = deadline_min(deadline, SETTLE_TIMEOUT_MS);
	while (idle_polls < 2) {
		int idle = 0;

		if (!deadline_retry(deadline, POLL_MS))
			return error_fail(err, ETIMEDOUT, "%s; see crm_mon",
					  silent ? "the cluster's DC does not answer"
						 : "the cluster has not finished its actions");
		if (!condition || condition(arg, deadline))
			idle = pacemaker_is_idle(deadline, NULL);
		/* The last query may only have been cut short. */
		if (!deadline_passed(deadline))
			silent = idle < 0;
		idle_polls = idle > 0 ? idle_polls + 1 : 0;
	}
	return 0;
}

int resources_await_idle(struct ferry_deadline deadline, struct ferry_error *err)
{
	return resources_await_idle_with(NULL, NULL, deadline, err);
}

int resources_refresh(const char *id, bool only_failures, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	/* With --force, the other members of a group are left alone. */
	return RUN(deadline_min(deadline, SETTLE_TIMEOUT_MS), NULL, err, "crm_resource",
		   only_failures ? "--cleanup" : "--refresh", "--force", "--resource", id);
}

int resources_force(const char *action, const char *id, const char *node, uint64_t timeout_s,
		    struct ferry_error *err)
{
	g_autofree char *option = g_strconcat("--force-", action, NULL);
	/* crm_resource takes neither the timeout, which it enforces, nor the node from the CIB. */
	g_autofree char *timeout = g_strdup_printf("%" G_GUINT64_FORMAT "s", timeout_s);
	g_autofree char *on_node = g_strconcat("CRM_meta_on_node=", node, NULL);

	/* Without --force, crm_resource does not start a clone that is active on another node. */
	return RUN(deadline_never(), NULL, err, "crm_resource", option, "--resource", id,
		   "--timeout", timeout, on_node, "--force");
}

bool resources_have_score(const char *id, const char *node, struct ferry_deadline deadline)
{
	g_autofree char *score = g_strconcat(CIB_PROMOTION_PREFIX "disk-", id, NULL);
	char value[32];

	return cluster_node_attribute(node, score, deadline, value, sizeof value, NULL) == 0 &&
	       value[0];
}

static void add_pair(xmlNode *set, const char *name, const char *value)
{
	g_autofree char *id = g_strconcat(cib_attr(set, "id"), "-", name, CIB_PAIR_SUFFIX, NULL);

	xml_add(set, "nvpair", "id", id, "name", name, "value", value, NULL);
}

void resources_add_hold(xmlNode *resource, const char *name, const char *value)
{
	g_autofree char *id = g_strconcat(cib_attr(resource, "id"), CIB_HOLD_SUFFIX, NULL);

	add_pair(xml_add(resource, "meta_attributes", "id", id, "score", "INFINITY", NULL), name,
		 value);
}

int resources_hold(const xmlNode *cib, const struct removal *resources,
		   struct ferry_deadline deadline, struct ferry_error *err)
{
	xmlNode *section = xmlNewNode(NULL, BAD_CAST "resources");
	xml_autodoc xmlDoc *doc = xml_new_doc(section);

	ptr_array_for_each (const char, id, resources->resources) {
		g_autofree char *xpath = g_strdup_printf("resources/*[@id='%s']", id);
		const xmlNode *present = xml_xpath_node(cib, xpath);
		xmlNode *resource = xml_add(section, (const char *)present->name, "id", id, NULL);

		resources_add_hold(resource, "maintenance", "true");
	}
	return resources_merge(doc, deadline, err);
}

int resources_hold_role(const xmlNode *resource, const char *role, const char *command,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	xmlNode *parent = xmlNewNode(NULL, BAD_CAST "resources");
	xml_autodoc xmlDoc *doc = xml_new_doc(parent);
	int r;

	if (!xml_is(resource->parent, "resources"))
		parent = xml_add(parent, (const char *)resource->parent->name, "id",
				 cib_id(resource->parent), NULL);
	resources_add_hold(xml_add(parent, (const char *)resource->name, "id", cib_id(resource),
				   NULL),
			   "target-role", role);
	add_pair(xml_xpath_node(parent, "*/meta_attributes"), "description", command);
	r = resources_merge(doc, deadline, err);
	if (r < 0)
		return r;
	return resources_await_idle(deadline, err);
}

/* Delete what the XPath step CHILD selects in each of the resources, in one transaction. */
static int delete_meta(const struct removal *resources, const char *child,
		       struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autoptr(GString) xpath = g_string_new(NULL);
	int r;

	for (unsigned int i = 0; i < resources->resources->len; i++)
		g_string_append_printf(xpath, "%s/cib/configuration/resources//*[@id='%s']/%s",
				       i ? "|" : "", (const char *)resources->resources->pdata[i],
				       child);
	r = pacemaker_remove(xpath->str, deadline, err);
	if (r < 0)
		return r;
	trace_event("managed", "%s", resources->vm);
	return resources_await_idle(deadline, err);
}

#define IS_HOLD "@id=concat(../@id, '" CIB_HOLD_SUFFIX "')"
#define IS_OUR_PAIR "@id=concat(../@id, '-', @name, '" CIB_PAIR_SUFFIX "')"
/* crmsh adds a target role to every set. The copy in a hold would override the next hold. */
#define IS_COPY \
	"@name='target-role' and @value=../../meta_attributes[not(" IS_HOLD \
	")]/nvpair[@name='target-role']/@value"
#define IS_RELEASED "(" IS_OUR_PAIR " or (" IS_COPY "))"
#define OTHERS "*[not(" IS_RELEASED ")]"

bool resources_has_hold(const xmlNode *resource)
{
	return xml_xpath_node(resource, "ancestor-or-self::*/meta_attributes[" IS_HOLD "]") != NULL;
}

bool resources_hold_sets(const xmlNode *resource, const char *name)
{
	xml_for_each_match (pair, resource, "meta_attributes[" IS_HOLD "]/nvpair[" IS_OUR_PAIR "]")
		if (xml_prop_is(pair, "name", name))
			return true;
	return false;
}

const char *resources_held_by(const xmlNode *resource)
{
	const xmlNode *pair =
		xml_xpath_node(resource, "meta_attributes[" IS_HOLD
					 "]/nvpair[@name='description'][" IS_OUR_PAIR "]");

	if (pair)
		return cib_attr(pair, "value");
	/* Earlier versions named no command, and only their repair held a role. */
	return resources_hold_sets(resource, "target-role") ? CIB_HOLDER_REPAIR : "";
}

bool resources_is_held(const xmlNode *resource)
{
	return xml_xpath_node(resource, "ancestor-or-self::*/meta_attributes[" IS_HOLD "]/"
					"nvpair[@name='maintenance'][1][@value='true']") != NULL;
}

/* The XPath selects the whole set if it has only Ferry's pairs, and otherwise those pairs. */
int resources_release(const struct removal *resources, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	return delete_meta(resources,
			   "meta_attributes[" IS_HOLD "]/descendant-or-self::*["
			   "(self::meta_attributes and not(" OTHERS ")) or "
			   "(" IS_RELEASED " and ../" OTHERS ")]",
			   deadline, err);
}

int resources_manage(const struct removal *resources, struct ferry_deadline deadline,
		     struct ferry_error *err)
{
	return delete_meta(resources,
			   "meta_attributes/nvpair[@name='maintenance' or @name='is-managed']",
			   deadline, err);
}

/* crm_resource fails if there are several target roles, as there are with a hold. */
int resources_disable(const char *id, struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *xpath = g_strdup_printf("resources//*[@id='%s']//meta_attributes/"
						 "nvpair[@name='target-role']",
						 id);
	g_autofree char *second = g_strdup_printf("(%s)[2]", xpath);
	xml_autodoc xmlDoc *cib = NULL;
	int r = resources_read_configuration(deadline, &cib, err);

	if (r < 0)
		return r;
	if (!xml_xpath_node(xmlDocGetRootElement(cib), second))
		return RUN(deadline, NULL, err, "crm_resource", "--resource", id, "--meta",
			   "--set-parameter", "target-role", "--parameter-value", "Stopped");
	xml_for_each_match (pair, xmlDocGetRootElement(cib), xpath) {
		g_autofree char *xml = g_markup_printf_escaped("<nvpair id='%s' name='target-role' "
							       "value='Stopped'/>",
							       cib_id(pair));

		if (r == 0)
			r = pacemaker_merge("resources", xml, deadline, err);
	}
	return r;
}

int resources_set_param(const char *id, const char *name, const char *value,
			struct ferry_deadline deadline, struct ferry_error *err)
{
	return RUN(deadline, NULL, err, "crm_resource", "--resource", id, "--set-parameter", name,
		   "--parameter-value", value);
}

int resources_list_other_nodes(struct ferry_deadline deadline, char ***ret_nodes,
			       struct ferry_error *err)
{
	g_autoptr(GStrvBuilder) builder = g_strv_builder_new();
	xml_autodoc xmlDoc *cib = NULL;
	char self[NAME_SIZE];
	int r = pacemaker_local_node(deadline, self, err);

	if (r < 0)
		return r;
	r = resources_read_configuration(deadline, &cib, err);
	if (r < 0)
		return r;
	xml_for_each_match (node, xmlDocGetRootElement(cib), "nodes/node[not(@type='remote')]")
		if (strcmp(cib_attr(node, "uname"), self) != 0)
			g_strv_builder_add(builder, cib_attr(node, "uname"));
	*ret_nodes = g_strv_builder_end(builder);
	return 0;
}
