/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The migrate_from action of ocf:ferry:vm. It runs on the target after migrate_to has succeeded,
 * verifies that the guest has arrived, and resumes it if nothing else will.
 */
#include <errno.h>
#include <string.h>

#include "lib/cluster/history.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/util/log.h"
#include "lib/vm/agent/vm.h"
#include "lib/vm/agent/vm_overlay.h"
#include "lib/vm/agent/vm_scripts.h"
#include "lib/vm/guest/activate.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/resource/config.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/resource/reboot.h"
#include "lib/vm/storage/storage.h"

#define POLL_MS 50

/* How long to wait for the takeover. This is downtime if the source cannot release the disk. */
#define TAKEOVER_WAIT_MS 5000

static bool has_been_resumed(const struct vm_ctx *vm)
{
	return !storage_has_handoff(vm->opts) || (vm->info.meta.state == RUN_META_RUNNING &&
						  storage_get_access(vm->opts) == STORAGE_OPEN);
}

/* Fail unless the guest is completely on this node: held, reserved or already resumed. */
static int check_arrived(const struct vm_ctx *vm, const char *source, struct ferry_error *err)
{
	const struct virt_info *info = &vm->info;

	/* The guest may have been running here for minutes, and be paused for any reason. */
	if (info->state == VIRT_RUNNING ||
	    (domstate_leave_alone(info->state) && has_been_resumed(vm)))
		return 0;
	if (info->state == VIRT_OFF)
		return error_fail(err, ENOENT, "%s: has not arrived on this node", vm->domain);
	if (info->state != VIRT_PAUSED_USER)
		return error_fail(err, EIO, "%s: %s after migration", vm->domain,
				  virt_state_name(info->state));
	if (!run_meta_is_waiting(&info->meta))
		return error_fail(err, EINVAL,
				  "%s: paused, but neither held nor reserved; not migrated by "
				  "Ferry",
				  vm->domain);
	/* A relayed guest keeps the run metadata of its original source. */
	if (source && info->meta.source[0] && strcmp(info->meta.source, source) != 0)
		log_info("%s: migrated from %s, relayed by %s", vm->domain, info->meta.source,
			 source);
	return 0;
}

/*
 * Resume a guest that has returned to a node whose gate Pacemaker believes to be open still.
 * Normally the takeover has resumed the guest, or the gate's start will; but after a reversed
 * migration, Pacemaker schedules no such start.
 */
static int resume_if_reversed(struct vm_ctx *vm, struct ferry_error *err)
{
	int r;

	if (!storage_has_handoff(vm->opts))
		return 0;
	r = storage_driver(vm->opts)->handoff->reacquire(vm, err);
	if (r == 0 && vm->info.meta.state != RUN_META_RUNNING)
		r = vm_ctx_connect(vm, err); /* the guest may be running now */
	if (r < 0 || vm->info.meta.state == RUN_META_RUNNING ||
	    storage_get_access(vm->opts) != STORAGE_OPEN || storage_handoff_unconfirmed(vm->opts))
		return r;
	trace_event("gate-open-already", "%s", vm->domain);
	r = storage_load(vm, err);
	if (r < 0)
		return r;
	return storage_resume_guest(vm, err);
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
	/* Whatever a damaged record said, that migration is over now that the guest is back. */
	if (r == -EINVAL) {
		log_warning("%s: deleting the damaged record of an earlier migration", vm->domain);
		call_or_warn(migration_file_remove, vm->domain);
		return error_ignore(err);
	}
	if (r < 0 || (old.phase != MIGRATION_SENT && old.phase != MIGRATION_COMMITTED &&
		      old.phase != MIGRATION_IN_DOUBT))
		return r;
	if (old.phase == MIGRATION_SENT && old.early) /* its confirmation is still owed */
		return 0;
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
		if (vm->info.state != VIRT_PAUSED_MIGRATING || !deadline_retry(deadline, POLL_MS))
			break;
	}
	/* Until the gate has opened, the source or the next start reports a loss. */
	if (vm->info.state == VIRT_OFF &&
	    (!storage_has_handoff(vm->opts) || storage_get_access(vm->opts) == STORAGE_OPEN))
		trace_event("memory-abandoned", "%s: it has crashed during a migration",
			    vm->domain);
	r = check_arrived(vm, source, err);
	if (r < 0)
		return r;
	r = close_old_record(vm, err);
	if (r < 0)
		return r;

	trace_event("arrived", "%s from %s", vm->domain, source ? source : "?");
	if (!was_live_migrated(vm, source))
		return 0;
	vm->guest.downtime_ms = vm->opts->downtime_ms;
	if (vm->opts->early_handoff)
		log_warning("%s: no takeover has resumed it; if that happens every time, libvirt "
			    "has not loaded Ferry's hook: see ferry-host(7)",
			    vm->domain);
	return 0;
}

/*
 * Resume a guest without a gate, unless the source has done so. No later action would, so this
 * retries. It only warns in the end, because a failed migrate_from costs the guest's memory.
 */
static void finish_incoming(struct vm_ctx *vm)
{
	const struct ferry_deadline half = deadline_half(vm->opts->deadline);
	struct ferry_error err = FERRY_ERROR_INIT;

	while (vm->info.state == VIRT_OFF || virt_finish_incoming(vm->dom, &err) < 0) {
		if (deadline_passed(half)) {
			log_warning("%s may be left paused: %s", vm->domain, err.text);
			return;
		}
		error_clear(&err);
		deadline_sleep(half, POLL_MS);
		vm_ctx_connect(vm, &err);
	}
}

/* Set up the state that a start would have left on this node. Failures are only logged. */
static void record_arrival(struct vm_ctx *vm)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	if (vm_reboot_prepare(vm, &err) < 0)
		log_warning("%s must not reboot on this node: %s", vm->domain, err.text);
	vm_identity_record(vm);
	vm_overlay_watch(vm);
	/* For a guest that is still held, the action that resumes it does this. */
	if (vm->info.meta.state != RUN_META_HELD)
		guest_log_downtime(vm->dom, vm->opts->downtime_ms);
	vm_config_recreate(vm);
	vm_scripts_begin(vm, false, NULL);
	history_set(vm->opts->instance, HISTORY_DUE);
}

static int complete_arrival(const struct vm_opts *opts, const char *source, struct ferry_error *err)
{
	TAKEOVER_EXCLUDE(opts->gate, opts->deadline);
	vm_autoctx struct vm_ctx vm = { 0 };
	int r = vm_identify(&vm, opts, err);

	if (r < 0)
		return r;
	vm.connect_deadline = opts->deadline;
	r = await_guest(&vm, source, err);
	if (r < 0)
		return r;
	vm_write_resume_policy(&vm);
	r = resume_if_reversed(&vm, err);
	if (r < 0)
		return r;
	if (!storage_has_handoff(opts))
		finish_incoming(&vm);
	if (vm.info.state != VIRT_OFF)
		record_arrival(&vm);
	return 0;
}

int vm_migrate_from(const struct vm_opts *opts, const char *source, struct ferry_error *err)
{
	/* In an idle cluster this action starts before the source has demoted. */
	takeover_wait(opts->gate, deadline_min(opts->deadline, TAKEOVER_WAIT_MS));
	trace_event("arrival-check", "from %s", source ? source : "?");
	return complete_arrival(opts, source, err);
}
