/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The migration worker: the process on the source that carries out a live migration. It is
 * detached from migrate_to, so that it can finish or roll back even if Pacemaker kills that action.
 *
 * migrate_locked() runs the three steps:
 *
 *   check.c    check the guest, its storage and the target node
 *   send.c     send the memory; roll back and retry after a failure
 *   commit.c   release the disk, prove that QEMU cannot run, and let the target resume
 *
 * The worker keeps a record of its progress, from which recover.c continues if it dies. The
 * target's part is lib/vm/storage/takeover.c.
 */
#include "lib/vm/migration/worker.h"

#include <errno.h>
#include <string.h>

#include "lib/drbd_agent/takeover_lock.h"
#include "lib/util/bounded.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/resource/hang.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/resource/libvirt_jobs.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/storage/storage.h"

/* Whether an earlier worker has already migrated the guest to this target. */
static bool is_repeated(struct migration_worker *worker)
{
	return worker->vm.info.state == VIRT_OFF && worker->record.phase == MIGRATION_COMMITTED &&
	       strcmp(worker->record.target, worker->target) == 0;
}

static int check_and_send(struct migration_worker *worker, struct ferry_error *err)
{
	struct vm_ctx *vm = &worker->vm;
	int r;

	/*
	 * If the start of the gate was killed after it had resumed the guest, the run metadata does
	 * not show the new epoch yet. Finish that claim first (lib/owner/claim.h).
	 */
	if (storage_has_handoff(vm->opts) && vm->info.state == VIRT_RUNNING &&
	    vm->info.meta.state != RUN_META_RUNNING) {
		r = storage_resume_guest(vm, err);
		if (r < 0)
			return r;
		r = vm_ctx_connect(vm, err);
		if (r < 0)
			return r;
	}
	r = migration_check(worker, err);
	if (r < 0)
		return r;
	vm_identity_label(vm);

	/* If a check hung, the action may have timed out, and nothing waits for the result. */
	if (deadline_passed(vm->opts->deadline))
		return error_fail(err, ETIMEDOUT,
				  "%s: migration not started: the checks took all of the action's "
				  "time",
				  vm->domain);
	r = migration_check_cancel(vm->domain, err);
	if (r < 0)
		return r;
	return migration_send(worker, err);
}

static int migrate_locked(struct migration_worker *worker, struct ferry_error *err)
{
	int r = migration_file_read(worker->vm.domain, &worker->record, err);

	if (r < 0)
		return r;
	r = vm_ctx_connect(&worker->vm, err);
	if (r < 0)
		return r;
	if (is_repeated(worker))
		return 0;
	/* libvirt runs one job at a time. Half of the time is kept for the migration. */
	r = vm_await_idle(&worker->vm, false, deadline_half(worker->vm.opts->deadline), err);
	if (r < 0)
		return r;

	r = check_and_send(worker, err);
	/* The guest may have crashed before any monitor noticed: see migration_is_lost(). */
	if (r == -ESRCH && worker->record.phase == MIGRATION_NONE &&
	    migration_is_lost(worker->vm.opts, worker->vm.domain, worker->target))
		return error_ignore(err);
	if (r < 0)
		return r;
	return migration_complete(worker, err);
}

/*
 * Close the gate and demote after the guest has left, if this node had acquired the disk ahead of
 * Pacemaker. Pacemaker does not know of that promotion and would never demote the disk, which the
 * guest's new node is waiting for.
 */
static void undo_handoff(const struct vm_opts *opts)
{
	if (storage_handoff_unconfirmed(opts))
		call_or_warn(storage_driver(opts)->handoff->undo, opts);
}

struct job {
	const struct vm_opts *opts;
	const char *target;
};

static int run_worker(struct migration_worker *worker, const struct vm_opts *opts,
		      struct ferry_error *err)
{
	int r = vm_identify(&worker->vm, opts, err);

	if (r < 0)
		return r;
	if (vm_is_unproved(opts->instance, worker->vm.domain))
		return error_fail(err, ESTALE,
				  "%s: left by a migration in doubt; see ferry recover",
				  worker->vm.domain);
	worker->vm.connect_deadline = opts->deadline;
	r = storage_load(&worker->vm, err);
	if (r < 0)
		return r;
	/* Clean up after a dead worker, or wait for a running one. */
	r = migration_recover(worker->vm.domain, opts, err);
	if (r < 0)
		return r;
	r = migration_lock(worker->vm.domain, opts->deadline, &worker->lock, err);
	if (r < 0)
		return r;
	migration_progress_clear(worker->vm.domain);
	migration_progress_write(worker->vm.domain, worker->target, NULL);
	r = migrate_locked(worker, err);
	if (r < 0)
		return r;
	if (!worker->finished)
		undo_handoff(opts);
	return 0;
}

static int worker_main(void *arg, struct detached *self, struct ferry_error *err)
{
	const struct job *job = arg;
	struct migration_worker worker = {
		.target = job->target,
		.self = self,
		.lock = -1,
		.takeover_lock = takeover_exclude(job->opts->gate, job->opts->deadline),
	};
	int r = run_worker(&worker, job->opts, err);

	migration_finish(&worker);
	if (r < 0)
		detach_fail(self, err);
	else
		detach_succeed(self);
	vm_ctx_clear(&worker.vm); /* libvirtd logs an error for a connection that just ends */
	return r;
}

/*
 * Recover the migration of a worker that was killed, and return the result for migrate_to. This
 * cannot wait for the next action: libvirt's job runs on without the worker, and would create an
 * instance that never gets a handoff token.
 */
static int recover_from_dead_worker(const struct vm_opts *opts, const char *target,
				    struct ferry_error *err)
{
	const struct storage_driver *storage = storage_driver(opts);
	struct ferry_error problem = FERRY_ERROR_INIT;
	struct migration_record record;
	vm_autoctx struct vm_ctx vm = { 0 };
	int r = vm_identify(&vm, opts, &problem);

	trace_event("worker-died", "%s", vm.domain);
	if (r == 0)
		r = migration_recover(vm.domain, opts, &problem);
	if (r == 0)
		r = migration_file_read(vm.domain, &record, &problem);
	if (r < 0)
		return error_fail(err, EIO,
				  "%s: the migration worker died, and recovery failed: %s",
				  vm.domain, problem.text);

	switch (record.phase) {
	case MIGRATION_COMMITTED:
		return 0;
	case MIGRATION_NONE:
		return error_fail(err, EIO,
				  "%s: the migration worker died; the guest continues on the "
				  "source",
				  vm.domain);
	case MIGRATION_SENT:
		return error_fail(err, EIO,
				  "%s: the migration worker died; the guest is held on %s until "
				  "the migration can be confirmed in the CIB",
				  vm.domain, target);
	case MIGRATION_ROLLING_BACK:
		return error_fail(err, EIO,
				  "%s: the migration worker died while rolling back from %s, after "
				  "replication was lost; the guest is held on either node, and the "
				  "next start on this one resumes it",
				  vm.domain, target);
	case MIGRATION_IN_DOUBT:
		if (migration_is_lost(opts, vm.domain, target))
			return 0;
		if (!storage_has_handoff(opts))
			return storage->confirm_migration(opts, vm.domain, target,
							  "the migration worker died", err);
		break;
	default:
		break;
	}
	return error_fail(err, EIO,
			  "%s: the migration worker died; the source instance is gone and the "
			  "migration is in doubt: an instance on %s will not be resumed",
			  vm.domain, target);
}

int migration_run(const struct vm_opts *opts, const char *target, struct ferry_error *err)
{
	struct job job = { opts, target };
	int r = detach_run(worker_main, &job, err);

	if (r != -ECHILD) /* -ECHILD means that the worker died without a reply */
		return r;
	error_clear(err);

	TAKEOVER_EXCLUDE(opts->gate, opts->deadline);
	r = recover_from_dead_worker(opts, target, err);
	if (r < 0)
		return r;
	undo_handoff(opts);
	return 0;
}

int migration_recover_abandoned(const struct vm_opts *opts, struct ferry_error *err)
{
	struct migration_record record;
	int r = migration_recover(opts->domain, opts, err);

	if (r < 0 || storage_has_handoff(opts))
		return r;
	r = migration_file_read(opts->domain, &record, err);
	/* If the guest is here, the record is from an earlier migration. */
	if (r < 0 || !migration_was_sent(&record) || virt_find_instance(opts->domain, NULL) != 0)
		return r;
	r = migration_confirm_late(opts, &record, err);
	return error_wrap(err, r, "%s may be left paused on %s", record.domain, record.target);
}

static int worker_in_child(void *arg, void *reply, struct ferry_error *err)
{
	return worker_main(arg, NULL, err);
}

int migration_run_bounded(const struct vm_opts *opts, const char *target, struct ferry_error *err)
{
	struct job job = { opts, target };

	return bounded("the migration", worker_in_child, &job, NULL, 0, opts->deadline, err);
}

/* Fail if a migration would have to wait for a job, or for a QEMU that hangs. */
static int check_responsive(struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error reason = FERRY_ERROR_INIT;
	struct domstatus status;

	if (!virt_status_active(vm->domain, &status))
		return 0;
	if (status.job != VIRT_JOB_NONE && !vm_backup_is_ours(&status))
		return vm_busy_error(vm, status.job, err);
	if (hang_check(&status, &reason) != OCF_SUCCESS)
		return error_fail(err, EIO, "%s", reason.text);
	return 0;
}

int migration_dry_run(const struct vm_opts *opts, const char *target, struct ferry_error *err)
{
	struct vm_opts dry = *opts;
	struct migration_worker worker = { .target = target };
	int r;

	dry.dry_run = true;
	r = vm_identify(&worker.vm, &dry, err);
	if (r == 0)
		r = check_responsive(&worker.vm, err);
	if (r == 0)
		r = storage_load(&worker.vm, err);
	if (r == 0)
		r = vm_ctx_connect(&worker.vm, err);
	if (worker.vm.info.state == VIRT_PMSUSPENDED) /* a migration wakes it */
		worker.vm.info.state = VIRT_RUNNING;
	if (r == 0)
		r = migration_check(&worker, err);
	drbd_watch_close(worker.watch);
	vm_ctx_clear(&worker.vm);
	return r;
}
