/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The Xen driver. */
#pragma once

#include "lib/vm/virt/hypervisor.h"

extern const struct hypervisor_driver xen_driver;
