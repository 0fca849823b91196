/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Saves a guest that is being stopped. */
#pragma once

#include "lib/vm/vm.h"

/*
 * Save the guest of VM, which runs or is paused by its user, and end it. 0: its memory is in the
 * store, and the guest is gone. On an error, VM tells whether the guest is still there, and in
 * which state.
 */
int vm_checkpoint_stop(struct vm_ctx *vm, struct ferry_error *err);

/* The same for a held guest (VIRT_PAUSED_USER or an I/O error, RUN_META_HELD), whatever stop_mode
 * says. Saves into a directory, because a volume may not be writable here: the first of
 * vm_checkpoint_dirs() that has room. The memory stays bound to the run that its mark names. */
int vm_checkpoint_held(struct vm_ctx *vm, struct ferry_error *err);
