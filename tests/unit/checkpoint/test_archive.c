/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A directory as an image: round trips, and images that must not be extracted. */
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/checkpoint/archive.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"

static char *top;

static int enter_directory(void **state)
{
	(void)state;
	top = g_dir_make_tmp("ferry-archive.XXXXXX", NULL);
	return !top || chdir(top) < 0 || io_make_dirs("from", 0700) < 0 ||
	       io_make_dirs("to", 0700) < 0;
}

static int remove_directory(void **state)
{
	const int r = chdir("/") < 0 || io_remove_tree(top) < 0 || access(top, F_OK) == 0;

	(void)state;
	g_free(top);
	return r;
}

static void assert_file(const char *path, const char *expected, size_t expected_len)
{
	g_autofree char *text = NULL;
	size_t len;

	assert_int_equal(io_read_file(path, 1 << 20, &text, &len), 0);
	assert_int_equal(len, expected_len);
	assert_memory_equal(text, expected, len);
}

static void round_trip_in_pieces_of_any_size(void **state)
{
	static const char binary[] = "3 x\n\0\n12 y\nnot a header";

	(void)state;
	assert_int_equal(io_replace_file("from/pages-1.img", binary, sizeof binary, 0644), 0);
	assert_int_equal(io_replace_file("from/empty", "", 0, 0644), 0);
	assert_int_equal(symlink("/etc/passwd", "from/parent"), 0);
	for (size_t piece = 1; piece < 64; piece++) {
		ferry_cleanup(archive_close) struct archive from = ARCHIVE_INIT, to = ARCHIVE_INIT;
		char buf[64];
		ssize_t n;

		assert_int_equal(archive_open(&from, "from", NULL), 0);
		assert_int_equal(archive_open(&to, "to", NULL), 0);
		while ((n = archive_read(&from, buf, piece, NULL)) > 0)
			assert_int_equal(archive_extract(&to, buf, (size_t)n), 0);
		assert_int_equal(n, 0);
		assert_true(archive_is_complete(&to));
		assert_file("to/pages-1.img", binary, sizeof binary);
		assert_file("to/empty", "", 0);
		assert_int_equal(unlink("to/pages-1.img") + unlink("to/empty"), 0);
		assert_int_equal(unlink("to/parent"), -1);
	}
}

static void a_subdirectory_is_not_skipped(void **state)
{
	ferry_cleanup(archive_close) struct archive from = ARCHIVE_INIT;
	char buf[64];

	(void)state;
	assert_int_equal(io_make_dirs("from/sub", 0700), 0);
	assert_int_equal(archive_open(&from, "from", NULL), 0);
	assert_int_equal(archive_read(&from, buf, sizeof buf, NULL), -EINVAL);
}

static void a_failed_listing_is_not_the_end(void **state)
{
	ferry_cleanup(archive_close) struct archive from = ARCHIVE_INIT;
	ferry_autoclose int null = open("/dev/null", O_RDONLY);
	char buf[64];

	(void)state;
	assert_int_equal(archive_open(&from, "from", NULL), 0);
	for (int fd = null + 1; fd < null + 8; fd++)
		if (fcntl(fd, F_GETFD) >= 0)
			assert_int_equal(dup2(null, fd), fd);
	assert_int_equal(archive_read(&from, buf, sizeof buf, NULL), -ENOTDIR);
}

static void malformed_images_are_refused(void **state)
{
	g_autofree char *endless = g_strnfill(2 * ARCHIVE_HEADER_SIZE, '1');
	const char *const images[] = { "1 ../x\ny",
				       "1 /tmp/x\ny",
				       "1 a/b\ny",
				       "1 \ny",
				       "-1 x\n",
				       " x\n",
				       "9999999999999999999 x\n",
				       "0 x\n0 x\n",
				       "0 link\n",
				       endless };

	(void)state;
	assert_int_equal(symlink("../escaped", "to/link"), 0);
	for (size_t i = 0; i < G_N_ELEMENTS(images); i++) {
		ferry_cleanup(archive_close) struct archive to = ARCHIVE_INIT;

		assert_int_equal(archive_open(&to, "to", NULL), 0);
		assert_int_equal(archive_extract(&to, images[i], strlen(images[i])), -EBADMSG);
	}
	assert_int_equal(access("escaped", F_OK), -1);
}

static void a_truncated_image_is_incomplete(void **state)
{
	static const char image[] = "2 x\nab";
	ferry_cleanup(archive_close) struct archive to = ARCHIVE_INIT;

	(void)state;
	assert_int_equal(archive_open(&to, "to", NULL), 0);
	for (const char *p = image; *p; p++) {
		assert_int_equal(archive_extract(&to, p, 1), 0);
		assert_int_equal(archive_is_complete(&to), !p[1]);
	}
}

#define TEST(fn) cmocka_unit_test_setup_teardown(fn, enter_directory, remove_directory)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(round_trip_in_pieces_of_any_size), TEST(a_subdirectory_is_not_skipped),
		TEST(a_failed_listing_is_not_the_end),	TEST(malformed_images_are_refused),
		TEST(a_truncated_image_is_incomplete),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
