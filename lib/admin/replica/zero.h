/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Zeros and holes on block devices. Offsets and lengths are in bytes, and multiples of the logical
 * block size. Functions return 0 or -errno. Source: BLKZEROOUT and BLKDISCARD in linux/fs.h.
 */
#pragma once

#include <stdint.h>

#include "lib/util/error.h"

enum zero_method {
	ZERO_ALL,
	ZERO_DATA, /* only what is not zero yet, because writing would allocate a thin volume */
	ZERO_DISCARD, /* only for thin volumes that pass lvm_check_pool() */
};

/* Zero PATH durably from BEGIN to END. */
int zero_device(const char *path, uint64_t begin, uint64_t end, enum zero_method method,
		struct ferry_error *err);

/*
 * Discard the zeros in the first BYTES of the DRBD device PATH, which has only such thin volumes.
 * Its open GATE is suspended for each piece, so that no write comes between reading and discarding.
 */
int zero_dig_holes(const char *path, const char *gate, uint64_t bytes, struct ferry_error *err);
