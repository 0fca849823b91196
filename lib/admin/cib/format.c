/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Resources and constraints as text for crmsh and pcs. */
/* Pure: no I/O, no clock. */
#include "lib/admin/cib/format.h"

#include <glib.h>
#include <stdbool.h>
#include <string.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/util/xml.h"

#define CONTINUE " \\\n\t"

static bool needs_quotes(const char *value)
{
	for (; *value; value++)
		if (!g_ascii_isalnum(*value) && !strchr("._-/", *value))
			return true;
	return false;
}

static char *crm_quote(const char *value)
{
	GString *quoted = g_string_new(value);

	g_string_replace(quoted, "\"", "\\\"", 0);
	g_string_prepend_c(quoted, '"');
	g_string_append_c(quoted, '"');
	return g_string_free(quoted, FALSE);
}

struct output {
	GString *text;
	char *(*quote)(const char *value);
};

static void put_pair(struct output *out, const char *name, const char *value)
{
	g_autofree char *quoted = out->quote(value);

	if (*value)
		g_string_append_printf(out->text, " %s=%s", name,
				       needs_quotes(value) ? quoted : value);
}

static void put_attribute(struct output *out, const xmlNode *node, const char *name)
{
	put_pair(out, name, cib_attr(node, name));
}

/* Append PREFIX and the pairs in RESOURCE's element SET, or nothing if there are none. */
static void put_nvpairs(struct output *out, const xmlNode *resource, const char *set,
			const char *prefix)
{
	const xmlNode *pair = xml_child(xml_child(resource, set), "nvpair");

	if (pair)
		g_string_append(out->text, prefix);
	for (; pair; pair = xml_next(pair, "nvpair"))
		put_pair(out, cib_attr(pair, "name"), cib_attr(pair, "value"));
}

static void put_operations(struct output *out, const xmlNode *primitive)
{
	const xmlNode *op = xml_child(xml_child(primitive, "operations"), "op");

	for (; op; op = xml_next(op, "op")) {
		g_string_append_printf(out->text, CONTINUE "op %s", cib_attr(op, "name"));
		put_attribute(out, op, "interval");
		put_attribute(out, op, "role");
		put_attribute(out, op, "timeout");
		put_attribute(out, op, "on-fail");
	}
}

static void put_id_and_agent(struct output *out, const xmlNode *primitive)
{
	g_string_append_printf(out->text, " %s ocf:%s:%s", cib_attr(primitive, "id"),
			       cib_attr(primitive, "provider"), cib_attr(primitive, "type"));
}

static void put_expression(struct output *out, const xmlNode *rule)
{
	const xmlNode *expression = xml_child(rule, "expression");
	const char *attribute = cib_attr(expression, "attribute");
	g_autofree char *quoted = g_shell_quote(attribute);

	/* The shell would take "#kind" for a comment. */
	if (out->quote == g_shell_quote && needs_quotes(attribute))
		attribute = quoted;
	g_string_append_printf(out->text, " %s %s %s", attribute, cib_attr(expression, "operation"),
			       cib_attr(expression, "value"));
}

/* Append PREFIX and the value of NODE's attribute NAME, or nothing if that is empty. */
static void put_optional(struct output *out, const char *prefix, const xmlNode *node,
			 const char *name)
{
	if (*cib_attr(node, name))
		g_string_append_printf(out->text, "%s%s", prefix, cib_attr(node, name));
}

static void crm_resource(struct output *out, const xmlNode *resource)
{
	const xmlNode *cloned = xml_child(resource, "primitive");
	const xmlNode *primitive = cloned ? cloned : resource;

	g_string_append(out->text, "primitive");
	put_id_and_agent(out, primitive);
	put_nvpairs(out, primitive, "instance_attributes", CONTINUE "params");
	put_nvpairs(out, primitive, "meta_attributes", CONTINUE "meta");
	put_operations(out, primitive);
	if (!cloned)
		return;
	g_string_append_printf(out->text, "\nclone %s %s", cib_attr(resource, "id"),
			       cib_attr(primitive, "id"));
	put_nvpairs(out, resource, "meta_attributes", CONTINUE "meta");
}

static void crm_score(struct output *out, const xmlNode *node)
{
	const char *score = cib_attr(node, "score");

	if (g_str_has_suffix(score, "INFINITY"))
		score = *score == '-' ? "-inf" : "inf";
	g_string_append_printf(out->text, " %s:", score);
}

/* Append NODE, which has no children, as XML. This is for options that crmsh has no syntax for. */
static void crm_xml(struct output *out, const xmlNode *node)
{
	g_string_append_printf(out->text, "xml <%s", (const char *)node->name);
	for (const xmlAttr *attribute = node->properties; attribute; attribute = attribute->next) {
		const char *name = (const char *)attribute->name;
		g_autofree char *value = g_markup_escape_text(cib_attr(node, name), -1);

		g_string_append_printf(out->text, " %s=\"%s\"", name, value);
	}
	g_string_append(out->text, "/>");
}

static void crm_constraint(struct output *out, const xmlNode *node)
{
	const xmlNode *rule = xml_child(node, "rule");

	if (*cib_attr(node, "influence")) {
		crm_xml(out, node);
		return;
	}
	g_string_append_printf(out->text, "%s %s", (const char *)node->name + strlen("rsc_"),
			       cib_attr(node, "id"));
	if (xml_is(node, "rsc_order")) {
		g_string_append_printf(out->text, " %s: %s:%s %s:%s", cib_attr(node, "kind"),
				       cib_attr(node, "first"), cib_attr(node, "first-action"),
				       cib_attr(node, "then"), cib_attr(node, "then-action"));
		put_attribute(out, node, "symmetrical");
	} else if (xml_is(node, "rsc_colocation")) {
		crm_score(out, node);
		put_optional(out, " ", node, "rsc");
		put_optional(out, ":", node, "rsc-role");
		put_optional(out, " ", node, "with-rsc");
		put_optional(out, ":", node, "with-rsc-role");
	} else if (rule) {
		put_optional(out, " ", node, "rsc");
		put_attribute(out, node, "resource-discovery");
		g_string_append(out->text, " rule");
		put_optional(out, " $role=", rule, "role");
		crm_score(out, rule);
		put_expression(out, rule);
	} else {
		put_optional(out, " ", node, "rsc");
		crm_score(out, node);
		put_optional(out, " ", node, "node");
	}
}

#define PCS "pcs -f \"$cib\" "

static void pcs_resource(struct output *out, const xmlNode *resource)
{
	const xmlNode *cloned = xml_child(resource, "primitive");
	const xmlNode *primitive = cloned ? cloned : resource;

	g_string_append(out->text, PCS "resource create");
	put_id_and_agent(out, primitive);
	put_nvpairs(out, primitive, "instance_attributes", "");
	put_operations(out, primitive);
	g_string_append(out->text, CONTINUE "--no-default-ops");
	put_nvpairs(out, primitive, "meta_attributes", " meta");
	if (!cloned)
		return;
	g_string_append_printf(out->text, "\n" PCS "resource clone %s %s",
			       cib_attr(primitive, "id"), cib_attr(resource, "id"));
	put_nvpairs(out, resource, "meta_attributes", CONTINUE "meta");
}

static void pcs_constraint(struct output *out, const xmlNode *node)
{
	const xmlNode *rule = xml_child(node, "rule");

	g_string_append_printf(out->text, PCS "constraint %s",
			       (const char *)node->name + strlen("rsc_"));
	if (xml_is(node, "rsc_order")) {
		g_string_append_printf(out->text, " %s %s then %s %s",
				       cib_attr(node, "first-action"), cib_attr(node, "first"),
				       cib_attr(node, "then-action"), cib_attr(node, "then"));
		put_attribute(out, node, "kind");
		put_attribute(out, node, "symmetrical");
		put_attribute(out, node, "id");
	} else if (xml_is(node, "rsc_colocation")) {
		g_string_append(out->text, " add");
		put_optional(out, " ", node, "rsc-role");
		g_string_append_printf(out->text, " %s with", cib_attr(node, "rsc"));
		put_optional(out, " ", node, "with-rsc-role");
		put_optional(out, " ", node, "with-rsc");
		put_optional(out, " ", node, "score");
		put_attribute(out, node, "id");
		put_attribute(out, node, "influence");
	} else if (rule) {
		g_string_append_printf(out->text, " %s rule constraint-id=%s",
				       cib_attr(node, "rsc"), cib_attr(node, "id"));
		put_attribute(out, node, "resource-discovery");
		put_attribute(out, rule, "role");
		put_attribute(out, rule, "score");
		put_expression(out, rule);
	} else {
		g_string_append_printf(out->text, " add %s %s %s %s", cib_attr(node, "id"),
				       cib_attr(node, "rsc"), cib_attr(node, "node"),
				       cib_attr(node, "score"));
	}
}

static void put_section(struct output *out, const xmlNode *configuration, const char *section,
			void (*put)(struct output *out, const xmlNode *node))
{
	xmlNode *node = xmlFirstElementChild(xml_child(configuration, section));

	for (; node; node = xmlNextElementSibling(node)) {
		put(out, node);
		g_string_append_c(out->text, '\n');
	}
}

char *resources_format_crm(const xmlNode *configuration)
{
	struct output out = { g_string_new(NULL), crm_quote };

	put_section(&out, configuration, "resources", crm_resource);
	put_section(&out, configuration, "constraints", crm_constraint);
	return g_string_free(out.text, FALSE);
}

char *resources_format_pcs(const xmlNode *configuration)
{
	struct output out = { g_string_new(NULL), g_shell_quote };

	g_string_append(out.text, "set -eu\n"
				  "dir=$(mktemp -d)\n"
				  "trap 'rm -r \"$dir\"' EXIT\n"
				  "cib=$dir/new\n"
				  "pcs cluster cib \"$dir/old\"\n"
				  "cp \"$dir/old\" \"$cib\"\n");
	put_section(&out, configuration, "resources", pcs_resource);
	put_section(&out, configuration, "constraints", pcs_constraint);
	g_string_append(out.text, "pcs cluster cib-push \"$cib\" diff-against=\"$dir/old\"\n");
	return g_string_free(out.text, FALSE);
}
