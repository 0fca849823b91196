/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/cluster/cib_nodes.h"

#include <string.h>
#include <strings.h>

#include "lib/util/xml.h"

const char *cib_attr(const xmlNode *node, const char *name)
{
	const xmlAttr *a = node ? xmlHasProp(node, BAD_CAST name) : NULL;

	return a && a->children && a->children->content ? (const char *)a->children->content : "";
}

const xmlNode *cib_child(const xmlNode *parent, const char *element, const char *name,
			 const char *value)
{
	for (const xmlNode *n = xml_child(parent, element); n; n = xml_next(n, element))
		if (strcmp(cib_attr(n, name), value) == 0)
			return n;
	return NULL;
}

const char *cib_nvpair(const xmlNode *parent, const char *set, const char *name)
{
	for (const xmlNode *s = xml_child(parent, set); s; s = xml_next(s, set)) {
		const xmlNode *pair = cib_child(s, "nvpair", "name", name);

		if (pair)
			return cib_attr(pair, "value");
	}
	return "";
}

enum match { NO_MATCH, BY_SHORT_NAME, BY_NAME, BY_ATTRIBUTE };

static enum match match_host(const xmlNode *node, const char *host)
{
	const char *name = cib_attr(node, "uname");
	size_t len = strcspn(host, ".");

	if (strcasecmp(cib_nvpair(node, "instance_attributes", CIB_HOSTNAME_ATTRIBUTE), host) == 0)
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
	for (const xmlNode *n = xml_child(nodes, "node"); n; n = xml_next(n, "node")) {
		enum match m = match_host(n, host);

		if (m < best)
			continue;
		found = m > best ? n : NULL;
		best = m;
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
