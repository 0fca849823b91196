/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reading, replacing and removing files. */
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <limits.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/util/io.h"

static void test_files(void **state)
{
	char dir[] = "/tmp/ferry-test-io.XXXXXX", path[64], sub[64];
	char *text = NULL, buf[6] = "";
	struct stat st;
	size_t len;
	int fd;

	(void)state;
	assert_non_null(mkdtemp(dir));
	snprintf(path, sizeof path, "%s/a", dir);
	assert_int_equal(io_read_file(path, 100, &text, &len), -ENOENT);
	assert_int_equal(io_replace_file(path, "first", 5, 0600), 0);
	assert_int_equal(io_replace_file(path, "hello", 5, 0640), 0);
	assert_int_equal(stat(path, &st), 0);
	assert_int_equal(st.st_mode & 07777, 0640);
	assert_int_equal(io_read_file(path, 4, &text, &len), -EFBIG);
	assert_int_equal(io_read_file(path, 5, &text, &len), 0);
	assert_int_equal(len, 5);
	assert_string_equal(text, "hello");
	free(text);
	fd = open(path, O_RDWR | O_CLOEXEC);
	assert_int_equal(io_pread_all(fd, buf, 5, 0), 0);
	assert_string_equal(buf, "hello");
	assert_int_equal(io_pread_all(fd, buf, 5, 1), -EIO); /* short */
	assert_int_equal(io_pwrite_all(fd, "LL", 2, 2), 0);
	assert_int_equal(io_pread_all(fd, buf, 5, 0), 0);
	assert_string_equal(buf, "heLLo");
	close(fd);
	/* The last rmdir() fails if a temporary file was left behind. */
	assert_int_equal(io_remove_file(path), 0);
	assert_int_equal(io_remove_file(path), 0);
	snprintf(sub, sizeof sub, "%s/x/y", dir);
	assert_int_equal(io_make_dirs(sub, 0700), 0);
	assert_int_equal(io_make_dirs(sub, 0700), 0);
	assert_int_equal(rmdir(sub), 0);
	snprintf(sub, sizeof sub, "%s/x", dir);
	assert_int_equal(rmdir(sub), 0);
	assert_int_equal(rmdir(dir), 0);
	assert_int_equal(io_replace_file("/nonexistent-ferry/a", "x", 1, 0600), -ENOENT);
	assert_int_equal(io_read_file("/", 100, &text, NULL), -EISDIR);
}

static void test_set_aside(void **state)
{
	static const char *const names[] = { "a.unused.1", "a.unused.2", "a.unused" };
	char dir[] = "/tmp/ferry-test-io.XXXXXX", path[64];

	(void)state;
	assert_non_null(mkdtemp(dir));
	snprintf(path, sizeof path, "%s/a", dir);
	for (size_t i = 0; i < 3; i++) {
		assert_int_equal(io_replace_file(path, "123", i + 1, 0600), 0);
		assert_int_equal(io_set_aside(path), 0);
	}
	assert_int_equal(io_set_aside(path), -ENOENT);
	for (size_t i = 0; i < 3; i++) {
		struct stat st;

		snprintf(path, sizeof path, "%s/%s", dir, names[i]);
		assert_int_equal(stat(path, &st), 0);
		assert_int_equal(st.st_size, i + 1);
	}
	assert_int_equal(io_remove_tree(dir), 0);
}

static void stop_self(int signo)
{
	raise(SIGSTOP);
}

/* Returns a process that has stopped in its write of PATH, at the limit on a file's size. */
static pid_t stopped_writer(const char *path)
{
	static const struct rlimit zero;
	const pid_t pid = fork();
	int status;

	if (pid == 0) {
		signal(SIGXFSZ, stop_self);
		setrlimit(RLIMIT_FSIZE, &zero);
		_exit(io_replace_file(path, "lost", 4, 0600));
	}
	assert_int_equal(waitpid(pid, &status, WUNTRACED), pid);
	assert_true(WIFSTOPPED(status));
	return pid;
}

static void kill_writer(pid_t pid)
{
	assert_int_equal(kill(pid, SIGKILL), 0);
	assert_int_equal(waitpid(pid, NULL, 0), pid);
}

static int count_files(const char *path)
{
	g_autoptr(GDir) dir = g_dir_open(path, 0, NULL);
	int count = 0;

	while (g_dir_read_name(dir))
		count++;
	return count;
}

static void test_leftovers(void **state)
{
	char dir[] = "/tmp/ferry-test-io.XXXXXX";
	g_autofree char *a = g_strconcat(mkdtemp(dir), "/a", NULL);
	g_autofree char *longest = g_strdup_printf("%s/%0*d", dir, NAME_MAX, 0);
	const pid_t writer = stopped_writer(a);
	g_autofree char *foreign = g_strdup_printf("%s/.ferry-tmp-00000000-%d-abcdef", dir, writer);
	const int r = io_replace_file(longest, "x", 1, 0600), while_alive = count_files(dir);

	(void)state;
	kill_writer(writer);
	assert_int_equal(r, 0);
	assert_int_equal(while_alive, 2);
	assert_int_equal(io_replace_file(longest, "x", 1, 0600), 0);
	assert_int_equal(count_files(dir), 1);

	assert_int_equal(rename(longest, foreign), 0);
	kill_writer(stopped_writer(a));
	assert_int_equal(count_files(dir), 2);
	assert_int_equal(io_remove_file(a), 0);
	assert_int_equal(unlink(foreign), 0);
	assert_int_equal(rmdir(dir), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_files),
		cmocka_unit_test(test_set_aside),
		cmocka_unit_test(test_leftovers),
	};

	return cmocka_run_group_tests_name("io", tests, NULL, NULL);
}
