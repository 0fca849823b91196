/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A checkpoint's manifest: the guest and epoch that were saved, and the checksums of the image.
 * It is written last; without a complete, consistent manifest the checkpoint does not exist.
 * It is one JSON object, whose members are those of struct manifest, and:
 *
 *   format   2, or 1: unsigned, which is listed and pruned but never restored
 *   chunks   one string; per chunk, 16 hex digits of digest and 8 of stored size
 *   check    the last member: XXH3-64 of the text before its comma, as 16 hex digits
 *
 * "claim" is omitted if empty; "key" and "signature" are omitted in format 1.
 *
 * lib/checkpoint/signature.h defines the signature and the digests. In format 1 a digest is an
 * XXH3-64.
 *
 * "format" is the first member, so that a later format is recognised before anything else is
 * parsed. There is no white space between the members. Unknown ones are ignored, but no other
 * member, at any depth, may be called "chunks"; missing ones and bad values are errors.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/owner/run_metadata.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"

#define MANIFEST_FORMAT 2
#define MANIFEST_FORMAT_UNSIGNED 1
#define MANIFEST_SIGNATURE_LEN 64
#define MANIFEST_WORD 64 /* size of a machine type or CPU model */
/* Size limit of the JSON: 2.7 million chunks, or 2.6 TiB of memory. */
#define MANIFEST_TEXT_MAX (64 * 1024 * 1024)
#define MANIFEST_CHUNKS_MAX ((MANIFEST_TEXT_MAX - 65536) / 24)
#define CHUNK_BYTES (1024 * 1024) /* of the image; the last one may be shorter */
#define STORE_BLOCK 4096 /* a chunk's stored bytes are padded with zeros to a multiple of this */

struct manifest_chunk {
	uint64_t digest; /* of the unpacked data */
	/*
	 * Bytes stored, without padding. 0: all zeros; the chunk's length: uncompressed; otherwise
	 * one zstd frame.
	 */
	uint32_t stored;
};

struct manifest {
	char id[NONCE_SIZE]; /* 128 random bits in hex */
	char domain[NAME_SIZE], uuid[UUID_SIZE], node[NAME_SIZE];
	char how[NAME_SIZE]; /* reason for the save: "stop" or "held" */
	int64_t made_ms; /* creation time, by the node's wall clock */

	/* From the owner record when the guest was paused; "" and 0 if it had none. */
	char resource[NAME_SIZE];
	uint64_t epoch;
	/* Also "" for an incoming domain, which only its run metadata ties to the disk. */
	char nonce[NONCE_SIZE];
	char claim[NONCE_SIZE]; /* nonce of an interrupted claim of the next epoch, or "" */

	/* Requirements for a restore, which only lib/vm/guest/compat.h interprets. */
	uint64_t qemu, libvirt; /* major * 1000000 + minor * 1000 + release; 0 if not a VM */
	char machine[MANIFEST_WORD];
	char cpu[MANIFEST_WORD]; /* CPU mode in the domain XML, or "" */
	char host_cpu[MANIFEST_WORD];
	uint64_t ram_kib;

	uint64_t image_bytes; /* size of the unpacked image */
	uint64_t stored_bytes; /* size in the store, with padding */
	uint32_t chunk_bytes; /* CHUNK_BYTES */
	uint64_t whole; /* XXH3-64 of the unpacked image */
	/* Name of the signing secret (keyring.h), and the signature in hex; "" if unsigned. */
	char key[NAME_SIZE], signature[MANIFEST_SIGNATURE_LEN + 1];
	size_t nchunks; /* ceil(image_bytes / chunk_bytes) */
	struct manifest_chunk *chunks; /* owned */
};

void manifest_clear(struct manifest *manifest);

/* Append a chunk; -ENOMEM, or -EFBIG beyond what MANIFEST_TEXT_MAX can hold. */
int manifest_add(struct manifest *manifest, uint64_t digest, uint32_t stored,
		 struct ferry_error *err);

/* BYTES, rounded up to a multiple of STORE_BLOCK. */
uint64_t manifest_padded(uint64_t bytes);

/* Length of chunk I of the image. */
uint32_t manifest_chunk_len(const struct manifest *manifest, size_t i);

/* Whether A ranks above B: by epoch, then by having a nonce or a claim, then by time. */
bool manifest_newer(const struct manifest *a, const struct manifest *b);

/* Whether to prefer A to B: a matching UUID (may be NULL or "") wins, then the newer one. */
bool manifest_preferred(const struct manifest *a, const struct manifest *b, const char *uuid);

/* The run metadata of the saved guest. Complete only if MANIFEST has a nonce. */
struct run_meta manifest_run_meta(const struct manifest *manifest);

/* Validate a manifest. On -EINVAL, ERR names the offending member. */
int manifest_check(const struct manifest *manifest, struct ferry_error *err);

/*
 * manifest_check() in steps, without the chunk array: check the head, then each chunk in order,
 * starting with *SUM = 0, then the sum.
 */
int manifest_check_head(const struct manifest *manifest, size_t nchunks, struct ferry_error *err);

int manifest_check_chunk(const struct manifest *manifest, size_t i, uint32_t stored, uint64_t *sum,
			 struct ferry_error *err);

int manifest_check_sum(const struct manifest *manifest, uint64_t sum, struct ferry_error *err);

/* Validate and serialize. The caller frees *ret_text. Returns 0, -EINVAL or -ENOMEM. */
int manifest_to_json(const struct manifest *manifest, char **ret_text, size_t *ret_len,
		     struct ferry_error *err);

/*
 * Parse LEN bytes and validate everything but the signature. The caller clears *ret_manifest.
 * Returns -EINVAL if malformed, -EPROTONOSUPPORT for a newer format.
 */
int manifest_from_json(const char *text, size_t len, struct manifest *ret_manifest,
		       struct ferry_error *err);

/* As manifest_from_json(), but drops the chunks, so memory use is independent of guest size. */
int manifest_head_from_json(const char *text, size_t len, struct manifest *ret_manifest,
			    struct ferry_error *err);
