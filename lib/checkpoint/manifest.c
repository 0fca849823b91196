/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/checkpoint/manifest.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/ocf.h"

void manifest_clear(struct manifest *manifest)
{
	free(manifest->chunks);
	memset(manifest, 0, sizeof *manifest);
}

/* The array doubles when its number of chunks is a power of two, so that no capacity need be kept.
 */
int manifest_add(struct manifest *manifest, uint64_t digest, uint32_t stored,
		 struct ferry_error *err)
{
	size_t n = manifest->nchunks;

	if (n >= MANIFEST_CHUNKS_MAX)
		return error_set(err, OCF_ERR_GENERIC, EFBIG,
				 "the image has more than %d chunks of %d bytes: too large for a "
				 "checkpoint",
				 MANIFEST_CHUNKS_MAX, CHUNK_BYTES);
	if ((n & (n - 1)) == 0) {
		struct manifest_chunk *more =
			realloc(manifest->chunks, (n ? 2 * n : 1) * sizeof *more);

		if (!more)
			return error_set(err, OCF_ERR_GENERIC, ENOMEM,
					 "no memory for the list of chunks");
		manifest->chunks = more;
	}
	manifest->chunks[n].digest = digest;
	manifest->chunks[n].stored = stored;
	manifest->nchunks = n + 1;
	return 0;
}

uint64_t manifest_padded(uint32_t stored)
{
	return ((uint64_t)stored + STORE_BLOCK - 1) / STORE_BLOCK * STORE_BLOCK;
}

uint32_t manifest_chunk_len(const struct manifest *manifest, size_t i)
{
	uint64_t at = (uint64_t)i * manifest->chunk_bytes;

	if (at >= manifest->image_bytes)
		return 0;
	return manifest->image_bytes - at < manifest->chunk_bytes
		       ? (uint32_t)(manifest->image_bytes - at)
		       : manifest->chunk_bytes;
}

bool manifest_newer(const struct manifest *a, const struct manifest *b)
{
	return a->epoch > b->epoch || (a->epoch == b->epoch && a->made_ms > b->made_ms);
}

bool manifest_preferred(const struct manifest *a, const struct manifest *b, const char *uuid)
{
	bool own = uuid && strcmp(a->uuid, uuid) == 0;

	return own != (uuid && strcmp(b->uuid, uuid) == 0) ? own : manifest_newer(a, b);
}

static bool word_valid(const char *s)
{
	size_t i;

	for (i = 0; s[i] != '\0'; i++)
		if (i >= MANIFEST_WORD - 1 || s[i] < ' ' || s[i] > '~')
			return false;
	return true;
}

static int bad(struct ferry_error *err, const char *member, const char *why)
{
	return error_set(err, OCF_ERR_GENERIC, EINVAL, "the manifest's \"%s\" %s", member, why);
}

static int check_size(const struct manifest *manifest, size_t n, struct ferry_error *err)
{
	if (manifest->chunk_bytes != CHUNK_BYTES)
		return bad(err, "chunk_bytes", "is of a size that this Ferry does not know");
	if (manifest->image_bytes == 0 ||
	    manifest->image_bytes > (uint64_t)MANIFEST_CHUNKS_MAX * CHUNK_BYTES)
		return bad(err, "image_bytes", "is impossible");
	if (n != (manifest->image_bytes + CHUNK_BYTES - 1) / CHUNK_BYTES)
		return bad(err, "chunks", "are too few or too many for its image_bytes");
	return 0;
}

int manifest_check_chunk(const struct manifest *manifest, size_t i, uint32_t stored, uint64_t *sum,
			 struct ferry_error *err)
{
	if (stored > manifest_chunk_len(manifest, i))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "the manifest's chunk %zu stores more bytes than it has", i);
	*sum += manifest_padded(stored);
	return 0;
}

int manifest_check_sum(const struct manifest *manifest, uint64_t sum, struct ferry_error *err)
{
	return sum == manifest->stored_bytes
		       ? 0
		       : bad(err, "stored_bytes", "is not the sum of its chunks");
}

int manifest_check(const struct manifest *manifest, struct ferry_error *err)
{
	uint64_t sum = 0;
	int r = manifest_check_head(manifest, manifest->nchunks, err);

	for (size_t i = 0; r == 0 && i < manifest->nchunks; i++)
		r = manifest_check_chunk(manifest, i, manifest->chunks[i].stored, &sum, err);
	return r < 0 ? r : manifest_check_sum(manifest, sum, err);
}

int manifest_check_head(const struct manifest *manifest, size_t n, struct ferry_error *err)
{
	if (!nonce_valid(manifest->id))
		return bad(err, "id", "is no 32 hex digits");
	if (!domain_name_valid(manifest->domain) || !name_valid(manifest->node) ||
	    !name_valid(manifest->how))
		return bad(err, "domain, node or how", "is no name");
	if (!uuid_valid(manifest->uuid))
		return bad(err, "uuid", "is no UUID");
	if (manifest->resource[0] && !domain_name_valid(manifest->resource))
		return bad(err, "resource", "is no name");
	if (manifest->nonce[0] && !nonce_valid(manifest->nonce))
		return bad(err, "nonce", "is no 32 hex digits");
	if (manifest->claim[0] && !nonce_valid(manifest->claim))
		return bad(err, "claim", "is no 32 hex digits");
	if (!manifest->resource[0] &&
	    (manifest->epoch != 0 || manifest->nonce[0] || manifest->claim[0]))
		return bad(err, "resource", "is missing, though an epoch is named");
	if (manifest->epoch >= UINT64_MAX - 1 || (manifest->epoch == 0 && manifest->nonce[0]))
		return bad(err, "epoch", "is of no run");
	if (!word_valid(manifest->machine) || !word_valid(manifest->cpu) ||
	    !word_valid(manifest->host_cpu))
		return bad(err, "machine, cpu or host_cpu", "is too long or not printable");
	/* An unknown version would pass every comparison with the host's. */
	if (manifest->qemu == 0 || manifest->qemu > INT64_MAX || manifest->libvirt == 0 ||
	    manifest->libvirt > INT64_MAX)
		return bad(err, "qemu or libvirt", "is no version");
	if (manifest->ram_kib == 0 || manifest->ram_kib > INT64_MAX)
		return bad(err, "ram_kib", "is impossible");
	if (manifest->signature[0] &&
	    (!name_valid(manifest->key) ||
	     strspn(manifest->signature, "0123456789abcdef") != MANIFEST_SIGNATURE_LEN))
		return bad(err, "key or signature", "is malformed");
	if (manifest->made_ms < 0)
		return bad(err, "made_ms", "is before 1970");
	return check_size(manifest, n, err);
}

static int newer(struct ferry_error *err, const char *what, uint64_t saved, uint64_t here)
{
	return error_set(err, OCF_ERR_GENERIC, EINVAL,
			 "the checkpoint was made by %s %" PRIu64 ".%" PRIu64 ".%" PRIu64
			 ", here is %" PRIu64 ".%" PRIu64 ".%" PRIu64 ", which is older: upgrade "
			 "this node, or restore on "
			 "another",
			 what, saved / 1000000, saved / 1000 % 1000, saved % 1000, here / 1000000,
			 here / 1000 % 1000, here % 1000);
}

int manifest_check_compatible(const struct manifest *manifest, const char *domain, const char *uuid,
			      const struct manifest_host *host, struct ferry_error *err)
{
	if (strcmp(manifest->domain, domain) != 0)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "the checkpoint is of the guest %s, not of %s", manifest->domain,
				 domain);
	if (strcmp(manifest->uuid, uuid) != 0)
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "the checkpoint is of another guest of the name %s: its uuid is "
				 "%s, this guest's is %s",
				 domain, manifest->uuid, uuid);
	if (manifest->qemu > host->qemu)
		return newer(err, "QEMU", manifest->qemu, host->qemu);
	if (manifest->libvirt > host->libvirt)
		return newer(err, "libvirt", manifest->libvirt, host->libvirt);
	if (strcmp(manifest->cpu, "host-passthrough") != 0 && strcmp(manifest->cpu, "maximum") != 0)
		return 0;
	if (manifest->host_cpu[0] && strcmp(manifest->host_cpu, host->host_cpu) == 0)
		return 0;
	return error_set(err, OCF_ERR_GENERIC, EINVAL,
			 "the guest uses its host's CPU (%s), and that was '%s' when the "
			 "checkpoint was made, here it is '%s'",
			 manifest->cpu, manifest->host_cpu[0] ? manifest->host_cpu : "unknown",
			 host->host_cpu[0] ? host->host_cpu : "unknown");
}
