/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vm migrate_to: the memory is sent, and where that fails the move is undone, and tried anew if
 * that may help. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "lib/migration/converge.h"
#include "lib/migration/recover.h"
#include "lib/migration/worker.h"
#include "lib/owner/disk.h"
#include "lib/storage/storage.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/virt/hypervisor.h"

#define ROLLBACK_SHARE 4 /* a quarter of the action's time, at most ... */
#define ROLLBACK_MAX_MS \
	60000 /* ... this, is reserved for deciding where the guest runs after a failure */
#define ANEW_MAX_MS 60000 /* how long to wait until the target is ready for another try */
#define ANEW_POLL_MS 500

static struct ferry_deadline precopy_deadline(struct ferry_deadline deadline)
{
	int64_t left = deadline.at == INT64_MAX ? INT64_MAX : deadline.at - now_ms();
	int64_t keep = left / ROLLBACK_SHARE;

	if (left == INT64_MAX)
		return deadline;
	if (keep > ROLLBACK_MAX_MS)
		keep = ROLLBACK_MAX_MS;
	return (struct ferry_deadline){ deadline.at - keep };
}

static void sent(const struct virt_progress *last)
{
	trace_event("precopy-done", "%llu MiB in %lld ms",
		    (unsigned long long)(last->processed >> 20), (long long)last->elapsed_ms);
}

static int on_progress(void *arg, const struct virt_progress *p, struct ferry_error *why)
{
	struct migration_worker *worker = arg;
	const struct drbd_state *state;
	char text[160];
	int r;

	/* Pacemaker takes the move for failed, and expects the guest here. */
	if (detach_is_orphaned(worker->self))
		return error_set(why, OCF_ERR_GENERIC, ECANCELED,
				 "the action that asked for the move was killed: the guest stays "
				 "here");
	r = migration_converge(worker, p, why);
	if (r < 0 || !worker->watch)
		return r;
	r = drbd_watch_poll(worker->watch, &state, why);
	if (r < 0)
		return r;
	if (drbd_peers_current(state, text, sizeof text))
		return 0;
	return error_set(why, OCF_ERR_GENERIC, ENOTCONN,
			 "replication of '%s' was lost during the move (%s): the guest stays here",
			 state->resource, text);
}

static bool on_gone(void *arg, const struct virt_progress *last)
{
	struct migration_worker *worker = arg;

	sent(last);
	migration_finish_early(worker);
	return worker->finished;
}

/* Answer now: Pacemaker fences a dead target only after migrate_to returns, and DRBD freezes this
 * Primary until then. */
static void on_stuck(void *arg, const struct ferry_error *cause)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct migration_worker *worker = arg;

	trace_event("early-reply", "%s", worker->vm.domain);
	error_set(&why, OCF_ERR_GENERIC, EIO,
		  "%.700s; libvirt still waits for the target, and the move is undone as soon as "
		  "it gives up",
		  cause->text);
	detach_fail(worker->self, &why);
}

static int send_memory(struct migration_worker *worker, struct ferry_deadline until,
		       struct ferry_error *err)
{
	const struct storage_driver *storage = storage_driver(worker->vm.opts);
	struct run_meta held = { .state = RUN_META_HELD,
				 .epoch = worker->rec.epoch,
				 .user_paused = virt_paused_by_user(&worker->vm.info) };
	ferry_autofree char *xml = NULL;
	ferry_autofree char *marked = NULL;
	struct virt_migrated done;
	struct virt_migration mig = {
		.endpoint = &worker->endpoint,
		.paused = storage->handoff != NULL,
		.downtime_ms = worker->vm.opts->downtime_ms,
		.bandwidth_mib = worker->vm.opts->bandwidth_mib,
		.parallel = worker->vm.opts->parallel,
		.convergence = worker->vm.opts->convergence,
		.watch = on_progress,
		.gone = worker->watch && migration_hands_off_early(worker->vm.opts) ? on_gone
										    : NULL,
		.pid = worker->rec.qemu_pid,
		.arg = worker,
		.stuck = on_stuck,
	};
	int r;

	/* A held copy that is passed on without having run keeps its mark: its certificate names
	 * the move in that mark. */
	if (storage->handoff && !worker->relay) {
		r = virt_get_xml(worker->vm.dom, &xml, err);
		memcpy(held.migration, worker->rec.id, sizeof held.migration);
		memcpy(held.source, worker->rec.source, sizeof held.source);
		if (r == 0)
			r = domxml_with_run_meta(xml, strlen(xml), &held, &marked, err);
		if (r < 0)
			return r;
		mig.dest_xml = marked;
	}
	trace_event("precopy-begin", "%s to %s", worker->vm.domain, worker->target);
	r = virt_migrate(worker->vm.dom, &mig, until, &done, err);
	if (r == 0 && !worker->finished)
		sent(&done.last);
	return r;
}

static int begin(struct migration_worker *worker, struct ferry_error *err)
{
	struct migration_record *rec = &worker->rec;
	int r;

	memset(rec, 0, sizeof *rec);
	r = nonce_generate(rec->id, err);
	if (r < 0)
		return r;
	memcpy(rec->domain, worker->vm.domain, sizeof rec->domain);
	memcpy(rec->uuid, worker->vm.info.uuid, sizeof rec->uuid);
	snprintf(rec->source, sizeof rec->source, "%s", worker->vm.opts->node);
	snprintf(rec->target, sizeof rec->target, "%s", worker->target);
	/* A copy that is passed on without having run has its certificate already, or none: there
	 * is nothing to certify. */
	if (!worker->relay)
		memcpy(rec->nonce, worker->vm.info.meta.nonce, sizeof rec->nonce);
	rec->epoch = worker->vm.info.meta.epoch;
	rec->begun_ms = wall_ms();
	rec->log = virt_log_position(worker->vm.domain);
	rec->qemu_pid = virt_find_process(worker->vm.domain, worker->vm.info.uuid);
	if (rec->qemu_pid <= 0 || proc_start_time(rec->qemu_pid, &rec->qemu_start, NULL) < 0)
		return error_set(err, OCF_ERR_GENERIC, ESRCH,
				 "the QEMU process of '%s' cannot be found in /proc",
				 worker->vm.domain);
	return migration_advance(rec, MIGRATION_EV_BEGIN, err);
}

/* The migrate call has failed: find out where the guest is, and settle the move. 0: it runs on
 * here, and the move is undone. 1: it is on the target after all (and runs there, without a gate),
 * or on neither node, which the record then says. On an error, ERR tells the situation. */
static int roll_back(struct migration_worker *worker, const struct ferry_error *cause,
		     struct ferry_error *err)
{
	const struct storage_driver *storage = storage_driver(worker->vm.opts);
	struct ferry_error why = FERRY_ERROR_INIT;
	bool was_paused, there = false;
	int r;

	trace_event("precopy-failed", "%s", cause->text);
	/* libvirtd may fail after it has recorded the success and before it has reported it to us.
	 */
	if (storage->handoff && migration_has_completed(&worker->rec, worker->vm.opts->deadline))
		return 1;
	if (!proc_alive(worker->rec.qemu_pid, worker->rec.qemu_start)) {
		if (!storage->handoff)
			r = storage->confirm_migration(worker->vm.opts, worker->vm.domain,
						       worker->target, cause->text, err);
		else if (migration_has_completed(&worker->rec,
						 worker->vm.opts->deadline)) /* libvirt's files are
						    complete only now that QEMU is gone */
			r = 0;
		else
			r = error_set(err, OCF_ERR_GENERIC, EIO,
				      "%s; the guest's QEMU is gone from this node and nobody saw "
				      "the move succeed: a copy that waits on %s is not let run",
				      cause->text, worker->target);
		if (r == 0)
			return 1;
		migration_advance(&worker->rec, MIGRATION_EV_WORKER_DIED, &why);
		if (!migration_is_lost(worker->vm.opts, worker->vm.domain, worker->target))
			return r;
		error_clear(err);
		return 1;
	}
	was_paused = virt_paused_by_user(&worker->vm.info);
	r = vm_ctx_connect(&worker->vm, &why);
	if (r == 0)
		r = storage->recover_migration(&worker->vm, &worker->rec, was_paused, &there, &why);
	if (r == 0 && there)
		return 1;
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r,
				 "%s; the guest is still on this node, but could not be let run: "
				 "%s",
				 cause->text, why.text);
	trace_event("rolled-back", "%s", worker->vm.domain);
	if (storage->handoff && migration_destroy_target(worker, worker->rec.id, &why) < 0)
		log_warning("%s", why.text);
	error_clear(&why);
	r = migration_advance(&worker->rec, MIGRATION_EV_FAILED, &why);
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r, "%s; the guest runs on here; %s",
				 cause->text, why.text);
	return 0;
}

/*
 * Before another try: what broke (a link, a restarted daemon, replication) may need a moment, so
 * repeat all checks until they pass. Do not wait for a target that has left the cluster: Pacemaker
 * recovers what ran there only when this action has ended.
 */
static int ready_again(struct migration_worker *worker, struct ferry_deadline until,
		       struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct cluster_membership view;
	int r;

	do {
		error_clear(&why);
		deadline_sleep(until, ANEW_POLL_MS);
		if (cluster_get_membership(until, &view, NULL) == 0 &&
		    !cluster_has_node(&view, worker->target))
			return error_set(err, OCF_ERR_GENERIC, EHOSTDOWN, "%s has left the cluster",
					 worker->target);
		drbd_watch_close(worker->watch);
		worker->watch = NULL;
		r = vm_ctx_connect(&worker->vm, &why);
		if (r == 0)
			r = migration_check(worker, &why);
	} while (r < 0 && worker->vm.info.state == VIRT_RUNNING && !deadline_passed(until));
	if ((r == 0 && deadline_passed(until)) ||
	    (r == -ETIMEDOUT && deadline_passed(worker->vm.opts->deadline)))
		return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT, "the time is over");
	return r < 0 ? error_set(err, why.code, -r, "%s", why.text) : 0;
}

/* One try. 1: sent; 0: it failed, the guest runs on here, CAUSE says why and *ret_anew whether
 * another may help; -errno: final. */
static int try_once(struct migration_worker *worker, struct ferry_deadline until, bool *ret_anew,
		    struct ferry_error *cause, struct ferry_error *err)
{
	int r = begin(worker, err);

	if (r < 0)
		return r;
	if (worker->relay)
		r = virt_activate_blocks(worker->vm.dom, cause);
	if (r == 0)
		r = send_memory(worker, until, cause);
	/* The call may fail after libvirt has recorded its success, and after
	 * migration_finish_early() has seen that. */
	if (r == 0 || worker->finished || worker->rec.phase == MIGRATION_SENT)
		return 1;
	*ret_anew = r == -ECONNRESET && !worker->relay;
	return roll_back(worker, cause, err);
}

int migration_send(struct migration_worker *worker, struct ferry_error *err)
{
	struct ferry_deadline until = precopy_deadline(worker->vm.opts->deadline);

	worker->span_ms = until.at - now_ms();
	for (unsigned int left = worker->vm.opts->retries;; left--) {
		struct ferry_error cause = FERRY_ERROR_INIT, why = FERRY_ERROR_INIT;
		bool anew = false;
		int r = try_once(worker, until, &anew, &cause, err);

		if (r != 0)
			return r < 0 ? r : 0;
		if (!anew || left == 0)
			return error_set(err, OCF_ERR_GENERIC, EIO,
					 "%.700s; the guest runs on here", cause.text);
		log_warning("%s: %s; trying again", worker->vm.domain, cause.text);
		r = ready_again(worker, deadline_min(until, ANEW_MAX_MS), &why);
		if (r == -ESRCH) /* the guest has crashed meanwhile: move_locked() handles that */
			return error_set(err, why.code, ESRCH, "%s", why.text);
		if (r < 0)
			return error_set(err, OCF_ERR_GENERIC, EIO,
					 "%.450s; the guest runs on here; not tried again: %s",
					 cause.text, why.text);
		trace_event("precopy-retry", "%s to %s, %u more", worker->vm.domain, worker->target,
			    left - 1);
	}
}
