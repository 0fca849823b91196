/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vm migrate_to: the mover. */
#include "lib/migration/worker.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/drbd/drbd.h"
#include "lib/migration/recover.h"
#include "lib/owner/disk.h"
#include "lib/storage/storage.h"
#include "lib/util/cleanup.h"
#include "lib/util/detach.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/vm/identity.h"
#include "lib/vm/jobs.h"
#include "lib/vm/migration_file.h"

#define CLOSE_S 5 /* for closing the connections to libvirt */
#define CERTIFY_MS 10000 /* the least time for writing the certificate */

/* QEMU here is gone: record that, then write the certificate that makes the copy the heir.
 * *ret_state: DRBD's state after that. */
static int certify(struct migration_worker *worker, const struct drbd_state **ret_state,
		   struct ferry_error *err)
{
	const struct storage_handoff *handoff = storage_driver(worker->vm.opts)->handoff;
	struct ferry_deadline deadline = worker->vm.opts->deadline;
	int r = 0;

	/* The mover outlives its action. Without the certificate, a crash of this node would cost
	 * the memory. */
	if (deadline.at < deadline_in(CERTIFY_MS).at)
		deadline = deadline_in(CERTIFY_MS);
	if (worker->rec.phase == MIGRATION_SENDING) {
		trace_event("source-gone", "%s", worker->vm.domain);
		r = migration_advance(&worker->rec, MIGRATION_EV_SUCCEEDED, err);
	}
	if (r < 0 || !handoff || worker->relay)
		return r;
	r = handoff->commit(&worker->vm, &worker->rec, deadline, err);
	if (r < 0) {
		error_context(err, "'%s' has moved to %s, but its certificate could not be written",
			      worker->vm.domain, worker->target);
		return r;
	}
	return drbd_watch_poll(worker->watch, ret_state, err);
}

/* The migration is decided, and only libvirt's connections are left to close. Nobody must wait for
 * that, and a libvirtd that hangs must not keep this process. */
static void finish(struct migration_worker *worker)
{
	worker->finished = true;
	drbd_watch_close(take_ptr(worker->watch));
	if (worker->lock >= 0)
		close(take_fd(&worker->lock));
	detach_exit_after(CLOSE_S);
}

bool migration_hands_off_early(const struct vm_opts *opts)
{
	return storage_driver(opts)->handoff && opts->early_handoff &&
	       !storage_handoff_unconfirmed(opts);
}

/* For an early hand-off, once certified: report success now, and hand the disk over while Pacemaker
 * plans its next action. Not if that is not wanted, or if the agent has been killed: Pacemaker then
 * takes the move for failed, and nobody would take the disk over. */
static void depart(struct migration_worker *worker, const struct drbd_state *state)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (!migration_hands_off_early(worker->vm.opts) || !detach_succeed(worker->self))
		return;
	/* The answer is given, so this write delays nobody. A record left at "sent" is settled from
	 * the disk's certificate. */
	if (migration_advance(&worker->rec, MIGRATION_EV_COMMITTED, &why) < 0)
		log_warning("%s", why.text);
	storage_driver(worker->vm.opts)->handoff->release(&worker->vm, state);
	finish(worker);
}

void migration_finish_early(struct migration_worker *worker)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	const struct drbd_state *state;

	if (certify(worker, &state, &why) == 0 && drbd_fully_redundant(state))
		depart(worker, state);
	if (worker->finished)
		return;
	log_info("%s: its disk is not given away at once: %s", worker->vm.domain,
		 why.code ? why.text : "its replica is behind");
}

/* The migration has succeeded: nobody here runs the guest any more, and the copy becomes the heir.
 */
static int hand_over(struct migration_worker *worker, struct ferry_error *err)
{
	const struct storage_handoff *handoff = storage_driver(worker->vm.opts)->handoff;
	const struct drbd_state *state;
	char text[160];
	int r;

	if (worker->finished ||
	    worker->rec.phase == MIGRATION_IN_DOUBT) /* there is nothing to hand over */
		return 0;
	r = proc_wait_gone(worker->rec.qemu_pid, worker->rec.qemu_start,
			   deadline_min(worker->vm.opts->deadline, GONE_MS), err);
	if (r < 0) {
		error_context(err, "libvirt says that '%s' has moved, but its QEMU is still here",
			      worker->vm.domain);
		return r;
	}
	r = certify(worker, &state, err);
	if (r < 0)
		return r;
	/* If the disk here has failed, the certificate was written to the peer's disk, or not at
	 * all. */
	if (!handoff || worker->relay || drbd_peers_current(state, text, sizeof text) ||
	    !drbd_all_uptodate(state)) {
		if (handoff && worker->watch && drbd_fully_redundant(state))
			depart(worker, state);
		return worker->finished
			       ? 0
			       : migration_advance(&worker->rec, MIGRATION_EV_COMMITTED, err);
	}
	trace_event("replica-behind", "%s", text);
	r = migration_advance(&worker->rec, MIGRATION_EV_NO_REPLICA, err);
	if (r == 0 && migration_target_died(worker))
		return 0;
	if (r == 0)
		r = migration_roll_back(worker, err);
	if (r < 0)
		return r;
	return error_set(err, OCF_ERR_GENERIC, ENOTCONN,
			 "replication of '%s' was lost at the switchover (%s): the guest was "
			 "brought back and runs here",
			 worker->vm.conf.resource, text);
}

/* An earlier mover has completed exactly this move, and the action is repeated. */
static bool done_already(struct migration_worker *worker)
{
	return worker->vm.info.state == VIRT_OFF && worker->rec.phase == MIGRATION_COMMITTED &&
	       strcmp(worker->rec.target, worker->target) == 0;
}

static int move_locked(struct migration_worker *worker, struct ferry_error *err)
{
	int r = migration_file_read(worker->vm.domain, &worker->rec, err);

	if (r == 0)
		r = vm_ctx_connect(&worker->vm, err);
	if (r < 0)
		return r;
	if (done_already(worker))
		return 0;
	/* libvirt runs one job at a time. Half of the time is kept for the migration. */
	r = vm_await_idle(&worker->vm, false,
			  deadline_reserve(worker->vm.opts->deadline, 2, INT32_MAX), err);
	if (r < 0)
		return r;
	/* A gate's start that was killed after it resumed the guest has left the claim unfinished:
	 * finish it. */
	if (storage_driver(worker->vm.opts)->handoff && worker->vm.info.state == VIRT_RUNNING &&
	    worker->vm.info.meta.state != RUN_META_RUNNING) {
		r = storage_resume_guest(&worker->vm, err);
		if (r == 0)
			r = vm_ctx_connect(&worker->vm, err);
	}
	if (r == 0)
		r = migration_check(worker, err);
	if (r == 0)
		vm_identity_label(&worker->vm);
	/* If a check hung, the action may have timed out meanwhile, and nobody waits for the move
	 * any more. */
	if (r == 0 && deadline_passed(worker->vm.opts->deadline))
		r = error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
			      "the checks before the move of '%s' took all of the action's time: "
			      "nothing was moved",
			      worker->vm.domain);
	if (r == 0)
		r = migration_send(worker, err);
	/* The guest has crashed, and no monitor has noticed yet. */
	if (r == -ESRCH && worker->rec.phase == MIGRATION_NONE &&
	    migration_is_lost(worker->vm.opts, worker->vm.domain, worker->target)) {
		error_clear(err);
		return 0;
	}
	return r < 0 ? r : hand_over(worker, err);
}

/* The guest has been moved back, or passed on without having run. If this node took its disk ahead
 * of Pacemaker, Pacemaker would never demote that disk, and the guest's new node waits for it. */
static void give_back(const struct vm_opts *opts)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (storage_handoff_unconfirmed(opts) &&
	    storage_driver(opts)->handoff->undo(opts, &why) < 0)
		log_warning("%s", why.text);
}

struct job {
	const struct vm_opts *opts;
	const char *target;
};

static int mover_main(void *arg, struct detached *self, struct ferry_error *err)
{
	struct job *job = arg;
	struct migration_worker worker = { .target = job->target, .self = self, .lock = -1 };
	int r = vm_identify(&worker.vm, job->opts, err);

	worker.vm.connect_deadline = job->opts->deadline;
	if (r == 0)
		r = storage_load(&worker.vm, err);
	if (r == 0) /* clean up after a dead mover; wait for a live one */
		r = migration_recover(worker.vm.domain, job->opts, err);
	if (r == 0)
		r = migration_lock(worker.vm.domain, job->opts->deadline, &worker.lock, err);
	if (r == 0)
		r = move_locked(&worker, err);
	if (r == 0 && !worker.finished)
		give_back(job->opts);
	finish(&worker);
	if (r < 0)
		detach_fail(self, err);
	else
		detach_succeed(self);
	vm_ctx_clear(&worker.vm); /* libvirtd logs an error for a connection that just ends */
	return r;
}

/*
 * The mover was killed. libvirt's job does not notice that and would go on, to a copy that nobody
 * can certify: so settle the move at once, not in whichever action comes next.
 */
static int after_death(const struct vm_opts *opts, const char *target, struct ferry_error *err)
{
	const struct storage_driver *storage = storage_driver(opts);
	struct ferry_error why = FERRY_ERROR_INIT;
	struct migration_record rec;
	struct vm_ctx vm;
	int r = vm_identify(&vm, opts, &why);

	trace_event("worker-died", "%s", vm.domain);
	if (r == 0)
		r = migration_recover(vm.domain, opts, &why);
	if (r == 0)
		r = migration_file_read(vm.domain, &rec, &why);
	if (r < 0)
		r = error_set(err, OCF_ERR_GENERIC, EIO,
			      "the mover of '%s' died, and what it left could not be settled: %s",
			      vm.domain, why.text);
	else if (rec.phase == MIGRATION_NONE)
		r = error_set(err, OCF_ERR_GENERIC, EIO,
			      "the mover of '%s' died: the guest runs on here", vm.domain);
	else if (rec.phase == MIGRATION_ROLLING_BACK)
		r = error_set(err, OCF_ERR_GENERIC, EIO,
			      "the mover of '%s' died while it brought the guest back from %s, "
			      "because replication was lost: its memory is there or here, paused, "
			      "and is the heir; the next start here takes it up",
			      vm.domain, target);
	else if (rec.phase == MIGRATION_IN_DOUBT && migration_is_lost(opts, vm.domain, target))
		r = 0;
	else if (rec.phase == MIGRATION_IN_DOUBT && !storage->handoff)
		r = storage->confirm_migration(opts, vm.domain, target, "the mover died", err);
	else if (rec.phase != MIGRATION_COMMITTED)
		r = error_set(err, OCF_ERR_GENERIC, EIO,
			      "the mover of '%s' died, the guest's QEMU is gone from this node and "
			      "nobody saw the move succeed: a copy that waits on %s is not let run",
			      vm.domain, target);
	vm_ctx_clear(&vm);
	return r;
}

int migration_run(const struct vm_opts *opts, const char *target, struct ferry_error *err)
{
	struct job job = { opts, target };
	int r;

	r = detach_run(mover_main, &job, err);
	if (r == -ECHILD) {
		error_clear(err);
		r = after_death(opts, target, err);
		if (r == 0)
			give_back(opts);
	}
	return r;
}
