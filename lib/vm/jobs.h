/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What administrators and backup tools do to a running guest: jobs, suspend to RAM, overlays. */
#pragma once

#include "lib/domain/domstatus.h"
#include "lib/vm/vm.h"

/*
 * Before a stop or a migration: wait until the guest has no job, and wake it up if it is suspended
 * to RAM. CANCEL: abort the job, if libvirt can. VM is connected, and is up to date afterwards.
 * -EBUSY at UNTIL. A guest that is only starting or arriving is not waited for.
 */
int vm_await_idle(struct vm_ctx *vm, bool cancel, struct ferry_deadline until,
		  struct ferry_error *err);

/* -EXDEV, naming the disk and its file, if the guest belongs on DRBD and writes elsewhere: after an
 * external snapshot, a block copy or a hot plug. S: its status, or NULL to read it. */
int vm_check_replicated(const struct vm_ctx *vm, const struct domstatus *s,
			struct ferry_error *err);

/* Before a stop: log each file with the guest's latest writes that the next start will not use. */
void vm_warn_overlays(const struct vm_ctx *vm);
