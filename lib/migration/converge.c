/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/migration/converge.h"

#include "lib/migration/recover.h"
#include "lib/migration/worker.h"
#include "lib/util/log.h"
#include "lib/vm/migration_file.h"

#define SETTLE_MS 5000 /* of a monitor's time */

static void pause_guest(struct migration_worker *worker, const struct virt_progress *p)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int r;

	worker->rec.paused = true;
	r = migration_file_write(&worker->rec, &why);
	if (r < 0) /* without that record the guest must run on */
		worker->rec.paused = false;
	else
		r = virt_suspend(worker->vm.dom, &why);
	if (r < 0) {
		log_warning("%s changes its memory faster than that goes, and cannot be paused: %s",
			    worker->vm.domain, why.text);
		worker->span_ms = 0; /* nor is it tried again */
		return;
	}
	trace_event("precopy-paused", "%s, %llu MiB left", worker->vm.domain,
		    (unsigned long long)(p->remaining >> 20));
	log_info("%s changes its memory faster than that goes: it is paused until the rest of it, "
		 "%llu MiB, has gone",
		 worker->vm.domain, (unsigned long long)(p->remaining >> 20));
}

int migration_converge(struct migration_worker *worker, const struct virt_progress *p,
		       struct ferry_error *why)
{
	const enum virt_convergence c = worker->vm.opts->convergence;

	if (p->throttle > worker->throttle) {
		worker->throttle = p->throttle;
		log_info("%s changes its memory faster than that goes: its CPUs are slowed down by "
			 "%u %%",
			 worker->vm.domain, p->throttle);
	}
	precopy_update(&worker->round, p);
	if (p->left_ms <= 0)
		return precopy_timeout_error(&worker->round, p, c, worker->rec.paused, why);
	/* A guest that is paused already, by its user or as held, does not change its memory. */
	if (c == VIRT_CONVERGE_PAUSE && !worker->rec.paused &&
	    worker->vm.info.state == VIRT_RUNNING &&
	    precopy_pause_now(&worker->round, p, worker->span_ms))
		pause_guest(worker, p);
	return 0;
}

int migration_recover_pause(struct vm_ctx *vm, struct ferry_error *err)
{
	struct vm_opts soon = *vm->opts;
	struct migration_record record;
	int r;

	if (vm->info.state != VIRT_PAUSED_USER || vm->info.meta.state == RUN_META_HELD ||
	    vm->info.meta.state == RUN_META_RESERVED ||
	    migration_file_read(vm->domain, &record, NULL) < 0 ||
	    record.phase != MIGRATION_SENDING || !record.paused)
		return 0;
	soon.deadline = deadline_min(soon.deadline, SETTLE_MS);
	r = migration_recover(vm->domain, &soon, err);
	return r < 0 ? r : vm_ctx_connect(vm, err);
}
