/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Chunk buffers and zstd contexts. */
#include "lib/transfer/buffer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/transfer/frame.h"

/* Space for the frame and DATA headers; a whole page keeps the chunk aligned. */
#define HEADROOM SPARSE_PAGE

static unsigned char *alloc_chunk(struct ferry_error *err)
{
	void *p = NULL;

	if (posix_memalign(&p, SPARSE_PAGE, HEADROOM + SPARSE_BUFFER_SIZE) != 0) {
		error_fail(err, ENOMEM, "cannot allocate a chunk buffer");
		return NULL;
	}
	memset(p, 0, HEADROOM);
	return (unsigned char *)p + HEADROOM;
}

int buffer_init(struct buffer *buffer, struct ferry_error *err)
{
	*buffer = (struct buffer){ .chunk = alloc_chunk(err) };
	return buffer->chunk ? 0 : -ENOMEM;
}

int buffer_alloc_compressed(struct buffer *buffer, struct ferry_error *err)
{
	if (!buffer->compressed)
		buffer->compressed = alloc_chunk(err);
	return buffer->compressed ? 0 : -ENOMEM;
}

void buffer_free(struct buffer *buffer)
{
	if (buffer->chunk)
		free(buffer->chunk - HEADROOM);
	if (buffer->compressed)
		free(buffer->compressed - HEADROOM);
	ZSTD_freeCCtx(buffer->cctx);
	ZSTD_freeDCtx(buffer->dctx);
	*buffer = (struct buffer){ .chunk = NULL };
}

size_t buffer_compress(struct buffer *buffer, size_t len, int level)
{
	size_t n;

	if (buffer_alloc_compressed(buffer, NULL) < 0)
		return 0;
	if (!buffer->cctx && !(buffer->cctx = ZSTD_createCCtx()))
		return 0;
	/* With one byte less than the input, zstd fails unless the data shrinks. */
	n = ZSTD_compressCCtx(buffer->cctx, buffer->compressed, len - 1, buffer->chunk, len, level);
	return ZSTD_isError(n) ? 0 : n;
}

size_t buffer_decompress(struct buffer *buffer, size_t len, size_t expected)
{
	size_t n;

	if (!buffer->dctx && !(buffer->dctx = ZSTD_createDCtx()))
		return 0;
	n = ZSTD_decompressDCtx(buffer->dctx, buffer->chunk, expected, buffer->compressed, len);
	return ZSTD_isError(n) || n != expected ? 0 : n;
}
