/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A standby or shutdown of the guest's node that comes before another replica can be promoted.
 *
 * After a node has returned, its replica cannot be promoted during the resync, and until
 * ferry-fence has removed its ban. If the guest's node leaves in that time, as in a hasty rolling
 * upgrade, Pacemaker stops the guest instead of migrating it. That stop waits for the replica, and
 * then migrates the guest itself. The guest stays held on the target until Pacemaker has promoted
 * the disk there, as with handoff=ordered.
 *
 * A guest without a gate meets such a stop if it must move on while its last migration is dangling
 * (lib/cluster/history.h). Unless its stop_mode keeps the memory anyway, that stop migrates the
 * guest too, as soon as the stop on the earlier source has ended or can no longer begin.
 *
 * A checkpoint would be worse. The guest would be gone before the target had shown that it can run
 * it, and a node that shuts down does not wait until a checkpoint has been fetched.
 */
#pragma once

#include <libxml/tree.h>

#include "lib/vm/resource/vm.h"

/* Whether CIB, the <cib> element, says that Pacemaker on the node NAME is shutting down. */
bool vm_standby_is_shutdown(const xmlNode *cib, const char *name);

/* True only if the CIB answers, and says that Pacemaker on this node is shutting down. */
bool vm_node_is_shutting_down(const struct vm_opts *opts);

enum standby_target {
	STANDBY_NO_TARGET,
	STANDBY_TARGET_BEHIND, /* its replica is behind or banned, or its stop is still due */
	STANDBY_TARGET_READY,
};

/*
 * Whether NODE, which must not be leaving, could take the guest according to CIB, the <cib>
 * element. The guest must have allow-migrate, and be no guest node. With a gate, its node must be
 * in standby or shut down, and the disk must run on NODE. Other constraints are not considered.
 */
enum standby_target vm_standby_get_target(const xmlNode *cib, const struct vm_opts *opts,
					  const char *node);

enum standby_result {
	STANDBY_NOT_TRIED, /* the CIB shows no target */
	STANDBY_TRIED, /* the guest may have left */
	STANDBY_ENDED, /* during the wait, so that nobody wants the stop any more */
};

/*
 * For the stop of the running DOMAIN. If CIB shows a target, try to migrate the guest to the node
 * on which the scheduler would start it, for at most half of the action's time. Failures are
 * logged. After STANDBY_TRIED, the rest of the stop must recover the migration, stop the guest if
 * it is still here, and call vm_standby_announce().
 */
enum standby_result vm_standby_migrate(const struct vm_opts *opts, const char *domain, xmlDoc *cib);

/*
 * If the migration's record says that DOMAIN has left, have Pacemaker probe it on the target. It
 * would otherwise know nothing of that domain unless it got to start the guest there.
 */
void vm_standby_announce(const struct vm_opts *opts, const char *domain);
