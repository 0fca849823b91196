/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the source of a live migration does through the target's libvirt: query, resume or destroy
 * the instance there, or migrate it back. The checks before a migration are in check.c.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/migration/worker.h"
#include "lib/vm/resource/locate.h"
#include "lib/vm/resource/peer.h"
#include "lib/vm/storage/storage.h"

#define POLL_MS 500
#define RESUME_TIMEOUT_MS 10000
/* The target's libvirt destroys an incomplete domain within this time. */
#define TARGET_CLEANUP_MS 10000
/* corosync notices a dead node within this time. */
#define NODE_LOSS_MS 30000
/* For a reply from the target's libvirtd: enough to retransmit a lost packet a few times. */
#define QUERY_TIMEOUT_MS 30000

/* Destroy the instance on the target, if its run metadata still names the migration ID. */
static int destroy_instance(struct migration_worker *worker, const char *id,
			    struct ferry_error *err)
{
	ferry_cleanup(peer_close) struct peer peer;
	int r = peer_open(worker->vm.opts, worker->target, worker->vm.domain, &peer, err);

	if (r < 0 || peer.info.state == VIRT_OFF || strcmp(peer.info.meta.migration, id) != 0)
		return r;
	/* ID may be "", which also matches an instance that has been resumed meanwhile. */
	if (!run_meta_is_waiting(&peer.info.meta))
		return 0;
	r = peer_check_leftover(&worker->vm, worker->target, &peer.info, err);
	if (r < 0)
		return r;
	return virt_destroy(peer.dom, err);
}

/*
 * Check that the target's libvirt answers, and does not have the guest. A held or reserved instance
 * that an uncommitted migration has left there is destroyed, except in a dry run. Any other
 * instance is -EBUSY.
 */
static int check_target(struct migration_worker *worker, struct ferry_error *err)
{
	struct virt_info target_info;
	int r = peer_query(worker->vm.opts, worker->target, worker->vm.domain,
			   deadline_min(worker->vm.opts->deadline, QUERY_TIMEOUT_MS), &target_info,
			   NULL, err);

	if (r < 0 || target_info.state == VIRT_OFF)
		return r;
	if (target_info.state != VIRT_PAUSED_USER || !run_meta_is_waiting(&target_info.meta) ||
	    worker->relay)
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "cannot migrate: '%s' is already on %s, %s", worker->vm.domain,
				 worker->target, virt_state_name(target_info.state));
	r = peer_check_leftover(&worker->vm, worker->target, &target_info, err);
	if (r < 0 || worker->vm.opts->dry_run)
		return r;
	/* This node is Primary and runs the guest, so the leftover can never get a token. */
	trace_event("leftover-discarded", "%s on %s, migration %.8s", worker->vm.domain,
		    worker->target, target_info.meta.migration);
	return destroy_instance(worker, target_info.meta.migration, err);
}

/*
 * Check that the local guest is in a state to migrate. Returns -ESRCH if it is not active. Sets
 * WORKER->relay if it is held or reserved.
 */
static int check_guest(struct migration_worker *worker, struct ferry_error *err)
{
	const struct virt_info *info = &worker->vm.info;

	if (worker->vm.gate[0] && !worker->vm.opts->gate)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "'%s' runs behind a gate: set gate=%s", worker->vm.domain,
				 worker->vm.gate);
	switch (info->state) {
	case VIRT_OFF:
		return error_set(err, OCF_NOT_RUNNING, ESRCH, "'%s' is not running on this node",
				 worker->vm.domain);
	case VIRT_RUNNING:
		if (storage_has_handoff(worker->vm.opts) && info->meta.state != RUN_META_RUNNING)
			return error_set(err, OCF_ERR_GENERIC, EINVAL,
					 "%s: was resumed outside Ferry, according to its run "
					 "metadata; run: crm resource restart %s",
					 worker->vm.domain,
					 worker->vm.opts->instance ? worker->vm.opts->instance
								   : "RESOURCE");
		return 0;
	case VIRT_PAUSED_USER:
		if (!hypervisor_has(HYPERVISOR_HOLD))
			return error_set(err, OCF_ERR_GENERIC, EINVAL,
					 "%s: %s cannot migrate a paused guest; run: virsh resume "
					 "'%s'",
					 worker->vm.domain, hypervisor_get()->name,
					 worker->vm.domain);
		if (run_meta_is_waiting(&info->meta))
			worker->relay = true;
		return 0;
	default:
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "cannot migrate: '%s' is %s",
				 worker->vm.domain, virt_state_name(info->state));
	}
}

/*
 * Refuse a Xen guest with a disk that dom0 caches. libvirt makes such a check only for QEMU. See
 * doc/design/xen.md.
 */
static int check_uncached(const struct vm_ctx *vm, struct ferry_error *err)
{
	ferry_autofree struct domxml *def = NULL;
	const struct domxml_disk *disk;
	int r = virt_get_live_def(vm->dom, &def, err);

	if (r < 0)
		return r;
	disk = domxml_find_cached_disk(def);
	if (!disk)
		return 0;
	return error_set(err, OCF_ERR_GENERIC, EINVAL,
			 "%s: dom0 caches its disk %s, so a live migration would "
			 "lose writes; use a raw block device with the driver phy, "
			 "or set allow-migrate=false",
			 vm->domain, disk->target);
}

int migration_check(struct migration_worker *worker, struct ferry_error *err)
{
	const struct storage_driver *storage = storage_driver(worker->vm.opts);
	int r = check_guest(worker, err);

	if (r == 0 && !hypervisor_has(HYPERVISOR_HOLD))
		r = check_uncached(&worker->vm, err);
	if (r < 0)
		return r;
	if (!storage_node_allowed(worker->vm.opts, worker->target))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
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

bool migration_is_lost(const struct vm_opts *opts, const char *domain, const char *target)
{
	const struct ferry_deadline deadline = deadline_min(opts->deadline, TARGET_CLEANUP_MS);
	struct virt_info target_info;

	if (virt_find_instance(domain, NULL) != 0) /* an instance exists, or may exist */
		return false;
	do {
		bool replied =
			peer_query(opts, target, domain, deadline, &target_info, NULL, NULL) == 0;

		if (replied && target_info.state == VIRT_OFF) {
			log_error("%s: disappeared during the migration; the memory is lost, and "
				  "the guest will boot from its disk",
				  domain);
			trace_event("memory-lost", "%s", domain);
			return true;
		}
		if (replied && target_info.state != VIRT_PAUSED_MIGRATING)
			return false;
		deadline_sleep(deadline, POLL_MS);
	} while (!deadline_passed(deadline));
	return false;
}

bool migration_target_died(const struct migration_worker *worker)
{
	const struct ferry_deadline deadline =
		deadline_min(worker->vm.opts->deadline, NODE_LOSS_MS);
	struct virt_info target_info;

	while (peer_query(worker->vm.opts, worker->target, worker->vm.domain,
			  deadline_min(deadline, TARGET_CLEANUP_MS), &target_info, NULL,
			  NULL) < 0) {
		if (cluster_node_has_left(worker->target, deadline)) {
			log_error("%s: the target %s has left the cluster; the memory is lost, and "
				  "the guest will boot from its disk",
				  worker->vm.domain, worker->target);
			trace_event("memory-lost", "%s", worker->vm.domain);
			return true;
		}
		if (deadline_passed(deadline))
			return false;
		deadline_sleep(deadline, POLL_MS);
	}
	/* The target answers, but it may have been fenced and have rebooted already. */
	return target_info.state == VIRT_OFF &&
	       migration_is_lost(worker->vm.opts, worker->vm.domain, worker->target);
}

static int resume_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct migration_worker *worker = arg;
	ferry_cleanup(peer_close) struct peer peer;
	int r = peer_open(worker->vm.opts, worker->target, worker->vm.domain, &peer, err);

	(void)reply;
	if (r < 0 || !peer.dom)
		return r;
	return virt_finish_incoming(peer.dom, err);
}

void migration_resume_target(struct migration_worker *worker)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	if (bounded("resuming the guest", resume_in_child, worker, NULL, 0,
		    deadline_in(RESUME_TIMEOUT_MS), &err) < 0)
		log_warning("%s on %s: %s", worker->vm.domain, worker->target, err.text);
}

int migration_destroy_target(struct migration_worker *worker, const char *id,
			     struct ferry_error *err)
{
	struct virt_info target_info;
	int r = peer_query(worker->vm.opts, worker->target, worker->vm.domain,
			   deadline_min(worker->vm.opts->deadline, QUERY_TIMEOUT_MS), &target_info,
			   NULL, err);

	if (r == 0 && target_info.state != VIRT_OFF)
		r = destroy_instance(worker, id, err);
	if (r < 0)
		error_context(err,
			      "%s: cannot destroy the stale instance that the failed migration "
			      "left on %s",
			      worker->vm.domain, worker->target);
	return r;
}

int migration_send_back(struct migration_worker *worker, struct ferry_error *err)
{
	struct vm_ctx *vm = &worker->vm;
	ferry_cleanup(peer_close) struct peer peer;
	struct endpoint source;
	int r = peer_open(vm->opts, worker->target, vm->domain, &peer, err);

	if (r < 0)
		return r;
	r = vm_endpoint(vm->opts, vm->opts->node, &source, err);
	if (r < 0)
		return r;
	if (!peer.dom)
		return error_set(err, OCF_ERR_GENERIC, ENOENT, "'%s' is not on %s", vm->domain,
				 worker->target);
	r = vm_migrate_held(peer.dom, &source, vm->opts->deadline, err);
	if (r < 0)
		return r;

	r = vm_ctx_connect(vm, err);
	if (r < 0)
		return r;
	if (!vm->dom)
		return error_set(err, OCF_ERR_GENERIC, ENOENT, "'%s' has not returned", vm->domain);
	r = guest_resume(vm->conn, vm->dom, &vm->guest, NULL, err);
	if (r < 0)
		return r;
	return migration_advance(&worker->record, MIGRATION_EV_ROLLED_BACK, err);
}
