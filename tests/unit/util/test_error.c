/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Errors: the first cause wins, and context is prepended. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/util/error.h"

static void test_first_cause_wins(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	char long_text[2000];

	(void)state;
	error_context(&err, "nothing yet");
	assert_int_equal(err.code, 0);
	assert_string_equal(err.text, "");
	assert_int_equal(error_set(&err, 6, EINVAL, "x='%d':\nset it", 5), -EINVAL);
	assert_int_equal(error_set(&err, 1, EIO, "later"), -EIO);
	assert_int_equal(err.code, 6);
	assert_int_equal(err.err, EINVAL);
	error_context(&err, "guest %s", "vm1");
	assert_string_equal(err.text, "guest vm1: x='5': set it");
	memset(long_text, 'c', sizeof long_text - 1);
	long_text[sizeof long_text - 1] = '\0';
	error_context(&err, "%s", long_text);
	assert_true(strlen(err.text) < sizeof err.text);
	error_clear(&err);
	assert_int_equal(err.code, 0);
	/* A short context must not truncate the hint at the end of a long message. */
	long_text[700] = '\0';
	error_set(&err, 1, EIO, "%s; the hint", long_text);
	error_context(&err, "short");
	assert_non_null(strstr(err.text, "; the hint"));
	error_clear(&err);
	assert_int_equal(error_set(NULL, 1, EIO, "ignored"), -EIO);
	error_context(NULL, "ignored");
	error_clear(NULL);
}

static void test_passing_on(void **state)
{
	struct ferry_error cause = FERRY_ERROR_INIT, err = FERRY_ERROR_INIT;

	(void)state;
	assert_int_equal(error_errno(&cause, ENOENT, "cannot read %s", "x"), -ENOENT);
	assert_int_equal(error_copy(NULL, &cause), -ENOENT);
	assert_int_equal(error_copy_as(&err, EIO, &cause), -EIO);
	assert_int_equal(error_wrap(&err, 1, "ignored"), 1);
	assert_int_equal(error_wrap(&err, -EBUSY, "vm%d", 1), -EBUSY);
	assert_string_equal(err.text, "vm1: cannot read x: No such file or directory");
	assert_int_equal(err.code, 1);
	assert_int_equal(err.err, EIO);
}

static void test_copy_never_succeeds(void **state)
{
	struct ferry_error cause = FERRY_ERROR_INIT, err = FERRY_ERROR_INIT;

	(void)state;
	assert_int_equal(error_copy(&err, &cause), -EIO);
	assert_int_equal(err.code, 1);
	assert_string_not_equal(err.text, "");
	error_set(&cause, 1, 0, "without an errno");
	assert_int_equal(error_copy(NULL, &cause), -EIO);
}

static void test_errno_of_any_sign_fails(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	(void)state;
	assert_int_equal(error_errno(&err, -ENOENT, "x"), -ENOENT);
	assert_int_equal(err.err, ENOENT);
	assert_string_equal(err.text, "x: No such file or directory");
	assert_int_equal(error_errno(NULL, 0, "x"), -EIO);
	assert_int_equal(file_error("x", ENOENT, NULL), -ENOENT);
	assert_int_equal(file_error("x", -ENOENT, NULL), -ENOENT);
	assert_int_equal(file_error("x", 0, NULL), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_first_cause_wins),
		cmocka_unit_test(test_passing_on),
		cmocka_unit_test(test_errno_of_any_sign_fails),
		cmocka_unit_test(test_copy_never_succeeds),
	};

	return cmocka_run_group_tests_name("error", tests, NULL, NULL);
}
