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

/* The source that the next start gives the disk TARGET; "" if the XML has no such disk. */
static const char *configured_source(const struct domxml *d, const char *target)
{
	for (unsigned int i = 0; i < d->ndisks; i++)
		if (strcmp(d->disks[i].target, target) == 0)
			return d->disks[i].source;
	return "";
}

int vm_check_replicated(const struct vm_ctx *vm, const struct domstatus *s, struct ferry_error *err)
{
	ferry_autofree struct domxml *d = NULL;
	struct domstatus now;

	if (!s && !virt_status_active(vm->domain, &now))
		return 0;
	if (!s)
		s = &now;
	if (s->noff_drbd > 0 && vm->xml)
		domxml_new(vm->xml, vm->xml_len, &d, NULL);
	for (unsigned int i = 0; i < s->noff_drbd; i++) {
		const struct domstatus_disk *k = &s->off_drbd[i];

		if (vm->opts->gate ||
		    (d ? domstatus_is_drbd(configured_source(d, k->target)) : k->overlay))
			return error_set(err, OCF_ERR_GENERIC, EXDEV,
					 "'%s' writes %s to %s, not to DRBD; %s", vm->domain,
					 k->target, k->source,
					 k->overlay ? "merge it: virsh blockcommit --active --pivot"
						    : "detach it, or use virsh blockcopy --pivot");
	}
	return 0;
}

void vm_warn_overlays(const struct vm_ctx *vm)
{
	ferry_autofree struct domxml *d = NULL;
	struct domstatus s;

	if (!virt_status_active(vm->domain, &s) || s.noff_drbd == 0)
		return;
	if (vm->xml)
		domxml_new(vm->xml, vm->xml_len, &d, NULL);
	for (unsigned int i = 0; i < s.noff_drbd; i++) {
		const struct domstatus_disk *k = &s.off_drbd[i];

		if (d ? strncmp(configured_source(d, k->target), k->source, sizeof k->source - 1) !=
				    0
		      : vm->opts->gate || k->overlay)
			log_warning("%s: the latest writes to %s are only in %s on this node, and "
				    "the "
				    "next start may not use them; keep that file",
				    vm->domain, k->target, k->source);
	}
}
