/* SPDX-License-Identifier: GPL-2.0-or-later */
/* libvirt's managed save images, which the owner record does not cover. */
#pragma once

#include "lib/vm/virt/virt.h"

/* Rename the guest's image, if any, so that it is not restored: it may be older than the disk. */
int vm_managed_save_rename(struct virt_dom *dom, const struct virt_info *info,
			   struct ferry_error *err);
