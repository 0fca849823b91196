/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One connection's buffers, allocated once: an aligned chunk, with room for its frame's heads
 * before it; a second one for packed data; and zstd's contexts. */
#pragma once

#include <stddef.h>
#include <zstd.h>

#include "lib/util/error.h"

struct buffer {
	unsigned char *chunk; /* SPARSE_BUFFER_SIZE bytes, aligned to a page */
	unsigned char *packed; /* the same; NULL until buffer_alloc_compressed() */
	ZSTD_CCtx *pack;
	ZSTD_DCtx *unpack;
};

int buffer_init(struct buffer *r, struct ferry_error *err);
void buffer_free(struct buffer *r);
/* Both return a length, or 0 on failure (too long, no memory, not zstd). PACK: chunk -> packed,
 * LEVEL of zstd; UNPACK: packed -> chunk, of exactly WANT bytes. */
size_t buffer_compress(struct buffer *r, size_t len, int level);
size_t buffer_decompress(struct buffer *r, size_t len, size_t want);
int buffer_alloc_compressed(struct buffer *r, struct ferry_error *err);
