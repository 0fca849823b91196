/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vm migrate_from. */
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

#define ARRIVE_RETRY_MS 50

static int check_arrived(const struct vm_ctx *vm, const char *source, struct ferry_error *err)
{
	const struct virt_info *i = &vm->info;

	if (i->run == VIRT_RUNNING ||
	    (!storage_driver(vm->opts)->handoff && domstate_leave_alone(i->run)))
		return 0;
	if (i->run == VIRT_OFF)
		return error_set(err, OCF_ERR_GENERIC, ENOENT, "'%s' has not arrived on this node",
				 vm->domain);
	if (i->run != VIRT_PAUSED_USER)
		return error_set(err, OCF_ERR_GENERIC, EIO, "'%s' has arrived, but it is %s",
				 vm->domain, virt_state_name(i->run));
	if (i->meta.state != RUN_META_HELD && i->meta.state != RUN_META_RESERVED)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "'%s' is paused here without Ferry's mark: it is not the copy of "
				 "a move",
				 vm->domain);
	/* A copy that was passed on without having run keeps the mark of the node that it first
	 * left. */
	if (source && i->meta.source[0] && strcmp(i->meta.source, source) != 0)
		log_info("%s: a copy of the move from %s, passed on by %s", vm->domain,
			 i->meta.source, source);
	return 0;
}

/*
 * If a move is turned back before the gate here was closed, or the disk demoted, Pacemaker believes
 * both still started and plans no start that would resume the guest. So resume it here. In any
 * other move the gate is closed now.
 */
static int run_behind_open_gate(struct vm_ctx *vm, struct ferry_error *err)
{
	int r;

	if (vm->info.run != VIRT_PAUSED_USER || storage_get_access(vm->opts) != STORAGE_OPEN)
		return 0;
	trace_event("gate-open-already", "%s", vm->domain);
	r = storage_load(vm, err);
	return r < 0 ? r : storage_resume_guest(vm, err);
}

/* Did the guest run until this move? Held memory that is only passed on was paused for other
 * reasons, and keeps the mark of the node that it first left. */
static bool ran_until_then(const struct vm_ctx *vm, const char *source)
{
	return vm->info.meta.state == RUN_META_HELD &&
	       (!source || strcmp(vm->info.meta.source, source) == 0);
}

/* The guest may once have left this node by an earlier move. If that move's certificate is missing,
 * it is written now or never; then its record can go. */
static int close_old_record(const struct vm_ctx *vm, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct migration_record old;
	int r;

	if (migration_recover(vm->domain, vm->opts, &why) < 0)
		log_warning("%s: the move that it once left by cannot be settled: %s", vm->domain,
			    why.text);
	r = migration_file_read(vm->domain, &old, err);
	if (r < 0 || (old.phase != MIGRATION_SENT && old.phase != MIGRATION_COMMITTED &&
		      old.phase != MIGRATION_IN_DOUBT))
		return r;
	return migration_advance(&old, MIGRATION_EV_CLOSED, err);
}

/* What can wait until the guest runs; after an early hand-off it already does. */
static void note_arrival(struct vm_ctx *vm)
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
	struct handoff_acquisition *taking = handoff ? handoff->acquire_begin(opts, source) : NULL;
	const bool early = taking != NULL; /* then acquire_end() resumes the guest */
	struct ferry_error why = FERRY_ERROR_INIT;
	struct vm_ctx vm;
	int taken, r = vm_identify(&vm, opts, err);

	vm.connect_deadline = opts->deadline;
	if (r == 0)
		r = vm_ctx_connect(&vm, err);
	while (r == 0 && vm.info.run == VIRT_PAUSED_MIGRATING && !deadline_passed(opts->deadline)) {
		deadline_sleep(opts->deadline, ARRIVE_RETRY_MS);
		r = vm_ctx_connect(&vm, err);
	}
	if (r == 0)
		r = check_arrived(&vm, source, err);
	if (r == 0)
		r = close_old_record(&vm, err);
	if (r == 0)
		trace_event("arrived", "%s from %s", vm.domain, source ? source : "?");
	if (r == 0 && ran_until_then(&vm, source))
		vm.guest.downtime_ms = opts->downtime_ms;
	taken = early ? handoff->acquire_end(taking, &vm, r == 0, &why) : 0;
	if (taken < 0 && r < 0)
		log_warning("%s: what was taken over for it is not given back: %s", vm.domain,
			    why.text);
	else if (taken < 0)
		r = error_set(err, why.code, why.err, "%s", why.text);
	if (r == 0 && !early)
		r = run_behind_open_gate(&vm, err);
	if (r == 0)
		note_arrival(&vm);
	vm_ctx_clear(&vm);
	return r;
}
