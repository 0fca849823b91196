/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/vm/jobs.h"

#include <errno.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/virt/hypervisor.h"

#define POLL_MS 200

/* From the status file: libvirt's own answer would wait for QEMU, which may be busy with the job.
 */
static enum virt_job job_of(const struct vm_ctx *vm)
{
	struct domstatus s;

	if (!virt_status_active(vm->domain, &s) || s.job == VIRT_JOB_START ||
	    s.job == VIRT_JOB_MIGRATION_IN)
		return VIRT_JOB_NONE;
	return s.job;
}

int vm_await_idle(struct vm_ctx *vm, bool cancel, struct ferry_deadline until,
		  struct ferry_error *err)
{
	enum virt_job job = job_of(vm);
	bool asleep = vm->info.run == VIRT_PMSUSPENDED;

	if (job != VIRT_JOB_NONE) {
		trace_event("job-awaited", "%s: %s", vm->domain, virt_job_name(job));
		log_info("%s: %s its %s job", vm->domain, cancel ? "aborting" : "waiting for",
			 virt_job_name(job));
		if (cancel && vm->dom)
			virt_abort_job(vm->dom, NULL);
	} else if (!asleep) {
		/* A job may have ended since VM was filled. */
		return vm->info.run == VIRT_PAUSED_JOB ? vm_ctx_connect(vm, err) : 0;
	}
	while (!deadline_passed(until)) {
		int r;

		if (asleep && job == VIRT_JOB_NONE)
			virt_wake_up(vm->dom, NULL);
		deadline_sleep(until, POLL_MS);
		job = job_of(vm);
		r = vm_ctx_connect(vm, err);
		asleep = vm->info.run == VIRT_PMSUSPENDED;
		if (r < 0 || (job == VIRT_JOB_NONE && !asleep))
			return r;
	}
	if (job == VIRT_JOB_NONE)
		return error_set(err, OCF_ERR_GENERIC, EBUSY, "'%s' does not wake up", vm->domain);
	return error_set(err, OCF_ERR_GENERIC, EBUSY,
			 "'%s' is busy with a %s job; wait for it, or use virsh domjobabort",
			 vm->domain, virt_job_name(job));
}
