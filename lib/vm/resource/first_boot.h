/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The firmware state for the first boot behind a gate. See doc/design/firmware.md. */
#pragma once

#include "lib/vm/domain/domxml.h"
#include "lib/vm/resource/vm.h"

/*
 * If the guest of DEF has neither run behind its gate nor a replica, copy the firmware files that
 * only another node has. -ENOTUNIQ if the nodes have different ones, and -EAGAIN if one cannot be
 * asked. Call after storage_load().
 */
int vm_fetch_first_firmware(const struct vm_ctx *vm, const struct domxml *def,
			    struct ferry_error *err);
