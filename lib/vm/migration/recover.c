/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Advances the migration record, and recovers a migration whose worker has died. */
#include "lib/vm/migration/recover.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>

#include "lib/cluster/cluster.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/storage/storage.h"
#include "lib/vm/virt/hypervisor.h"

#define CANCEL_RETRY_MS 100
#define CONFIRM_RETRY_MS 1000
#define EXIT_POLL_MS 100

int migration_advance(struct migration_record *record, enum migration_event event,
		      struct ferry_error *err)
{
	enum migration_phase next = migration_next(record->phase, event);

	if (next == MIGRATION_STATES)
		return error_fail(err, EINVAL, "%s: migration phase '%s' does not allow event %d",
				  record->domain, migration_phase_name(record->phase), (int)event);
	record->phase = next;
	trace_event("migration-phase", "%s %s", record->domain, migration_phase_name(next));
	return migration_file_write(record, err);
}

/*
 * Read the record, but pass over a damaged one if the domain has no instance here. That leaves the
 * migration in doubt, without a token, and is no reason to fail a stop. The file stays.
 */
static int read_usable_record(const char *domain, struct migration_record *ret_record,
			      struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	const int r = migration_file_read(domain, ret_record, &cause);

	if (r == 0)
		return 0;
	if (r != -EINVAL || virt_find_instance(domain, NULL) != 0)
		return error_copy_as(err, -r, &cause);
	log_warning("%s", cause.text);
	*ret_record = (struct migration_record){ .phase = MIGRATION_NONE };
	return 0;
}

int migration_delete_record(const char *domain, struct ferry_error *err)
{
	struct migration_record record;
	int r = read_usable_record(domain, &record, err);

	if (r < 0 || record.phase == MIGRATION_NONE || record.phase == MIGRATION_SENDING ||
	    record.phase == MIGRATION_SENT)
		return r;
	return migration_advance(&record, MIGRATION_EV_CLOSED, err);
}

void migration_await_exit(const char *domain, struct ferry_deadline deadline)
{
	struct migration_record record;

	if (migration_file_read(domain, &record, NULL) == 0 && migration_was_sent(&record))
		call_or_warn(virt_instance_wait_gone, record.source_pid, record.source_start_time,
			     deadline);
}

void migration_restore_limit(const struct vm_ctx *vm)
{
	/* The stop of the gate does not know the limit, and must not wait for a hung QEMU. */
	if (vm->dom && vm->opts->downtime_ms)
		call_or_warn(virt_set_downtime_limit, vm->dom, vm->opts->downtime_ms);
}

static bool libvirt_recorded_success(const struct migration_record *record)
{
	struct domstatus status;

	/* Read the status file first: libvirt writes the log before it removes that file. */
	return (virt_status_read(record->domain, &status) == 0 &&
		status.pid == record->source_pid && status.migrated) ||
	       virt_log_migrated(record->domain, &record->log);
}

bool migration_has_completed(const struct migration_record *record, struct ferry_deadline deadline)
{
	const struct ferry_deadline grace = deadline_min(deadline, QEMU_EXIT_TIMEOUT_MS);

	if (!libvirt_recorded_success(record))
		return false;
	while (virt_instance_wait_gone(record->source_pid, record->source_start_time,
				       deadline_min(deadline, EXIT_POLL_MS), NULL) < 0) {
		/*
		 * A success that libvirt has withdrawn while QEMU is still alive proves nothing. If
		 * QEMU has exited, the success stands, whatever the files say now: a restarted
		 * libvirtd also destroys QEMU, but logs another reason.
		 */
		if (!libvirt_recorded_success(record) &&
		    virt_instance_alive(record->source_pid, record->source_start_time))
			return false;
		if (!deadline_passed(grace))
			continue;
		/* libvirtd died while it was destroying QEMU, and is not back. */
		trace_event("source-qemu-killed", "%s process %d", record->domain,
			    (int)record->source_pid);
		kill(record->source_pid, SIGKILL); /* only QEMU's driver records a success */
		return virt_instance_wait_gone(record->source_pid, record->source_start_time,
					       deadline, NULL) == 0;
	}
	return true;
}

/*
 * It is too late for the final token, but the disk may have a provisional one. The record is the
 * only proof that the target's instance may run, so it is kept until the CIB has the confirmation.
 * That is no error, because a stop would fail.
 */
static int confirm_or_keep(const struct vm_ctx *vm, struct migration_record *record,
			   struct ferry_error *err)
{
	const struct vm_opts *opts = vm->opts;
	struct ferry_error problem = FERRY_ERROR_INIT;

	if (record->early &&
	    cluster_confirm_migration(record->source, opts->gate, record->id,
				      deadline_half(opts->deadline), &problem) < 0) {
		log_warning("%s: cannot confirm migration %.8s to %s yet: %s", vm->domain,
			    record->id, record->target, problem.text);
		return 0;
	}
	if (storage_driver(opts)->handoff->was_released(opts))
		return migration_advance(record, MIGRATION_EV_COMMITTED, err);
	return migration_advance(record, MIGRATION_EV_CLOSED, err);
}

/*
 * Write the handoff token for a dead worker. Only the Primary can, and only while the disk is still
 * in the migrated epoch. If this node has crashed since, the others may have decided without it.
 */
static int commit_late(struct vm_ctx *vm, struct migration_record *record, struct ferry_error *err)
{
	const struct storage_handoff *handoff = storage_driver(vm->opts)->handoff;
	struct ferry_error problem = FERRY_ERROR_INIT;
	int r = 0;

	if (handoff && record->nonce[0])
		r = handoff->commit_late(vm, record, &problem);
	if (r == -ESTALE) {
		log_info("%s: too late for the handoff token of migration %.8s to %s: %s",
			 vm->domain, record->id, record->target, problem.text);
		return confirm_or_keep(vm, record, err);
	}
	if (r < 0)
		return error_copy_as(err, -r, &problem);
	return migration_advance(record, MIGRATION_EV_COMMITTED, err);
}

/*
 * Commit the migration and set *RET_COMPLETED if libvirt's files prove a success that the worker
 * did not record. A migration that needs a handoff token can be committed only until Pacemaker
 * has stopped the gate; afterwards, another node may have used the disk.
 */
static int commit_if_completed(struct vm_ctx *vm, struct migration_record *record,
			       bool *ret_completed, struct ferry_error *err)
{
	const bool needs_token = storage_has_handoff(vm->opts) && record->nonce[0];
	/* Query only device-mapper: the record may predate a crash, and DRBD may be down. */
	const bool may_commit = !needs_token || storage_get_access(vm->opts) == STORAGE_OPEN ||
				storage_driver(vm->opts)->handoff->was_released(vm->opts);
	int r;

	*ret_completed = may_commit && migration_has_completed(record, vm->opts->deadline);
	if (!*ret_completed)
		return 0;
	trace_event("migration-completed", "%s", vm->domain);
	r = migration_advance(record, MIGRATION_EV_SUCCEEDED, err);
	if (r < 0)
		return r;
	return commit_late(vm, record, err);
}

/* Abort libvirt's migration job, wait until it has ended, and refresh VM->info. */
static int cancel_job(struct vm_ctx *vm, struct ferry_error *err)
{
	int r = vm_ctx_connect(vm, err);

	if (r < 0)
		return r;
	while (vm->dom && (r = virt_job_active(vm->dom, err)) == 1) {
		trace_event("recovery-cancel", "%s", vm->domain);
		virt_abort_job(vm->dom, deadline_half(vm->opts->deadline));
		if (!deadline_retry(vm->opts->deadline, CANCEL_RETRY_MS))
			return error_fail(err, ETIMEDOUT, "%s: cannot cancel the migration job",
					  vm->domain);
	}
	if (r < 0)
		return r;
	return vm_ctx_connect(vm, err);
}

/*
 * Let the storage driver decide which instance survives, and record its decision. The source
 * instance must still exist, and its job must have ended.
 */
static int recover_on_source(struct vm_ctx *vm, struct migration_record *record,
			     struct ferry_error *err)
{
	/* Now that the job is cancelled, only the user or the worker can have paused the guest. */
	const bool user_paused = vm->info.state == VIRT_PAUSED_USER && !record->paused;
	bool migrated = false;
	int r;

	if (vm->info.state == VIRT_OFF)
		return error_fail(err, ESRCH,
				  "%s: libvirt has lost the domain, which has not exited yet",
				  vm->domain);
	r = storage_driver(vm->opts)->recover_migration(vm, record, user_paused, &migrated, err);
	if (r < 0)
		return r;
	if (!migrated) {
		r = migration_advance(record, MIGRATION_EV_FAILED, err);
		migration_restore_limit(vm);
		return r;
	}
	r = migration_advance(record, MIGRATION_EV_SUCCEEDED, err);
	if (r < 0)
		return r;
	return migration_advance(record, MIGRATION_EV_COMMITTED, err);
}

/*
 * Recover a migration whose worker died during the pre-copy. libvirt's job runs on without the
 * worker and may succeed at any moment, so this looks for a success again after each step.
 */
static int recover_sending(struct vm_ctx *vm, struct migration_record *record,
			   struct ferry_error *err)
{
	bool completed = false;
	int r = commit_if_completed(vm, record, &completed, err);

	if (r < 0 || completed)
		return r;
	if (virt_instance_alive(record->source_pid, record->source_start_time)) {
		r = cancel_job(vm, err);
		if (r < 0)
			return r;
		/* The migration may have succeeded before it was cancelled. */
		r = commit_if_completed(vm, record, &completed, err);
		if (r < 0 || completed)
			return r;
	}
	if (virt_instance_alive(record->source_pid, record->source_start_time))
		return recover_on_source(vm, record, err);
	/* QEMU may have exited since the last check: libvirt's files are complete only now. */
	r = commit_if_completed(vm, record, &completed, err);
	if (r < 0 || completed)
		return r;
	/* A success may come too late for the final token, but not for a provisional one. */
	if (record->early && migration_has_completed(record, vm->opts->deadline)) {
		r = migration_advance(record, MIGRATION_EV_SUCCEEDED, err);
		if (r < 0)
			return r;
		return confirm_or_keep(vm, record, err);
	}
	return migration_advance(record, MIGRATION_EV_WORKER_DIED, err);
}

/* The caller holds the migration lock, so the worker of an unfinished record must have died. */
static int recover_locked(struct vm_ctx *vm, struct ferry_error *err)
{
	struct migration_record record;
	int r = migration_file_read(vm->domain, &record, err);

	if (r < 0)
		return r;
	switch (record.phase) {
	case MIGRATION_SENDING:
		log_warning("%s: the worker of migration %.8s to %s died", vm->domain, record.id,
			    record.target);
		return recover_sending(vm, &record, err);
	case MIGRATION_SENT:
		return commit_late(vm, &record, err);
	default:
		return 0;
	}
}

int migration_recover(const char *domain, const struct vm_opts *opts, struct ferry_error *err)
{
	ferry_autoclose int lock = -1;
	struct vm_ctx vm = { .opts = opts, .connect_deadline = vm_connect_deadline(opts) };
	struct migration_record record;
	int r = read_usable_record(domain, &record, err);

	if (r < 0 || record.phase == MIGRATION_NONE)
		return r;
	r = migration_lock(domain, opts->deadline, &lock, err);
	if (r < 0)
		return r;
	snprintf(vm.domain, sizeof vm.domain, "%s", domain);
	vm.guest = vm_guest_ctx(opts);
	r = recover_locked(&vm, err);
	vm_ctx_clear(&vm);
	return r;
}

int migration_recover_for_start(const char *domain, const struct vm_opts *opts,
				struct ferry_error *err)
{
	do {
		struct migration_record record;
		int r = migration_recover(domain, opts, err);

		if (r == 0)
			r = migration_file_read(domain, &record, err);
		if (r < 0)
			return r;
		if (record.phase != MIGRATION_SENT)
			return migration_delete_record(domain, err);
	} while (deadline_retry(opts->deadline, CONFIRM_RETRY_MS));
	return error_fail(err, ETIMEDOUT,
			  "%s: cannot confirm its last migration in the CIB; check that Pacemaker "
			  "runs",
			  domain);
}
