/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The origin and the takeover request in a domain's <metadata>. No I/O, and no XPath: every monitor
 * runs this.
 */
#include "lib/vm/domain/metadata.h"

#include <errno.h>
#include <glib.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <xxhash.h>

#include "lib/util/xml.h"

#define ELEMENT_MAX 4096 /* bytes of XML */

int origin_of(const char *path, const void *content, size_t len, struct origin *ret_origin)
{
	struct origin origin = { 0 };

	if (strlen(path) >= sizeof origin.path)
		return -ENAMETOOLONG;
	strcpy(origin.path, path);
	snprintf(origin.hash, sizeof origin.hash, "%016" PRIx64,
		 (uint64_t)XXH3_64bits(content, len));
	*ret_origin = origin;
	return 0;
}

static bool parse_origin(const xmlNode *node, const char *name, const char *uuid,
			 struct origin *origin)
{
	return xml_attr(node, "path", origin->path, sizeof origin->path, NULL) == 0 &&
	       origin->path[0] == '/' &&
	       xml_attr(node, "hash", origin->hash, sizeof origin->hash, NULL) == 0 &&
	       strspn(origin->hash, "0123456789abcdef") == ORIGIN_HASH - 1 &&
	       xml_prop(node, "domain", origin->domain, sizeof origin->domain, NULL) == 0 &&
	       (!origin->domain[0] || strcmp(origin->domain, uuid) == 0 ||
		strcmp(origin->domain, name) == 0);
}

bool origin_from_xml(const char *xml, const char *name, const char *uuid, struct origin *ret_origin)
{
	xml_autodoc xmlDoc *doc = NULL;

	return xml_read_doc(xml, strlen(xml), ELEMENT_MAX, "the origin", &doc, NULL) == 0 &&
	       parse_origin(xmlDocGetRootElement(doc), name, uuid, ret_origin);
}

bool origin_is_outdated(const struct origin *origin, const char *path, const char *text)
{
	g_autofree char *recreated = g_strdup_printf(ORIGIN_RECREATED, path, origin->hash);
	struct origin file;

	if (strcmp(origin->path, path) != 0 || origin_of(path, text, strlen(text), &file) < 0)
		return false;
	return strcmp(file.hash, origin->hash) != 0 && !strstr(text, recreated);
}

void origin_from_domain(const xmlNode *domain, const char *name, const char *uuid,
			struct origin *ret_origin)
{
	const xmlNode *node = NULL;
	struct origin origin;

	memset(ret_origin, 0, sizeof *ret_origin);
	while ((node = xml_metadata_next(domain, node, ORIGIN_URI)))
		if (parse_origin(node, name, uuid, &origin))
			*ret_origin = origin;
}

xmlNode *origin_to_node(const struct origin *origin)
{
	xmlNode *node = xmlNewNode(NULL, (const xmlChar *)"file");

	if (node && xmlNewProp(node, (const xmlChar *)"path", (const xmlChar *)origin->path) &&
	    xmlNewProp(node, (const xmlChar *)"hash", (const xmlChar *)origin->hash) &&
	    xmlNewProp(node, (const xmlChar *)"domain", (const xmlChar *)origin->domain))
		return node;
	xmlFreeNode(node);
	return NULL;
}

char *origin_to_xml(const struct origin *origin)
{
	return xml_node_to_text(origin_to_node(origin));
}

static const char *gate_attribute(const struct takeover_request *request)
{
	return request->provisional ? "provisional" : "gate";
}

void takeover_request_from_domain(const xmlNode *domain, struct takeover_request *ret_request)
{
	const xmlNode *node = xml_metadata_next(domain, NULL, TAKEOVER_URI);
	struct takeover_request request;
	uint64_t timeout_s;

	memset(ret_request, 0, sizeof *ret_request);
	if (!node)
		return;
	request.provisional = xmlHasProp(node, (const xmlChar *)"provisional") != NULL;
	if (xml_attr(node, "node", request.node, sizeof request.node, NULL) < 0 ||
	    xml_attr(node, gate_attribute(&request), request.gate, sizeof request.gate, NULL) < 0 ||
	    xml_attr_u64(node, "timeout", TAKEOVER_TIMEOUT_MAX, &timeout_s, NULL) < 0 ||
	    !name_valid(request.node) || !name_valid(request.gate))
		return;
	request.timeout_s = (unsigned int)timeout_s;
	*ret_request = request;
}

xmlNode *takeover_request_to_node(const struct takeover_request *request)
{
	xmlNode *node = xmlNewNode(NULL, (const xmlChar *)"request");
	char timeout[16];

	snprintf(timeout, sizeof timeout, "%u", request->timeout_s);
	if (node && xmlNewProp(node, (const xmlChar *)"node", (const xmlChar *)request->node) &&
	    xmlNewProp(node, (const xmlChar *)gate_attribute(request),
		       (const xmlChar *)request->gate) &&
	    xmlNewProp(node, (const xmlChar *)"timeout", (const xmlChar *)timeout))
		return node;
	xmlFreeNode(node);
	return NULL;
}

static bool is_confirmation(const xmlNode *node, const char *migration)
{
	return node && migration[0] && strcmp((const char *)node->name, "confirmation") == 0 &&
	       xml_prop_is(node, "migration", migration);
}

bool confirmation_in_domain(const xmlNode *domain, const char *migration)
{
	return is_confirmation(xml_metadata_next(domain, NULL, TAKEOVER_URI), migration);
}

bool confirmation_in_xml(const char *xml, const char *migration)
{
	xml_autodoc xmlDoc *doc = NULL;

	return xml_read_doc(xml, strlen(xml), ELEMENT_MAX, "the confirmation", &doc, NULL) == 0 &&
	       is_confirmation(xmlDocGetRootElement(doc), migration);
}

char *confirmation_to_xml(const char *migration)
{
	return g_markup_printf_escaped("<confirmation migration='%s'/>", migration);
}
