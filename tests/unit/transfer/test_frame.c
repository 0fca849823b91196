/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The frames of a transfer: there and back, and what is refused; zero pages folded out of chunks;
 * names that peers may give. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/transfer/frame.h"

static void test_head(void **state)
{
	/* As doc/wire-format.md has it. */
	static const unsigned char flush[FRAME_HEAD] = { 0, 0, 0, 12, 0, 13, 0, 0,
							 0, 0, 0, 0,  0, 0,  0, 0 };
	unsigned char head[FRAME_HEAD];
	struct frame_head h;

	(void)state;
	frame_put_head(head, FRAME_FLUSH, 0, 0);
	assert_memory_equal(head, flush, sizeof head);
	frame_put_head(head, FRAME_DATA, 0x123456789abcdef0, FRAME_BODY_MAX);
	assert_int_equal(frame_get_head(head, &h, NULL), 0);
	assert_true(h.type == FRAME_DATA && h.arg == 0x123456789abcdef0 && h.len == FRAME_BODY_MAX);
	frame_put_head(head, FRAME_DATA, 0, FRAME_BODY_MAX + 1);
	assert_true(frame_get_head(head, &h, NULL) < 0);
	frame_put_head(head, FRAME_ASK, 0, FRAME_SMALL_MAX + 1);
	assert_true(frame_get_head(head, &h, NULL) < 0);
	frame_put_head(head, FRAME_TYPES, 0, 0);
	assert_true(frame_get_head(head, &h, NULL) < 0);
	frame_put_head(head, FRAME_ALIVE, 0, 0);
	head[7] = 1; /* a flag that nobody knows */
	assert_true(frame_get_head(head, &h, NULL) < 0);
	memset(head, 0, sizeof head);
	assert_true(frame_get_head(head, &h, NULL) < 0);
	for (int type = 1; type < FRAME_TYPES; type++)
		assert_string_not_equal(frame_name(type), "?");
}

static void test_greetings(void **state)
{
	struct frame_hello in = { 1, 3, "node1" }, out;
	unsigned char body[FRAME_SMALL_MAX];
	char node[FRAME_NODE_SIZE];
	size_t len = frame_put_hello(body, &in);

	(void)state;
	assert_int_equal(frame_get_hello(body, len, &out, NULL), 0);
	assert_true(out.lowest == 1 && out.highest == 3);
	assert_string_equal(out.node, "node1");
	for (size_t i = 0; i < len; i++)
		assert_true(frame_get_hello(body, i, &out, NULL) < 0);
	assert_int_equal(frame_get_hello(body, len + 7, &out, NULL),
			 0); /* a newer one may say more */
	in.lowest = 4;
	assert_true(frame_get_hello(body, frame_put_hello(body, &in), &out, NULL) < 0);
	strcpy(in.node, "../x");
	in.lowest = 1;
	assert_true(frame_get_hello(body, frame_put_hello(body, &in), &out, NULL) < 0);
	len = frame_put_welcome(body, "node2");
	assert_int_equal(frame_get_welcome(body, len, node, NULL), 0);
	assert_string_equal(node, "node2");
	for (size_t i = 0; i < len; i++)
		assert_true(frame_get_welcome(body, i, node, NULL) < 0);
	body[0] = 1; /* another size of chunks */
	assert_true(frame_get_welcome(body, len, node, NULL) < 0);
}

static void test_want(void **state)
{
	struct frame_request in = { .area = AREA_CHECKPOINT,
				    .resume = true,
				    .share = 1,
				    .shares = 2,
				    .amount = 1ULL << 40,
				    .name = "a/b",
				    .store = "/x y" };
	struct frame_request out;
	unsigned char body[FRAME_SMALL_MAX];
	size_t len = frame_put_request(body, &in);

	(void)state;
	assert_int_equal(frame_get_request(body, len, &out, NULL), 0);
	assert_true(out.area == in.area && out.resume && out.share == 1 && out.shares == 2 &&
		    out.amount == in.amount);
	assert_string_equal(out.name, "a/b");
	assert_string_equal(out.store, "/x y");
	for (size_t i = 0; i < len; i++)
		assert_true(frame_get_request(body, i, &out, NULL) < 0);
	assert_true(frame_get_request(body, len + 1, &out, NULL) < 0);
	in.share = 2;
	assert_true(frame_get_request(body, frame_put_request(body, &in), &out, NULL) < 0);
	in.share = in.shares = 0;
	assert_true(frame_get_request(body, frame_put_request(body, &in), &out, NULL) < 0);
}

static void test_paths(void **state)
{
	static const char *const good[] = {
		"a",	       "a.b",
		"a/b/c",       "vm1.0123.ram",
		"x@y:z+1-2_3", "1/2/3/4/5/6/7/8/9/10/11/12/13/14/15/16"
	};
	static const char *const bad[] = {
		"",	    "/",     "/a",
		"a/",	    "a//b",  ".",
		"..",	    "../a",  "a/..",
		"a/../b",   ".a",    "a/.b",
		"a b",	    "a\nb",  "a\\b",
		"\xc3\xa4", "~/a b", "1/2/3/4/5/6/7/8/9/10/11/12/13/14/15/16/17"
	};
	char longest[FRAME_NAME_SIZE + 1];

	(void)state;
	for (size_t i = 0; i < sizeof good / sizeof *good; i++)
		assert_true(frame_path_valid(good[i]));
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		if (frame_path_valid(bad[i]))
			fail_msg("\"%s\" is taken", bad[i]);
	assert_true(frame_path_valid("File Server.0123456789abcdef0123456789abcdef.ram"));
	assert_false(frame_path_valid("a/../File Server.0123456789abcdef0123456789abcdef.ram"));
	memset(longest, 'a', sizeof longest);
	longest[200] = '\0';
	assert_true(frame_path_valid(longest));
	longest[200] = 'a';
	longest[201] = '\0';
	assert_false(frame_path_valid(longest));
	assert_true(
		frame_token_valid((const unsigned char *)"0123456789abcdef0123456789abcdef", 32));
	assert_false(
		frame_token_valid((const unsigned char *)"0123456789abcdef0123456789abcde", 31));
	assert_false(
		frame_token_valid((const unsigned char *)"../3456789abcdef0123456789abcdef", 32));
	assert_false(
		frame_token_valid((const unsigned char *)"0123456789ABCDEF0123456789abcdef", 32));
}

static void test_text(void **state)
{
	unsigned char body[FRAME_SMALL_MAX];
	char text[FRAME_TEXT_MAX + 1];

	(void)state;
	frame_get_text(body, frame_put_text(body, "no room"), text);
	assert_string_equal(text, "no room");
	frame_get_text((const unsigned char *)"a\x1b[2J\n\0b", 8, text);
	assert_string_equal(text, "a?[2J??b");
	memset(body, 'x', sizeof body);
	frame_get_text(body, sizeof body, text);
	assert_int_equal(strlen(text), FRAME_TEXT_MAX);
}

/* A chunk of LEN bytes where page I is not zeros if THERE has bit I % 64. */
static void make(unsigned char *buf, size_t len, uint64_t there)
{
	memset(buf, 0, len);
	for (size_t i = 0; i < len; i++)
		if (there >> (i / SPARSE_PAGE % 64) & 1)
			buf[i] = (unsigned char)(i / SPARSE_PAGE + 1);
}

static void test_fold(void **state)
{
	static const size_t lengths[] = { 1,	     15,   17,	   4095,
					  4096,	     4097, 300000, SPARSE_MAX - 1,
					  SPARSE_MAX };
	static const uint64_t patterns[] = {
		0, ~0ULL, 1, 1ULL << 63, 0x5555555555555555, 0xff00ff00ff00ff0f
	};
	unsigned char *buf = malloc(SPARSE_BUFFER_SIZE), *back = malloc(SPARSE_MAX),
		      *want = malloc(SPARSE_MAX), mask[SPARSE_MASK];

	(void)state;
	for (size_t l = 0; l < sizeof lengths / sizeof *lengths; l++)
		for (size_t p = 0; p < sizeof patterns / sizeof *patterns; p++) {
			size_t len = lengths[l], folded, at = 0;

			make(want, len, patterns[p]);
			memcpy(buf, want, len);
			folded = sparse_pack(buf, len, mask);
			assert_true(folded == sparse_length(mask, len));
			memset(back, 0, len);
			for (int page, next = 0; (page = sparse_run(mask, len, 1, &next)) >= 0;) {
				size_t from = (size_t)page * SPARSE_PAGE,
				       to = (size_t)next * SPARSE_PAGE < len
						    ? (size_t)next * SPARSE_PAGE
						    : len;

				memcpy(back + from, buf + at, to - from);
				at += to - from;
			}
			assert_true(at == folded);
			assert_memory_equal(back, want, len);
			assert_true((sparse_digest(buf, folded, mask) == DIGEST_ZEROS) ==
				    (folded == 0));
		}
	/* The same bytes at another place are another chunk. */
	make(buf, 2 * SPARSE_PAGE, 1);
	uint64_t first = sparse_digest(buf, sparse_pack(buf, 2 * SPARSE_PAGE, mask), mask);

	memset(buf, 0, SPARSE_PAGE);
	memset(buf + SPARSE_PAGE, 1, SPARSE_PAGE);
	assert_true(sparse_digest(buf, sparse_pack(buf, 2 * SPARSE_PAGE, mask), mask) != first);
	memset(mask, 0, sizeof mask);
	mask[0] = 0x20; /* a third page of two */
	assert_true(sparse_length(mask, 2 * SPARSE_PAGE) == SIZE_MAX);
	free(buf);
	free(back);
	free(want);
}

static void test_data(void **state)
{
	struct frame_data in = { .digest = 77, .extent = 5000, .mask = { 0xc0 } }, out;
	unsigned char head[FRAME_DATA_HEAD];

	(void)state;
	frame_put_data(head, &in);
	assert_int_equal(frame_get_data(head, FRAME_DATA_HEAD + 5000, &out, NULL), 0);
	assert_true(out.digest == 77 && out.extent == 5000 && !out.packed && out.mask[0] == 0xc0);
	assert_true(frame_get_data(head, FRAME_DATA_HEAD + 4999, &out, NULL) < 0);
	assert_true(frame_get_data(head, FRAME_DATA_HEAD, &out, NULL) < 0);
	in.packed = true;
	frame_put_data(head, &in);
	assert_int_equal(frame_get_data(head, FRAME_DATA_HEAD + 4999, &out, NULL), 0);
	assert_true(frame_get_data(head, FRAME_DATA_HEAD + 5000, &out, NULL) <
		    0); /* packed, and no shorter */
	in.extent = FRAME_CHUNK + 1;
	frame_put_data(head, &in);
	assert_true(frame_get_data(head, FRAME_DATA_HEAD + 10, &out, NULL) < 0);
	in.extent = 4096; /* the mask has two pages */
	frame_put_data(head, &in);
	assert_true(frame_get_data(head, FRAME_DATA_HEAD + 10, &out, NULL) < 0);
	in = (struct frame_data){ .digest = DIGEST_ZEROS, .extent = 5000, .mask = { 0xc0 } };
	frame_put_data(head, &in);
	assert_true(frame_get_data(head, FRAME_DATA_HEAD + 5000, &out, NULL) < 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_head), cmocka_unit_test(test_greetings),
		cmocka_unit_test(test_want), cmocka_unit_test(test_paths),
		cmocka_unit_test(test_text), cmocka_unit_test(test_fold),
		cmocka_unit_test(test_data),
	};

	return cmocka_run_group_tests_name("frame", tests, NULL, NULL);
}
