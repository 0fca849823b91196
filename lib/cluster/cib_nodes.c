/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Nodes and name/value pairs in CIB XML. */
/* Pure: no I/O, no clock. */
#include "lib/cluster/cib_nodes.h"

#include <errno.h>
#include <glib.h>
#include <string.h>
#include <strings.h>

#include "lib/util/ocf.h"
#include "lib/util/xml.h"

const char *cib_attr(const xmlNode *node, const char *name)
{
	const xmlAttr *attr = node ? xmlHasProp(node, BAD_CAST name) : NULL;

	if (attr && attr->children && attr->children->content)
		return (const char *)attr->children->content;
	return "";
}

const xmlNode *cib_child(const xmlNode *parent, const char *element, const char *name,
			 const char *value)
{
	xml_for_each_child (child, parent, element)
		if (strcmp(cib_attr(child, name), value) == 0)
			return child;
	return NULL;
}

const char *cib_nvpair(const xmlNode *parent, const char *set, const char *name)
{
	xml_for_each_child (child, parent, set) {
		const xmlNode *pair = cib_child(child, "nvpair", "name", name);

		if (pair)
			return cib_attr(pair, "value");
	}
	return "";
}

const char *cib_param(const xmlNode *primitive, const char *name)
{
	return cib_nvpair(primitive, "instance_attributes", name);
}

const xmlNode *cib_node_state(const xmlNode *cib, const char *node)
{
	return cib_child(xml_child(cib, "status"), "node_state", "uname", node);
}

const xmlNode *cib_resource_history(const xmlNode *state, const char *primitive)
{
	g_autofree char *path =
		g_strdup_printf("lrm/*/lrm_resource[@id='%s' or starts-with(@id, '%s:')]",
				primitive, primitive);

	return xml_xpath_node(state, path);
}

const xmlNode *cib_find_primitive(const xmlNode *configuration, const char *id)
{
	xml_for_each_match (primitive, configuration, "resources//primitive")
		if (g_str_equal(cib_id(primitive), id))
			return primitive;
	return NULL;
}

const char *cib_meta(const xmlNode *resource, const char *name)
{
	for (; resource; resource = resource->parent) {
		const bool is_top = xml_is(resource, "configuration");
		const char *value =
			cib_nvpair(is_top ? xml_child(resource, "rsc_defaults") : resource,
				   "meta_attributes", name);

		if (value[0] || is_top)
			return value;
	}
	return "";
}

bool cib_is_true(const char *value)
{
	static const char *const words[] = { "true", "yes", "y", "on", "1" };

	for (size_t i = 0; i < G_N_ELEMENTS(words); i++)
		if (g_ascii_strcasecmp(value, words[i]) == 0)
			return true;
	return false;
}

uint64_t cib_seconds(const char *value)
{
	char *unit;
	const uint64_t parsed = g_ascii_strtoull(value, &unit, 10);
	const uint64_t number = MIN(parsed, UINT32_MAX);

	unit += strspn(unit, " \t");
	if (g_str_has_prefix(unit, "ms"))
		return number / 1000;
	if (unit[0] == 'm' || unit[0] == 'h')
		return number * (unit[0] == 'm' ? 60 : 3600);
	return !unit[0] || unit[0] == 's' ? number : 0;
}

/*
 * Whether NODE has the address in HOST. DRBD 9 names a floating peer "192.0.2.1:7788" or "ipv6
 * [::1]:7788".
 */
static bool has_address(const xmlNode *node, const char *host)
{
	const char *start = strchr(host, '[') ? strchr(host, '[') + 1 : host;
	const bool ipv6 = strchr(host, ':') != strrchr(host, ':');
	g_autofree char *address = g_strndup(start, strcspn(start, ipv6 ? "%]" : ":"));
	g_auto(GStrv) list = g_strsplit(cib_param(node, CIB_ADDRESSES_ATTRIBUTE), " ", 0);

	return g_strv_contains((const char *const *)list, address);
}

enum match { NO_MATCH, BY_SHORT_NAME, BY_NAME, BY_ATTRIBUTE };

static enum match match_host(const xmlNode *node, const char *host)
{
	const char *name = cib_attr(node, "uname");
	size_t len = strcspn(host, ".");

	if (strcasecmp(cib_param(node, CIB_HOSTNAME_ATTRIBUTE), host) == 0 ||
	    has_address(node, host))
		return BY_ATTRIBUTE;
	if (strcasecmp(name, host) == 0)
		return BY_NAME;
	if (strcspn(name, ".") == len && strncasecmp(name, host, len) == 0 &&
	    (!name[len] || !host[len]))
		return BY_SHORT_NAME;
	return NO_MATCH;
}

const xmlNode *cib_node_of_host(const xmlNode *nodes, const char *host)
{
	const xmlNode *found = NULL;
	enum match best = NO_MATCH;

	if (!host[0])
		return NULL;
	xml_for_each_child (node, nodes, "node") {
		enum match match = match_host(node, host);

		if (match < best)
			continue;
		found = match > best ? node : NULL;
		best = match;
	}
	return found;
}

bool cib_node_name(const xmlNode *nodes, const char *host, char ret_name[NAME_SIZE])
{
	const char *name = cib_attr(cib_node_of_host(nodes, host), "uname");

	if (!name_valid(name))
		return false;
	strcpy(ret_name, name);
	return true;
}

int cib_require_node(const xmlNode *nodes, const char *resource, const char *host,
		     char ret_name[NAME_SIZE], struct ferry_error *err)
{
	const char *hint = g_hostname_is_ip_address(host)
				   ? "add it to that node's attribute " CIB_ADDRESSES_ATTRIBUTE
				   : "set that node's attribute " CIB_HOSTNAME_ATTRIBUTE " to it";

	if (cib_node_name(nodes, host, ret_name))
		return 0;
	return error_set(err, OCF_ERR_CONFIGURED, ENOENT,
			 "DRBD resource %s: host %s matches no cluster node; %s", resource, host,
			 hint);
}
