/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The parameters autoset_utilization_*. Source: Pacemaker Explained, "Utilization". */
#pragma once

#include "lib/vm/resource/vm.h"

/*
 * For a monitor of an active guest: set the resource's utilization attributes from the live domain.
 * The values that were set last are in /run/ferry/utilization/INSTANCE. Failures are logged.
 */
void vm_utilization_update(const struct vm_ctx *vm);

/* Forget those values after a stop, because another node may change the attributes. */
void vm_utilization_forget(const struct vm_opts *opts);
