/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes to an active domain. Functions return 0 or -errno. Source: virDomainAttachDeviceFlags()
 * and its relatives in libvirt's API reference.
 */
#pragma once

#include "lib/vm/virt/virt.h"

enum virt_change {
	/* The value is the XML of a device. */
	VIRT_ATTACH,
	VIRT_DETACH, /* only a request: the guest may release the device later, or never */
	VIRT_UPDATE,
	/* The value is a decimal number. */
	VIRT_SET_VCPUS,
	VIRT_SET_MEMORY, /* KiB, by the balloon */
	/* The value is a text, or "". */
	VIRT_SET_TITLE,
	VIRT_SET_DESCRIPTION,
};

/* Make CHANGE to the running domain, or only to the DEFINITION of a persistent one. */
int virt_change(struct virt_dom *dom, enum virt_change change, const char *value, bool definition,
		struct ferry_error *err);

/* Tell the guest that DISK has grown to BYTES. This never shrinks it. */
int virt_grow_disk(struct virt_dom *dom, const struct domxml_disk *disk, uint64_t bytes,
		   struct ferry_error *err);
