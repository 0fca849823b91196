/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Without HYPERVISOR_RESET, a guest's reboot is a start by libvirt, which no action of the agent
 * sees. With that feature, these functions do nothing.
 */
#pragma once

#include "lib/vm/resource/vm.h"

/*
 * For a guest that has become active here: keep a reboot from restoring an old managed save, or
 * from using the disks of a definition that its config file has replaced. Both are set aside.
 */
int vm_reboot_prepare(const struct vm_ctx *vm, struct ferry_error *err);

/* Whether libvirt may yet reboot DOMAIN on this node, even if it has no instance at the moment. */
bool vm_reboot_is_possible(const char *domain);

/* For a guest that has been stopped: libvirt's hook must not take its next start for a reboot. */
void vm_reboot_forbid(const struct vm_ctx *vm);
