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
#include "lib/drbd/find.h"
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

static void test_size_option(void **state)
{
	static const char settings[] = "_this_host {\n"
				       "    volume 0 {\n        disk none;\n    }\n"
				       "    volume 1 {\n        disk {\n"
				       "            size            \t4096s; # bytes\n"
				       "        }\n    }\n"
				       "    volume 10 {\n        disk {\n"
				       "            size            \t0s; # bytes, default\n"
				       "        }\n    }\n"
				       "}\nconnection {\n"
				       "    volume 0 {\n        disk {\n"
				       "            c-fill-target   \t100s; # bytes, default\n"
				       "        }\n    }\n}\n";
	uint64_t bytes = 1;

	assert_int_equal(drbd_find_size_option(settings, 0, &bytes), -ENOENT);
	assert_int_equal(drbd_find_size_option(settings, 1, &bytes), 0);
	assert_int_equal(bytes, 4096 * 512);
	assert_int_equal(drbd_find_size_option(settings, 10, &bytes), 0);
	assert_int_equal(bytes, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_resource_of),
		cmocka_unit_test(test_size_option),
	};

	return cmocka_run_group_tests_name("drbd", tests, NULL, NULL);
}
