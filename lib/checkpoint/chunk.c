/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/checkpoint/chunk.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "lib/util/bytes.h"
#include "lib/util/ocf.h"
#include "lib/util/xxh3.h"

#define LEVEL 1 /* the fastest: the guest is paused while it is saved */

struct chunk_codec {
	const struct chunk_mac *mac;
	ZSTD_CCtx *c;
	ZSTD_DCtx *d;
};

struct chunk_codec *chunk_codec_new(const struct chunk_mac *mac)
{
	struct chunk_codec *k = calloc(1, sizeof *k);

	if (!k)
		return NULL;
	k->mac = mac;
	k->c = ZSTD_createCCtx();
	k->d = ZSTD_createDCtx();
	if (k->c && k->d)
		return k;
	chunk_codec_free(k);
	return NULL;
}

void chunk_codec_free(struct chunk_codec *k)
{
	if (!k)
		return;
	ZSTD_freeCCtx(k->c);
	ZSTD_freeDCtx(k->d);
	free(k);
}

static int digest_of(const struct chunk_codec *k, const void *data, size_t len,
		     uint64_t *ret_digest, struct ferry_error *err)
{
	if (k->mac)
		return k->mac->digest(k->mac, data, len, ret_digest, err);
	*ret_digest = XXH3_64bits(data, len);
	return 0;
}

static void pad(void *data, uint32_t stored)
{
	memset((unsigned char *)data + stored, 0, manifest_padded(stored) - stored);
}

/* Length of the zstd frame in OUT; 0 if compression would not save a block. */
static uint32_t compressed(struct chunk_codec *k, const void *in, size_t len, void *out)
{
	size_t room = manifest_padded((uint32_t)len), n;

	if (room <= STORE_BLOCK)
		return 0;
	n = ZSTD_compressCCtx(k->c, out, room - STORE_BLOCK, in, len, LEVEL);
	return ZSTD_isError(n) ? 0 : (uint32_t)n;
}

int chunk_pack(struct chunk_codec *k, void *in, size_t len, bool compress, void *out,
	       struct manifest_chunk *ret_chunk, const void **ret_data, struct ferry_error *err)
{
	uint32_t n;
	int r;

	if (len == 0 || len > CHUNK_BYTES)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "a chunk of %zu bytes cannot be packed", len);
	r = digest_of(k, in, len, &ret_chunk->digest, err);
	if (r < 0)
		return r;
	ret_chunk->stored = 0;
	*ret_data = NULL;
	if (bytes_are_zero(in, len))
		return 0;
	n = compress ? compressed(k, in, len, out) : 0;
	*ret_data = n ? out : in;
	ret_chunk->stored = n ? n : (uint32_t)len;
	pad(n ? out : in, ret_chunk->stored);
	return 0;
}

int chunk_unpack(struct chunk_codec *k, const void *in, const struct manifest_chunk *c, size_t len,
		 void *out, const void **ret_data, struct ferry_error *err)
{
	const void *data = out;
	uint64_t digest;
	int r;

	if (len == 0 || len > CHUNK_BYTES || c->stored > len)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "a chunk of %zu bytes with %u stored cannot be unpacked", len,
				 (unsigned int)c->stored);
	if (c->stored == 0) {
		memset(out, 0, len);
	} else if (c->stored == len) {
		data = in;
	} else {
		size_t n = ZSTD_decompressDCtx(k->d, out, len, in, c->stored);

		if (ZSTD_isError(n))
			return error_set(err, OCF_ERR_GENERIC, EBADMSG,
					 "what is stored cannot be decompressed: %s",
					 ZSTD_getErrorName(n));
		if (n != len)
			return error_set(err, OCF_ERR_GENERIC, EBADMSG,
					 "what is stored decompresses to %zu bytes, not to %zu", n,
					 len);
	}
	r = digest_of(k, data, len, &digest, err);
	if (r < 0)
		return r;
	if (digest != c->digest)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "its bytes are not those that were saved: the checksums differ");
	*ret_data = data;
	return 0;
}
