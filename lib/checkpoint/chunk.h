/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Packs one chunk of a checkpoint's image for the store, and unpacks it again. Pure computation
 * (xxhash, zstd). */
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
		      uint64_t *ret_digest, struct ferry_error *e);
	unsigned char hash_key[MAC_BYTES], key[MAC_BYTES];
};

/* zstd's working memory, for one thread at a time. NULL on no memory. MAC must outlive it; if MAC
 * is NULL, digests are XXH3-64. */
struct chunk_codec;
struct chunk_codec *chunk_codec_new(const struct chunk_mac *mac);
void chunk_codec_free(struct chunk_codec *k); /* accepts NULL */

/*
 * Pack LEN (1..CHUNK_BYTES) bytes: *ret_chunk gets the hash and the stored size. *ret_data points
 * to the bytes to store, padded with zeros to STORE_BLOCK: OUT (CHUNK_BYTES) if they are
 * compressed, else IN, which must have room for the padding; NULL if the chunk is all zeros and
 * nothing is stored. Even with COMPRESS a chunk is stored as it is unless compression saves a
 * block.
 */
int chunk_pack(struct chunk_codec *k, void *in, size_t len, bool compress, void *out,
	       struct manifest_chunk *ret_chunk, const void **ret_data, struct ferry_error *err);
/*
 * Unpack: IN holds the stored bytes (unused if none were stored); LEN bytes are the result, and
 * *ret_data points to them, in IN or in OUT (CHUNK_BYTES). -EBADMSG if they are not the bytes that
 * the manifest names: then *ret_data is untouched, and the content of OUT must not be used.
 */
int chunk_unpack(struct chunk_codec *k, const void *in, const struct manifest_chunk *c, size_t len,
		 void *out, const void **ret_data, struct ferry_error *err);
