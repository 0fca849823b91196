/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The firmware state for the first boot behind a gate. See doc/design/firmware.md. */
#pragma once

#include "lib/vm/domain/domxml.h"
#include "lib/vm/resource/vm.h"

/*
 * Copy the firmware files that only another node has, if the guest of DEF has never run behind its
 * gate and has no replica of them. Returns -ENOTUNIQ if the nodes have different files, and -EAGAIN
 * if a node cannot be asked. Call after storage_load().
 */
int vm_fetch_first_firmware(const struct vm_ctx *vm, const struct domxml *def,
			    struct ferry_error *err);
