/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where an arriving file is written: a partial file and its table. Each connection has its own
 * sink; the sinks of one file share both. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "lib/transfer/frame.h"
#include "lib/transfer/table.h"
#include "lib/util/error.h"

struct sink {
	int fd;
	const struct table *table;
};

/* Compare the folded bytes of the chunk at OFF, in BUF (SPARSE_BUFFER_SIZE), with their digest,
 * write them and enter them in the table. -EBADMSG if they do not fit the file, or were changed. */
int sink_data(const struct sink *s, uint64_t off, const struct frame_data *d, unsigned char *buf,
	      struct ferry_error *err);
/* Write LEN bytes of zeros at OFF: whole chunks, or up to the end of the file. */
int sink_zeros(const struct sink *s, uint64_t off, uint64_t len, struct ferry_error *err);
/* Find out which of N chunks from FIRST on are already here, with the digests ASKED (big-endian).
 * Each chunk is read into BUF. RET_BITS: one bit for each, the first is the highest. */
int sink_have(const struct sink *s, uint64_t first, size_t n, const unsigned char *asked,
	      unsigned char *buf, unsigned char *ret_bits, struct ferry_error *err);
int sink_flush(const struct sink *s, struct ferry_error *err);
/* Check that everything in SHARE of SHARES has arrived, and matches DIGEST. */
int sink_check(const struct sink *s, uint64_t size, uint64_t digest, unsigned int share,
	       unsigned int shares, struct ferry_error *err);
