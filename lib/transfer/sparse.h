/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Removes the zero pages from a chunk. Often half of a guest's memory is scattered zero pages,
 * which need not be hashed, sent or written. A mask says which pages are there: page I is bit 7 - I
 * % 8 of byte I / 8.
 *
 * The digest of a chunk is the XXH3-64 of its pages that are not zeros, one after the other,
 * followed by the mask. 0 stands for "missing" in a table and 1 for "all zeros", so a digest of 0
 * or 1 is written as 2 or 3.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#define SPARSE_PAGE 4096
#define SPARSE_MAX (512 * 1024)
#define SPARSE_MASK (SPARSE_MAX / SPARSE_PAGE / 8)
#define SPARSE_BUFFER_SIZE \
	(SPARSE_MAX + \
	 SPARSE_MASK) /* size of a buffer to fold or hash: the mask is written behind the bytes */

#define DIGEST_MISSING 0
#define DIGEST_ZEROS 1

/* Move the non-zero pages of BUF (LEN bytes, the last page may be short) together; returns their
 * total length. */
size_t sparse_pack(unsigned char *buf, size_t len, unsigned char ret_mask[SPARSE_MASK]);
/* Length of the pages in MASK, for a chunk of LEN bytes; SIZE_MAX if MASK has pages beyond LEN. */
size_t sparse_length(const unsigned char mask[SPARSE_MASK], size_t len);
/* Find the next run of pages from *FROM on that are in MASK (THERE 0: that are not). Returns its
 * first page, and in *FROM the page behind it; -1: none. */
int sparse_run(const unsigned char mask[SPARSE_MASK], size_t len, int there, int *from);
/* Digest of folded bytes; BUF must have room for the mask behind them. */
uint64_t sparse_digest(unsigned char *buf, size_t folded, const unsigned char mask[SPARSE_MASK]);
