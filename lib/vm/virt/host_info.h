/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Host and domain properties that are recorded in a checkpoint and compared on restore. */
#pragma once

#include "lib/checkpoint/manifest.h"
#include "lib/vm/virt/virt.h"

struct virt_host_info {
	/* Versions, as major * 1000000 + minor * 1000 + release. Under Xen, "qemu" is Xen's. */
	uint64_t qemu, libvirt;
	char host_cpu[MANIFEST_WORD];
};

/* Versions of QEMU and libvirt, and the model of the node's CPU ("" where libvirt knows none). */
int virt_get_host_info(struct virt_conn *conn, struct virt_host_info *ret_host,
		       struct ferry_error *err);

/* The domain's maximum memory in KiB. */
int virt_ram_kib(struct virt_dom *dom, uint64_t *ret_kib, struct ferry_error *err);
