/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/migration/recover.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

#include "lib/drbd/drbd.h"
#include "lib/gate/gate.h"
#include "lib/migration/converge.h"
#include "lib/owner/disk.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/virt/hypervisor.h"
#include "lib/vm/migration_file.h"
#include "lib/vm/shared.h"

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

struct heir {
	const struct migration_record *m;
	const struct drbd_conf *conf;
	const struct vm_opts *opts;
};

/* For owner_disk_update(). */
static int name_heir(void *arg, struct owner_record *owner, struct ferry_error *err)
{
	const struct heir *h = arg;
	const struct migration_record *record = h->m;
	struct gate_device gates[DRBD_MAX_VOLUMES];
	unsigned int n = 0;
	int r;

	if (owner->seq == 0)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG, "the stamp of '%s' has gone",
				 h->opts->gate);
	if (owner->has_token && strcmp(owner->token.move, record->id) == 0)
		return 0;
	if (strcmp(owner->nonce, record->nonce) != 0 || owner->epoch != record->epoch ||
	    strcmp(owner->uuid, record->uuid) != 0)
		return error_set(err, OCF_ERR_GENERIC, ESTALE,
				 "the stamp of '%s' (epoch %llu) is not that of the guest that was "
				 "moved (epoch %llu): no certificate",
				 h->opts->gate, (unsigned long long)owner->epoch,
				 (unsigned long long)record->epoch);
	r = gate_list_configured(h->conf, gates, &n, err);
	if (r < 0)
		return r;
	owner->has_token = true;
	memset(&owner->token, 0, sizeof owner->token);
	memcpy(owner->token.move, record->id, sizeof owner->token.move);
	memcpy(owner->token.from, record->source, sizeof owner->token.from);
	memcpy(owner->token.to, record->target, sizeof owner->token.to);
	owner->token.epoch = record->epoch;
	owner->token.volumes = n;
	for (unsigned int i = 0; i < n; i++)
		owner->token.volume_bytes[i] = gates[i].sectors * 512;
	snprintf(owner->node, sizeof owner->node, "%s", h->opts->node);
	return 1;
}

int migration_write_token(const struct migration_record *record, const struct drbd_conf *conf,
			  const struct vm_opts *opts, struct ferry_error *err)
{
	struct heir heir = { record, conf, opts };
	int r = owner_disk_update(conf->minors[0], name_heir, &heir, opts->deadline, NULL, err);

	if (r <= 0)
		return r;
	trace_event("token-written", "move %.8s epoch %llu to %s", record->id,
		    (unsigned long long)record->epoch, record->target);
	return 0;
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
	const struct ferry_deadline patience = deadline_min(deadline, GONE_MS);

	if (!libvirt_says_went(record))
		return false;
	while (proc_wait_gone(record->qemu_pid, record->qemu_start,
			      deadline_min(deadline, WENT_POLL_MS), NULL) < 0) {
		/* Libvirt's last word while QEMU was alive counts. A restarted libvirtd also ends
		 * QEMU, but logs another reason. */
		if (!libvirt_says_went(record) && proc_alive(record->qemu_pid, record->qemu_start))
			return false;
		if (!deadline_passed(patience))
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
	struct ferry_error why = FERRY_ERROR_INIT;
	struct drbd_state state;
	int r = 0;

	if (vm->opts->gate && record->nonce[0]) {
		r = drbd_get_state(vm->opts->gate, vm->opts->deadline, &state, &why);
		if (r == 0 && state.role != DRBD_PRIMARY)
			r = error_set(&why, OCF_ERR_GENERIC, ESTALE,
				      "'%s' is not Primary here any more", vm->opts->gate);
		if (r == 0)
			r = vm_ctx_load_drbd(vm, &why);
		if (r == 0)
			r = migration_write_token(record, &vm->conf, vm->opts, &why);
	}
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
	*ret_went = vm->opts->gate &&
		    (!record->nonce[0] || gate_resource_state(vm->opts->gate) == GATE_OPEN) &&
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

int migration_reclaim(struct vm_ctx *vm, const struct migration_record *record,
		      struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int gate = gate_resource_state(vm->opts->gate),
	    r = gate == GATE_OPEN ? vm_ctx_load_drbd(vm, err) : 0;

	if (gate < 0)
		return error_set(err, OCF_ERR_GENERIC, -gate,
				 "whether the gate of '%s' is open cannot be told: %s",
				 vm->opts->gate, strerror(-gate));
	/* Only when gate and disk are known: once the mark says "held", no monitor tries this
	 * again. */
	if (r == 0)
		r = migration_adopt_pause(vm, record, err);
	if (r < 0 || gate != GATE_OPEN)
		return r;
	r = guest_reclaim(vm->dom, &vm->guest, &why);
	if (r == -EKEYREJECTED && !record->nonce[0]) {
		log_info("%s: its memory is held here, as before the move: %s", vm->domain,
			 why.text);
		return 0;
	}
	return r < 0 ? error_set(err, why.code, -r, "%s", why.text) : 0;
}

/* QEMU is still here, and has no job any more: make whatever copy the mover left provably stale. */
static int settle_here(struct vm_ctx *vm, struct migration_record *record, struct ferry_error *err)
{
	bool there = false;
	int r = 0;

	/* Now that the job is cancelled, only its user can have paused it, or the mover. */
	if (!vm->opts->gate)
		r = shared_recover_migration(vm, record->target,
					     vm->info.run == VIRT_PAUSED_USER && !record->paused,
					     &there, err);
	if (r == 0 && there)
		r = migration_advance(record, MIGRATION_EV_SUCCEEDED, err);
	if (r == 0 && there)
		return migration_advance(record, MIGRATION_EV_COMMITTED, err);
	if (r == 0 && vm->opts->gate)
		r = migration_reclaim(vm, record, err);
	return r < 0 ? r : migration_advance(record, MIGRATION_EV_FAILED, err);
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
	struct vm_ctx vm = { .opts = opts, .patience = vm_connect_deadline(opts) };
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
