/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Requests to the guest agent before and after a save (parameters sync_time and checkpoint_freeze).
 * Each has a time limit, and none decides whether a guest runs or an action succeeds.
 *
 * A guest whose file systems stay frozen is as good as dead. So a note in its metadata
 * (lib/domain/frozen.h) is written before the freeze, is saved with the memory, and is removed
 * after the thaw. Ferry thaws any running guest that has it: after resuming it, before a shutdown,
 * and in each monitor.
 */
#pragma once

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/virt/virt.h"

/* Freeze the file systems of DOM, which runs and will be saved. A failure is only logged. */
void guest_agent_freeze(struct virt_dom *dom, const char *name, struct ferry_deadline deadline);
/* Thaw them if the note is there. 1: thawed; 0: no note; on an error, assume that they are still
 * frozen. */
int guest_agent_thaw(struct virt_dom *dom, const char *name, struct ferry_deadline deadline,
		     struct ferry_error *err);
/* Set the guest's clock to this node's time. A failure is only logged, and not at all if the guest
 * has no agent channel. */
void guest_agent_set_clock(struct virt_dom *dom, const char *name, struct ferry_deadline deadline);
/* DOM was resumed: thaw its file systems if they are frozen, then set its clock if its memory
 * STOOD_STILL until now. Failures are only logged. */
void guest_agent_post_resume(struct virt_dom *dom, bool clock_behind,
			     struct ferry_deadline deadline);
