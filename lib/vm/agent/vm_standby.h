/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A standby of the guest's node that comes before the other replica can be promoted.
 *
 * After a node has returned, its replica stays banned during the resync, and until ferry-fence has
 * removed the constraint. If the guest's node leaves in that time, as in a hasty rolling upgrade,
 * Pacemaker stops the guest instead of migrating it. That stop should keep the guest's memory.
 *
 * A node that shuts down does not wait until a checkpoint has been fetched from it. So stop_mode
 * applies there, and the guest can boot on the other node from a clean disk.
 */
#pragma once

#include <libxml/tree.h>

#include "lib/vm/resource/vm.h"

/*
 * Whether a stop takes the place of a migration, according to CIB, the <cib> element: the guest
 * has a gate and allow-migrate, this node is in standby, and the disk runs on a node that is not.
 * The ban is not looked for, because it may have been removed since the stop was scheduled.
 */
bool vm_standby_is_early_in(const xmlNode *cib, const struct vm_opts *opts);

/* The same according to the live CIB. Logs a warning and returns false if that cannot be read. */
bool vm_standby_is_early(const struct vm_opts *opts, struct ferry_deadline deadline);
