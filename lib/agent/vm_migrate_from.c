/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The migrate_from action of ocf:ferry:vm. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/agent/vm.h"
#include "lib/cluster/history.h"
#include "lib/guest/activate.h"
#include "lib/migration/recover.h"
#include "lib/storage/storage.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/vm/config.h"
#include "lib/vm/identity.h"
#include "lib/vm/migration_file.h"

#define POLL_MS 50

static int check_arrived(const struct vm_ctx *vm, const char *source, struct ferry_error *err)
{
	const struct virt_info *info = &vm->info;

	if (info->state == VIRT_RUNNING ||
	    (!storage_driver(vm->opts)->handoff && domstate_leave_alone(info->state)))
		return 0;
	if (info->state == VIRT_OFF)
		return error_set(err, OCF_ERR_GENERIC, ENOENT, "%s: has not arrived on this node",
				 vm->domain);
	if (info->state != VIRT_PAUSED_USER)
		return error_set(err, OCF_ERR_GENERIC, EIO, "%s: %s after migration", vm->domain,
				 virt_state_name(info->state));
	if (info->meta.state != RUN_META_HELD && info->meta.state != RUN_META_RESERVED)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "%s: paused, but neither held nor reserved; not migrated by Ferry",
				 vm->domain);
	/* A relayed guest keeps the run metadata of its original source. */
	if (source && info->meta.source[0] && strcmp(info->meta.source, source) != 0)
		log_info("%s: migrated from %s, relayed by %s", vm->domain, info->meta.source,
			 source);
	return 0;
}

/*
 * Normally the gate is still closed. But if a migration is reversed before the local gate was
 * closed or the disk demoted, Pacemaker schedules no gate start that would resume the guest.
 */
static int resume_if_gate_open(struct vm_ctx *vm, struct ferry_error *err)
{
	int r;

	if (vm->info.state != VIRT_PAUSED_USER || storage_get_access(vm->opts) != STORAGE_OPEN)
		return 0;
	trace_event("gate-open-already", "%s", vm->domain);
	r = storage_load(vm, err);
	return r < 0 ? r : storage_resume_guest(vm, err);
}

/* Whether this migration paused the guest. A relayed guest was paused before, by another source. */
static bool was_live_migrated(const struct vm_ctx *vm, const char *source)
{
	return vm->info.meta.state == RUN_META_HELD &&
	       (!source || strcmp(vm->info.meta.source, source) == 0);
}

/* Close the record of an earlier outgoing migration. A missing token is written now or never. */
static int close_old_record(const struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct migration_record old;
	int r;

	if (migration_recover(vm->domain, vm->opts, &cause) < 0)
		log_warning("%s: cannot recover an earlier outgoing migration: %s", vm->domain,
			    cause.text);
	r = migration_file_read(vm->domain, &old, err);
	if (r < 0 || (old.phase != MIGRATION_SENT && old.phase != MIGRATION_COMMITTED &&
		      old.phase != MIGRATION_IN_DOUBT))
		return r;
	return migration_advance(&old, MIGRATION_EV_CLOSED, err);
}

/* Wait for the incoming migration to finish, and verify its result. */
static int await_guest(struct vm_ctx *vm, const char *source, struct ferry_error *err)
{
	const struct ferry_deadline deadline = vm->opts->deadline;
	int r;

	for (;;) {
		r = vm_ctx_connect(vm, err);
		if (r < 0)
			return r;
		if (vm->info.state != VIRT_PAUSED_MIGRATING || deadline_passed(deadline))
			break;
		deadline_sleep(deadline, POLL_MS);
	}
	r = check_arrived(vm, source, err);
	if (r < 0)
		return r;
	r = close_old_record(vm, err);
	if (r < 0)
		return r;

	trace_event("arrived", "%s from %s", vm->domain, source ? source : "?");
	if (was_live_migrated(vm, source))
		vm->guest.downtime_ms = vm->opts->downtime_ms;
	return 0;
}

/* Bookkeeping comes last, so that it does not add to the downtime of an early handoff. */
static void record_arrival(struct vm_ctx *vm)
{
	vm_identity_record(vm);
	vm_write_resume_policy(vm);
	if (!storage_driver(vm->opts)->handoff)
		guest_log_downtime(vm->dom, vm->opts->downtime_ms);
	vm_config_recreate(vm);
	history_set(vm->opts->instance, HISTORY_DUE);
}

int vm_migrate_from(const struct vm_opts *opts, const char *source, struct ferry_error *err)
{
	const struct storage_handoff *handoff = storage_driver(opts)->handoff;
	struct handoff_acquisition *early = handoff ? handoff->acquire_begin(opts, source) : NULL;
	struct ferry_error cause = FERRY_ERROR_INIT;
	vm_autoctx struct vm_ctx vm = { 0 };
	int r = vm_identify(&vm, opts, err);

	vm.connect_deadline = opts->deadline;
	if (r == 0)
		r = await_guest(&vm, source, err);
	if (r < 0) {
		if (early && handoff->acquire_end(early, &vm, false, &cause) < 0)
			log_warning("%s: cannot undo the early handoff: %s", vm.domain, cause.text);
		return r;
	}

	if (!early)
		r = resume_if_gate_open(&vm, err);
	else if (handoff->acquire_end(early, &vm, true, &cause) < 0) /* resumes the guest */
		r = error_set(err, cause.code, cause.err, "%s", cause.text);
	if (r < 0)
		return r;
	record_arrival(&vm);
	return 0;
}
