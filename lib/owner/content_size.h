/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The size of a file system, volume or partition table according to its header. libblkid detects
 * them, but reports a size only since util-linux 2.39, and never for a GPT or a PV.
 *
 * Sources: the kernel's Documentation/filesystems/ext4, "XFS Algorithms & Data Structures", btrfs'
 * "On-disk Format", linux/swap.h, ECMA-107 and 119, LVM's label.h and layout.h, UEFI 5.3.2.
 */
#pragma once

#include <stdint.h>

#define CONTENT_HEAD (68 * 1024) /* bytes */

/*
 * Returns bytes, saturating at UINT64_MAX, or 0 if unknown. TYPE is libblkid's TYPE or PTTYPE. HEAD
 * is untrusted: the first CONTENT_HEAD bytes of a disk.
 */
uint64_t content_size(const char *type, const unsigned char *head);
