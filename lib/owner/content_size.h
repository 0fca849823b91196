/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How much of a disk a file system, volume or partition table claims, by its header. libblkid
 * recognises them, but tells a size only since util-linux 2.39, and never that of a GPT or a PV.
 * Sources: the kernel's Documentation/filesystems/ext4, "XFS Algorithms & Data Structures", btrfs'
 * "On-disk Format", linux/swap.h, ECMA-107 and 119, LVM's label.h and layout.h, UEFI 5.3.2.
 */
#pragma once

#include <stdint.h>

#define CONTENT_HEAD (68 * 1024) /* bytes */

/* In bytes, at most UINT64_MAX; 0 if unknown. TYPE is libblkid's TYPE or PTTYPE. HEAD has the
 * first CONTENT_HEAD bytes of a disk with 512-byte sectors, and is not trusted. */
uint64_t content_size(const char *type, const unsigned char *head);
