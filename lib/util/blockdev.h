/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Block device queries by major and minor number. Sources: sysfs(5), proc(5). */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Get the path of the device node, such as "/dev/drbd0". Returns 0 or -ENODEV. */
int blockdev_path(unsigned int major, unsigned int minor, char *ret_path, size_t size);

/* Get the size in 512-byte sectors. Returns 0 or -errno. */
int blockdev_sectors(unsigned int major, unsigned int minor, uint64_t *ret_sectors);

/*
 * Get the sectors that have been written or discarded since the device was created. Returns 0 or
 * -errno. Source: Documentation/block/stat.rst of Linux.
 */
int blockdev_written(unsigned int major, unsigned int minor, uint64_t *ret_sectors);

/* The logical block size in bytes, or 0 if unknown. */
unsigned int blockdev_block_size(unsigned int major, unsigned int minor);

/* The alignment in bytes that buffers need for direct I/O, or 0 if unknown, as before Linux 6.0. */
unsigned int blockdev_memory_alignment(unsigned int major, unsigned int minor);

/*
 * Describe one user of the device in BUF: a stacked device, a mount or a process. Returns false if
 * none is found; BUF is printable in either case.
 */
bool blockdev_holder(unsigned int major, unsigned int minor, char *buf, size_t size);

/*
 * Get one line of text that tells the device or image file PATH from whatever takes its place
 * later. It survives a reboot and a resize. Returns 0, -ENOENT if there is no PATH, or another
 * -errno. The caller frees *RET_ID.
 */
int blockdev_get_id(const char *path, char **ret_id);

/* Whether two such IDs are equal, or are those of a disk and one of its partitions. */
bool blockdev_ids_overlap(const char *a, const char *b);
