/* SPDX-License-Identifier: GPL-2.0-or-later */
/* put_checkpoint DIR DOMAIN EPOCH [MIB [ZEROS]]: a checkpoint such as a stop leaves, of random
 * bytes, and of ZEROS MiB more for which nothing is stored (they are not in its "whole", which
 * would take hours for a large guest). Its id goes to standard output. It is not signed: ferryd has
 * no use for that. put_checkpoint --verify DIR DOMAIN: succeeds if such a checkpoint is there and
 * intact. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <xxhash.h>

#include "lib/checkpoint/store.h"
#include "lib/util/deadline.h"

static int put(const struct store *s, struct manifest *m, size_t mib, size_t zeros,
	       struct ferry_error *e)
{
	XXH3_state_t *whole = XXH3_createState();
	char *chunk = aligned_alloc(STORE_BLOCK, CHUNK_BYTES);
	struct store_writer *n;
	int r = store_begin(s, m->domain, m->id, mib * CHUNK_BYTES, &n, e);

	if (r < 0 || !whole || !chunk)
		return r < 0 ? r : -1;
	XXH3_64bits_reset(whole);
	for (size_t i = 0; r == 0 && i < mib; i++) {
		for (size_t at = 0; at < CHUNK_BYTES; at += 256)
			if (getrandom(chunk + at, 256, 0) != 256)
				return -1;
		XXH3_64bits_update(whole, chunk, CHUNK_BYTES);
		r = manifest_add(m, XXH3_64bits(chunk, CHUNK_BYTES), CHUNK_BYTES, e);
		if (r == 0)
			r = store_put(n, chunk, CHUNK_BYTES, e);
	}
	m->whole = XXH3_64bits_digest(whole);
	m->stored_bytes = mib * CHUNK_BYTES;
	m->image_bytes = (mib + zeros) * CHUNK_BYTES;
	memset(chunk, 0, CHUNK_BYTES);
	for (uint64_t digest = XXH3_64bits(chunk, CHUNK_BYTES); r == 0 && zeros > 0; zeros--)
		r = manifest_add(m, digest, 0, e);
	XXH3_freeState(whole);
	free(chunk);
	if (r == 0)
		return store_commit(n, m, e);
	store_abort(n);
	return r;
}

static int verify(const struct store *s, const char *domain)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	struct manifest m = { .chunks = NULL };

	if (store_find(s, domain, NULL, &m, &e) < 0 || store_read(s, &m, NULL, NULL, NULL, &e) < 0)
		fprintf(stderr, "%s\n", e.text);
	manifest_clear(&m);
	return e.code != 0;
}

int main(int argc, char **argv)
{
	struct manifest m = { .uuid = "11111111-2222-3333-4444-555555555555",
			      .node = "node1",
			      .how = "stop",
			      .resource = "r0",
			      .qemu = 7002000,
			      .libvirt = 9000000,
			      .machine = "pc",
			      .ram_kib = 1024,
			      .chunk_bytes = CHUNK_BYTES,
			      .made_ms = wall_ms() };
	struct ferry_error e = FERRY_ERROR_INIT;
	unsigned char random[NONCE_LEN / 2];

	if (argc == 4 && strcmp(argv[1], "--verify") == 0)
		return verify(&(struct store){ STORE_DIRECTORY, argv[2] }, argv[3]);
	if (argc < 4 || getrandom(random, sizeof random, 0) != sizeof random)
		return 2;
	for (size_t i = 0; i < sizeof random; i++)
		sprintf(m.id + 2 * i, "%02x", random[i]);
	strcpy(m.nonce, m.id);
	snprintf(m.domain, sizeof m.domain, "%s", argv[2]);
	m.epoch = strtoull(argv[3], NULL, 10);
	if (put(&(struct store){ STORE_DIRECTORY, argv[1] }, &m,
		argc > 4 ? strtoul(argv[4], NULL, 10) : 1,
		argc > 5 ? strtoul(argv[5], NULL, 10) : 0, &e) < 0) {
		fprintf(stderr, "%s\n", e.text);
		return 1;
	}
	puts(m.id);
	manifest_clear(&m);
	return 0;
}
