/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What must change in the CIB to add or to remove a guest. CIB is its <configuration>. Conflicts
 * are reported as OCF_ERR_CONFIGURED, with the element that is in the way.
 */
#pragma once

#include <glib.h>
#include <libxml/tree.h>

#include "lib/util/error.h"

/*
 * Delete from WANTED, a result of layout_build(), all that CIB has already. Returns -EEXIST if an
 * ID is used for something else, if a parameter differs, or if another resource manages the same
 * DRBD resource.
 */
int resources_plan_add(const xmlNode *cib, xmlNode *wanted, struct ferry_error *err);

/* The IDs are owned by the CIB's document, and contain no apostrophe. */
struct removal {
	const char *vm;
	GPtrArray *resources; /* the guest, then the others: the order in which they stop */
	GPtrArray *constraints; /* all that name one of RESOURCES, also the administrator's */
	const xmlNode *primitive; /* VM itself, or the primitive in that clone */
};

/*
 * Find the resources and constraints of the guest ID. Returns -ENOENT if ID is not an ocf:ferry:vm,
 * container or colo, and -EBUSY if a part of the guest cannot be deleted without changing other
 * resources. The caller clears *RET_REMOVAL, also after an error.
 */
int resources_plan_remove(const xmlNode *cib, const char *id, struct removal *ret_removal,
			  struct ferry_error *err);

void removal_clear(struct removal *removal);
