/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Frame round trips and malformed frames, path validation, and zero page elimination. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/transfer/frame.h"
#include "lib/util/ids.h"

static void test_header(void **state)
{
	/* From doc/reference/wire-format.md. */
	static const unsigned char flush[FRAME_HEADER_SIZE] = { 0, 0, 0, 12, 0, 13, 0, 0,
								0, 0, 0, 0,  0, 0,  0, 0 };
	unsigned char raw[FRAME_HEADER_SIZE];
	struct frame_header header;

	(void)state;
	frame_encode_header(raw, FRAME_FLUSH, 0, 0);
	assert_memory_equal(raw, flush, sizeof raw);
	frame_encode_header(raw, FRAME_DATA, 0x123456789abcdef0, FRAME_BODY_MAX);
	assert_int_equal(frame_decode_header(raw, &header, NULL), 0);
	assert_true(header.type == FRAME_DATA && header.arg == 0x123456789abcdef0 &&
		    header.len == FRAME_BODY_MAX);
	frame_encode_header(raw, FRAME_DATA, 0, FRAME_BODY_MAX + 1);
	assert_true(frame_decode_header(raw, &header, NULL) < 0);
	frame_encode_header(raw, FRAME_ASK, 0, FRAME_CONTROL_MAX + 1);
	assert_true(frame_decode_header(raw, &header, NULL) < 0);
	frame_encode_header(raw, FRAME_OBSOLETE_LIST + 1, 0, 0);
	assert_true(frame_decode_header(raw, &header, NULL) < 0);
	frame_encode_header(raw, FRAME_ALIVE, 0, 0);
	raw[7] = 1; /* the reserved field */
	assert_true(frame_decode_header(raw, &header, NULL) < 0);
	memset(raw, 0, sizeof raw);
	assert_true(frame_decode_header(raw, &header, NULL) < 0);
	for (int type = 1; type < FRAME_TYPES; type++)
		assert_string_not_equal(frame_name(type), "?");
}

static void test_hello_welcome(void **state)
{
	struct frame_hello in = { 1, 3, "node1" }, out;
	unsigned char body[FRAME_CONTROL_MAX];
	char node[FRAME_NODE_SIZE];
	size_t len = frame_encode_hello(body, &in);

	(void)state;
	assert_int_equal(frame_decode_hello(body, len, &out, NULL), 0);
	assert_true(out.lowest == 1 && out.highest == 3);
	assert_string_equal(out.node, "node1");
	for (size_t i = 0; i < len; i++)
		assert_true(frame_decode_hello(body, i, &out, NULL) < 0);
	/* A later version may add fields. */
	assert_int_equal(frame_decode_hello(body, len + 7, &out, NULL), 0);
	in.lowest = 4;
	assert_true(frame_decode_hello(body, frame_encode_hello(body, &in), &out, NULL) < 0);
	strcpy(in.node, "../x");
	in.lowest = 1;
	assert_true(frame_decode_hello(body, frame_encode_hello(body, &in), &out, NULL) < 0);
	len = frame_encode_welcome(body, "node2");
	assert_int_equal(frame_decode_welcome(body, len, node, NULL), 0);
	assert_string_equal(node, "node2");
	for (size_t i = 0; i < len; i++)
		assert_true(frame_decode_welcome(body, i, node, NULL) < 0);
	body[0] = 1; /* a different chunk size */
	assert_true(frame_decode_welcome(body, len, node, NULL) < 0);
}

static void test_request(void **state)
{
	struct frame_request in = { .area = AREA_CHECKPOINT,
				    .resume = true,
				    .stripe = 1,
				    .stripes = 2,
				    .amount = 1ULL << 40,
				    .name = "a/b",
				    .store = "/x y" };
	struct frame_request out;
	unsigned char body[FRAME_CONTROL_MAX];
	size_t len = frame_encode_request(body, &in);

	(void)state;
	assert_int_equal(frame_decode_request(body, len, &out, NULL), 0);
	assert_true(out.area == in.area && out.resume && out.stripe == 1 && out.stripes == 2 &&
		    out.amount == in.amount);
	assert_string_equal(out.name, "a/b");
	assert_string_equal(out.store, "/x y");
	for (size_t i = 0; i < len; i++)
		assert_true(frame_decode_request(body, i, &out, NULL) < 0);
	assert_true(frame_decode_request(body, len + 1, &out, NULL) < 0);
	in.stripe = 2;
	assert_true(frame_decode_request(body, frame_encode_request(body, &in), &out, NULL) < 0);
	in.stripe = in.stripes = 0;
	assert_true(frame_decode_request(body, frame_encode_request(body, &in), &out, NULL) < 0);
}

static void test_paths(void **state)
{
	static const char *const valid[] = {
		"a",	       "a.b",
		"a/b/c",       "vm1.0123.ram",
		"x@y:z+1-2_3", "1/2/3/4/5/6/7/8/9/10/11/12/13/14/15/16"
	};
	static const char *const invalid[] = {
		"",	    "/",     "/a",
		"a/",	    "a//b",  ".",
		"..",	    "../a",  "a/..",
		"a/../b",   ".a",    "a/.b",
		"a b",	    "a\nb",  "a\\b",
		"\xc3\xa4", "~/a b", "1/2/3/4/5/6/7/8/9/10/11/12/13/14/15/16/17"
	};
	char longest[FRAME_NAME_SIZE + 1];

	(void)state;
	for (size_t i = 0; i < sizeof valid / sizeof *valid; i++)
		assert_true(frame_path_valid(valid[i]));
	for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++)
		if (frame_path_valid(invalid[i]))
			fail_msg("\"%s\" was accepted", invalid[i]);
	assert_true(frame_path_valid("File Server.0123456789abcdef0123456789abcdef.ram"));
	assert_false(frame_path_valid("a/../File Server.0123456789abcdef0123456789abcdef.ram"));
	memset(longest, 'a', sizeof longest);
	longest[200] = '\0';
	assert_true(frame_path_valid(longest));
	longest[200] = 'a';
	longest[201] = '\0';
	assert_false(frame_path_valid(longest));
	assert_true(nonce_valid("0123456789abcdef0123456789abcdef"));
	assert_false(nonce_valid("0123456789abcdef0123456789abcde"));
	assert_false(nonce_valid("../3456789abcdef0123456789abcdef"));
	assert_false(nonce_valid("0123456789ABCDEF0123456789abcdef"));
}

static void test_text(void **state)
{
	unsigned char body[FRAME_CONTROL_MAX];
	char text[FRAME_TEXT_MAX + 1];

	(void)state;
	frame_decode_text(body, frame_encode_text(body, "no space"), text);
	assert_string_equal(text, "no space");
	frame_decode_text((const unsigned char *)"a\x1b[2J\n\0b", 8, text);
	assert_string_equal(text, "a?[2J??b");
	memset(body, 'x', sizeof body);
	frame_decode_text(body, sizeof body, text);
	assert_int_equal(strlen(text), FRAME_TEXT_MAX);
}

/* Page i is non-zero if bit i % 64 of PATTERN is set. */
static void fill_chunk(unsigned char *buf, size_t len, uint64_t pattern)
{
	memset(buf, 0, len);
	for (size_t i = 0; i < len; i++)
		if (pattern >> (i / SPARSE_PAGE % 64) & 1)
			buf[i] = (unsigned char)(i / SPARSE_PAGE + 1);
}

static void test_sparse(void **state)
{
	static const size_t lengths[] = { 1,	     15,   17,	   4095,
					  4096,	     4097, 300000, SPARSE_MAX - 1,
					  SPARSE_MAX };
	static const uint64_t patterns[] = {
		0, ~0ULL, 1, 1ULL << 63, 0x5555555555555555, 0xff00ff00ff00ff0f
	};
	unsigned char *buf = malloc(SPARSE_BUFFER_SIZE), *unpacked = malloc(SPARSE_MAX),
		      *expected = malloc(SPARSE_MAX), mask[SPARSE_MASK];

	(void)state;
	for (size_t l = 0; l < sizeof lengths / sizeof *lengths; l++)
		for (size_t p = 0; p < sizeof patterns / sizeof *patterns; p++) {
			size_t len = lengths[l], packed_len, offset = 0;

			fill_chunk(expected, len, patterns[p]);
			memcpy(buf, expected, len);
			packed_len = sparse_pack(buf, len, mask);
			assert_true(packed_len == sparse_length(mask, len));
			memset(unpacked, 0, len);
			for (int page, next = 0;
			     (page = sparse_next_range(mask, len, true, &next)) >= 0;) {
				size_t from = (size_t)page * SPARSE_PAGE,
				       to = (size_t)next * SPARSE_PAGE < len
						    ? (size_t)next * SPARSE_PAGE
						    : len;

				memcpy(unpacked + from, buf + offset, to - from);
				offset += to - from;
			}
			assert_true(offset == packed_len);
			assert_memory_equal(unpacked, expected, len);
			assert_true((sparse_digest(buf, packed_len, mask) == DIGEST_ZEROS) ==
				    (packed_len == 0));
		}
	/* The same bytes at a different offset have a different digest. */
	fill_chunk(buf, 2 * SPARSE_PAGE, 1);
	uint64_t first = sparse_digest(buf, sparse_pack(buf, 2 * SPARSE_PAGE, mask), mask);

	memset(buf, 0, SPARSE_PAGE);
	memset(buf + SPARSE_PAGE, 1, SPARSE_PAGE);
	assert_true(sparse_digest(buf, sparse_pack(buf, 2 * SPARSE_PAGE, mask), mask) != first);
	memset(mask, 0, sizeof mask);
	mask[0] = 0x20; /* page 3 of 2 */
	assert_true(sparse_length(mask, 2 * SPARSE_PAGE) == SIZE_MAX);
	free(buf);
	free(unpacked);
	free(expected);
}

static void test_data(void **state)
{
	struct frame_data in = { .digest = 77, .extent = 5000, .mask = { 0xc0 } }, out;
	unsigned char raw[FRAME_DATA_HEADER_SIZE];

	(void)state;
	frame_encode_data(raw, &in);
	assert_int_equal(frame_decode_data(raw, FRAME_DATA_HEADER_SIZE + 5000, &out, NULL), 0);
	assert_true(out.digest == 77 && out.extent == 5000 && !out.compressed &&
		    out.mask[0] == 0xc0);
	assert_true(frame_decode_data(raw, FRAME_DATA_HEADER_SIZE + 4999, &out, NULL) < 0);
	assert_true(frame_decode_data(raw, FRAME_DATA_HEADER_SIZE, &out, NULL) < 0);
	in.compressed = true;
	frame_encode_data(raw, &in);
	assert_int_equal(frame_decode_data(raw, FRAME_DATA_HEADER_SIZE + 4999, &out, NULL), 0);
	/* Compressed data must be shorter. */
	assert_true(frame_decode_data(raw, FRAME_DATA_HEADER_SIZE + 5000, &out, NULL) < 0);
	in.extent = FRAME_CHUNK + 1;
	frame_encode_data(raw, &in);
	assert_true(frame_decode_data(raw, FRAME_DATA_HEADER_SIZE + 10, &out, NULL) < 0);
	in.extent = 4096; /* the mask has two pages */
	frame_encode_data(raw, &in);
	assert_true(frame_decode_data(raw, FRAME_DATA_HEADER_SIZE + 10, &out, NULL) < 0);
	in = (struct frame_data){ .digest = DIGEST_ZEROS, .extent = 5000, .mask = { 0xc0 } };
	frame_encode_data(raw, &in);
	assert_true(frame_decode_data(raw, FRAME_DATA_HEADER_SIZE + 5000, &out, NULL) < 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_header),	cmocka_unit_test(test_hello_welcome),
		cmocka_unit_test(test_request), cmocka_unit_test(test_paths),
		cmocka_unit_test(test_text),	cmocka_unit_test(test_sparse),
		cmocka_unit_test(test_data),
	};

	return cmocka_run_group_tests_name("frame", tests, NULL, NULL);
}
