/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The DRBD devices below a mounted file system, for an owner record. Source: sysfs(5). */
#pragma once

#include "lib/util/deadline.h"
#include "lib/util/mountinfo.h"

/*
 * Append the DRBD devices that MOUNT is on to DISKS, as owner_add_disk() does. Storage that cannot
 * be traced to its block devices is added as OWNER_UNKNOWN_DISK.
 */
void owner_add_mount(GString *disks, const struct mount_info *mount,
		     struct ferry_deadline deadline);
