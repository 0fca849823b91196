/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Applies migration_downtime and migration_convergence during the pre-copy. */
#include "lib/vm/migration/converge.h"

#include <errno.h>

#include "lib/util/log.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/migration/worker.h"
#include "lib/vm/resource/migration_file.h"

#define RECOVER_TIMEOUT_MS 5000 /* the most that a monitor spends on a recovery */

/*
 * Pause the guest, so that it dirties no more memory. The record is written first, because a
 * recovery would otherwise take the pause for the user's.
 */
static void pause_guest(struct migration_worker *worker, const struct virt_progress *progress)
{
	struct ferry_error problem = FERRY_ERROR_INIT;
	int r;

	worker->record.paused = true;
	r = migration_file_write(&worker->record, &problem);
	if (r < 0) /* never pause without the record */
		worker->record.paused = false;
	else
		r = virt_suspend(worker->vm.dom, &problem);
	if (r < 0) {
		log_warning("%s: migration is not converging, and pausing the guest failed: %s",
			    worker->vm.domain, problem.text);
		worker->span_ms = 0; /* do not try again */
		return;
	}
	trace_event("precopy-paused", "%s: %llu MiB left", worker->vm.domain,
		    (unsigned long long)(progress->remaining >> 20));
	log_info("%s: migration is not converging; paused to send the remaining %llu MiB",
		 worker->vm.domain, (unsigned long long)(progress->remaining >> 20));
}

void migration_converge_begin(struct migration_worker *worker)
{
	worker->round = (struct precopy_round){ 0 };
	worker->throttle = 0;
	worker->limit = precopy_first_limit(worker->vm.opts->downtime_ms);
	call_or_warn(virt_set_downtime_limit, worker->vm.dom, worker->limit.ms);
}

static void raise_limit(struct migration_worker *worker, const struct virt_progress *progress)
{
	struct precopy_limit next = worker->limit;

	precopy_raise_limit(&next, progress);
	if (next.ms != worker->limit.ms) {
		/* After a failure, the next report leads here again. */
		if (virt_set_downtime_limit(worker->vm.dom, next.ms, NULL) < 0)
			return;
		trace_event("limit-raised", "%s: %u ms in iteration %u", worker->vm.domain, next.ms,
			    progress->iteration);
	}
	worker->limit = next;
}

int migration_converge(struct migration_worker *worker, const struct virt_progress *progress,
		       struct ferry_error *err)
{
	const enum virt_convergence convergence = worker->vm.opts->convergence;

	if (!hypervisor_has(HYPERVISOR_MIGRATION_CONTROL) && progress->left_ms <= 0)
		return error_fail(err, ETIMEDOUT,
				  "migration timed out; raise migrate_to's timeout");
	if (progress->throttle > worker->throttle) {
		worker->throttle = progress->throttle;
		trace_event("precopy-throttled", "%s: %u%%", worker->vm.domain, progress->throttle);
		log_info("%s: migration is not converging; throttling vCPUs by %u%%",
			 worker->vm.domain, progress->throttle);
	}
	precopy_update(&worker->round, progress);
	if (progress->left_ms <= 0)
		return precopy_timeout_error(&worker->round, progress, convergence,
					     worker->record.paused, err);
	raise_limit(worker, progress);
	/* A guest that is already paused dirties no memory. */
	if (convergence == VIRT_CONVERGE_PAUSE && !worker->record.paused &&
	    worker->vm.info.state == VIRT_RUNNING &&
	    precopy_pause_now(&worker->round, progress, worker->span_ms))
		pause_guest(worker, progress);
	return 0;
}

static bool is_paused_by_worker(const struct vm_ctx *vm)
{
	struct migration_record record;

	return vm->info.state == VIRT_PAUSED_USER && !run_meta_is_waiting(&vm->info.meta) &&
	       migration_file_read(vm->domain, &record, NULL) == 0 &&
	       record.phase == MIGRATION_SENDING && record.paused;
}

int migration_recover_precopy(struct vm_ctx *vm, struct ferry_error *err)
{
	struct vm_opts opts = *vm->opts;
	int r;

	if (vm->info.state != VIRT_RUNNING && vm->info.state != VIRT_PAUSED_USER)
		return 0;
	if (!migration_is_abandoned(vm->domain) && !is_paused_by_worker(vm))
		return 0;
	opts.deadline = deadline_min(opts.deadline, RECOVER_TIMEOUT_MS);
	r = migration_recover(vm->domain, &opts, err);
	if (r < 0)
		return r;
	return vm_ctx_connect(vm, err);
}
