/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes received chunks to a partial file and records them in its digest table. All connections of
 * a transfer share the file and the table. Invalid input from the peer fails with -EBADMSG.
 */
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

/* Verify the packed chunk in BUF (SPARSE_BUFFER_SIZE bytes) and write it at OFFSET. */
int sink_write_data(const struct sink *sink, uint64_t offset, const struct frame_data *data,
		    unsigned char *buf, struct ferry_error *err);

/* Zero LEN bytes at OFFSET. The range must end at a chunk boundary or the end of the file. */
int sink_write_zeros(const struct sink *sink, uint64_t offset, uint64_t len,
		     struct ferry_error *err);

/*
 * Compare COUNT chunks of the partial file, starting at FIRST, with the big-endian DIGESTS. Sets a
 * bit in RET_BITMAP for each match, most significant first. BUF is scratch space for one chunk.
 */
int sink_match_chunks(const struct sink *sink, uint64_t first, size_t count,
		      const unsigned char *digests, unsigned char *buf, unsigned char *ret_bitmap,
		      struct ferry_error *err);

/* Close the file, if it is open. The table stays the caller's. */
void sink_close(struct sink *sink);

/* Sync the data written so far. */
int sink_flush(const struct sink *sink, struct ferry_error *err);

/* Check that all chunks of STRIPE (out of STRIPES) have arrived and match DIGEST. */
int sink_verify(const struct sink *sink, uint64_t size, uint64_t digest, unsigned int stripe,
		unsigned int stripes, struct ferry_error *err);
