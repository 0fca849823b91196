/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The actions of ocf:ferry:vm, each in a file vm_ACTION.c. Each is idempotent, and returns 0 or
 * -errno with the OCF code in ERR. The agent's parameters are defined in helpers/vm/params.c.
 */
#pragma once

#include "lib/vm/resource/vm.h"

/* Part of the monitor's exit reason, by which ferry status recognizes it. */
#define VM_PAUSED_BY_USER "paused by its user"

/*
 * Start the domain, from a held guest or a valid checkpoint if any online node has one. The domain
 * stays paused until its disks are writable; if its gate is closed, the gate's start resumes it.
 */
int vm_start(const struct vm_opts *opts, struct ferry_error *err);

/* Wait while the domain that an unfinished start has left is being destroyed. */
void vm_start_await_guard(const struct vm_ctx *vm);

/*
 * Stop the guest according to stop_mode; success proves that its QEMU is gone. A held guest is
 * saved in any mode. If that fails it is destroyed, unless on_full=fail.
 */
int vm_stop(const struct vm_opts *opts, struct ferry_error *err);

/*
 * *RET_CODE gets OCF_SUCCESS, OCF_ERR_GENERIC, or:
 *
 *   OCF_NOT_RUNNING  there is no QEMU, or only that of an incoming migration
 *   OCF_DEGRADED     the guest is paused (by its user, after a failed migration, or despite an open
 *                    gate), its file systems are frozen, its writes bypass DRBD, or libvirt does
 *                    not answer; ERR has the reason
 *
 * DEEP always queries libvirt. RET_STATE, if not NULL, gets a static name of the domain state.
 */
int vm_monitor(const struct vm_opts *opts, bool deep, int *ret_code, const char **ret_state,
	       struct ferry_error *err);

/*
 * Migrate the running or held guest to TARGET, in a detached worker. On failure the guest is on
 * this node, or ERR says where it is; lib/vm/migration/supervisor.h describes what follows.
 */
int vm_migrate_to(const struct vm_opts *opts, const char *target, struct ferry_error *err);

/* Succeeds only if the guest has arrived completely, held or running. SOURCE may be NULL. */
int vm_migrate_from(const struct vm_opts *opts, const char *source, struct ferry_error *err);

/*
 * Add every problem to FINDINGS. LEVEL 0 checks the parameters and, if present, the domain XML;
 * 10 also the host, libvirt and DRBD. Checks that depend on a NULL parameter are skipped.
 */
void vm_validate(const struct vm_opts *opts, int level, struct findings *findings);

/*
 * For operators: destroy a held guest and delete its checkpoints. -EBUSY if it is running. Unless
 * LOCAL is set or this node has an instance, also make all of its saved memory stale, where the
 * record can be written.
 */
int vm_discard(const struct vm_opts *opts, bool local, struct ferry_error *err);
