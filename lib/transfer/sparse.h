/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Packing removes the zero pages from a chunk. They often make up half of a guest's memory, and
 * need not be hashed, sent or written. A mask has one bit per remaining page, most significant
 * bit first.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Sizes in bytes */
#define SPARSE_PAGE 4096
#define SPARSE_MAX (512 * 1024)
#define SPARSE_MASK (SPARSE_MAX / SPARSE_PAGE / 8)
#define SPARSE_BUFFER_SIZE (SPARSE_MAX + SPARSE_MASK)

/* Reserved digests. A hash of 0 or 1 is mapped to 2 or 3. */
#define DIGEST_MISSING 0
#define DIGEST_ZEROS 1

/* Pack LEN bytes in place and return the packed length. The last page may be short. */
size_t sparse_pack(unsigned char *buf, size_t len, unsigned char ret_mask[SPARSE_MASK]);

/* Packed length of a chunk of LEN bytes, or SIZE_MAX if MASK has pages beyond LEN. */
size_t sparse_length(const unsigned char mask[SPARSE_MASK], size_t len);

/*
 * Find the next range of pages, starting at *cursor, whose bits in MASK equal PRESENT. Returns its
 * first page and advances *cursor past its last, or returns -1.
 */
int sparse_next_range(const unsigned char mask[SPARSE_MASK], size_t len, bool present, int *cursor);

/* XXH3-64 of the packed pages followed by MASK. Appends MASK to BUF, which needs space for it. */
uint64_t sparse_digest(unsigned char *buf, size_t packed_len,
		       const unsigned char mask[SPARSE_MASK]);
