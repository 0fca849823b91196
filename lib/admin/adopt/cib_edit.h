/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The change to the CIB that turns a VirtualDomain resource into an ocf:ferry:vm. The resources are
 * edited in place, so that their IDs, meta-attributes, utilization and constraints stay. They also
 * get a set of meta-attributes of their own, which keeps them in maintenance until it is deleted.
 */
#pragma once

#include "lib/admin/cib/inventory.h"
#include "lib/admin/cib/layout.h"

/*
 * Edit the <configuration> that GUEST belongs to; GUEST is invalid afterwards. LAYOUT is
 * LAYOUT_SHARED to change only the guest, or LAYOUT_SINGLE_PRIMARY to convert its disk too. Adds a
 * line for each change to CHANGES, which owns them.
 */
void adoption_edit(xmlNode *configuration, const struct managed_guest *guest, struct layout *layout,
		   GPtrArray *changes);
