/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Authenticates checkpoints (doc/design/checkpoints.md, "Trust model"). HMAC is HMAC-SHA256 (RFC
 * 2104), GMAC is AES-256-GMAC (NIST SP 800-38D).
 *
 *   a key            HMAC(secret, "ferry checkpoint 1 " followed by "manifest", "hash" or "chunk")
 *   a chunk's digest the first 8 bytes, little endian, of HMAC(chunk key, GMAC(hash key, chunk))
 *   the signature    HMAC(manifest key, manifest_to_json() with "id" and "signature" all zeros)
 *
 * The guest is paused while its memory is hashed, and GMAC is several times as fast as SHA-256.
 * It serves as a universal hash whose result is never disclosed, so its nonce is constant.
 * The id is not signed, because a fetched copy gets a new one.
 */
#pragma once

#include "lib/checkpoint/chunk.h"

struct signing_key {
	unsigned char manifest[MAC_BYTES];
	struct chunk_mac chunks;
};

/* Derive the keys from LEN bytes of SECRET. Loads GnuTLS (else -ELIBACC); not thread-safe. */
int signature_derive(const void *secret, size_t len, struct signing_key *ret_key,
		     struct ferry_error *err);

/* Sign a complete MANIFEST, whose chunk digests were computed with KEY->chunks. */
int signature_sign(const struct signing_key *key, struct manifest *manifest,
		   struct ferry_error *err);

/* 1 if MANIFEST was signed with KEY, 0 if not, or -errno. */
int signature_matches(const struct signing_key *key, const struct manifest *manifest,
		      struct ferry_error *err);
