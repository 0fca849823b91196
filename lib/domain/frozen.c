/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/domain/frozen.h"

#include <string.h>

#include "lib/util/xml.h"

bool frozen_in_domain(const xmlNode *domain)
{
	for (const xmlNode *md = xml_child(domain, "metadata"); md; md = xml_next(md, "metadata"))
		for (const xmlNode *n = md->children; n; n = n->next)
			if (n->type == XML_ELEMENT_NODE && n->ns &&
			    strcmp((const char *)n->ns->href, FROZEN_URI) == 0)
				return true;
	return false;
}
