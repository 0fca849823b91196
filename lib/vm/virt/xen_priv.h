/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The Xen driver. */
#pragma once

#include "lib/vm/virt/hypervisor.h"

extern const struct hypervisor_driver xen_driver;

/* 1 if this kernel is Xen's dom0, 0 if not, or -errno. */
int xen_is_dom0(void);
