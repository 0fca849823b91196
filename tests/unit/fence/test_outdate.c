/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The error report of fence_outdate_peer(). */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/fence/fence.h"
#include "lib/fence/file.h"
#include "lib/util/ocf.h"
#include "tests/unit/wrap.h"

WRAP(int, fence_file_lock, const char *resource, enum fence_file kind)
{
	return -EACCES;
}

static void test_failed_lock(void **state)
{
	const struct fence_opts opts = { .resource = "r0" };
	struct ferry_error err = FERRY_ERROR_INIT;

	assert_int_equal(fence_outdate_peer(&opts, NULL, &err), -EACCES);
	assert_int_equal(err.code, OCF_ERR_GENERIC);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_failed_lock),
	};

	return cmocka_run_group_tests_name("outdate", tests, NULL, NULL);
}
