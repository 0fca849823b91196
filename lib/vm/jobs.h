/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What administrators and backup tools do to a running guest: jobs, suspend to RAM. */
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
