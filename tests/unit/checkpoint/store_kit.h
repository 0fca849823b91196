/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Helpers shared by the store tests. */
#pragma once

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <xxhash.h>

#include <cmocka.h>

#include "tests/unit/checkpoint/checkpoints.h"

#define VOLUME_BYTES (16 << 20)

static _Alignas(STORE_BLOCK) unsigned char block[2 * CHUNK_BYTES];

static inline struct store_writer *begin_checkpoint(const struct store *store, const char *domain,
						    const char *id)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct store_writer *writer = NULL;

	if (store_begin(store, domain, id, 1 << 20, &writer, &err) < 0)
		fail_msg("%s", err.text);
	return writer;
}

/* Write a full and a 100-byte chunk, uncompressed, and return their manifest. */
static inline struct manifest write_chunks(struct store_writer *writer, const char *domain,
					   const char *id, unsigned int epoch)
{
	struct manifest manifest = ck_manifest(domain, id, epoch);
	XXH3_state_t *whole = XXH3_createState();

	memset(block, (int)epoch + 1, CHUNK_BYTES);
	memset(block + CHUNK_BYTES, 'x', 100);
	memset(block + CHUNK_BYTES + 100, 0, STORE_BLOCK - 100);
	assert_int_equal(manifest_add(&manifest, XXH3_64bits(block, CHUNK_BYTES), CHUNK_BYTES,
				      NULL),
			 0);
	assert_int_equal(manifest_add(&manifest, XXH3_64bits(block + CHUNK_BYTES, 100), 100, NULL),
			 0);
	XXH3_64bits_reset(whole);
	XXH3_64bits_update(whole, block, CHUNK_BYTES + 100);
	manifest.whole = XXH3_64bits_digest(whole);
	XXH3_freeState(whole);
	manifest.image_bytes = CHUNK_BYTES + 100;
	manifest.stored_bytes = CHUNK_BYTES + STORE_BLOCK;
	if (writer) {
		assert_int_equal(store_put(writer, block, CHUNK_BYTES, NULL), 0);
		assert_int_equal(store_put(writer, block + CHUNK_BYTES, STORE_BLOCK, NULL), 0);
	}
	return manifest;
}

static inline void save_checkpoint(const struct store *store, const char *domain, const char *id,
				   unsigned int epoch, int64_t made_ms)
{
	struct store_writer *writer = begin_checkpoint(store, domain, id);
	struct manifest manifest = write_chunks(writer, domain, id, epoch);
	struct ferry_error err = FERRY_ERROR_INIT;

	manifest.made_ms = made_ms;
	if (store_commit(writer, &manifest, &err) < 0)
		fail_msg("%s", err.text);
	manifest_clear(&manifest);
}

static inline void assert_found(const struct store *store, const char *domain, const char *id,
				const char *expected_id)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct manifest manifest;

	if (store_find(store, domain, id, &manifest, &err) < 0)
		fail_msg("%s", err.text);
	assert_string_equal(manifest.id, expected_id);
	assert_string_equal(manifest.domain, domain);
	assert_int_equal(store_read(store, &manifest, NULL, NULL, NULL, &err), 0);
	manifest_clear(&manifest);
}

static inline void assert_find_fails(const struct store *store, const char *domain, const char *id,
				     int r, const char *message)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct manifest manifest;

	assert_int_equal(store_find(store, domain, id, &manifest, &err), r);
	if (!strstr(err.text, message))
		fail_msg("'%s' does not say '%s'", err.text, message);
}

struct counts {
	int readable, unreadable;
	char cause[1024];
};

static inline int count_checkpoint(void *arg, const char *id, const struct manifest *manifest,
				   const struct ferry_error *cause)
{
	struct counts *counts = arg;

	assert_true(!manifest || strcmp(manifest->id, id) == 0);
	if (manifest) {
		counts->readable++;
	} else {
		counts->unreadable++;
		assert_true(cause->code != 0);
		snprintf(counts->cause, sizeof counts->cause, "%s", cause->text);
	}
	return 0;
}
