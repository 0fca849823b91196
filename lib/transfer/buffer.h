/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Chunk buffers and zstd contexts of one connection, allocated once. */
#pragma once

#include <stddef.h>
#include <zstd.h>

#include "lib/util/error.h"

/*
 * Both buffers are page-aligned and SPARSE_BUFFER_SIZE bytes long. They have headroom for the
 * headers of a DATA frame, so that a frame can be sent without copying.
 */
struct buffer {
	unsigned char *chunk;
	unsigned char *compressed; /* NULL until buffer_alloc_compressed() */
	ZSTD_CCtx *cctx;
	ZSTD_DCtx *dctx;
};

/* These fail with -ENOMEM. */
int buffer_init(struct buffer *buffer, struct ferry_error *err);
int buffer_alloc_compressed(struct buffer *buffer, struct ferry_error *err);

/* Accepts a zeroed struct. */
void buffer_free(struct buffer *buffer);

/*
 * Compress LEN bytes of ->chunk into ->compressed at zstd's LEVEL. Returns the new length, or 0 on
 * failure or if the data does not shrink.
 */
size_t buffer_compress(struct buffer *buffer, size_t len, int level);

/*
 * Decompress LEN bytes of ->compressed into ->chunk. Returns EXPECTED if that is the length of the
 * result, otherwise 0.
 */
size_t buffer_decompress(struct buffer *buffer, size_t len, size_t expected);
