/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parsing and querying XML. Documents are parsed from memory, with limited size and depth, without
 * network access, and are rejected if they have a DTD.
 */
#pragma once

#include <glib.h>
#include <libxml/tree.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/util/error.h"

/*
 * Parse a document, which the caller frees. WHAT names it in messages. Returns 0, -EINVAL, -ENOMEM,
 * or -EFBIG if LEN exceeds MAX.
 */
int xml_read_doc(const char *xml, size_t len, size_t max, const char *what, xmlDoc **ret_doc,
		 struct ferry_error *err);

/* The first child element NAME without a namespace, or NULL. Accepts NULL. */
xmlNode *xml_child(const xmlNode *parent, const char *name);

/* Likewise, adding an empty element if there is none. */
xmlNode *xml_need_child(xmlNode *parent, const char *name);

/* Add an ELEMENT with the given pairs of attribute and value. A NULL value is left out. */
xmlNode *xml_add(xmlNode *parent, const char *element, ...) __attribute__((sentinel));

/* A new document, which takes ownership of ROOT. The caller frees it. */
xmlDoc *xml_new_doc(xmlNode *root);

/* Format NODE, which belongs to no document, and free it. NULL if it is NULL, or on error. */
char *xml_node_to_text(xmlNode *node);

/* Delete NODE from its document. Accepts NULL. */
void xml_remove(xmlNode *node);

/* Set the attribute NAME of NODE. */
void xml_set(xmlNode *node, const char *name, const char *value);

/* The next sibling element NAME without a namespace, or NULL. */
xmlNode *xml_next(const xmlNode *prev, const char *name);

/* CHILD is each child element NAME of PARENT. The loop's body must not remove it. */
#define xml_for_each_child(child, parent, name) \
	for (xmlNode *child = xml_child(parent, name); child; child = xml_next(child, name))

/* Whether NODE is the element NAME, without a namespace. */
bool xml_is(const xmlNode *node, const char *name);

/*
 * The element in namespace URI that follows PREV (NULL: the first) among the children of all of
 * ROOT's <metadata> elements, or NULL. That is where libvirt keeps an application's data.
 */
xmlNode *xml_metadata_next(const xmlNode *root, const xmlNode *prev, const char *uri);

/*
 * The elements or attributes that XPATH selects, relative to NODE, in document order. Returns a
 * NULL-terminated array, which is empty if NODE is NULL. The caller frees the array only.
 * Aborts if XPATH is invalid, so never put unvalidated input into it.
 */
xmlNode **xml_xpath_nodes(const xmlNode *node, const char *xpath);

/*
 * MATCH is each of xml_xpath_nodes(), which is called once, so the loop's body may change the
 * document. The array is freed however the loop is left.
 */
#define xml_for_each_match(match, node, xpath) \
	for (xmlNode **match##_all g_autofree = xml_xpath_nodes(node, xpath), \
				   **match##_at = match##_all, *match; \
	     (match = *match##_at); match##_at++)

/* Delete the elements that XPATH selects, none of which may contain another. */
void xml_remove_all(const xmlNode *node, const char *xpath);

/* The first match, or NULL. xml_text() and xml_string() copy its value, also an attribute's. */
xmlNode *xml_xpath_node(const xmlNode *node, const char *xpath);

/* The value of the first match, which the caller frees, or NULL if there is no match. */
char *xml_xpath_string(const xmlNode *node, const char *xpath);

/*
 * Copy an attribute or NODE's text into BUF, without surrounding white space. Gives "" if NODE is
 * NULL or the value is missing, and -EINVAL if it does not fit.
 */
int xml_attr(const xmlNode *node, const char *name, char *buf, size_t size,
	     struct ferry_error *err);
int xml_text(const xmlNode *node, char *buf, size_t size, struct ferry_error *err);

/*
 * Likewise, with libvirt's semantics: white space is kept, and attributes match in any namespace.
 */
int xml_prop(const xmlNode *node, const char *name, char *buf, size_t size,
	     struct ferry_error *err);
int xml_string(const xmlNode *node, char *buf, size_t size, struct ferry_error *err);

/* Read a decimal attribute up to MAX. Returns 0, -EINVAL, or -ENOENT with ERR untouched. */
int xml_attr_u64(const xmlNode *node, const char *name, uint64_t max, uint64_t *ret,
		 struct ferry_error *err);

/*
 * Format the root element, without an XML declaration, whose encoding libvirt would have to
 * support. The caller frees *RET_XML. Returns 0 or -ENOMEM.
 */
int xml_print(xmlDoc *doc, char **ret_xml, struct ferry_error *err);

static inline void xml_cleanup_doc(xmlDoc **doc)
{
	xmlFreeDoc(*doc);
}
#define xml_autodoc __attribute__((cleanup(xml_cleanup_doc)))

/* Whether xml_prop() finds NAME with VALUE, which has fewer than 32 bytes. */
bool xml_prop_is(const xmlNode *node, const char *name, const char *value);
