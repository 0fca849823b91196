/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the kernel knows about a block device, given its major and minor number: for DRBD devices
 * and gates. Sources: sysfs(5), proc(5). */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Path of the device node, such as "/dev/drbd0"; -ENODEV if the kernel does not name it. */
int blockdev_path(unsigned int major, unsigned int minor, char *ret_path, size_t size);
/* Length in sectors of 512 bytes, or -errno. */
int blockdev_sectors(unsigned int major, unsigned int minor, uint64_t *ret_sectors);
/* Describe the first user of the device that is found: a device stacked on it, a mount or a
 * process. (The kernel itself only says that the device is in use.) False if none is found; BUF
 * then says so. */
bool blockdev_holder(unsigned int major, unsigned int minor, char *buf, size_t size);
