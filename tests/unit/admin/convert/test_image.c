/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An operation deletes only the images that it has created. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/admin/convert/image.h"

#define ID "0123456789abcdef0123456789abcdef"
#define OTHER_ID "fedcba9876543210fedcba9876543210"

static char *dir, *path;

static int set_up(void **state)
{
	(void)state;
	dir = g_dir_make_tmp("ferry-image.XXXXXX", NULL);
	path = g_build_filename(dir, "vm1.qcow2", NULL);
	return dir ? 0 : -1;
}

/* This fails if anything but the image is left. */
static int tear_down(void **state)
{
	int r;

	(void)state;
	unlink(path);
	r = rmdir(dir);
	g_free(dir);
	g_free(path);
	return r;
}

static void assert_has_data(void)
{
	g_autofree char *text = NULL;

	assert_true(g_file_get_contents(path, &text, NULL, NULL));
	assert_string_equal(text, "data");
}

static void test_own_image(void **state)
{
	(void)state;
	assert_int_equal(image_create(path, ID, NULL), 0);
	assert_int_equal(image_delete(path, OTHER_ID, NULL), 0);
	assert_int_equal(access(path, F_OK), 0);
	assert_int_equal(image_delete(path, ID, NULL), 0);
	assert_int_equal(access(path, F_OK), -1);
	assert_int_equal(image_delete(path, ID, NULL), 0);
}

static void test_path_taken(void **state)
{
	(void)state;
	assert_true(g_file_set_contents(path, "data", -1, NULL));
	assert_int_equal(image_create(path, ID, NULL), -EEXIST);
	assert_int_equal(image_delete(path, ID, NULL), 0);
	assert_has_data();
}

/* g_file_set_contents() renames a new file to the path. */
static void test_image_replaced(void **state)
{
	(void)state;
	assert_int_equal(image_create(path, ID, NULL), 0);
	assert_true(g_file_set_contents(path, "data", -1, NULL));
	assert_int_equal(image_delete(path, ID, NULL), 0);
	assert_has_data();
}

static void test_image_kept(void **state)
{
	(void)state;
	assert_int_equal(image_create(path, ID, NULL), 0);
	image_keep(path, ID);
	assert_int_equal(image_delete(path, ID, NULL), 0);
	assert_int_equal(access(path, F_OK), 0);
}

static void test_last_name_kept(void **state)
{
	g_autofree char *second = g_strconcat(path, ".new-", ID, NULL);

	(void)state;
	assert_int_equal(image_create(path, ID, NULL), 0);
	assert_int_equal(truncate(path, 1), 0);
	assert_true(image_is_intact(path, ID));
	assert_int_equal(unlink(path), 0);
	assert_false(image_is_intact(path, ID));
	assert_true(g_file_set_contents(path, "data", -1, NULL));
	assert_false(image_is_intact(path, ID));
	image_keep(path, ID);
	assert_int_equal(unlink(second), 0);
	assert_false(image_is_intact(path, ID));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_own_image, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_path_taken, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_image_replaced, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_image_kept, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_last_name_kept, set_up, tear_down),
	};

	return cmocka_run_group_tests_name("image", tests, NULL, NULL);
}
