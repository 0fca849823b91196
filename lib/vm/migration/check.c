/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The first step of a live migration: check the guest, its storage and the target node. Both
 * migrate_to and the dry run behind "ferry check" call migration_check().
 *
 * The storage driver's check_migration checks the target's replica. Whether the target has the CPU,
 * memory and devices for the guest is checked by the ferry command, in lib/admin/preflight.
 */
#include <errno.h>

#include "lib/util/cleanup.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/migration/worker.h"
#include "lib/vm/resource/peer.h"
#include "lib/vm/storage/storage.h"

/*
 * Check that the target's libvirt answers, and does not have the guest. A held or reserved instance
 * that an uncommitted migration has left there is destroyed, except in a dry run. Any other
 * instance is -EBUSY.
 */
static int check_target(struct migration_worker *worker, struct ferry_error *err)
{
	struct virt_info target_info;
	int r = peer_query(worker->vm.opts, worker->target, worker->vm.domain,
			   deadline_min(worker->vm.opts->deadline, TARGET_QUERY_MS), &target_info,
			   NULL, err);

	if (r < 0 || target_info.state == VIRT_OFF)
		return r;
	if (target_info.state != VIRT_PAUSED_USER || !run_meta_is_waiting(&target_info.meta) ||
	    worker->relay)
		return error_fail(err, EBUSY, "cannot migrate: '%s' is already on %s, %s",
				  worker->vm.domain, worker->target,
				  virt_state_name(target_info.state));
	r = peer_check_leftover(&worker->vm, worker->target, &target_info, err);
	if (r < 0 || worker->vm.opts->dry_run)
		return r;
	/* This node is Primary and runs the guest, so the leftover can never get a token. */
	trace_event("leftover-discarded", "%s on %s, migration %.8s", worker->vm.domain,
		    worker->target, target_info.meta.migration);
	return migration_destroy_leftover(worker, target_info.meta.migration, err);
}

/*
 * Check that the local guest is in a state to migrate. Returns -ESRCH if it is not active. Sets
 * WORKER->relay if it is held or reserved.
 */
static int check_guest(struct migration_worker *worker, struct ferry_error *err)
{
	const struct virt_info *info = &worker->vm.info;

	if (worker->vm.gate[0] && !worker->vm.opts->gate)
		return error_fail(err, EINVAL, "'%s' runs behind a gate: set gate=%s",
				  worker->vm.domain, worker->vm.gate);
	switch (info->state) {
	case VIRT_OFF:
		return error_set(err, OCF_NOT_RUNNING, ESRCH, "'%s' is not running on this node",
				 worker->vm.domain);
	case VIRT_RUNNING:
		if (storage_has_handoff(worker->vm.opts) && info->meta.state != RUN_META_RUNNING)
			return error_fail(err, EINVAL,
					  for_shell(
						  "%s: was resumed outside Ferry, according to its "
						  "run metadata; run: crm resource restart %s"),
					  worker->vm.domain,
					  worker->vm.opts->instance ? worker->vm.opts->instance
								    : "RESOURCE");
		return 0;
	case VIRT_PAUSED_USER:
		if (!hypervisor_has(HYPERVISOR_HOLD))
			return error_fail(err, EINVAL,
					  "%s: %s cannot migrate a paused guest; run: virsh resume "
					  "'%s'",
					  worker->vm.domain, hypervisor_get()->name,
					  worker->vm.domain);
		if (run_meta_is_waiting(&info->meta))
			worker->relay = true;
		return 0;
	default:
		return error_fail(err, EINVAL, "cannot migrate: '%s' is %s", worker->vm.domain,
				  virt_state_name(info->state));
	}
}

int migration_check(struct migration_worker *worker, struct ferry_error *err)
{
	const struct storage_driver *storage = storage_driver(worker->vm.opts);
	int r = check_guest(worker, err);

	if (r == 0)
		r = virt_check_migration(worker->vm.dom, err);
	if (r < 0)
		return r;
	if (!storage_node_allowed(worker->vm.opts, worker->target))
		return error_fail(err, EINVAL,
				  "peers='%s' does not name %s: cannot migrate '%s' there",
				  worker->vm.opts->peers, worker->target, worker->vm.domain);
	r = vm_endpoint(worker->vm.opts, worker->target, &worker->endpoint, err);
	if (r < 0)
		return r;
	r = storage->check_migration(&worker->vm, worker->target, worker->relay, &worker->watch,
				     err);
	if (r < 0)
		return r;
	r = check_target(worker, err);
	if (r < 0 || worker->vm.opts->dry_run)
		return r;
	trace_event("checked", "%s to %s%s", worker->vm.domain, worker->target,
		    worker->relay ? " (held)" : "");
	return 0;
}
