/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/transfer/buffer.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/transfer/frame.h"
#include "lib/util/ocf.h"

#define BEFORE \
	SPARSE_PAGE /* the heads, FRAME_HEAD + FRAME_DATA_HEAD, end where the chunk begins \
		     */

static unsigned char *make(struct ferry_error *err)
{
	void *p = NULL;

	if (posix_memalign(&p, SPARSE_PAGE, BEFORE + SPARSE_BUFFER_SIZE) != 0) {
		error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for a chunk");
		return NULL;
	}
	memset(p, 0, BEFORE);
	return (unsigned char *)p + BEFORE;
}

int buffer_init(struct buffer *r, struct ferry_error *err)
{
	*r = (struct buffer){ .chunk = make(err) };
	return r->chunk ? 0 : -ENOMEM;
}

int buffer_alloc_compressed(struct buffer *r, struct ferry_error *err)
{
	if (!r->packed)
		r->packed = make(err);
	return r->packed ? 0 : -ENOMEM;
}

void buffer_free(struct buffer *r)
{
	if (r->chunk)
		free(r->chunk - BEFORE);
	if (r->packed)
		free(r->packed - BEFORE);
	ZSTD_freeCCtx(r->pack);
	ZSTD_freeDCtx(r->unpack);
	*r = (struct buffer){ .chunk = NULL };
}

size_t buffer_compress(struct buffer *r, size_t len, int level)
{
	size_t n;

	if (buffer_alloc_compressed(r, NULL) < 0 || (!r->pack && !(r->pack = ZSTD_createCCtx())))
		return 0;
	n = ZSTD_compressCCtx(r->pack, r->packed, len - 1, r->chunk, len, level);
	return ZSTD_isError(n) ? 0 : n;
}

size_t buffer_decompress(struct buffer *r, size_t len, size_t want)
{
	size_t n;

	if (!r->unpack && !(r->unpack = ZSTD_createDCtx()))
		return 0;
	n = ZSTD_decompressDCtx(r->unpack, r->chunk, want, r->packed, len);
	return ZSTD_isError(n) || n != want ? 0 : n;
}
