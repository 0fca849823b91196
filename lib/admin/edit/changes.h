/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The difference between two versions of a domain's XML. Source: libvirt's formatdomain. */
#pragma once

#include <glib.h>
#include <libxml/tree.h>

#include "lib/vm/virt/hotplug.h"

struct xml_change {
	char *label; /* such as "memory", or "disk sdb" */
	bool is_live; /* libvirt may be able to apply it, as KIND with VALUE */
	enum virt_change kind;
	char *value;
	char *element; /* the name of the element that differs */
};

/*
 * Compare two <domain> elements, regardless of layout, comments and the order of attributes.
 * Returns an array of struct xml_change, with removals first, which the caller frees.
 */
GPtrArray *changes_find(const xmlNode *old, const xmlNode *new);

/*
 * Check that NEW is the same guest as OLD, and has the same gates of RESOURCE, which may be "".
 * Returns 0 or -EINVAL.
 */
int changes_check(const struct domxml *old, const struct domxml *new, const char *resource,
		  struct ferry_error *err);
