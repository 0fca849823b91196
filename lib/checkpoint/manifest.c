/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Validation and comparison of checkpoint manifests. */
/* Pure: no I/O, no clock. */
#include "lib/checkpoint/manifest.h"

#include <errno.h>
#include <glib.h>
#include <stdlib.h>
#include <string.h>

void manifest_clear(struct manifest *manifest)
{
	free(manifest->chunks);
	memset(manifest, 0, sizeof *manifest);
}

/* The array doubles whenever its length is a power of two, so it needs no capacity field. */
int manifest_add(struct manifest *manifest, uint64_t digest, uint32_t stored,
		 struct ferry_error *err)
{
	size_t nchunks = manifest->nchunks;

	if (nchunks >= MANIFEST_CHUNKS_MAX)
		return error_fail(err, EFBIG, "image too large: more than %d chunks of %d bytes",
				  MANIFEST_CHUNKS_MAX, CHUNK_BYTES);
	if ((nchunks & (nchunks - 1)) == 0) {
		struct manifest_chunk *chunks =
			realloc(manifest->chunks, (nchunks ? 2 * nchunks : 1) * sizeof *chunks);

		if (!chunks)
			return error_fail(err, ENOMEM, "out of memory for chunk list");
		manifest->chunks = chunks;
	}
	manifest->chunks[nchunks].digest = digest;
	manifest->chunks[nchunks].stored = stored;
	manifest->nchunks = nchunks + 1;
	return 0;
}

uint64_t manifest_padded(uint64_t bytes)
{
	return (bytes + STORE_BLOCK - 1) / STORE_BLOCK * STORE_BLOCK;
}

uint32_t manifest_chunk_len(const struct manifest *manifest, size_t i)
{
	uint64_t offset = (uint64_t)i * manifest->chunk_bytes;

	if (offset >= manifest->image_bytes)
		return 0;
	return (uint32_t)MIN(manifest->image_bytes - offset, manifest->chunk_bytes);
}

/*
 * Whether the saved instance has ever claimed the disk. One that has only arrived by a migration
 * has neither a nonce nor a claim, and may be a leftover of that migration.
 */
static bool has_owned_disk(const struct manifest *manifest)
{
	return manifest->nonce[0] || manifest->claim[0];
}

bool manifest_newer(const struct manifest *a, const struct manifest *b)
{
	if (a->epoch != b->epoch)
		return a->epoch > b->epoch;
	if (has_owned_disk(a) != has_owned_disk(b))
		return has_owned_disk(a);
	return a->made_ms > b->made_ms;
}

bool manifest_preferred(const struct manifest *a, const struct manifest *b, const char *uuid)
{
	bool a_matches = uuid && strcmp(a->uuid, uuid) == 0;
	bool b_matches = uuid && strcmp(b->uuid, uuid) == 0;

	if (a_matches != b_matches)
		return a_matches;
	return manifest_newer(a, b);
}

struct run_meta manifest_run_meta(const struct manifest *manifest)
{
	struct run_meta meta = run_meta_held(manifest->epoch, manifest->nonce);

	memcpy(meta.claim, manifest->claim, sizeof meta.claim);
	return meta;
}

static bool is_printable_word(const char *word)
{
	size_t i;

	for (i = 0; word[i] != '\0'; i++)
		if (i >= MANIFEST_WORD - 1 || word[i] < ' ' || word[i] > '~')
			return false;
	return true;
}

static int member_error(struct ferry_error *err, const char *member, const char *problem)
{
	return error_fail(err, EINVAL, "manifest: \"%s\" %s", member, problem);
}

static int check_size(const struct manifest *manifest, size_t nchunks, struct ferry_error *err)
{
	if (manifest->chunk_bytes != CHUNK_BYTES)
		return member_error(err, "chunk_bytes", "is not supported");
	if (manifest->image_bytes == 0 ||
	    manifest->image_bytes > (uint64_t)MANIFEST_CHUNKS_MAX * CHUNK_BYTES)
		return member_error(err, "image_bytes", "is out of range");
	if (nchunks != (manifest->image_bytes + CHUNK_BYTES - 1) / CHUNK_BYTES)
		return member_error(err, "chunks", "does not match image_bytes");
	return 0;
}

int manifest_check_chunk(const struct manifest *manifest, size_t i, uint32_t stored, uint64_t *sum,
			 struct ferry_error *err)
{
	if (stored > manifest_chunk_len(manifest, i))
		return error_fail(err, EINVAL,
				  "manifest: chunk %zu stores more bytes than its length", i);
	*sum += manifest_padded(stored);
	return 0;
}

int manifest_check_sum(const struct manifest *manifest, uint64_t sum, struct ferry_error *err)
{
	if (sum != manifest->stored_bytes)
		return member_error(err, "stored_bytes", "is not the sum of the chunks");
	return 0;
}

int manifest_check(const struct manifest *manifest, struct ferry_error *err)
{
	uint64_t sum = 0;
	int r = manifest_check_head(manifest, manifest->nchunks, err);

	if (r < 0)
		return r;
	for (size_t i = 0; i < manifest->nchunks; i++) {
		r = manifest_check_chunk(manifest, i, manifest->chunks[i].stored, &sum, err);
		if (r < 0)
			return r;
	}
	return manifest_check_sum(manifest, sum, err);
}

int manifest_check_head(const struct manifest *manifest, size_t nchunks, struct ferry_error *err)
{
	if (!nonce_valid(manifest->id))
		return member_error(err, "id", "is not 32 hex digits");
	if (!domain_name_valid(manifest->domain) || !name_valid(manifest->node) ||
	    !name_valid(manifest->how))
		return member_error(err, "domain, node or how", "is not a valid name");
	if (!uuid_valid(manifest->uuid))
		return member_error(err, "uuid", "is not a valid UUID");
	if (manifest->resource[0] && !domain_name_valid(manifest->resource))
		return member_error(err, "resource", "is not a valid name");
	if (manifest->nonce[0] && !nonce_valid(manifest->nonce))
		return member_error(err, "nonce", "is not 32 hex digits");
	if (manifest->claim[0] && !nonce_valid(manifest->claim))
		return member_error(err, "claim", "is not 32 hex digits");
	if (!manifest->resource[0] &&
	    (manifest->epoch != 0 || manifest->nonce[0] || manifest->claim[0]))
		return member_error(err, "resource", "is required with an epoch");
	if (manifest->epoch >= UINT64_MAX - 1 || (manifest->epoch == 0 && manifest->nonce[0]))
		return member_error(err, "epoch", "is out of range");
	if (!is_printable_word(manifest->machine) || !is_printable_word(manifest->cpu) ||
	    !is_printable_word(manifest->host_cpu))
		return member_error(err, "machine, cpu or host_cpu",
				    "is too long or not printable");
	if (manifest->qemu > INT64_MAX || manifest->libvirt > INT64_MAX)
		return member_error(err, "qemu or libvirt", "is not a valid version");
	if (manifest->ram_kib == 0 || manifest->ram_kib > INT64_MAX)
		return member_error(err, "ram_kib", "is out of range");
	if (manifest->signature[0] &&
	    (!name_valid(manifest->key) ||
	     strspn(manifest->signature, "0123456789abcdef") != MANIFEST_SIGNATURE_LEN))
		return member_error(err, "key or signature", "is malformed");
	if (manifest->made_ms < 0)
		return member_error(err, "made_ms", "is before 1970");
	return check_size(manifest, nchunks, err);
}
