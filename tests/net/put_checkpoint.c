/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates and verifies checkpoints for the transfer tests.
 *
 * put_checkpoint DIR DOMAIN EPOCH [MIB [ZEROS]]
 *   Write MIB MiB of random data followed by ZEROS MiB of zeros, and print the id. The zeros are
 *   not stored, and are left out of the image digest, which would take hours for a large guest.
 *   The checkpoint is unsigned: ferryd does not check signatures.
 *
 * put_checkpoint --verify DIR DOMAIN
 *   Succeed if DOMAIN has an intact checkpoint.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <xxhash.h>

#include "lib/checkpoint/store.h"
#include "lib/util/deadline.h"

static int write_checkpoint(const struct store *store, struct manifest *manifest, size_t mib,
			    size_t zeros, struct ferry_error *err)
{
	XXH3_state_t *image_hash = XXH3_createState();
	char *chunk = aligned_alloc(STORE_BLOCK, CHUNK_BYTES);
	struct store_writer *writer;
	int r = store_begin(store, manifest->domain, manifest->id, mib * CHUNK_BYTES, &writer, err);

	if (r < 0 || !image_hash || !chunk)
		return r < 0 ? r : -1;
	XXH3_64bits_reset(image_hash);
	for (size_t i = 0; r == 0 && i < mib; i++) {
		for (size_t offset = 0; offset < CHUNK_BYTES; offset += 256)
			if (getrandom(chunk + offset, 256, 0) != 256)
				return -1;
		XXH3_64bits_update(image_hash, chunk, CHUNK_BYTES);
		r = manifest_add(manifest, XXH3_64bits(chunk, CHUNK_BYTES), CHUNK_BYTES, err);
		if (r == 0)
			r = store_put(writer, chunk, CHUNK_BYTES, err);
	}
	manifest->whole = XXH3_64bits_digest(image_hash);
	manifest->stored_bytes = mib * CHUNK_BYTES;
	manifest->image_bytes = (mib + zeros) * CHUNK_BYTES;
	memset(chunk, 0, CHUNK_BYTES);
	for (uint64_t digest = XXH3_64bits(chunk, CHUNK_BYTES); r == 0 && zeros > 0; zeros--)
		r = manifest_add(manifest, digest, 0, err);
	XXH3_freeState(image_hash);
	free(chunk);
	if (r == 0)
		return store_commit(writer, manifest, err);
	store_abort(writer);
	return r;
}

static int verify(const struct store *store, const char *domain)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct manifest manifest = { .chunks = NULL };

	if (store_find(store, domain, NULL, &manifest, &err) < 0 ||
	    store_read(store, &manifest, NULL, NULL, NULL, &err) < 0)
		fprintf(stderr, "%s\n", err.text);
	manifest_clear(&manifest);
	return err.code != 0;
}

int main(int argc, char **argv)
{
	struct manifest manifest = { .uuid = "11111111-2222-3333-4444-555555555555",
				     .node = "node1",
				     .how = "stop",
				     .resource = "r0",
				     .qemu = 7002000,
				     .libvirt = 9000000,
				     .machine = "pc",
				     .ram_kib = 1024,
				     .chunk_bytes = CHUNK_BYTES,
				     .made_ms = wall_ms() };
	struct ferry_error err = FERRY_ERROR_INIT;
	unsigned char random[NONCE_LEN / 2];

	if (argc == 4 && strcmp(argv[1], "--verify") == 0)
		return verify(&(struct store){ STORE_DIRECTORY, argv[2] }, argv[3]);
	if (argc < 4 || getrandom(random, sizeof random, 0) != sizeof random)
		return 2;
	for (size_t i = 0; i < sizeof random; i++)
		sprintf(manifest.id + 2 * i, "%02x", random[i]);
	strcpy(manifest.nonce, manifest.id);
	snprintf(manifest.domain, sizeof manifest.domain, "%s", argv[2]);
	manifest.epoch = strtoull(argv[3], NULL, 10);
	if (write_checkpoint(&(struct store){ STORE_DIRECTORY, argv[1] }, &manifest,
			     argc > 4 ? strtoul(argv[4], NULL, 10) : 1,
			     argc > 5 ? strtoul(argv[5], NULL, 10) : 0, &err) < 0) {
		fprintf(stderr, "%s\n", err.text);
		return 1;
	}
	puts(manifest.id);
	manifest_clear(&manifest);
	return 0;
}
