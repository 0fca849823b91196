/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A query that cannot be made must not look like a resource that is down. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/drbd/drbd.h"
#include "lib/util/run.h"
#include "tests/unit/wrap.h"

static bool installed;

WRAP(int, run, const char *const argv[], const char *const extra_env[],
     struct ferry_deadline deadline, struct run_result *ret_result, struct ferry_error *err)
{
	if (!installed)
		return -ENOENT;
	*ret_result = (struct run_result){ .out = strdup("exists device name:r0 minor:7\n") };
	return 0;
}

static void test_resource_of(void **state)
{
	char name[NAME_SIZE];

	assert_int_equal(drbd_resource_of(7, deadline_never(), name, sizeof name, NULL), -ENOENT);
	installed = true;
	assert_int_equal(drbd_resource_of(8, deadline_never(), name, sizeof name, NULL), -ENXIO);
	assert_int_equal(drbd_resource_of(7, deadline_never(), name, sizeof name, NULL), 0);
	assert_string_equal(name, "r0");
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(test_resource_of) };

	return cmocka_run_group_tests_name("drbd", tests, NULL, NULL);
}
