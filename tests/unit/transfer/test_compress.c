/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Adaptive compression with different link speeds and data. */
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

/* Send 1000 chunks, with costs in ns per byte. Returns how many were sent compressed. */
static int simulate(struct compressor *comp, double send_cost, double cpu_cost,
		    size_t compressed_len)
{
	int sent = 0;

	for (int i = 0; i < 1000; i++) {
		size_t len = CHUNK;

		if (compress_should_try(comp) &&
		    compress_record_result(comp, CHUNK, compressed_len,
					   (int64_t)(cpu_cost * CHUNK))) {
			len = compressed_len;
			sent++;
		}
		compress_record_send(comp, len, (int64_t)(send_cost * (double)len));
	}
	return sent;
}

static void test_link_speeds(void **state)
{
	struct compressor gigabit = COMPRESS_INIT(COMPRESS_AUTO),
			  loopback = COMPRESS_INIT(COMPRESS_AUTO),
			  fast = COMPRESS_INIT(COMPRESS_AUTO);

	(void)state;
	/* 1 Gbit/s over two connections: 16 ns per byte on each. */
	assert_in_range(simulate(&gigabit, 16, 3, CHUNK / 3), 990, 1000);
	assert_int_equal(simulate(&loopback, 0.5, 3, CHUNK / 3), 0);
	/* 25 Gbit/s: compression costs more time than it saves. */
	assert_int_equal(simulate(&fast, 0.7, 3, CHUNK / 3), 0);
}

static void test_incompressible(void **state)
{
	struct compressor comp = COMPRESS_INIT(COMPRESS_AUTO);
	int tried = 0;

	(void)state;
	compress_record_send(&comp, CHUNK, 16 * CHUNK);
	for (int i = 0; i < 1000; i++)
		if (compress_should_try(&comp)) {
			tried++;
			assert_false(compress_record_result(&comp, CHUNK, CHUNK - 100, CHUNK));
		}
	assert_in_range(tried, 50, 200); /* backs off, but keeps probing */
	/* Compressible data is detected again quickly. */
	assert_in_range(simulate(&comp, 16, 3, CHUNK / 3), 980, 1000);
}

static void test_fixed_modes(void **state)
{
	struct compressor none = COMPRESS_INIT(COMPRESS_NONE), all = COMPRESS_INIT(COMPRESS_ZSTD);

	(void)state;
	assert_int_equal(simulate(&none, 100, 1, 10), 0);
	assert_int_equal(simulate(&all, 0.1, 100, 10), 1000);
	assert_false(compress_record_result(&all, CHUNK, 0, 1)); /* compression failed */
	compress_record_send(&all, 0, 5);
}

/* The link becomes faster, then slower again. */
static void test_adapts_to_link(void **state)
{
	struct compressor comp = COMPRESS_INIT(COMPRESS_AUTO);

	(void)state;
	assert_in_range(simulate(&comp, 16, 3, CHUNK / 3), 990, 1000);
	assert_in_range(simulate(&comp, 0.5, 3, CHUNK / 3), 0, 40);
	assert_in_range(simulate(&comp, 16, 3, CHUNK / 3), 980, 1000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_link_speeds),
		cmocka_unit_test(test_incompressible),
		cmocka_unit_test(test_fixed_modes),
		cmocka_unit_test(test_adapts_to_link),
	};

	return cmocka_run_group_tests_name("compress", tests, NULL, NULL);
}
