/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Hashing (xxHash or a MAC) and compression (zstd) of one chunk of a checkpoint's image. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/checkpoint/manifest.h"
#include "lib/util/error.h"

#define MAC_BYTES 32

/* The keyed digest of a signed checkpoint's chunks (lib/checkpoint/signature.h). Thread-safe. */
struct chunk_mac {
	int (*digest)(const struct chunk_mac *mac, const void *data, size_t len,
		      uint64_t *ret_digest, struct ferry_error *err);
	unsigned char hash_key[MAC_BYTES], key[MAC_BYTES];
};

/* zstd contexts, for use by one thread at a time. */
struct chunk_codec;

/* MAC must outlive the codec; if it is NULL, digests are XXH3-64. NULL if out of memory. */
struct chunk_codec *chunk_codec_new(const struct chunk_mac *mac);

void chunk_codec_free(struct chunk_codec *codec); /* accepts NULL */

/*
 * Pack LEN (1..CHUNK_BYTES) bytes, setting the digest and stored size in *ret_chunk. COMPRESS takes
 * effect only if it saves at least one block.
 *
 * *ret_data is the data to store, zero-padded to STORE_BLOCK: OUT (CHUNK_BYTES long) if compressed,
 * NULL for an all-zero chunk, otherwise IN, which needs space for the padding.
 */
int chunk_pack(struct chunk_codec *codec, void *in, size_t len, bool compress, void *out,
	       struct manifest_chunk *ret_chunk, const void **ret_data, struct ferry_error *err);

/*
 * Unpack the stored data IN (unused for an all-zero chunk) to LEN bytes, and verify them. *ret_data
 * points into IN or OUT (CHUNK_BYTES long). On -EBADMSG it is unchanged, and OUT must not be used.
 */
int chunk_unpack(struct chunk_codec *codec, const void *in, const struct manifest_chunk *chunk,
		 size_t len, void *out, const void **ret_data, struct ferry_error *err);
