/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/migration/recover.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "lib/storage/storage.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/virt/hypervisor.h"
#include "lib/vm/migration_file.h"

#define CANCEL_RETRY_MS 100
#define WENT_POLL_MS 100

int migration_advance(struct migration_record *record, enum migration_event ev,
		      struct ferry_error *err)
{
	enum migration_phase next = migration_next(record->phase, ev);

	if (next == MIGRATION_STATES)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "the record of the move of '%s' is '%s', where event %d is "
				 "impossible",
				 record->domain, migration_phase_name(record->phase), (int)ev);
	record->phase = next;
	trace_event("migration-phase", "%s %s", record->domain, migration_phase_name(next));
	return next == MIGRATION_NONE ? migration_file_remove(record->domain, err)
				      : migration_file_write(record, err);
}

int migration_delete_record(const char *domain, struct ferry_error *err)
{
	struct migration_record record;
	int r = migration_file_read(domain, &record, err);

	if (r < 0 || record.phase == MIGRATION_NONE || record.phase == MIGRATION_SENDING ||
	    record.phase == MIGRATION_SENT)
		return r;
	return migration_advance(&record, MIGRATION_EV_CLOSED, err);
}

static bool libvirt_says_went(const struct migration_record *record)
{
	struct domstatus s;

	/* In this order: libvirt writes into the log before it removes the file. */
	return (virt_status_read(record->domain, &s) == 0 && s.pid == record->qemu_pid &&
		s.migrated) ||
	       virt_log_migrated(record->domain, &record->log);
}

bool migration_has_completed(const struct migration_record *record, struct ferry_deadline deadline)
{
	const struct ferry_deadline connect_deadline = deadline_min(deadline, GONE_MS);

	if (!libvirt_says_went(record))
		return false;
	while (proc_wait_gone(record->qemu_pid, record->qemu_start,
			      deadline_min(deadline, WENT_POLL_MS), NULL) < 0) {
		/* Libvirt's last word while QEMU was alive counts. A restarted libvirtd also ends
		 * QEMU, but logs another reason. */
		if (!libvirt_says_went(record) && proc_alive(record->qemu_pid, record->qemu_start))
			return false;
		if (!deadline_passed(connect_deadline))
			continue;
		/* libvirtd died while it was ending QEMU, and is not back. */
		trace_event("source-qemu-killed", "%s process %d", record->domain,
			    (int)record->qemu_pid);
		kill(record->qemu_pid, SIGKILL);
		return proc_wait_gone(record->qemu_pid, record->qemu_start, deadline, NULL) == 0;
	}
	return true;
}

/*
 * Write the certificate that a dead mover left unwritten. Only the Primary can do that, and only
 * while the disk still belongs to the run that was moved. If this node has crashed since, others
 * may have decided without it: then the record has outlived its move.
 */
static int certify_late(struct vm_ctx *vm, struct migration_record *record, struct ferry_error *err)
{
	const struct storage_handoff *handoff = storage_driver(vm->opts)->handoff;
	struct ferry_error why = FERRY_ERROR_INIT;
	int r = handoff && record->nonce[0] ? handoff->commit_late(vm, record, &why) : 0;

	if (r == -ESTALE) {
		log_info("%s: the move %.8s to %s is over, and gets no certificate from here any "
			 "more: %s",
			 vm->domain, record->id, record->target, why.text);
		return migration_advance(record, MIGRATION_EV_CLOSED, err);
	}
	return r < 0 ? error_set(err, why.code, -r, "%s", why.text)
		     : migration_advance(record, MIGRATION_EV_COMMITTED, err);
}

/*
 * The mover did not learn that the migration succeeded, or could not record it, but libvirt's files
 * may prove it. *ret_went: they do, and the rest of the mover's work is done. Once the gate has
 * been closed, this node has no say about the disk any more.
 */
static int settle_unseen(struct vm_ctx *vm, struct migration_record *record, bool *ret_went,
			 struct ferry_error *err)
{
	int r;

	/* Ask only device-mapper: the record may be older than this node's last crash, and DRBD
	 * down. */
	*ret_went = storage_driver(vm->opts)->handoff &&
		    (!record->nonce[0] || storage_get_access(vm->opts) == STORAGE_OPEN) &&
		    migration_has_completed(record, vm->opts->deadline);
	if (!*ret_went)
		return 0;
	trace_event("migration-completed", "%s", vm->domain);
	r = migration_advance(record, MIGRATION_EV_SUCCEEDED, err);
	return r < 0 ? r : certify_late(vm, record, err);
}

static int cancel_job(struct vm_ctx *vm, struct ferry_error *err)
{
	int r = vm_ctx_connect(vm, err);

	while (r == 0 && vm->dom && (r = virt_job_active(vm->dom, err)) == 1) {
		trace_event("recovery-cancel", "%s", vm->domain);
		virt_abort_job(vm->dom, NULL);
		if (deadline_passed(vm->opts->deadline))
			return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
					 "the migration job of '%s' could not be cancelled",
					 vm->domain);
		deadline_sleep(vm->opts->deadline, CANCEL_RETRY_MS);
		r = 0;
	}
	return r < 0 ? r : vm_ctx_connect(vm, err);
}

/* QEMU is still here, and has no job any more: make whatever copy the mover left provably stale. */
static int settle_here(struct vm_ctx *vm, struct migration_record *record, struct ferry_error *err)
{
	/* Now that the job is cancelled, only the user or the worker can have paused the guest. */
	const bool user_paused = vm->info.state == VIRT_PAUSED_USER && !record->paused;
	bool migrated = false;
	int r = storage_driver(vm->opts)->recover_migration(vm, record, user_paused, &migrated,
							    err);

	if (r < 0)
		return r;
	if (!migrated)
		return migration_advance(record, MIGRATION_EV_FAILED, err);
	r = migration_advance(record, MIGRATION_EV_SUCCEEDED, err);
	return r < 0 ? r : migration_advance(record, MIGRATION_EV_COMMITTED, err);
}

static int settle_sending(struct vm_ctx *vm, struct migration_record *record,
			  struct ferry_error *err)
{
	bool went = false;
	int r = settle_unseen(vm, record, &went, err);

	if (r == 0 && !went && proc_alive(record->qemu_pid, record->qemu_start)) {
		r = cancel_job(vm, err);
		if (r == 0) /* the migration may have succeeded before it was cancelled */
			r = settle_unseen(vm, record, &went, err);
	}
	if (r < 0 || went)
		return r;
	if (proc_alive(record->qemu_pid, record->qemu_start))
		return settle_here(vm, record, err);
	/* QEMU may have ended since the last look: libvirt's files are complete only now. */
	r = settle_unseen(vm, record, &went, err);
	return r < 0 || went ? r : migration_advance(record, MIGRATION_EV_WORKER_DIED, err);
}

static int settle_locked(struct vm_ctx *vm, struct ferry_error *err)
{
	struct migration_record record;
	int r = migration_file_read(vm->domain, &record, err);

	if (r < 0)
		return r;
	switch (record.phase) {
	case MIGRATION_SENDING:
		log_warning("%s: the mover of move %.8s to %s died", vm->domain, record.id,
			    record.target);
		return settle_sending(vm, &record, err);
	case MIGRATION_SENT:
		return certify_late(vm, &record, err);
	default:
		return 0;
	}
}

int migration_recover(const char *domain, const struct vm_opts *opts, struct ferry_error *err)
{
	ferry_autoclose int lock = -1;
	struct vm_ctx vm = { .opts = opts, .connect_deadline = vm_connect_deadline(opts) };
	struct migration_record record;
	int r = migration_file_read(domain, &record, err);

	if (r < 0 || record.phase == MIGRATION_NONE)
		return r;
	r = migration_lock(domain, opts->deadline, &lock, err);
	if (r < 0)
		return r;
	snprintf(vm.domain, sizeof vm.domain, "%s", domain);
	vm.guest = (struct guest_ctx){ .resource = opts->gate,
				       .owner_minor = -1,
				       .node = opts->node,
				       .deadline = opts->deadline };
	r = settle_locked(&vm, err);
	vm_ctx_clear(&vm);
	return r;
}
