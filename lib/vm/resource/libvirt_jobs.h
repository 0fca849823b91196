/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Waiting for what administrators and backup tools do to a guest: libvirt jobs, suspend to RAM. */
#pragma once

#include "lib/vm/resource/vm.h"

/*
 * Wait until the guest has no job, and wake it if it is suspended to RAM; -EBUSY at DEADLINE.
 * CANCEL tries to abort the job. Start and incoming migration jobs are ignored. A migration to
 * another cluster always gives way. VM must be connected; VM->info is refreshed.
 */
int vm_await_idle(struct vm_ctx *vm, bool cancel, struct ferry_deadline deadline,
		  struct ferry_error *err);

/* Fill ERR for a guest that has JOB. Returns -EBUSY. */
int vm_busy_error(const struct vm_ctx *vm, enum virt_job job, struct ferry_error *err);

/* If the guest is VIRT_STRANDED, let it run again and refresh VM->info. */
int vm_undo_suspend(struct vm_ctx *vm, struct ferry_error *err);

/* Wait while libvirt is creating the domain, in a child process. VM must not be connected. */
void vm_await_start(struct vm_ctx *vm, struct ferry_deadline deadline);

/*
 * A job of ferry backup is known by the path of its socket, and its command by a lock. Unlike other
 * jobs, it gives way to a migration, and a monitor aborts it if its command has died.
 */

/* The path of that socket, which the caller frees. */
char *vm_backup_socket(const struct domstatus *status);
bool vm_backup_is_ours(const struct domstatus *status);

/*
 * Begin that job by its XML, and return 0 or -errno.
 * Abort it if DOM, which may be NULL, has one, and wait for its end. Failures are logged.
 *
 * A domain that was undefined while it ran, as in a conversion, keeps its former definition in
 * libvirtd's memory. At the end of any block job, libvirt writes that to NAME.xml again, even if
 * this is now a resource's config (qemuDomainSaveConfig() in its src/qemu). So that file is
 * blocked from before the job's beginning until a call of vm_backup_abort() has seen its end.
 */
int vm_backup_begin(struct virt_dom *dom, const char *name, const char *xml,
		    struct ferry_error *err);
void vm_backup_abort(struct virt_dom *dom, const char *name, struct ferry_deadline deadline);

/* Whether that file is still blocked, so that libvirt cannot define the domain NAME. */
bool vm_backup_blocks_definition(const char *name);

/* Whether a backup of DOMAIN has begun on this node since it was booted. */
bool vm_backup_has_run(const char *domain);

/* Returns a descriptor that holds the lock, or -errno. */
int vm_backup_lock(const char *domain, struct ferry_deadline deadline, struct ferry_error *err);
bool vm_backup_is_locked(const char *domain);
