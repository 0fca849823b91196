/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The last step of a live migration on its source: make the target's instance the successor.
 *
 * The order is what keeps the guest from running twice. First the source QEMU is made unable to
 * run, then the handoff token is written, and only then is the disk released. See
 * doc/design/handoff.md.
 */
#include <errno.h>

#include "lib/drbd/drbd.h"
#include "lib/util/cleanup.h"
#include "lib/util/detach.h"
#include "lib/util/log.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/migration/worker.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/storage/storage.h"

#define CLOSE_S 5 /* for closing the connections to libvirt */
#define COMMIT_MIN_MS 10000 /* for writing the handoff token */

/*
 * Let the target's instance run, now that the source's cannot: resume a guest without a gate, or
 * write the handoff token. Only in the latter case, *RET_STATE gets DRBD's state after the write.
 * This can be repeated.
 */
static int commit(struct migration_worker *worker, const struct drbd_state **ret_state,
		  struct ferry_error *err)
{
	const struct storage_handoff *handoff = storage_driver(worker->vm.opts)->handoff;
	struct ferry_deadline deadline = worker->vm.opts->deadline;
	int r = 0;

	/*
	 * Allow time for the token even if the action's deadline has passed. The worker outlives
	 * the action, and until the token is written, a crash would cost the guest's memory.
	 */
	if (deadline.at < deadline_in(COMMIT_MIN_MS).at)
		deadline = deadline_in(COMMIT_MIN_MS);
	if (worker->record.phase == MIGRATION_SENDING) {
		if (!handoff && !worker->relay)
			migration_resume_target(worker);
		trace_event("source-gone", "%s", worker->vm.domain);
		r = migration_advance(&worker->record, MIGRATION_EV_SUCCEEDED, err);
	}
	if (r < 0 || !handoff || worker->relay)
		return r;
	r = handoff->commit(&worker->vm, &worker->record, deadline, err);
	if (r < 0)
		return error_wrap(err, r, "%s: migrated to %s, but cannot write the handoff token",
				  worker->vm.domain, worker->target);
	return drbd_watch_poll(worker->watch, ret_state, err);
}

void migration_finish(struct migration_worker *worker)
{
	worker->finished = true;
	drbd_watch_close(take_ptr(worker->watch));
	if (worker->lock >= 0) {
		migration_progress_clear(worker->vm.domain);
		close(take_fd(&worker->lock));
	}
	cleanup_close(&worker->takeover_lock);
	/* Only calls to libvirt are left, which may block. It completes its job without us. */
	detach_exit_after(CLOSE_S);
}

bool migration_hands_off_early(const struct vm_opts *opts)
{
	return storage_has_handoff(opts) && opts->early_handoff &&
	       !storage_handoff_unconfirmed(opts);
}

/*
 * Do the source's half of an early handoff: let migrate_to succeed, then close the gate and demote
 * while Pacemaker schedules its next action. This does nothing if migrate_to was killed, because
 * Pacemaker then considers the migration failed, and would never confirm the handoff.
 */
static void release_early(struct migration_worker *worker, const struct drbd_state *state)
{
	if (!migration_hands_off_early(worker->vm.opts) || !detach_succeed(worker->self))
		return;
	/*
	 * The record is written after the reply, so as not to delay that. If the write fails, a
	 * recovery finds the token on the disk.
	 */
	call_or_warn(migration_advance, &worker->record, MIGRATION_EV_COMMITTED);
	storage_driver(worker->vm.opts)->handoff->release(&worker->vm, state);
	migration_finish(worker);
}

void migration_finish_early(struct migration_worker *worker)
{
	struct ferry_error problem = FERRY_ERROR_INIT;
	const struct drbd_state *state;
	int r = commit(worker, &state, &problem);

	if (!storage_has_handoff(worker->vm.opts))
		return;
	if (r == 0 && drbd_fully_redundant(state))
		release_early(worker, state);
	if (worker->finished)
		return;
	log_info("%s: no early handoff: %s", worker->vm.domain,
		 problem.code ? problem.text : "a replica is out of date");
}

int migration_complete(struct migration_worker *worker, struct ferry_error *err)
{
	const struct storage_handoff *handoff = storage_driver(worker->vm.opts)->handoff;
	const struct drbd_state *state;
	char text[160];
	int r;

	/* There is nothing to commit after an early handoff, or if the guest is lost. */
	if (worker->finished || worker->record.phase == MIGRATION_IN_DOUBT)
		return 0;
	r = virt_instance_wait_gone(worker->record.source_pid, worker->record.source_start_time,
				    deadline_min(worker->vm.opts->deadline, QEMU_EXIT_TIMEOUT_MS),
				    err);
	if (r < 0)
		return error_wrap(err, r,
				  "%s: libvirt reports success, but the source instance still "
				  "exists",
				  worker->vm.domain);
	r = commit(worker, &state, err);
	if (r < 0)
		return r;
	if (!handoff || worker->relay)
		return migration_advance(&worker->record, MIGRATION_EV_COMMITTED, err);
	/* If the local disk has failed, a token that was written must be on the peer's disk. */
	if (drbd_peers_current(state, text, sizeof text) || !drbd_all_uptodate(state)) {
		if (worker->watch && drbd_fully_redundant(state))
			release_early(worker, state);
		if (worker->finished)
			return 0;
		return migration_advance(&worker->record, MIGRATION_EV_COMMITTED, err);
	}

	/* The target has the memory, but its replica is out of date, so the guest must return. */
	trace_event("replica-behind", "%s", text);
	r = migration_advance(&worker->record, MIGRATION_EV_NO_REPLICA, err);
	if (r < 0 || migration_target_died(worker))
		return r;
	r = migration_send_back(worker, err);
	if (r < 0)
		return error_wrap(err, r,
				  "%s: held on %s, whose disk is out of date, and cannot be "
				  "migrated back; it can resume there after the resync",
				  worker->vm.domain, worker->target);
	return error_fail(err, ENOTCONN,
			  "replication of '%s' was lost at the switchover (%s); the guest was "
			  "migrated back to the source",
			  worker->vm.conf.resource, text);
}
