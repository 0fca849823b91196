/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parsing the checkpoint_store parameter. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/util/store_name.h"

static void test_valid(void **state)
{
	struct store_name store;

	(void)state;
	assert_int_equal(store_name_parse("/srv/ferry", &store, NULL), 0);
	assert_false(store.is_volume);
	assert_string_equal(store.dir, "/srv/ferry");
	assert_string_equal(store.resource, "");
	assert_int_equal(store.volume, -1);
	assert_int_equal(store_name_parse("volume:r0.x/65534", &store, NULL), 0);
	assert_true(store.is_volume);
	assert_string_equal(store.dir, "");
	assert_string_equal(store.resource, "r0.x");
	assert_int_equal(store.volume, 65534);
	assert_int_equal(store_name_parse("volume:r0/0", &store, NULL), 0);
	assert_true(store_name_valid(STORE_DEFAULT));
	assert_true(store_name_valid("/a..b/..c"));
}

static void test_invalid(void **state)
{
	static const char *const bad[] = {
		"",
		"/",
		"srv",
		"./srv",
		"/srv/..",
		"/..",
		"/../srv",
		"/srv/../etc",
		"/a\nb",
		"/a\x7f",
		"volume",
		"volume:",
		"volume:r0",
		"volume:r0/",
		"volume:/1",
		"volume:r0/-1",
		"volume:r0/01",
		"volume:r0/65535",
		"volume:r0/999999",
		"volume:r0/1x",
		"volume:r0/ 1",
		"volume:r/0/1",
		"volume:../1",
		"volume:.r/1",
		"Volume:r0/1",
	};
	struct store_name store = { .volume = 7 };
	char long_path[STORE_NAME_SIZE + 1], name[NAME_SIZE + 16];

	(void)state;
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
		struct ferry_error err = FERRY_ERROR_INIT;

		if (store_name_parse(bad[i], &store, &err) != -EINVAL)
			fail_msg("'%s' was accepted", bad[i]);
		assert_int_equal(err.code, 6);
		assert_non_null(strstr(err.text, "volume:RESOURCE/NUMBER"));
		assert_int_equal(store.volume, 7);
	}
	memset(long_path, 'a', sizeof long_path);
	long_path[0] = '/';
	long_path[STORE_NAME_SIZE - 1] = '\0';
	assert_int_equal(store_name_parse(long_path, &store, NULL), 0);
	long_path[STORE_NAME_SIZE - 1] = 'a';
	long_path[STORE_NAME_SIZE] = '\0';
	assert_int_equal(store_name_parse(long_path, &store, NULL), -EINVAL);
	snprintf(name, sizeof name, "volume:%0*d/1", NAME_SIZE, 0);
	assert_int_equal(store_name_parse(name, &store, NULL), -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_valid),
		cmocka_unit_test(test_invalid),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
