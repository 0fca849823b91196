/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The gate driver's early hand-off (parameter handoff=early). Between a guest's switchover and its
 * resume Pacemaker has to run gate stop, demote, promote and gate start. The move's own two actions
 * do that work at once instead; Pacemaker's actions follow, and find it done.
 *
 * It is opportunistic: whatever does not succeed at once is left to Pacemaker's own actions. Each
 * node records what it has done ahead of Pacemaker (lib/disk/handoff_file.h), for the monitors, and
 * for a move that is turned back.
 */
#pragma once

#include "lib/drbd/events.h"
#include "lib/vm/vm.h"

/* On the source, once the guest has gone and the certificate is on both disks (STATE is DRBD's
 * state then): close the gate, demote. */
void handoff_release(struct vm_ctx *vm, const struct drbd_state *state);

/*
 * On the target. The guest is paused meanwhile, so handoff_acquire_begin() comes first: while the
 * caller looks for the guest, a child process waits for the source's demotion, promotes, opens the
 * gate and reads the stamp. It needs quorum and a peer (SOURCE; NULL: not known) that is connected,
 * Secondary and up to date. NULL: there is nothing to take.
 *
 * handoff_acquire_end() must follow. HERE: the guest is on this node and V is connected; resume the
 * guest if it is held and the stamp entitles it to run. If no QEMU of it is here, give back what
 * was taken. Fails only if Pacemaker would not do the work instead, because it still believes disk
 * and gate active here after a move that was turned back.
 */
struct handoff_acquisition;
struct handoff_acquisition *handoff_acquire_begin(const struct vm_opts *opts, const char *source);
int handoff_acquire_end(struct handoff_acquisition *t, struct vm_ctx *vm, bool here,
			struct ferry_error *err);

/* Was this node's disk promoted or its gate opened ahead of Pacemaker? Then Pacemaker may not know
 * yet that the guest runs here, and would stop it if the move failed: its memory must be saved. */
bool handoff_was_acquired(const struct vm_opts *opts);
/* The guest has been stopped or has left: close the gate and demote the disk if that was opened and
 * promoted ahead of Pacemaker, which does not know of it. */
int handoff_undo(const struct vm_opts *opts, struct ferry_error *err);

/* The guest is started here again after this node gave its disk away early. Pacemaker still
 * believes disk and gate active here and would not start them, so promote and open them now.
 * Otherwise does nothing. */
int handoff_reacquire(const struct vm_ctx *vm, struct ferry_error *err);
