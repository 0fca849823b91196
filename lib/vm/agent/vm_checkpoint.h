/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Saving a guest to a checkpoint when it is stopped. */
#pragma once

#include "lib/vm/resource/vm.h"

/*
 * Save a guest that is running or paused by its user. On success the domain is gone. On error the
 * guest is resumed if possible, and VM->info has its state.
 */
int vm_checkpoint_stop(struct vm_ctx *vm, struct ferry_error *err);

/*
 * Save a held guest under the epoch of its run metadata, regardless of stop_mode. A volume may not
 * be writable on this node, so this uses the first of vm_checkpoint_dirs() with enough free space.
 */
int vm_checkpoint_held(struct vm_ctx *vm, struct ferry_error *err);
