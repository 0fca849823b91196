/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
/* The changes that Ferry makes to a domain's XML (declared in domxml.h): only in its <metadata>. */
#include <errno.h>
#include <string.h>

#include "lib/domain/domxml.h"
#include "lib/domain/frozen.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"

static void drop(xmlNode *domain, const char *uri)
{
	for (xmlNode *md = xml_child(domain, "metadata"); md; md = xml_next(md, "metadata")) {
		for (xmlNode *n = md->children, *next; n; n = next) {
			next = n->next;
			if (n->type != XML_ELEMENT_NODE || !n->ns ||
			    strcmp((const char *)n->ns->href, uri) != 0)
				continue;
			xmlUnlinkNode(n);
			xmlFreeNode(n);
		}
	}
}

/* Takes ownership of NODE. The element itself declares its namespace, as libvirt requires in
 * metadata. */
static bool put(xmlNode *domain, xmlNode *node, const char *key, const char *uri)
{
	xmlNode *metadata = xml_child(domain, "metadata");
	xmlNs *ns;

	if (node && !metadata)
		metadata = xmlNewChild(domain, NULL, (const xmlChar *)"metadata", NULL);
	if (!node || !metadata) {
		xmlFreeNode(node);
		return false;
	}
	xmlAddChild(metadata, node);
	ns = xmlNewNs(node, (const xmlChar *)uri, (const xmlChar *)key);
	if (ns)
		xmlSetNs(node, ns);
	return ns;
}

static int no_memory(struct ferry_error *err)
{
	return error_set(err, OCF_ERR_GENERIC, ENOMEM, "out of memory");
}

int domxml_with_run_meta(const char *xml, size_t len, const struct run_meta *meta, char **ret_xml,
			 struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	xmlNode *domain;
	int r = domxml_read_doc(xml, len, &doc, err);

	if (r < 0)
		return r;
	if (meta->state != RUN_META_NONE && !run_meta_valid(meta))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "a mark that contradicts itself is not written");
	domain = xmlDocGetRootElement(doc);
	drop(domain, RUN_META_URI);
	if (meta->state ==
	    RUN_META_RESERVED) /* it has no memory in which anything could be frozen */
		drop(domain, FROZEN_URI);
	if (meta->state != RUN_META_NONE &&
	    !put(domain, run_meta_to_node(meta), RUN_META_KEY, RUN_META_URI))
		return no_memory(err);
	return xml_print(doc, ret_xml, err);
}

int domxml_with_origin(const char *xml, size_t len, const struct origin *o, char **ret_xml,
		       struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	xmlNode *domain;
	int r = domxml_read_doc(xml, len, &doc, err);

	if (r < 0)
		return r;
	domain = xmlDocGetRootElement(doc);
	drop(domain, ORIGIN_URI);
	if (o->path[0] && !put(domain, origin_to_node(o), ORIGIN_KEY, ORIGIN_URI))
		return no_memory(err);
	return xml_print(doc, ret_xml, err);
}

int domxml_plain(const char *xml, size_t len, char **ret_xml, struct ferry_error *err)
{
	xml_autodoc xmlDoc *doc = NULL;
	int r = domxml_read_doc(xml, len, &doc, err);

	if (r < 0)
		return r;
	drop(xmlDocGetRootElement(doc), RUN_META_URI);
	drop(xmlDocGetRootElement(doc), ORIGIN_URI);
	drop(xmlDocGetRootElement(doc), FROZEN_URI);
	return xml_print(doc, ret_xml, err);
}
