/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The last step of a live migration on its source: make the target's instance the successor.
 *
 * The order is what keeps the guest from running twice: only when the source QEMU can never run
 * again does the target get the confirmation, or the final handoff token. An early handoff releases
 * the disk before that, with a provisional token. See doc/design/handoff.md.
 */
#include <errno.h>

#include "lib/cluster/cluster.h"
#include "lib/drbd/drbd.h"
#include "lib/util/cleanup.h"
#include "lib/util/detach.h"
#include "lib/util/log.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/migration/worker.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/storage/storage.h"

#define REASON_SIZE 160
#define CHILD_EXIT_MS 1000
#define CONFIRM_TIMEOUT_MS 10000 /* for the target's libvirt, or the CIB */
#define CLOSE_S 5 /* for closing the connections to libvirt */
#define COMMIT_MIN_MS 10000 /* for writing the handoff token */
/* How long the target has to promote. This is downtime if no takeover runs there. */
#define TAKEOVER_MS 5000
/*
 * How long the reply to migrate_to is delayed after that promotion. Pacemaker's next actions would
 * otherwise compete with the rest of the takeover for the target's CPUs, and add to the downtime.
 */
#define REPLY_DELAY_MS 300

void migration_finish(struct migration_worker *worker)
{
	worker->finished = true;
	/* The child has inherited the locks. */
	migration_confirm_end(worker, deadline_in(0), NULL);
	drbd_watch_close(take_ptr(worker->watch));
	if (worker->lock >= 0) {
		migration_progress_clear(worker->vm.domain);
		close(take_fd(&worker->lock));
	}
	cleanup_close(&worker->takeover_lock);
	/* Only calls to libvirt are left, which may block. It completes its job without us. */
	detach_exit_after(CLOSE_S);
}

static void log_deferral(const struct migration_worker *worker, const char *reason)
{
	log_info("%s: no early handoff: %s", worker->vm.domain, reason);
	trace_event("handoff-deferred", "%s: %s", worker->vm.opts->gate, reason);
}

void migration_release(struct migration_worker *worker)
{
	const struct storage_handoff *handoff = storage_driver(worker->vm.opts)->handoff;
	struct ferry_error problem = FERRY_ERROR_INIT;

	if (worker->handoff != MIGRATION_HANDOFF_PLANNED)
		return;
	trace_event("handoff-begin", "%s", worker->vm.opts->gate);
	if (handoff->release(&worker->vm, &worker->record, worker->watch, &problem) < 0) {
		worker->handoff = MIGRATION_HANDOFF_NONE;
		log_deferral(worker, problem.text);
		return;
	}
	worker->handoff = MIGRATION_HANDOFF_RELEASED;
	trace_event("handoff-released", "%s", worker->vm.opts->gate);
}

/* Record that the migration has succeeded, unless that has been done. */
static int record_success(struct migration_worker *worker, struct ferry_error *err)
{
	if (worker->record.phase != MIGRATION_SENDING)
		return 0;
	return migration_advance(&worker->record, MIGRATION_EV_SUCCEEDED, err);
}

static bool takeover_is_decided(const struct drbd_state *state, void *arg)
{
	return drbd_any_peer_primary(state) || !drbd_fully_redundant(state);
}

/*
 * Confirm the migration to the target, and wait until that has promoted the released disk. Only the
 * promotion proves that the target's release of Ferry understands a confirmation.
 */
static int hand_off(struct migration_worker *worker, struct ferry_error *err)
{
	const struct drbd_state *before;
	struct drbd_state state;
	char text[REASON_SIZE];
	int r;

	/* Pacemaker would block the guest, and never catch up with the handoff. */
	if (!detach_is_awaited(worker->self))
		return error_fail(err, ECANCELED, "migrate_to has already failed");
	r = drbd_watch_poll(worker->watch, &before, err);
	if (r < 0)
		return r;
	if (!drbd_peers_current(before, text, sizeof text))
		return error_fail(err, ENOTCONN, "replication was lost (%s)", text);

	worker->handoff = MIGRATION_HANDOFF_CONFIRMED;
	migration_confirm_send(worker);
	call_or_warn(record_success, worker);
	drbd_watch_until(worker->watch, takeover_is_decided, NULL, deadline_in(TAKEOVER_MS), &state,
			 NULL);
	if (!drbd_any_peer_primary(&state))
		return error_fail(err, ETIMEDOUT, "%s has not promoted the disk", worker->target);
	call_or_warn(migration_advance, &worker->record, MIGRATION_EV_COMMITTED);
	deadline_sleep(worker->vm.opts->deadline, REPLY_DELAY_MS);
	return 0;
}

/*
 * Write the final token, so that Pacemaker's actions can do the handoff. If the released disk
 * cannot be taken back for that, a confirmation serves them as well. The record becomes
 * MIGRATION_COMMITTED, unless the target's replica has missed the token; TEXT then says why. This
 * can be repeated.
 */
static int commit(struct migration_worker *worker, char text[REASON_SIZE], struct ferry_error *err)
{
	const struct vm_opts *opts = worker->vm.opts;
	const bool confirmed = worker->handoff == MIGRATION_HANDOFF_CONFIRMED;
	struct ferry_deadline deadline = opts->deadline;
	const struct drbd_state *state;
	int r;

	/*
	 * Allow time for the token even if the action's deadline has passed. The worker outlives
	 * the action, and until the token is written, a crash would cost the guest's memory.
	 */
	if (deadline.at < deadline_in(COMMIT_MIN_MS).at)
		deadline = deadline_in(COMMIT_MIN_MS);
	r = storage_driver(opts)->handoff->commit(&worker->vm, &worker->record, confirmed, deadline,
						  err);
	if (r < 0 && worker->handoff != MIGRATION_HANDOFF_NONE) {
		worker->handoff = MIGRATION_HANDOFF_CONFIRMED;
		/* Use libvirt too: a node that is cut off writes only its own copy of the CIB. */
		if (!confirmed && detach_is_awaited(worker->self))
			migration_confirm_send(worker);
		if ((confirmed && migration_confirm_end(worker, deadline_in(0), NULL) == 0) ||
		    cluster_confirm_migration(opts->node, opts->gate, worker->record.id,
					      deadline_in(CONFIRM_TIMEOUT_MS), NULL) == 0) {
			error_clear(err);
			return migration_advance(&worker->record, MIGRATION_EV_COMMITTED, err);
		}
	}
	if (r < 0)
		return error_wrap(err, r, "%s: migrated to %s, but cannot write the handoff token",
				  worker->vm.domain, worker->target);

	r = drbd_watch_poll(worker->watch, &state, err);
	if (r < 0)
		return r;
	/* If the local disk has failed, a token that was written must be on the peer's disk. */
	if (!drbd_peers_current(state, text, REASON_SIZE) && drbd_all_uptodate(state))
		return 0;
	return migration_advance(&worker->record, MIGRATION_EV_COMMITTED, err);
}

void migration_finish_early(struct migration_worker *worker)
{
	struct ferry_error problem = FERRY_ERROR_INIT;
	char text[REASON_SIZE];

	if (worker->record.phase != MIGRATION_SENDING)
		return;
	/* A failure to resume a guest without a gate is only logged: migrate_from tries again. */
	if (!storage_has_handoff(worker->vm.opts) && !worker->relay) {
		migration_confirm_send(worker);
		call_or_warn(migration_confirm_end, worker, deadline_in(CONFIRM_TIMEOUT_MS));
	}
	trace_event("source-gone", "%s", worker->vm.domain);

	migration_release(worker); /* unless that was done at the switchover */
	if (worker->handoff == MIGRATION_HANDOFF_RELEASED && hand_off(worker, &problem) < 0)
		log_deferral(worker, problem.text);
	call_or_warn(record_success, worker);
	if (worker->handoff == MIGRATION_HANDOFF_NONE)
		return;
	/* Do not wait for libvirt's call, which a broken link can delay. */
	if (worker->record.phase == MIGRATION_SENT)
		call_or_warn(commit, worker, text);
	if (worker->record.phase != MIGRATION_COMMITTED)
		return;
	detach_succeed(worker->self);
	/* Let the child close its connection, or the target's libvirtd logs an error. */
	migration_confirm_end(worker, deadline_in(CHILD_EXIT_MS), NULL);
	migration_finish(worker);
}

/*
 * Delete the record of a guest that is on neither node. If migrate_to has failed already, that is
 * how the supervisor learns that it may boot the guest.
 */
static int record_loss(struct migration_worker *worker, struct ferry_error *err)
{
	return migration_advance(&worker->record, MIGRATION_EV_CLOSED, err);
}

int migration_complete(struct migration_worker *worker, struct ferry_error *err)
{
	char text[REASON_SIZE];
	int r;

	if (worker->finished) /* by an early handoff */
		return 0;
	if (worker->record.phase == MIGRATION_IN_DOUBT)
		return record_loss(worker, err);
	r = virt_instance_wait_gone(worker->record.source_pid, worker->record.source_start_time,
				    deadline_min(worker->vm.opts->deadline, QEMU_EXIT_TIMEOUT_MS),
				    err);
	if (r < 0)
		return error_wrap(err, r,
				  "%s: libvirt reports success, but the source instance still "
				  "exists",
				  worker->vm.domain);
	migration_finish_early(worker);
	if (worker->finished)
		return 0;
	if (!storage_has_handoff(worker->vm.opts) || worker->relay)
		return migration_advance(&worker->record, MIGRATION_EV_COMMITTED, err);

	r = commit(worker, text, err);
	if (r < 0 || worker->record.phase == MIGRATION_COMMITTED)
		return r;

	/* The target has the memory, but its replica is out of date, so the guest must return. */
	trace_event("replica-behind", "%s", text);
	r = migration_advance(&worker->record, MIGRATION_EV_NO_REPLICA, err);
	if (r < 0)
		return r;
	if (migration_target_died(worker))
		return record_loss(worker, err);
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
