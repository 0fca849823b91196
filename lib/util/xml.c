/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parsing and querying XML with libxml2. */
/* Pure: no I/O, no clock. */
#include "lib/util/xml.h"

#include <errno.h>
#include <glib.h>
#include <libxml/parser.h>
#include <libxml/parserInternals.h>
#include <libxml/xpath.h>
#include <limits.h>
#include <string.h>

/* Entity expansion attacks need a DOCTYPE, and no document that we read has one. */
static void reject_dtd(void *arg, const xmlChar *name, const xmlChar *external,
		       const xmlChar *system)
{
	xmlStopParser(arg);
}

int xml_read_doc(const char *xml, size_t len, size_t max, const char *what, xmlDoc **ret_doc,
		 struct ferry_error *err)
{
	xmlParserCtxt *ctxt;
	xmlDoc *doc;
	int r = 0;

	if (len > max || len > INT_MAX)
		return error_fail(err, EFBIG, "%s: too large (%zu bytes, limit %zu)", what, len,
				  max);
	ctxt = xmlNewParserCtxt();
	if (!ctxt)
		return error_fail(err, ENOMEM, "out of memory");
	ctxt->sax->internalSubset = reject_dtd;
	doc = xmlCtxtReadMemory(ctxt, xml, (int)len, "memory.xml", NULL,
				XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING);
	if (ctxt->errNo == XML_ERR_USER_STOP || (doc && (doc->intSubset || doc->extSubset))) {
		r = error_fail(err, EINVAL, "%s: a document type declaration is not accepted",
			       what);
	} else if (!doc || !xmlDocGetRootElement(doc)) {
		const xmlError *parse_error = xmlCtxtGetLastError(ctxt);

		r = error_fail(err, EINVAL, "%s is not well-formed XML: line %d: %s", what,
			       parse_error ? parse_error->line : 0,
			       parse_error && parse_error->message ? parse_error->message
								   : "no root element");
	}
	xmlFreeParserCtxt(ctxt);
	if (r < 0)
		xmlFreeDoc(doc);
	else
		*ret_doc = doc;
	return r;
}

bool xml_is(const xmlNode *node, const char *name)
{
	return node->type == XML_ELEMENT_NODE && !node->ns &&
	       strcmp((const char *)node->name, name) == 0;
}

static xmlNode *first_named(xmlNode *node, const char *name)
{
	while (node && !xml_is(node, name))
		node = node->next;
	return node;
}

xmlNode *xml_child(const xmlNode *parent, const char *name)
{
	return parent ? first_named(parent->children, name) : NULL;
}

xmlNode *xml_need_child(xmlNode *parent, const char *name)
{
	xmlNode *child = xml_child(parent, name);

	return child ? child : xmlNewChild(parent, NULL, BAD_CAST name, NULL);
}

xmlNode *xml_next(const xmlNode *prev, const char *name)
{
	return prev ? first_named(prev->next, name) : NULL;
}

xmlNode *xml_metadata_next(const xmlNode *root, const xmlNode *prev, const char *uri)
{
	const xmlNode *metadata = prev ? prev->parent : xml_child(root, "metadata");

	for (; metadata; metadata = xml_next(metadata, "metadata"), prev = NULL)
		for (xmlNode *node = prev ? prev->next : metadata->children; node;
		     node = node->next)
			if (node->type == XML_ELEMENT_NODE && node->ns &&
			    strcmp((const char *)node->ns->href, uri) == 0)
				return node;
	return NULL;
}

xmlNode **xml_xpath_nodes(const xmlNode *node, const char *xpath)
{
	xmlXPathContext *ctxt;
	xmlXPathObject *result;
	xmlNode **nodes;
	int count;

	if (!node)
		return g_new0(xmlNode *, 1);

	ctxt = xmlXPathNewContext(node->doc);
	result = ctxt ? xmlXPathNodeEval((xmlNode *)node, (const xmlChar *)xpath, ctxt) : NULL;
	/* A bug, or out of memory. Reporting "no match" instead could defeat a safety check. */
	if (!result || result->type != XPATH_NODESET)
		g_error("cannot evaluate XPath expression %s", xpath);

	count = xmlXPathNodeSetGetLength(result->nodesetval);
	nodes = g_new0(xmlNode *, count + 1);
	for (int i = 0; i < count; i++)
		nodes[i] = result->nodesetval->nodeTab[i];
	xmlXPathFreeObject(result);
	xmlXPathFreeContext(ctxt);
	return nodes;
}

xmlNode *xml_xpath_node(const xmlNode *node, const char *xpath)
{
	g_autofree xmlNode **nodes = xml_xpath_nodes(node, xpath);

	return nodes[0];
}

char *xml_xpath_string(const xmlNode *node, const char *xpath)
{
	xmlChar *content = xmlNodeGetContent(xml_xpath_node(node, xpath));
	char *copy = g_strdup((const char *)content);

	xmlFree(content);
	return copy;
}

static xmlChar *strip(xmlChar *value)
{
	return value ? (xmlChar *)g_strstrip((char *)value) : NULL;
}

/* Frees VALUE, which may be NULL. NODE and NAME are for the error message. */
static int copy_value(xmlChar *value, const xmlNode *node, const char *name, char *buf, size_t size,
		      struct ferry_error *err)
{
	size_t len = g_strlcpy(buf, value ? (const char *)value : "", size);

	xmlFree(value);
	if (len < size)
		return 0;
	buf[0] = '\0';
	return error_fail(err, EINVAL, "<%s>: %s is longer than %zu bytes",
			  (const char *)node->name, name, size - 1);
}

int xml_attr(const xmlNode *node, const char *name, char *buf, size_t size, struct ferry_error *err)
{
	return copy_value(strip(xmlGetNoNsProp(node, BAD_CAST name)), node, name, buf, size, err);
}

int xml_text(const xmlNode *node, char *buf, size_t size, struct ferry_error *err)
{
	return copy_value(strip(xmlNodeGetContent(node)), node, "its text", buf, size, err);
}

int xml_prop(const xmlNode *node, const char *name, char *buf, size_t size, struct ferry_error *err)
{
	return copy_value(xmlGetProp(node, BAD_CAST name), node, name, buf, size, err);
}

int xml_string(const xmlNode *node, char *buf, size_t size, struct ferry_error *err)
{
	return copy_value(xmlNodeGetContent(node), node, "its text", buf, size, err);
}

int xml_attr_u64(const xmlNode *node, const char *name, uint64_t max, uint64_t *ret,
		 struct ferry_error *err)
{
	char text[32];
	int r;

	if (!node || !xmlHasProp(node, (const xmlChar *)name))
		return -ENOENT;
	r = xml_attr(node, name, text, sizeof text, err);
	if (r < 0)
		return r;
	if (!g_ascii_string_to_unsigned(text, 10, 0, max, ret, NULL))
		return error_fail(err, EINVAL, "<%s>: %s=\"%s\" is not a number in range",
				  (const char *)node->name, name, text);
	return 0;
}

int xml_print(xmlDoc *doc, char **ret_xml, struct ferry_error *err)
{
	xmlBuffer *buf = xmlBufferCreate();
	char *copy = NULL;

	if (buf && xmlNodeDump(buf, doc, xmlDocGetRootElement(doc), 0, 0) >= 0)
		copy = strdup((const char *)xmlBufferContent(buf));
	xmlBufferFree(buf);
	if (!copy)
		return error_fail(err, ENOMEM, "out of memory");
	*ret_xml = copy;
	return 0;
}

bool xml_prop_is(const xmlNode *node, const char *name, const char *value)
{
	xmlChar *text = xmlGetProp(node, BAD_CAST name);
	const bool equal = strcmp(text ? (const char *)text : "", value) == 0;

	xmlFree(text);
	return equal;
}

xmlDoc *xml_new_doc(xmlNode *root)
{
	xmlDoc *doc = xmlNewDoc(BAD_CAST "1.0");

	xmlDocSetRootElement(doc, root);
	return doc;
}

char *xml_node_to_text(xmlNode *node)
{
	xml_autodoc xmlDoc *doc = xml_new_doc(node);
	char *xml = NULL;

	return node && xml_print(doc, &xml, NULL) == 0 ? xml : NULL;
}

void xml_remove(xmlNode *node)
{
	xmlUnlinkNode(node);
	xmlFreeNode(node);
}

void xml_remove_all(const xmlNode *node, const char *xpath)
{
	xml_for_each_match (match, node, xpath)
		xml_remove(match);
}

void xml_set(xmlNode *node, const char *name, const char *value)
{
	xmlSetProp(node, BAD_CAST name, BAD_CAST value);
}

xmlNode *xml_add(xmlNode *parent, const char *element, ...)
{
	xmlNode *node = xmlNewChild(parent, NULL, BAD_CAST element, NULL);
	const char *name;
	va_list ap;

	va_start(ap, element);
	while ((name = va_arg(ap, const char *))) {
		const char *value = va_arg(ap, const char *);

		if (value)
			xml_set(node, name, value);
	}
	va_end(ap);
	return node;
}
