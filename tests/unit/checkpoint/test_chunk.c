/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Packing and unpacking of chunks, and detection of corruption. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/checkpoint/chunk.h"

enum kind { ZEROS, TEXT, RANDOM };

static unsigned char in[CHUNK_BYTES], out[CHUNK_BYTES], unpacked[CHUNK_BYTES],
	expected[CHUNK_BYTES];
static struct chunk_codec *codec;

static void fill(enum kind kind, size_t len)
{
	uint64_t x = 88172645463325252ULL + len;

	memset(in, 0xee, sizeof in); /* stale buffer contents */
	for (size_t i = 0; i < len; i++) {
		x ^= x << 13;
		x ^= x >> 7;
		x ^= x << 17;
		in[i] = kind == ZEROS  ? 0
			: kind == TEXT ? (unsigned char)(1 + i / 64)
				       : (unsigned char)x;
	}
	memcpy(expected, in, len);
}

/* Pack a chunk, check its padding, and return the data to store. */
static const unsigned char *pack(enum kind kind, size_t len, bool compress,
				 struct manifest_chunk *chunk)
{
	const void *data = in;

	fill(kind, len);
	assert_int_equal(chunk_pack(codec, in, len, compress, out, chunk, &data, NULL), 0);
	if (kind == ZEROS) {
		assert_null(data);
		assert_int_equal(chunk->stored, 0);
		return NULL;
	}
	assert_non_null(data);
	assert_true(chunk->stored > 0 && chunk->stored <= len);
	for (size_t i = chunk->stored; i < manifest_padded(chunk->stored); i++)
		assert_int_equal(((const unsigned char *)data)[i], 0);
	return data;
}

static void test_round_trips(void **state)
{
	static const size_t lengths[] = {
		1, 2, 511, 4095, 4096, 4097, 8192, 100000, CHUNK_BYTES - 1, CHUNK_BYTES
	};

	(void)state;
	for (size_t i = 0; i < sizeof lengths / sizeof *lengths; i++)
		for (int kind = ZEROS; kind <= RANDOM; kind++)
			for (int compress = 0; compress < 2; compress++) {
				size_t len = lengths[i];
				struct manifest_chunk chunk;
				const unsigned char *stored =
					pack((enum kind)kind, len, compress, &chunk);
				const void *data = NULL;

				if (kind == RANDOM ||
				    (kind == TEXT && (!compress || len <= STORE_BLOCK)))
					assert_int_equal(chunk.stored, len);
				if (kind == TEXT && compress && len > STORE_BLOCK)
					assert_true(manifest_padded(chunk.stored) <
						    manifest_padded((uint32_t)len));
				memset(unpacked, 0x77, sizeof unpacked);
				assert_int_equal(chunk_unpack(codec, stored, &chunk, len, unpacked,
							      &data, NULL),
						 0);
				assert_memory_equal(data, expected, len);
			}
}

static void assert_corrupt(const void *stored, const struct manifest_chunk *chunk, size_t len)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	const void *data = &err;

	assert_int_equal(chunk_unpack(codec, stored, chunk, len, unpacked, &data, &err), -EBADMSG);
	assert_true(err.code != 0 && err.text[0]);
	assert_ptr_equal(data, &err);
}

static void test_bit_flips(void **state)
{
	const size_t len = 20000;
	struct manifest_chunk chunk;
	unsigned char copy[32768];

	(void)state;
	for (int kind = TEXT; kind <= RANDOM; kind++) {
		const unsigned char *stored = pack((enum kind)kind, len, true, &chunk);

		memcpy(copy, stored, manifest_padded(chunk.stored));
		for (size_t i = 0; i < chunk.stored; i++) {
			struct ferry_error err = FERRY_ERROR_INIT;
			const void *data;
			int r;

			copy[i] ^= (unsigned char)(1 << i % 8);
			r = chunk_unpack(codec, copy, &chunk, len, unpacked, &data, &err);
			/* Some bits of a zstd frame do not affect the output. */
			if (r == 0 && chunk.stored < len)
				assert_memory_equal(data, expected, len);
			else
				assert_int_equal(r, -EBADMSG);
			copy[i] ^= (unsigned char)(1 << i % 8);
		}
		chunk.digest ^= 1;
		assert_corrupt(copy, &chunk, len);
	}
	pack(ZEROS, len, true, &chunk);
	chunk.digest ^= 1ULL << 63;
	assert_corrupt(NULL, &chunk, len);
}

static void test_wrong_sizes(void **state)
{
	struct manifest_chunk chunk, altered;
	const unsigned char *stored = pack(TEXT, 50000, true, &chunk);
	struct ferry_error err = FERRY_ERROR_INIT;
	const void *data;

	(void)state;
	assert_corrupt(stored, &chunk, 49999); /* the frame holds more */
	assert_corrupt(stored, &chunk, 50001);
	altered = chunk;
	altered.stored--; /* truncated */
	assert_corrupt(stored, &altered, 50000);
	altered.stored = chunk.stored + 1; /* trailing garbage */
	assert_corrupt(stored, &altered, 50000);
	altered.stored = 50001;
	assert_int_equal(chunk_unpack(codec, stored, &altered, 50000, unpacked, &data, NULL),
			 -EINVAL);
	assert_int_equal(chunk_unpack(codec, stored, &chunk, 0, unpacked, &data, NULL), -EINVAL);
	assert_int_equal(chunk_unpack(codec, stored, &chunk, CHUNK_BYTES + 1, unpacked, &data,
				      NULL),
			 -EINVAL);
	assert_int_equal(chunk_pack(codec, in, 0, true, out, &chunk, &data, NULL), -EINVAL);
	assert_int_equal(chunk_pack(codec, in, CHUNK_BYTES + 1, true, out, &chunk, &data, &err),
			 -EINVAL);
	assert_non_null(strstr(err.text, "1048577"));
}

static int setup(void **state)
{
	(void)state;
	codec = chunk_codec_new(NULL);
	return codec ? 0 : -1;
}

static int teardown(void **state)
{
	(void)state;
	chunk_codec_free(codec);
	chunk_codec_free(NULL);
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_round_trips),
		cmocka_unit_test(test_bit_flips),
		cmocka_unit_test(test_wrong_sizes),
	};

	return cmocka_run_group_tests_name("chunk", tests, setup, teardown);
}
