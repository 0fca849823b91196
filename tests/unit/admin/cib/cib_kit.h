/* SPDX-License-Identifier: GPL-2.0-or-later */
/* CIBs with the guest vm1, as ferry configure writes them. Include after cmocka.h. */
#pragma once

#include <string.h>

#include "lib/admin/cib/layout.h"
#include "lib/util/xml.h"

#define STRINGS(...) ((char *const[]){ __VA_ARGS__, NULL })

static inline struct layout make_layout(enum layout_storage storage)
{
	static char *const params[] = { "domain=vm1", NULL }, *const none[] = { NULL };

	return (struct layout){
		.storage = storage,
		.id = "vm1",
		.domain = "vm1",
		.drbd_resource = "r0",
		.params = params,
		.banned_nodes = none,
	};
}

static inline xmlDoc *parse_xml(const char *xml)
{
	xmlDoc *doc = NULL;

	assert_int_equal(xml_read_doc(xml, strlen(xml), strlen(xml), "test", &doc, NULL), 0);
	return doc;
}

static inline xmlNode *select_node(xmlDoc *doc, const char *xpath)
{
	xmlNode *node = xml_xpath_node(xmlDocGetRootElement(doc), xpath);

	assert_non_null(node);
	return node;
}

/* Append the element XML to the first match of XPATH. */
static inline void add_xml(xmlDoc *doc, const char *xpath, const char *xml)
{
	xml_autodoc xmlDoc *part = parse_xml(xml);

	xmlAddChild(select_node(doc, xpath), xmlDocCopyNode(xmlDocGetRootElement(part), doc, 1));
}

static inline void set_attribute(xmlDoc *doc, const char *xpath, const char *name,
				 const char *value)
{
	xmlSetProp(select_node(doc, xpath), BAD_CAST name, BAD_CAST value);
}

static inline xmlDoc *make_cib(enum layout_storage storage)
{
	const struct layout layout = make_layout(storage);
	xml_autodoc xmlDoc *part = layout_build(&layout);
	xmlDoc *cib = parse_xml("<cib><status/></cib>");

	xmlAddChild(xmlDocGetRootElement(cib), xmlDocCopyNode(xmlDocGetRootElement(part), cib, 1));
	return cib;
}

/* The caller frees the result. */
static inline char *join(const GPtrArray *strings)
{
	GString *text = g_string_new(NULL);

	for (unsigned int i = 0; i < strings->len; i++)
		g_string_append_printf(text, "%s%s", i ? " " : "", (const char *)strings->pdata[i]);
	return g_string_free(text, FALSE);
}

static inline void assert_contains(const char *text, const char *part)
{
	if (!strstr(text, part))
		fail_msg("'%s' is not in '%s'", part, text);
}
