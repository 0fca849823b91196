/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a checkpoint's manifest records about the guest and the node on which it was made; a restore
 * compares it with the present node and guest. */
#pragma once

#include "lib/checkpoint/manifest.h"
#include "lib/virt/virt.h"

/* Versions of QEMU and libvirt, and the model of the node's CPU ("" where libvirt knows none). */
int virt_get_host_info(struct virt_conn *conn, struct manifest_host *ret_host,
		       struct ferry_error *err);
/* The guest's RAM, KiB. */
int virt_ram_kib(struct virt_dom *dom, uint64_t *ret_kib, struct ferry_error *err);
