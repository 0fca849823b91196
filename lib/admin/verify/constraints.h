/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether the guests still have the orders and colocations that lib/admin/cib/layout.c writes. */
#pragma once

#include <libxml/tree.h>

#include "lib/admin/verify/finding.h"

/*
 * Append to FINDINGS for GUESTS, the inventory_list() of CONFIGURATION. Constraints are compared by
 * their effect, whatever their IDs. Like the inventory, this does not read resource sets.
 */
void constraints_judge(const xmlNode *configuration, const GPtrArray *guests, GPtrArray *findings);
