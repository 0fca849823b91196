/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Manifests: round trips, corruption and limits. */
#include "tests/unit/checkpoint/manifest_kit.h"

static void test_round_trip(void **state)
{
	struct manifest manifest, parsed;
	size_t len;
	char *text = NULL;

	(void)state;
	serialize(&sample, &text, &len);
	assert_null(strchr(text, '\n'));
	assert_int_equal(manifest_from_json(text, len, &parsed, NULL), 0);
	assert_manifest_equal(&sample, &parsed);
	free(text);
	/* A parsed manifest can be extended. */
	assert_int_equal(manifest_add(&parsed, 5, 6, NULL), 0);
	assert_int_equal(parsed.chunks[4].stored, 6);
	manifest_clear(&parsed);
	assert_null(parsed.chunks);
	/* A guest without a gate, then an incoming domain. */
	manifest = sample;
	manifest.resource[0] = manifest.nonce[0] = manifest.cpu[0] = manifest.host_cpu[0] =
		manifest.machine[0] = '\0';
	manifest.epoch = 0;
	serialize(&manifest, &text, &len);
	assert_int_equal(manifest_from_json(text, len, &parsed, NULL), 0);
	assert_string_equal(parsed.resource, "");
	free(text);
	manifest_clear(&parsed);
	manifest = sample;
	manifest.nonce[0] = '\0';
	manifest.epoch = UINT64_MAX - 2;
	serialize(&manifest, &text, &len);
	assert_int_equal(manifest_from_json(text, len, &parsed, NULL), 0);
	assert_true(parsed.epoch == UINT64_MAX - 2);
	free(text);
	manifest_clear(&parsed);
}

static void test_damaged(void **state)
{
	size_t len;
	char *text = NULL, *longer, *exact;

	(void)state;
	serialize(&sample, &text, &len);
	for (size_t i = 0; i < len; i++)
		for (int bit = 0; bit < 8; bit++) {
			text[i] ^= (char)(1 << bit);
			assert_parse_fails(text, len, "");
			text[i] ^= (char)(1 << bit);
		}
	for (size_t n = 0; n < len; n++) {
		exact = malloc(n ? n : 1); /* lets a sanitizer catch an over-read */
		assert_non_null(exact);
		memcpy(exact, text, n);
		assert_parse_fails(exact, n, "");
		free(exact);
	}
	assert_parse_fails(text, len + 1, "damaged"); /* includes the NUL */
	longer = malloc(2 * len);
	assert_non_null(longer);
	memcpy(longer, text, len);
	memcpy(longer + len, text, len);
	assert_parse_fails(longer, 2 * len, "");
	free(longer);
	free(text);
	assert_parse_fails("", 0, "bad header");
	assert_parse_fails("{}", 2, "bad header");
	longer = calloc(1, (size_t)MANIFEST_TEXT_MAX + 1);
	assert_non_null(longer);
	assert_parse_fails(longer, (size_t)MANIFEST_TEXT_MAX + 1, "longer");
	free(longer);
}

static void assert_serialize_fails(struct manifest manifest, const char *message)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	char *text = NULL;
	size_t len;

	assert_int_equal(manifest_to_json(&manifest, &text, &len, &err), -EINVAL);
	assert_null(text);
	if (!strstr(err.text, message))
		fail_msg("'%s' does not say '%s'", err.text, message);
}

static void test_invalid_not_serialized(void **state)
{
	struct manifest manifest;

	(void)state;
#define ASSERT_INVALID(change, message) \
	do { \
		manifest = sample; \
		change; \
		assert_serialize_fails(manifest, message); \
	} while (0)
	ASSERT_INVALID(manifest.id[0] = 'G', "\"id\"");
	ASSERT_INVALID(strcpy(manifest.domain, "a/b"), "domain");
	ASSERT_INVALID(manifest.epoch = UINT64_MAX, "epoch");
	ASSERT_INVALID(manifest.nchunks = 3, "chunks");
	ASSERT_INVALID(manifest.image_bytes = 0, "image_bytes");
	ASSERT_INVALID(manifest.stored_bytes++, "stored_bytes");
	ASSERT_INVALID(manifest.chunk_bytes = 4096, "chunk_bytes");
	ASSERT_INVALID(memset(manifest.cpu, 'c', sizeof manifest.cpu), "cpu");
	ASSERT_INVALID(strcpy(manifest.host_cpu, "\x7f"), "cpu");
	ASSERT_INVALID(manifest.libvirt = UINT64_MAX, "libvirt");
#undef ASSERT_INVALID
}

static void test_sizes(void **state)
{
	struct manifest manifest;
	struct ferry_error err = FERRY_ERROR_INIT;

	(void)state;
	memset(&manifest, 0, sizeof manifest);
	assert_int_equal(manifest_padded(0), 0);
	assert_int_equal(manifest_padded(1), STORE_BLOCK);
	assert_int_equal(manifest_padded(STORE_BLOCK), STORE_BLOCK);
	assert_true(manifest_padded(UINT32_MAX) == 1ULL << 32);
	assert_int_equal(manifest_chunk_len(&sample, 0), CHUNK_BYTES);
	assert_int_equal(manifest_chunk_len(&sample, 3), 77);
	assert_int_equal(manifest_chunk_len(&sample, 4), 0);
	assert_int_equal(manifest_chunk_len(&sample, SIZE_MAX / CHUNK_BYTES), 0);
	for (size_t i = 0; i < 1000; i++)
		assert_int_equal(manifest_add(&manifest, i, (uint32_t)i, NULL), 0);
	for (size_t i = 0; i < 1000; i++)
		assert_true(manifest.chunks[i].digest == i && manifest.chunks[i].stored == i);
	manifest.nchunks = MANIFEST_CHUNKS_MAX;
	assert_int_equal(manifest_add(&manifest, 0, 0, &err), -EFBIG);
	manifest_clear(&manifest);
	manifest_clear(&manifest);
}

/* The manifest of the largest image is within the parser's limit. */
static void test_largest(void **state)
{
	struct manifest manifest = sample, parsed;
	char *text;
	size_t len;

	(void)state;
	manifest.nchunks = MANIFEST_CHUNKS_MAX;
	manifest.image_bytes = (uint64_t)manifest.nchunks * CHUNK_BYTES;
	manifest.stored_bytes = 0;
	manifest.chunks = calloc(manifest.nchunks, sizeof *manifest.chunks);
	assert_non_null(manifest.chunks);
	serialize(&manifest, &text, &len);
	assert_true(len <= MANIFEST_TEXT_MAX);
	assert_int_equal(manifest_from_json(text, len, &parsed, NULL), 0);
	assert_int_equal(parsed.nchunks, manifest.nchunks);
	free(text);
	free(manifest.chunks);
	manifest_clear(&parsed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_round_trip),
		cmocka_unit_test(test_damaged),
		cmocka_unit_test(test_invalid_not_serialized),
		cmocka_unit_test(test_sizes),
		cmocka_unit_test(test_largest),
	};

	return cmocka_run_group_tests_name("manifest", tests, NULL, NULL);
}
