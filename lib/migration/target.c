/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vm migrate_to: what is checked first, and what is done on the target. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "lib/migration/recover.h"
#include "lib/migration/worker.h"
#include "lib/storage/storage.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/vm/locate.h"
#include "lib/vm/peer.h"

#define NONE_MS 10000 /* the target's libvirt ends an incomplete copy within this time */
#define NONE_POLL_MS 500
#define DEATH_MS 30000 /* corosync notices a dead node within this time */
#define REACH_MS \
	30000 /* for the target's libvirtd to answer: enough to resend a lost packet a few times \
	       */

/* End the copy on the target, if its mark still names move ID. */
static int end_copy(struct migration_worker *worker, const char *id, struct ferry_error *err)
{
	ferry_cleanup(peer_close) struct peer p;
	int r = peer_open(worker->vm.opts, worker->target, worker->vm.domain, &p, err);

	if (r == 0 && p.info.state != VIRT_OFF && strcmp(p.info.meta.migration, id) == 0)
		r = virt_destroy(p.dom, err);
	return r;
}

/* A copy that an earlier, uncertified move has left on the target would prevent the new move. */
static int check_target(struct migration_worker *worker, struct ferry_error *err)
{
	struct virt_info there;
	int r = peer_query(worker->vm.opts, worker->target, worker->vm.domain,
			   deadline_min(worker->vm.opts->deadline, REACH_MS), &there, NULL, err);

	if (r < 0 || there.state == VIRT_OFF)
		return r;
	if (there.state != VIRT_PAUSED_USER ||
	    (there.meta.state != RUN_META_HELD && there.meta.state != RUN_META_RESERVED) ||
	    worker->relay)
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "'%s' is already on %s, %s: it is not moved there",
				 worker->vm.domain, worker->target, virt_state_name(there.state));
	/* This node is Primary, runs the guest and owns the stamp: that copy can never be
	 * certified. */
	trace_event("leftover-discarded", "%s on %s, move %.8s", worker->vm.domain, worker->target,
		    there.meta.migration);
	return end_copy(worker, there.meta.migration, err);
}

static int check_guest(struct migration_worker *worker, struct ferry_error *err)
{
	const struct virt_info *i = &worker->vm.info;

	if (worker->vm.gate[0] && !worker->vm.opts->gate)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "'%s' runs behind a gate: set gate=%s", worker->vm.domain,
				 worker->vm.gate);
	switch (i->state) {
	case VIRT_OFF:
		return error_set(err, OCF_NOT_RUNNING, ESRCH, "'%s' does not run on this node",
				 worker->vm.domain);
	case VIRT_RUNNING:
		if (storage_driver(worker->vm.opts)->handoff && i->meta.state != RUN_META_RUNNING)
			return error_set(err, OCF_ERR_GENERIC, EINVAL,
					 "'%s' runs here without Ferry's mark: it was let run "
					 "outside Ferry; restart it with crm resource restart",
					 worker->vm.domain);
		return 0;
	case VIRT_PAUSED_USER:
		if (i->meta.state == RUN_META_HELD || i->meta.state == RUN_META_RESERVED) {
			worker->relay = true;
			return 0;
		}
		return 0;
	default:
		return error_set(err, OCF_ERR_GENERIC, EINVAL, "'%s' cannot be moved: it is %s",
				 worker->vm.domain, virt_state_name(i->state));
	}
}

int migration_check(struct migration_worker *worker, struct ferry_error *err)
{
	const struct storage_driver *storage = storage_driver(worker->vm.opts);
	int r = check_guest(worker, err);

	if (r == 0 && !storage_node_allowed(worker->vm.opts, worker->target))
		r = error_set(err, OCF_ERR_GENERIC, EINVAL,
			      "peers='%s' does not name %s: '%s' is not moved there",
			      worker->vm.opts->peers, worker->target, worker->vm.domain);
	if (r == 0)
		r = vm_endpoint(worker->vm.opts, worker->target, &worker->endpoint, err);
	if (r < 0)
		return r;
	r = storage->check_migration(&worker->vm, worker->target, worker->relay, &worker->watch,
				     err);
	if (r == 0)
		r = check_target(worker, err);
	if (r == 0)
		trace_event("checked", "%s to %s%s", worker->vm.domain, worker->target,
			    worker->relay ? " (held)" : "");
	return r;
}

bool migration_is_lost(const struct vm_opts *opts, const char *domain, const char *target)
{
	const struct ferry_deadline deadline = deadline_min(opts->deadline, NONE_MS);
	struct virt_info there;

	if (virt_find_process(domain, NULL) != 0) /* it is here, or that cannot be told */
		return false;
	do {
		bool told = peer_query(opts, target, domain, deadline, &there, NULL, NULL) == 0;

		if (told && there.state == VIRT_OFF) {
			log_error("%s: its QEMU has ended before it had moved, and its memory is "
				  "on neither node: it boots from its disk",
				  domain);
			trace_event("memory-lost", "%s", domain);
			return true;
		}
		if (told && there.state != VIRT_PAUSED_MIGRATING)
			return false;
		deadline_sleep(deadline, NONE_POLL_MS);
	} while (!deadline_passed(deadline));
	return false;
}

bool migration_target_died(const struct migration_worker *worker)
{
	const struct ferry_deadline deadline = deadline_min(worker->vm.opts->deadline, DEATH_MS);
	struct cluster_membership view;
	struct virt_info there;

	while (peer_query(worker->vm.opts, worker->target, worker->vm.domain,
			  deadline_min(deadline, NONE_MS), &there, NULL, NULL) < 0) {
		if (cluster_get_membership(deadline, &view, NULL) == 0 &&
		    !cluster_has_node(&view, worker->target)) {
			log_error("%s: %s has left the cluster with its memory: it boots from its "
				  "disk",
				  worker->vm.domain, worker->target);
			trace_event("memory-lost", "%s", worker->vm.domain);
			return true;
		}
		if (deadline_passed(deadline))
			return false;
		deadline_sleep(deadline, NONE_POLL_MS);
	}
	return false;
}

int migration_destroy_target(struct migration_worker *worker, const char *id,
			     struct ferry_error *err)
{
	struct virt_info there;
	int r = peer_query(worker->vm.opts, worker->target, worker->vm.domain,
			   deadline_min(worker->vm.opts->deadline, REACH_MS), &there, NULL, err);

	if (r == 0 && there.state != VIRT_OFF)
		r = end_copy(worker, id, err);
	if (r < 0)
		error_context(err,
			      "the copy of '%s' that the failed move left on %s (it can never run) "
			      "could not be removed",
			      worker->vm.domain, worker->target);
	return r;
}

int migration_roll_back(struct migration_worker *worker, struct ferry_error *err)
{
	ferry_cleanup(peer_close) struct peer p;
	struct endpoint here;
	int r = peer_open(worker->vm.opts, worker->target, worker->vm.domain, &p, err);

	if (r == 0)
		r = vm_endpoint(worker->vm.opts, worker->vm.opts->node, &here, err);
	if (r == 0 && !p.dom)
		r = error_set(err, OCF_ERR_GENERIC, ENOENT, "'%s' is not on %s", worker->vm.domain,
			      worker->target);
	if (r == 0)
		r = vm_migrate_held(p.dom, &here, worker->vm.opts->deadline, err);
	if (r == 0)
		r = vm_ctx_connect(&worker->vm, err);
	if (r == 0 && !worker->vm.dom)
		r = error_set(err, OCF_ERR_GENERIC, ENOENT, "'%s' has not come back",
			      worker->vm.domain);
	if (r == 0)
		r = guest_resume(worker->vm.conn, worker->vm.dom, &worker->vm.guest, NULL, err);
	if (r == 0)
		r = migration_advance(&worker->rec, MIGRATION_EV_ROLLED_BACK, err);
	if (r < 0)
		error_context(err,
			      "the memory of '%s' waits paused on %s, whose disk is behind, and "
			      "could not be brought back; when replication is back, it can be let "
			      "run there",
			      worker->vm.domain, worker->target);
	return r;
}
