/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Guest agent commands around a checkpoint (parameters sync_time and checkpoint_freeze). Each has a
 * timeout, and none decides whether a guest runs or an action succeeds.
 *
 * A guest whose file systems stay frozen is unusable. So a flag in its metadata
 * (lib/vm/domain/metadata.h) is set before the freeze, saved with the memory, and cleared after the
 * thaw. A running guest with that flag is thawed after a resume, before a shutdown, and by every
 * monitor.
 */
#pragma once

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/vm/virt/virt.h"

/* Freeze the file systems of a running guest before it is saved. Failure is only logged. */
void qemu_ga_freeze(struct virt_dom *dom, const char *name, struct ferry_deadline deadline);

/* Likewise, but returns 0 or -errno: -ENOTSUP if the guest has no channel for an agent. */
int qemu_ga_try_freeze(struct virt_dom *dom, const char *name, struct ferry_deadline deadline,
		       struct ferry_error *err);

/*
 * Thaw the guest's file systems if the frozen flag is set. Returns 1 if they were thawed, 0 if the
 * flag is not set, or -errno if they may still be frozen.
 */
int qemu_ga_thaw(struct virt_dom *dom, const char *name, struct ferry_deadline deadline,
		 struct ferry_error *err);

/* Set the guest's clock to the host's. Failure is logged unless there is no agent channel. */
void qemu_ga_set_clock(struct virt_dom *dom, const char *name, struct ferry_deadline deadline);

/* After a resume: thaw if necessary, then optionally set the clock. Failure is only logged. */
void qemu_ga_post_resume(struct virt_dom *dom, bool set_clock, struct ferry_deadline deadline);
