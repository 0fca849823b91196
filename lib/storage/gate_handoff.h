/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The gate driver's early handoff (handoff=early). Between the switchover and the resume, Pacemaker
 * has to stop the gate, demote, promote and start the gate. migrate_to and migrate_from do that
 * work themselves instead; Pacemaker's actions follow, and find it done.
 *
 * It is opportunistic: whatever does not succeed at once is left to Pacemaker. Each node records
 * what it has done ahead of Pacemaker (lib/disk/handoff_file.h), for the monitors and in case the
 * migration is reversed. Functions that take ERR return 0 or -errno.
 */
#pragma once

#include "lib/drbd/events.h"
#include "lib/vm/vm.h"

/* On the source, once QEMU is gone and the token is on both disks: close the gate and demote. */
void handoff_release(struct vm_ctx *vm, const struct drbd_state *state);

struct handoff_acquisition;

/*
 * On the target: start a child that waits for the source's demotion, promotes, opens the gate and
 * reads the owner record, while the caller looks the guest up. It needs quorum, and a peer (SOURCE,
 * or NULL if unknown) that is connected, Secondary and UpToDate. Returns NULL if there is no early
 * handoff. handoff_acquire_end() must follow.
 */
struct handoff_acquisition *handoff_acquire_begin(const struct vm_opts *opts, const char *source);

/*
 * Wait for the child and free ACQUISITION. If the guest has ARRIVED (VM is connected), resume it,
 * provided that the owner record allows that. If it has no QEMU on this node, undo the handoff. A
 * failed handoff is an error only after a reversed migration, when Pacemaker believes that disk and
 * gate are active and would not do the work instead.
 */
int handoff_acquire_end(struct handoff_acquisition *acquisition, struct vm_ctx *vm, bool arrived,
			struct ferry_error *err);

/*
 * Whether the disk was promoted or the gate opened ahead of Pacemaker. Pacemaker may then not know
 * that the guest runs on this node, so a stop must save a checkpoint.
 */
bool handoff_was_acquired(const struct vm_opts *opts);

/* The guest has stopped or left: close and demote what was acquired ahead of Pacemaker. */
int handoff_undo(const struct vm_opts *opts, struct ferry_error *err);

/*
 * For a start after this node has released its disk early: promote and open the gate, which
 * Pacemaker still believes active. Otherwise does nothing.
 */
int handoff_reacquire(const struct vm_ctx *vm, struct ferry_error *err);
