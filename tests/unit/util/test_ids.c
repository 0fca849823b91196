/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Syntax of identifiers, and OCF exit codes. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/util/ids.h"
#include "lib/util/ocf.h"

#define NONCE "0123456789abcdef0123456789abcdef"
#define UUID "5c1d7e62-6f6b-4f3e-9d3c-1a2b3c4d5e6f"

static const char hex[] = "0123456789abcdef";
static const char letters[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

static bool one_of(int c, const char *set)
{
	return c != '\0' && strchr(set, c);
}

/* Substitute every byte at every position of TEXT, and compare VALID with ALLOWED. */
static void check_each_byte(const char *text, bool (*valid)(const char *),
			    bool (*allowed)(size_t pos, int c))
{
	char buf[NAME_SIZE];
	size_t len = strlen(text);

	assert_true(valid(text));
	for (size_t pos = 0; pos < len; pos++) {
		for (int c = 1; c < 256; c++) {
			strcpy(buf, text);
			buf[pos] = (char)c;
			if (valid(buf) != allowed(pos, c))
				fail_msg("byte %d at %zu of \"%s\": should %sbe valid", c, pos,
					 text, allowed(pos, c) ? "" : "not ");
		}
		strcpy(buf, text);
		buf[pos] = '\0'; /* truncated */
		assert_int_equal(valid(buf), valid == name_valid && pos > 0);
	}
}

static bool nonce_allows(size_t pos, int c)
{
	(void)pos;
	return one_of(c, hex);
}

static bool uuid_allows(size_t pos, int c)
{
	return pos == 8 || pos == 13 || pos == 18 || pos == 23 ? c == '-' : one_of(c, hex);
}

static bool name_allows(size_t pos, int c)
{
	return one_of(c, letters) || one_of(c, "_+") || (pos > 0 && one_of(c, ".-"));
}

static void test_nonce(void **state)
{
	(void)state;
	check_each_byte(NONCE, nonce_valid, nonce_allows);
	assert_int_equal(strlen(NONCE), NONCE_LEN);
	assert_false(nonce_valid(""));
	assert_false(nonce_valid(NONCE "0"));
	assert_false(nonce_valid(NONCE " "));
	assert_true(nonce_valid("00000000000000000000000000000000"));
}

static void test_uuid(void **state)
{
	(void)state;
	check_each_byte(UUID, uuid_valid, uuid_allows);
	assert_int_equal(strlen(UUID), UUID_SIZE - 1);
	assert_false(uuid_valid(""));
	assert_false(uuid_valid(UUID "0"));
	assert_false(uuid_valid("5c1d7e626f6b4f3e9d3c1a2b3c4d5e6f"));
	assert_false(uuid_valid("{" UUID "}"));
}

static void test_name(void **state)
{
	static const char *const bad[] = {
		"",   ".",   "..",  "-",    ".hidden", "-rf", "a/b",  "/",	  "a b",
		" a", "a\n", "a'b", "a\"b", "a$b",     "a;b", "a\\b", "\xc3\xa9", "a\xc3\xa9",
		"a%", "a:b", "a=b", "a,b",  "a@b",     "*",   "a?",
	};
	static const char *const good[] = {
		"a", "0", "_", "+", "web-1.example", "a..b", "a--b", "R0", "node_1+2",
	};
	char buf[NAME_SIZE + 8];

	(void)state;
	check_each_byte("vm1", name_valid, name_allows);
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		if (name_valid(bad[i]))
			fail_msg("\"%s\" should not be valid", bad[i]);
	for (size_t i = 0; i < sizeof good / sizeof *good; i++)
		if (!name_valid(good[i]))
			fail_msg("\"%s\" should be valid", good[i]);
	memset(buf, 'a', sizeof buf);
	for (size_t len = NAME_SIZE + 4; len > 0; len--) {
		buf[len] = '\0';
		assert_int_equal(name_valid(buf), len <= NAME_SIZE - 1);
	}
}

/* The sanitizers detect any read beyond a full field that has no NUL. */
static void test_no_nul(void **state)
{
	struct {
		char nonce[NONCE_SIZE], uuid[UUID_SIZE], name[NAME_SIZE];
	} full;
	char *heap[3] = { malloc(NONCE_SIZE), malloc(UUID_SIZE), malloc(NAME_SIZE) };

	(void)state;
	memset(&full, 'a', sizeof full);
	memcpy(full.uuid, UUID, UUID_SIZE - 1);
	memcpy(heap[0], full.nonce, NONCE_SIZE);
	memcpy(heap[1], full.uuid, UUID_SIZE);
	memcpy(heap[2], full.name, NAME_SIZE);
	assert_false(nonce_valid(heap[0]));
	assert_false(uuid_valid(heap[1]));
	assert_false(name_valid(heap[2]));
	for (int i = 0; i < 3; i++)
		free(heap[i]);
}

/* The values from the OCF API, and crm_mon's descriptions. */
static void test_ocf(void **state)
{
	static const struct {
		int code, number;
	} rows[] = {
		{ OCF_SUCCESS, 0 },	     { OCF_ERR_GENERIC, 1 },
		{ OCF_ERR_ARGS, 2 },	     { OCF_ERR_UNIMPLEMENTED, 3 },
		{ OCF_ERR_PERM, 4 },	     { OCF_ERR_INSTALLED, 5 },
		{ OCF_ERR_CONFIGURED, 6 },   { OCF_NOT_RUNNING, 7 },
		{ OCF_RUNNING_PROMOTED, 8 }, { OCF_FAILED_PROMOTED, 9 },
		{ OCF_DEGRADED, 190 },	     { OCF_DEGRADED_PROMOTED, 191 },
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
		assert_int_equal(rows[i].code, rows[i].number);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_nonce), cmocka_unit_test(test_uuid),
		cmocka_unit_test(test_name),  cmocka_unit_test(test_no_nul),
		cmocka_unit_test(test_ocf),
	};

	return cmocka_run_group_tests_name("ids", tests, NULL, NULL);
}
