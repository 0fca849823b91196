/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The one way in which this room parses XML: from memory, no network, no DTD (a document type
 * declaration is refused as such, so there are no entities to expand), bounded length and depth.
 */
#pragma once

#include <libxml/tree.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/util/error.h"

/* The caller frees the document. WHAT names it in the error. -EINVAL, -EFBIG over MAX, -ENOMEM. */
int xml_read_doc(const char *xml, size_t len, size_t max, const char *what, xmlDoc **ret_doc,
		 struct ferry_error *err);

/* First child element NAME without a namespace (the next one after PREV if that is not NULL). */
xmlNode *xml_child(const xmlNode *parent, const char *name);
xmlNode *xml_next(const xmlNode *prev, const char *name);
bool xml_is(const xmlNode *node, const char *name);

/*
 * The elements or attributes that XPATH selects, relative to NODE, in document order. Returns a
 * NULL-terminated array, which is empty if NODE is NULL. The caller frees the array only.
 * Aborts if XPATH is invalid, so never put unvalidated input into it.
 */
xmlNode **xml_xpath_nodes(const xmlNode *node, const char *xpath);

/* The first match, or NULL. xml_text() and xml_string() copy its value, also an attribute's. */
xmlNode *xml_xpath_node(const xmlNode *node, const char *xpath);

/* The value of the first match, which the caller frees, or NULL if there is no match. */
char *xml_xpath_string(const xmlNode *node, const char *xpath);

/* Attribute NAME of NODE, or the text inside NODE, copied into BUF with white space at its ends
 * cut off; "" if NODE is NULL or has none. -EINVAL if it does not fit. */
int xml_attr(const xmlNode *node, const char *name, char *buf, size_t size,
	     struct ferry_error *err);
int xml_text(const xmlNode *node, char *buf, size_t size, struct ferry_error *err);
/* The same two as libvirt reads a domain's XML: white space is kept, and an attribute is found in
 * any namespace. */
int xml_prop(const xmlNode *node, const char *name, char *buf, size_t size,
	     struct ferry_error *err);
int xml_string(const xmlNode *node, char *buf, size_t size, struct ferry_error *err);
/* A decimal attribute of 0..MAX: 0, -ENOENT if there is none (ERR untouched), -EINVAL. */
int xml_attr_u64(const xmlNode *node, const char *name, uint64_t max, uint64_t *ret,
		 struct ferry_error *err);

/* The root element as text, not the document: no XML declaration, whose encoding libvirt would have
 * to know. Caller frees; -ENOMEM. */
int xml_print(xmlDoc *doc, char **ret_xml, struct ferry_error *err);

static inline void xml_cleanup_doc(xmlDoc **doc)
{
	xmlFreeDoc(*doc);
}
#define xml_autodoc __attribute__((cleanup(xml_cleanup_doc)))
