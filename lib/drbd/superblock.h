/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The superblock of DRBD's internal metadata, for what drbdmeta cannot do. The metadata is at the
 * end of the backing device: first the bitmap, then the activity log, and last the superblock.
 */
#pragma once

#include <stdint.h>
#include <sys/types.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define DRBD_SUPERBLOCK_BYTES 4096
#define DRBD_MAGIC_84 0x8374026b
#define DRBD_MAGIC_9 0x8374026d /* the one between is that of an unclean 8.4 */

/* All fields are big-endian. Source: struct meta_data_on_disk of DRBD. */
struct drbd_superblock {
	uint64_t data_sectors;
	unsigned char identifiers_and_flags[52];
	uint32_t magic, own_sectors;
	uint32_t log_offset, log_extents, bitmap_offset; /* signed sectors from the superblock */
	uint32_t bytes_per_bit, max_bio_bytes;
	uint32_t max_peers; /* only with DRBD_MAGIC_9 */
} __attribute__((aligned(DRBD_SUPERBLOCK_BYTES)));

/*
 * Read the superblock at the end of the device FD. A negative FD is an open() that has just failed.
 * Returns its offset in bytes, -ENODATA if there is none, or another -errno.
 */
off_t drbd_superblock_read(int fd, struct drbd_superblock *ret_block);

/*
 * Returns 1 if the device PATH has grown without DRBD: its metadata is not at its end, but where
 * drbdsetup has noted that the backing device of MINOR ended. Returns -errno if the device does not
 * answer, and otherwise 0.
 */
int drbd_metadata_is_displaced(int minor, const char *path, struct ferry_deadline deadline,
			       struct ferry_error *err);

/* Before MINOR gets new metadata: delete what is noted about the old. Returns 0 or -errno. */
int drbd_forget_metadata(int minor, struct ferry_error *err);

/*
 * Move such metadata to the end, or finish a move that was interrupted. MINOR must not be attached.
 * Returns 0, also if there is nothing to do, or -errno.
 */
int drbd_move_metadata(int minor, const char *path, struct ferry_deadline deadline,
		       struct ferry_error *err);
