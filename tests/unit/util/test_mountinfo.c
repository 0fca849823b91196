/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parsing a mount table. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/sysmacros.h>

#include <cmocka.h>

#include "lib/util/io.h"
#include "lib/util/mountinfo.h"

static void test_fields(void **state)
{
	static const char text[] =
		"36 35 147:2 /sub /srv/a\\040b rw,noatime shared:1 master:2 - ext4 /dev/drbd2 rw\n"
		"37 35 0:5 / /truncated rw - tmpfs\n"
		"38 35 0:6 / /no-source ro - tmpfs  rw\n";
	g_autoptr(GPtrArray) mounts = mountinfo_parse(text);
	const struct mount_info *mount;

	(void)state;
	assert_int_equal(mounts->len, 2);
	mount = mounts->pdata[0];
	assert_int_equal(mount->id, 36);
	assert_int_equal(mount->dev, makedev(147, 2));
	assert_true(mount->writable);
	assert_string_equal(mount->dir, "/srv/a b");
	assert_string_equal(mount->type, "ext4");
	assert_string_equal(mount->source, "/dev/drbd2");
	mount = mounts->pdata[1];
	assert_false(mount->writable);
	assert_string_equal(mount->source, "");
}

static void test_own_table(void **state)
{
	(void)state;
	assert_true(io_is_on_file_system("/proc/self", "sysfs|proc"));
	assert_false(io_is_on_file_system("/proc/self", "pro|roc"));
	assert_null(mountinfo_read("/proc/self/missing", NULL));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_fields),
		cmocka_unit_test(test_own_table),
	};

	return cmocka_run_group_tests_name("mountinfo", tests, NULL, NULL);
}
