/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Proofs of shared storage: files, and block devices in a copy of what sysfs shows. */
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/cross/sharing.h"
#include "lib/util/io.h"

#define ID "0123456789abcdef0123456789abcdef"

static void put(const char *root, const char *name, const char *text)
{
	g_autofree char *path = g_build_filename(root, name, NULL), *dir = g_path_get_dirname(path);

	assert_int_equal(io_make_dirs(dir, 0700), 0);
	assert_true(g_file_set_contents(path, text, -1, NULL));
}

static void assert_identity(const char *dir, const char *expected)
{
	g_autofree char *identity = sharing_identify_device(dir);

	assert_string_equal(identity, expected);
}

static void test_devices(void **state)
{
	g_autofree char *lv = g_dir_make_tmp("ferry-test.XXXXXX", NULL);

	(void)state;
	put(lv, "dm/uuid", "LVM-abc\n");
	assert_identity(lv, "");
	put(lv, "slaves/sda/device/wwid", "t10.ATA QEMU HARDDISK QM00001\n");
	assert_identity(lv, "");
	put(lv, "slaves/sda/device/wwid", "naa.6001\n");
	assert_identity(lv, "LVM-abc;naa.6001;");
	/* The hosts may have different numbers of paths. */
	put(lv, "slaves/sdb/device/wwid", "naa.6001\n");
	assert_identity(lv, "LVM-abc;naa.6001;");
	put(lv, "slaves/loop0/size", "1\n");
	assert_identity(lv, "");
	io_remove_tree(lv);
}

static void test_files(void **state)
{
	g_autofree char *dir = g_dir_make_tmp("ferry-test.XXXXXX", NULL), *proof = NULL;
	g_autofree char *image = g_build_filename(dir, "a/vm.img", NULL);
	g_autofree char *clone = g_build_filename(dir, "b/vm.img", NULL);
	g_autofree char *alias = g_build_filename(dir, "link", NULL);

	(void)state;
	put(dir, "a/vm.img", "data");
	put(dir, "b/vm.img", "data");
	assert_int_equal(symlink(image, alias), 0);
	proof = sharing_begin(alias, ID);
	assert_true(sharing_check(image, proof));
	assert_false(sharing_check(clone, proof));
	assert_false(sharing_check(image, ""));
	sharing_end(alias, proof);
	assert_false(sharing_check(image, proof));
	io_remove_tree(dir);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_devices),
		cmocka_unit_test(test_files),
	};

	return cmocka_run_group_tests_name("sharing", tests, NULL, NULL);
}
