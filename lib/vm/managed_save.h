/* SPDX-License-Identifier: GPL-2.0-or-later */
/* libvirt's managed save of a defined guest, which knows nothing of the stamp. */
#pragma once

#include "lib/vm/vm.h"

/* libvirt's managed save of the guest of VM may be older than its disk, so it is never restored:
 * keep it under another name, and log that name. Does nothing if there is none. */
int vm_managed_save_rename(struct vm_ctx *vm, struct ferry_error *err);
