/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a chunk is compressed: on what network, and of what. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/transfer/compress.h"

#define CHUNK 524288

/* 1000 chunks of which PACKED becomes so long, at NS a byte of the wire and COST of packing;
 * returns how many were sent packed. */
static int play(struct compressor *s, double wire, double cost, size_t packed)
{
	int sent = 0;

	for (int i = 0; i < 1000; i++) {
		size_t len = CHUNK;

		if (compress_wants(s) &&
		    compress_tried(s, CHUNK, packed, (int64_t)(cost * CHUNK))) {
			len = packed;
			sent++;
		}
		compress_sent(s, len, (int64_t)(wire * (double)len));
	}
	return sent;
}

static void test_networks(void **state)
{
	struct compressor gigabit = COMPRESS_INIT(COMPRESS_AUTO),
			  loopback = COMPRESS_INIT(COMPRESS_AUTO),
			  fast = COMPRESS_INIT(COMPRESS_AUTO);

	(void)state;
	/* 1 Gbit/s with two connections: 16 ns a byte for each. */
	assert_in_range(play(&gigabit, 16, 3, CHUNK / 3), 990, 1000);
	assert_int_equal(play(&loopback, 0.5, 3, CHUNK / 3), 0);
	/* 25 Gbit/s: a third of it would be saved, packing costs more */
	assert_int_equal(play(&fast, 0.7, 3, CHUNK / 3), 0);
}

static void test_noise(void **state)
{
	struct compressor s = COMPRESS_INIT(COMPRESS_AUTO);
	int tried = 0;

	(void)state;
	compress_sent(&s, CHUNK, 16 * CHUNK);
	for (int i = 0; i < 1000; i++)
		if (compress_wants(&s)) {
			tried++;
			assert_false(compress_tried(&s, CHUNK, CHUNK - 100, CHUNK));
		}
	assert_in_range(tried, 50, 200); /* seldom, yet not never */
	/* and text is found again soon */
	assert_in_range(play(&s, 16, 3, CHUNK / 3), 980, 1000);
}

static void test_orders(void **state)
{
	struct compressor none = COMPRESS_INIT(COMPRESS_NONE), all = COMPRESS_INIT(COMPRESS_ZSTD);

	(void)state;
	assert_int_equal(play(&none, 100, 1, 10), 0);
	assert_int_equal(play(&all, 0.1, 100, 10), 1000);
	assert_false(compress_tried(&all, CHUNK, 0, 1)); /* could not be packed */
	compress_sent(&all, 0, 5);
}

/* A network that gets faster, and slower again. */
static void test_changes(void **state)
{
	struct compressor s = COMPRESS_INIT(COMPRESS_AUTO);

	(void)state;
	assert_in_range(play(&s, 16, 3, CHUNK / 3), 990, 1000);
	assert_in_range(play(&s, 0.5, 3, CHUNK / 3), 0, 40);
	assert_in_range(play(&s, 16, 3, CHUNK / 3), 980, 1000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_networks),
		cmocka_unit_test(test_noise),
		cmocka_unit_test(test_orders),
		cmocka_unit_test(test_changes),
	};

	return cmocka_run_group_tests_name("squeeze", tests, NULL, NULL);
}
