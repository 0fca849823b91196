/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The manifest of a checkpoint: which guest and which run of it was saved, and the checksums of the
 * saved memory. It is written last; a checkpoint without a complete, self-consistent manifest does
 * not exist. JSON, one object:
 *
 *   "format"      2; or 1, which has no "key" and "signature" and is listed and pruned, but never
 * restored "id"          this checkpoint: 128 random bits as 32 hex digits "domain", "uuid",
 * "node", "made_ms", "how" "resource", "epoch", "nonce"          the run that the memory comes
 * from, as the disk's stamp named it when the memory froze
 *                                         ("" and 0 where no stamp exists: a guest without a gate)
 *   "claim"                               only if the next run was being claimed for this memory
 * but never began: that run's nonce "qemu", "libvirt", "machine", "cpu", "host_cpu", "ram_kib" what
 * a restore needs "image_bytes", "chunk_bytes", "whole" the image as libvirt wants it back: its
 * length and its XXH3-64 "stored_bytes"                        what it takes in the store, with
 * padding "key", "signature"                    which secret has signed it
 * (lib/checkpoint/keyring.h), and 64 hex digits "chunks"      one string: 24 hex digits for each
 * chunk, 16 of its digest and 8 of the bytes stored for it. 0: all zeros, nothing stored; the
 * chunk's own length: as it is; less: one zstd frame "check"       the last member: 16 hex digits,
 * XXH3-64 of all the text in front of its comma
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

#include "lib/util/error.h"
#include "lib/util/ids.h"

#define MANIFEST_FORMAT 2
#define MANIFEST_FORMAT_UNSIGNED 1
#define MANIFEST_SIGNATURE_LEN 64
#define MANIFEST_WORD 64 /* QEMU's machine, a CPU's model */
#define MANIFEST_TEXT_MAX \
	(64 * 1024 * 1024) /* bytes of its JSON: 2.7 million chunks, a guest of 2.6 TiB */
#define MANIFEST_CHUNKS_MAX ((MANIFEST_TEXT_MAX - 65536) / 24)
#define CHUNK_BYTES (1024 * 1024) /* of the image; the last one may be shorter */
#define STORE_BLOCK 4096 /* a chunk's stored bytes are padded with zeros to a multiple of this */

struct manifest_chunk {
	uint64_t digest; /* of the chunk in the image, not of its stored bytes */
	uint32_t stored; /* bytes, without padding */
};

struct manifest {
	char id[NONCE_SIZE];
	char domain[NAME_SIZE], uuid[UUID_SIZE], node[NAME_SIZE];
	char how[NAME_SIZE]; /* "stop", "held" */
	int64_t made_ms; /* wall clock of the node, for people */
	char resource[NAME_SIZE]; /* "": no stamp */
	uint64_t epoch;
	char nonce[NONCE_SIZE]; /* "": no stamp, or an arrived copy, which only its mark ties to the
				   disk */
	char claim[NONCE_SIZE]; /* "": no claim was interrupted */
	uint64_t qemu, libvirt; /* versions as libvirt counts them: major * 1000000 + minor * 1000 +
				   release */
	char machine[MANIFEST_WORD], cpu[MANIFEST_WORD],
		host_cpu[MANIFEST_WORD]; /* cpu: its mode in the XML, or "" */
	uint64_t ram_kib;
	uint64_t image_bytes, stored_bytes;
	uint32_t chunk_bytes; /* CHUNK_BYTES */
	uint64_t whole;
	char key[NAME_SIZE], signature[MANIFEST_SIGNATURE_LEN + 1]; /* "": not signed */
	size_t nchunks; /* ceil(image_bytes / chunk_bytes) */
	struct manifest_chunk *chunks; /* owned */
};

void manifest_clear(struct manifest *manifest);
/* Append a chunk; -ENOMEM, or -EFBIG beyond what MANIFEST_TEXT_MAX can hold. */
int manifest_add(struct manifest *manifest, uint64_t digest, uint32_t stored,
		 struct ferry_error *err);
/* Bytes that a chunk takes in the store: STORED rounded up to STORE_BLOCK. */
uint64_t manifest_padded(uint32_t stored);
/* Length of chunk I of the image. */
uint32_t manifest_chunk_len(const struct manifest *manifest, size_t i);

/* Whether A is of a later run than B, or of the same run and saved later. */
bool manifest_newer(const struct manifest *a, const struct manifest *b);
/* Whether the guest UUID (NULL or "": any) should prefer A to B: its own before those of another
 * guest of the same name, then the newer. */
bool manifest_preferred(const struct manifest *a, const struct manifest *b, const char *uuid);

/* The rules for every manifest, written or read: -EINVAL names the member that breaks one. */
int manifest_check(const struct manifest *manifest, struct ferry_error *err);
/* The same for a caller that sees the chunks one by one: first all but the N chunks; then each
 * chunk, in order, beginning with *SUM 0; then the sum. */
int manifest_check_head(const struct manifest *manifest, size_t n, struct ferry_error *err);
int manifest_check_chunk(const struct manifest *manifest, size_t i, uint32_t stored, uint64_t *sum,
			 struct ferry_error *err);
int manifest_check_sum(const struct manifest *manifest, uint64_t sum, struct ferry_error *err);

/* Its text, with its length; caller frees. -EINVAL for what would not decode again, -ENOMEM. */
int manifest_to_json(const struct manifest *manifest, char **ret_text, size_t *ret_len,
		     struct ferry_error *err);
/* From exactly LEN bytes; the caller clears *ret_m. -EINVAL says what is wrong. Everything is
 * checked: names, the sum over the text, number and sizes of the chunks against image_bytes and
 * stored_bytes; but not the signature. -EPROTONOSUPPORT: a newer format. */
int manifest_from_json(const char *text, size_t len, struct manifest *ret_m,
		       struct ferry_error *err);
/* The same with all checks, but *ret_m gets no chunks, so it takes no more memory for a large guest
 * than for a small one. */
int manifest_head_from_json(const char *text, size_t len, struct manifest *ret_m,
			    struct ferry_error *err);

/* What the node offers on which the checkpoint is to be restored. */
struct manifest_host {
	uint64_t qemu, libvirt;
	char host_cpu[MANIFEST_WORD];
};

/* May this checkpoint be restored as the guest DOMAIN with UUID on HOST? -EINVAL names what
 * differs: another domain, the same name with another uuid, a newer QEMU or libvirt than here, or,
 * for a guest that uses the host's CPU (cpu "host-passthrough" or "maximum"), another or an unknown
 * CPU. */
int manifest_check_compatible(const struct manifest *manifest, const char *domain, const char *uuid,
			      const struct manifest_host *host, struct ferry_error *err);
