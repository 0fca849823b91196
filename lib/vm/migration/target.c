/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the source of a live migration does through the target's libvirt: query, confirm or destroy
 * the instance there, or migrate it back. The checks before a migration are in check.c.
 */
#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/eventfd.h>

#include "lib/cluster/cluster.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/proc.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/migration/worker.h"
#include "lib/vm/resource/locate.h"
#include "lib/vm/resource/peer.h"
#include "lib/vm/storage/storage.h"

#define POLL_MS 500
#define KEEPALIVE_MS 20000
/* The target's libvirt destroys an incomplete domain within this time. */
#define TARGET_CLEANUP_MS 10000
/* corosync notices a dead node within this time. */
#define NODE_LOSS_MS 30000

int migration_destroy_leftover(struct migration_worker *worker, const char *id,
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
			/* Otherwise migrate_from reports the loss. */
			if (storage_has_handoff(opts) || opts->unscheduled)
				trace_event("memory-abandoned",
					    "%s: it has crashed during a migration", domain);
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
			trace_event("memory-abandoned", "%s: its migration's target was lost",
				    worker->vm.domain);
			return true;
		}
		if (!deadline_retry(deadline, POLL_MS))
			return false;
	}
	/* The target answers, but it may have been fenced and have rebooted already. */
	return target_info.state == VIRT_OFF &&
	       migration_is_lost(worker->vm.opts, worker->vm.domain, worker->target);
}

static int confirm_domain(const struct migration_worker *worker, struct virt_dom *dom,
			  struct ferry_error *err)
{
	if (!dom)
		return error_fail(err, ENOENT, "'%s' is not on %s", worker->vm.domain,
				  worker->target);
	if (!storage_has_handoff(worker->vm.opts))
		return virt_finish_incoming(dom, err);
	return virt_confirm_migration(dom, worker->record.id, err);
}

/*
 * Wait for migration_confirm_send(), and look the domain up. A lookup now and then also keeps a
 * firewall from dropping the connection. Frequent ones would slow a target that takes many guests.
 */
static int await_order(const struct migration_worker *worker, struct peer *peer,
		       struct ferry_error *err)
{
	struct pollfd order = { .fd = worker->confirm_fd, .events = POLLIN };
	eventfd_t count;

	while (peer->conn && poll(&order, 1, KEEPALIVE_MS) == 0) {
		virt_dom_free(take_ptr(peer->dom));
		virt_lookup(peer->conn, worker->vm.domain, &peer->dom, NULL);
	}
	if (TEMP_FAILURE_RETRY(eventfd_read(order.fd, &count)) < 0)
		return error_errno(err, errno, "cannot wait for the migration");
	if (peer->conn && !peer->dom)
		virt_lookup(peer->conn, worker->vm.domain, &peer->dom, NULL);
	return 0;
}

static int confirm_in_child(void *arg, void *reply, struct ferry_error *err)
{
	const struct migration_worker *worker = arg;
	ferry_cleanup(peer_close) struct peer peer = { 0 };
	int r;

	vm_endpoint_open(&worker->endpoint, &peer.conn, NULL);
	proc_set_urgent(true);
	r = await_order(worker, &peer, err);
	if (r < 0)
		return r;
	/* The connection may have been lost during the pre-copy. */
	if (confirm_domain(worker, peer.dom, NULL) < 0) {
		peer_close(&peer);
		r = peer_open(worker->vm.opts, worker->target, worker->vm.domain, &peer, err);
		if (r == 0)
			r = confirm_domain(worker, peer.dom, err);
	}
	proc_set_urgent(false);
	return r;
}

int migration_confirm_late(const struct vm_opts *opts, const struct migration_record *record,
			   struct ferry_error *err)
{
	ferry_cleanup(peer_close) struct peer peer = { 0 };
	int r = peer_query(opts, record->target, record->domain, deadline_half(opts->deadline),
			   &peer.info, NULL, err);

	if (r < 0)
		return r;
	r = peer_open(opts, record->target, record->domain, &peer, err);
	if (r < 0 || peer.info.state == VIRT_OFF || strcmp(peer.info.uuid, record->uuid) != 0)
		return r;
	return virt_finish_incoming(peer.dom, err);
}

int migration_confirm_prepare(struct migration_worker *worker, struct ferry_error *err)
{
	int r;

	migration_confirm_end(worker, deadline_in(0), NULL); /* that of a failed attempt */
	worker->confirm_fd = eventfd(0, EFD_CLOEXEC);
	if (worker->confirm_fd < 0)
		return error_errno(err, errno, "eventfd");
	r = bounded_begin("confirming the migration", confirm_in_child, worker, NULL, 0,
			  &worker->confirmer, err);
	if (r < 0)
		close(worker->confirm_fd);
	return r;
}

void migration_confirm_send(struct migration_worker *worker)
{
	if (worker->confirmer && eventfd_write(worker->confirm_fd, 1) == 0)
		trace_event("confirmation-sent", "%s to %s", worker->vm.domain, worker->target);
}

int migration_confirm_end(struct migration_worker *worker, struct ferry_deadline deadline,
			  struct ferry_error *err)
{
	if (!worker->confirmer)
		return error_fail(err, ECHILD, "the migration was not confirmed");
	close(worker->confirm_fd);
	return bounded_end(take_ptr(worker->confirmer), NULL, deadline, err);
}

int migration_destroy_target(struct migration_worker *worker, const char *id,
			     struct ferry_error *err)
{
	struct virt_info target_info;
	int r = peer_query(worker->vm.opts, worker->target, worker->vm.domain,
			   deadline_min(worker->vm.opts->deadline, TARGET_QUERY_MS), &target_info,
			   NULL, err);

	if (r == 0 && target_info.state != VIRT_OFF)
		r = migration_destroy_leftover(worker, id, err);
	return error_wrap(err, r,
			  "%s: cannot destroy the stale instance that the failed migration "
			  "left on %s",
			  worker->vm.domain, worker->target);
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
		return error_fail(err, ENOENT, "'%s' is not on %s", vm->domain, worker->target);
	r = vm_migrate_held(peer.dom, &source, vm->opts->deadline, err);
	if (r < 0)
		return r;

	r = vm_ctx_connect(vm, err);
	if (r < 0)
		return r;
	if (!vm->dom)
		return error_fail(err, ENOENT, "'%s' has not returned", vm->domain);
	r = guest_resume(vm->conn, vm->dom, &vm->guest, NULL, err);
	if (r < 0)
		return r;
	return migration_advance(&worker->record, MIGRATION_EV_ROLLED_BACK, err);
}
