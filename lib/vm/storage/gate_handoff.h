/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The gate driver's early handoff (handoff=early). Between the switchover and the resume, Pacemaker
 * has to stop the gate, demote, promote and start the gate. The source's migration worker and
 * the target's takeover (takeover.h) do that instead; Pacemaker's actions follow, and find it done.
 *
 * It is opportunistic: whatever does not succeed at once is left to Pacemaker. Each node records
 * what it has done ahead of Pacemaker (lib/drbd_agent/handoff_file.h), for the monitors and in case
 * the migration is reversed. Functions that take ERR return 0 or -errno.
 */
#pragma once

#include "lib/drbd/events.h"
#include "lib/vm/resource/vm.h"

/* On the source, once the provisional token is on both disks: close the gate and demote. */
int handoff_release(struct vm_ctx *vm, const struct drbd_state *state, struct ferry_error *err);

/* Whether that was begun, and Pacemaker still believes the gate to be open. */
bool handoff_was_released(const struct vm_opts *opts);

/* Undo handoff_release(): promote and open the gate, but leave the guest as it is. */
int handoff_take_back(const struct vm_opts *opts, struct ferry_deadline deadline,
		      struct ferry_error *err);

/*
 * Whether the disk was promoted or the gate opened ahead of Pacemaker. Pacemaker may then not know
 * that the guest runs on this node, so a stop must save a checkpoint.
 */
bool handoff_was_acquired(const struct vm_opts *opts);

/* The guest has stopped or left: close and demote what was acquired ahead of Pacemaker. */
int handoff_undo(const struct vm_opts *opts, struct ferry_error *err);

/*
 * For a guest that returns after this node has released its disk early: promote and open the gate,
 * which Pacemaker still believes active. Otherwise does nothing.
 */
int handoff_reacquire(const struct vm_ctx *vm, struct ferry_error *err);
