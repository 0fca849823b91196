/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Hashing and compression of a single chunk. */
/* Pure: no I/O, no clock. */
#include "lib/checkpoint/chunk.h"

#include <errno.h>
#include <glib.h>
#include <string.h>
#include <zstd.h>

#include "lib/util/bytes.h"
#include "lib/util/xxh3.h"

#define COMPRESSION_LEVEL 1 /* the fastest: the guest is paused while it is saved */

struct chunk_codec {
	const struct chunk_mac *mac;
	ZSTD_CCtx *compressor;
	ZSTD_DCtx *decompressor;
};

struct chunk_codec *chunk_codec_new(const struct chunk_mac *mac)
{
	struct chunk_codec *codec = g_new0(struct chunk_codec, 1);

	codec->mac = mac;
	codec->compressor = ZSTD_createCCtx();
	codec->decompressor = ZSTD_createDCtx();
	if (codec->compressor && codec->decompressor)
		return codec;
	chunk_codec_free(codec);
	return NULL;
}

void chunk_codec_free(struct chunk_codec *codec)
{
	if (!codec)
		return;
	ZSTD_freeCCtx(codec->compressor);
	ZSTD_freeDCtx(codec->decompressor);
	g_free(codec);
}

static int compute_digest(const struct chunk_codec *codec, const void *data, size_t len,
			  uint64_t *ret_digest, struct ferry_error *err)
{
	if (codec->mac)
		return codec->mac->digest(codec->mac, data, len, ret_digest, err);
	*ret_digest = XXH3_64bits(data, len);
	return 0;
}

static void pad(void *data, uint32_t stored)
{
	memset((unsigned char *)data + stored, 0, manifest_padded(stored) - stored);
}

/* Length of the zstd frame in OUT; 0 if compression would not save a block. */
static uint32_t try_compress(struct chunk_codec *codec, const void *in, size_t len, void *out)
{
	size_t padded = manifest_padded((uint32_t)len), out_len;

	if (padded <= STORE_BLOCK)
		return 0;
	out_len = ZSTD_compressCCtx(codec->compressor, out, padded - STORE_BLOCK, in, len,
				    COMPRESSION_LEVEL);
	return ZSTD_isError(out_len) ? 0 : (uint32_t)out_len;
}

int chunk_pack(struct chunk_codec *codec, void *in, size_t len, bool compress, void *out,
	       struct manifest_chunk *ret_chunk, const void **ret_data, struct ferry_error *err)
{
	uint32_t out_len = 0;
	int r;

	if (len == 0 || len > CHUNK_BYTES)
		return error_fail(err, EINVAL, "invalid chunk size: %zu bytes", len);
	r = compute_digest(codec, in, len, &ret_chunk->digest, err);
	if (r < 0)
		return r;
	ret_chunk->stored = 0;
	*ret_data = NULL;
	if (bytes_are_zero(in, len))
		return 0;
	if (compress)
		out_len = try_compress(codec, in, len, out);
	*ret_data = out_len ? out : in;
	ret_chunk->stored = out_len ? out_len : (uint32_t)len;
	pad(out_len ? out : in, ret_chunk->stored);
	return 0;
}

int chunk_unpack(struct chunk_codec *codec, const void *in, const struct manifest_chunk *chunk,
		 size_t len, void *out, const void **ret_data, struct ferry_error *err)
{
	const void *data = out;
	uint64_t digest;
	int r;

	if (len == 0 || len > CHUNK_BYTES || chunk->stored > len)
		return error_fail(err, EINVAL, "invalid chunk size: %zu bytes, %u stored", len,
				  (unsigned int)chunk->stored);
	if (chunk->stored == 0) {
		memset(out, 0, len);
	} else if (chunk->stored == len) {
		data = in;
	} else {
		size_t out_len =
			ZSTD_decompressDCtx(codec->decompressor, out, len, in, chunk->stored);

		if (ZSTD_isError(out_len))
			return error_fail(err, EBADMSG, "cannot decompress: %s",
					  ZSTD_getErrorName(out_len));
		if (out_len != len)
			return error_fail(err, EBADMSG, "decompressed to %zu bytes, expected %zu",
					  out_len, len);
	}
	r = compute_digest(codec, data, len, &digest, err);
	if (r < 0)
		return r;
	if (digest != chunk->digest)
		return error_fail(err, EBADMSG, "checksum mismatch");
	*ret_data = data;
	return 0;
}
