/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Running external programs. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/util/run.h"

static int run_script(const char *script, int64_t ms, struct run_result *result,
		      struct ferry_error *err)
{
	const char *argv[] = { "sh", "-c", script, NULL };

	return run(argv, NULL, deadline_in(ms), result, err);
}

static void test_output_and_status(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct run_result result;

	(void)state;
	assert_int_equal(run_script("printf 'a\\nb'; printf 'first\\nsecond\\n\\n' >&2; exit 11",
				    20000, &result, &err),
			 0);
	assert_int_equal(result.status, 11);
	assert_string_equal(result.out, "a\nb");
	assert_int_equal(result.out_len, 3);
	assert_string_equal(result.err, "first; second");
	run_result_clear(&result);
	assert_null(result.out);
}

static void test_no_output(void **state)
{
	struct run_result result;

	(void)state;
	assert_int_equal(run_script(":", 20000, &result, NULL), 0);
	assert_int_equal(result.status, 0);
	assert_string_equal(result.out, "");
	assert_string_equal(result.err, "");
	run_result_clear(&result);
}

static void test_signal_is_128_plus(void **state)
{
	struct run_result result;

	(void)state;
	assert_int_equal(run_script("kill -TERM $$", 20000, &result, NULL), 0);
	assert_int_equal(result.status, 128 + SIGTERM);
	run_result_clear(&result);
}

static void test_not_installed(void **state)
{
	const char *argv[] = { "ferry-no-such-program", NULL };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct run_result result;

	(void)state;
	assert_int_equal(run(argv, NULL, deadline_in(20000), &result, &err), -ENOENT);
	assert_int_equal(err.code, OCF_ERR_INSTALLED);
	assert_non_null(strstr(err.text, "ferry-no-such-program is not installed"));
}

static void test_cannot_be_executed(void **state)
{
	char path[] = "/tmp/ferry-test-run.XXXXXX";
	const char *argv[] = { path, NULL };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct run_result result;
	int fd = mkostemp(path, O_CLOEXEC);

	(void)state;
	assert_true(fd >= 0);
	assert_int_equal(write(fd, "\177ELF rubbish", 12), 12);
	assert_int_equal(fchmod(fd, 0700), 0);
	close(fd);
	assert_int_equal(run(argv, NULL, deadline_in(20000), &result, &err), -ENOEXEC);
	assert_int_equal(err.code, OCF_ERR_GENERIC);
	unlink(path);
}

static void test_environment_is_fixed(void **state)
{
	const char *argv[] = { "env", NULL };
	const char *extra[] = { "FERRY_TEST=1", NULL };
	struct run_result result;

	(void)state;
	setenv("LC_ALL", "de_DE.UTF-8", 1);
	setenv("LEAK", "1", 1);
	assert_int_equal(run(argv, extra, deadline_in(20000), &result, NULL), 0);
	assert_string_equal(result.out, "PATH=/usr/sbin:/usr/bin:/sbin:/bin\nLC_ALL=C\nHOME=/"
					"\nFERRY_TEST=1\n");
	run_result_clear(&result);
	setenv("LC_ALL", "C", 1);
	unsetenv("LEAK");
}

static void test_nothing_is_inherited(void **state)
{
	int fd = open("/dev/null", O_RDONLY); /* forgotten O_CLOEXEC */
	struct run_result result;

	(void)state;
	assert_int_equal(fcntl(fd, F_DUPFD, 50), 50);
	signal(SIGPIPE, SIG_IGN);
	/* No pipeline: ls would sometimes see the shell's pipe descriptors. */
	assert_int_equal(run_script("readlink /proc/$$/fd/0; ls /proc/$$/fd;"
				    "ign=$(sed -n 's/^SigIgn:\\t//p' /proc/$$/status);"
				    /* mask glibc's internal signals 32 and 33 */
				    "echo $((0x$ign & 0x7fffffff))",
				    20000, &result, NULL),
			 0);
	assert_string_equal(result.out, "/dev/null\n0\n1\n2\n0\n");
	run_result_clear(&result);
	signal(SIGPIPE, SIG_DFL);
	close(50);
	close(fd);
}

/* A zombie counts as exited. */
static void assert_exits(pid_t pid)
{
	uint64_t start;
	char letter;

	for (int i = 0; i < 500; i++) {
		if (proc_start_time(pid, &start, &letter) == -ESRCH || letter == 'Z')
			return;
		usleep(10000);
	}
	fail_msg("process %ld is still running", (long)pid);
}

static void test_deadline_kills_the_group(void **state)
{
	char path[] = "/tmp/ferry-test-run.XXXXXX", script[160], text[32] = "";
	struct ferry_error err = FERRY_ERROR_INIT;
	struct run_result result;
	int fd = mkostemp(path, O_CLOEXEC);
	int64_t start_ms = now_ms();

	(void)state;
	snprintf(script, sizeof script, "sleep 600 & echo $! >%s; trap '' TERM; wait", path);
	/* On a busy machine the shell may be killed before it has written the PID. */
	for (int64_t ms = 500; text[0] == '\0' && ms <= 32000; ms *= 2) {
		error_clear(&err);
		assert_int_equal(run_script(script, ms, &result, &err), -ETIMEDOUT);
		assert_true(pread(fd, text, sizeof text - 1, 0) >= 0);
	}
	assert_true(now_ms() - start_ms < 120000);
	assert_int_equal(err.code, OCF_ERR_GENERIC);
	assert_non_null(strstr(err.text, "did not finish in time"));
	assert_true(atoi(text) > 1);
	assert_exits((pid_t)atoi(text));
	close(fd);
	unlink(path);
}

static void test_background_process_does_not_stall(void **state)
{
	struct run_result result;
	int64_t start_ms = now_ms();

	(void)state;
	/* The background process keeps both pipes open after the shell has exited. */
	assert_int_equal(run_script("setsid sleep 600 & echo $!", 60000, &result, NULL), 0);
	assert_true(now_ms() - start_ms < 30000);
	assert_true(atoi(result.out) > 1);
	kill((pid_t)atoi(result.out), SIGKILL);
	run_result_clear(&result);
}

static void test_too_much_output(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct run_result result;

	(void)state;
	assert_int_equal(run_script("head -c 262144 /dev/zero", 20000, &result, &err), 0);
	assert_int_equal(result.out_len, RUN_OUTPUT_MAX);
	run_result_clear(&result);
	assert_int_equal(run_script("yes", 20000, &result, &err), -EMSGSIZE);
	assert_non_null(strstr(err.text, "more than"));
}

static void test_long_stderr_is_truncated(void **state)
{
	struct run_result result;

	(void)state;
	assert_int_equal(run_script("yes error | head -c 300000 >&2; exit 3", 20000, &result, NULL),
			 0);
	assert_int_equal(result.status, 3);
	assert_true(strlen(result.err) > 900);
	assert_memory_equal(result.err, "error; error; ", 14);
	run_result_clear(&result);
}

static void test_secret_is_hidden(void **state)
{
	struct run_result result;

	(void)state;
	assert_int_equal(run_script("echo a --shared-secret=xyz --b >&2", 20000, &result, NULL), 0);
	assert_string_equal(result.err, "a --shared-secret=*** --b");
	assert_string_equal(result.err_lines, "a --shared-secret=*** --b\n");
	run_result_clear(&result);
}

static void test_stream(void **state)
{
	const char *argv[] = { "sh", "-c",
			       "echo one; echo; printf 'two\\nthr'; sleep 0.3; printf ee", NULL };
	const char *expected[] = { "one", "", "two", "three" };
	struct run_stream *stream;
	const char *line;
	size_t len;

	(void)state;
	assert_int_equal(run_stream_open(argv, &stream, NULL), 0);
	for (int i = 0; i < 4; i++) {
		assert_int_equal(run_stream_line(stream, deadline_in(20000), &line, &len), 1);
		assert_string_equal(line, expected[i]);
		assert_int_equal(len, strlen(expected[i]));
	}
	assert_int_equal(run_stream_line(stream, deadline_in(20000), &line, &len), 0);
	assert_int_equal(run_stream_line(stream, deadline_in(20000), &line, &len), 0);
	run_stream_close(stream);
}

static void test_stream_deadline(void **state)
{
	const char *argv[] = { "sh", "-c", "echo $$; exec sleep 600", NULL };
	struct run_stream *stream;
	const char *line;
	size_t len;
	pid_t pid;

	(void)state;
	assert_int_equal(run_stream_open(argv, &stream, NULL), 0);
	assert_int_equal(run_stream_line(stream, deadline_in(20000), &line, &len), 1);
	pid = (pid_t)atoi(line);
	assert_int_equal(run_stream_line(stream, deadline_in(100), &line, &len), -ETIMEDOUT);
	run_stream_close(stream);
	assert_exits(pid);
	run_stream_close(NULL);
}

static void test_stream_line_too_long(void **state)
{
	const char *argv[] = { "sh", "-c", "echo ok; head -c 100000 /dev/zero", NULL };
	struct run_stream *stream;
	const char *line;
	size_t len;

	(void)state;
	assert_int_equal(run_stream_open(argv, &stream, NULL), 0);
	assert_int_equal(run_stream_line(stream, deadline_in(20000), &line, &len), 1);
	assert_int_equal(run_stream_line(stream, deadline_in(20000), &line, &len), -EMSGSIZE);
	run_stream_close(stream);
}

static void test_feed(void **state)
{
	const char *argv[] = { "cat", NULL };
	struct run_result result;
	struct run_feed *feed;

	(void)state;
	assert_int_equal(run_feed_open(argv, &feed, NULL), 0);
	assert_true(run_feed_send(feed, "one\n"));
	run_feed_last(feed, "two\n");
	assert_false(run_feed_send(feed, "three\n"));
	assert_int_equal(run_feed_end(feed, deadline_in(20000), &result, NULL), 0);
	assert_string_equal(result.out, "one\ntwo\n");
	run_result_clear(&result);
}

static void test_dies_with_its_parent(void **state)
{
	struct pollfd pfd = { .events = POLLIN };
	char text[32] = "";
	int fds[2];
	pid_t pid;

	(void)state;
	assert_int_equal(pipe(fds), 0);
	pid = fork();
	if (pid == 0) {
		const char *argv[] = { "sh", "-c", "echo $$; exec sleep 600", NULL };
		struct run_stream *stream;
		const char *line;
		size_t len;

		if (run_stream_open(argv, &stream, NULL) == 0 &&
		    run_stream_line(stream, deadline_in(20000), &line, &len) == 1 &&
		    write(fds[1], line, len) == (ssize_t)len)
			pause();
		_exit(1);
	}
	pfd.fd = fds[0];
	assert_int_equal(poll(&pfd, 1, 20000), 1);
	assert_true(read(fds[0], text, sizeof text - 1) > 0);
	kill(pid, SIGKILL);
	assert_exits((pid_t)atoi(text));
	close(fds[0]);
	close(fds[1]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_output_and_status),
		cmocka_unit_test(test_no_output),
		cmocka_unit_test(test_secret_is_hidden),
		cmocka_unit_test(test_signal_is_128_plus),
		cmocka_unit_test(test_not_installed),
		cmocka_unit_test(test_cannot_be_executed),
		cmocka_unit_test(test_environment_is_fixed),
		cmocka_unit_test(test_nothing_is_inherited),
		cmocka_unit_test(test_deadline_kills_the_group),
		cmocka_unit_test(test_background_process_does_not_stall),
		cmocka_unit_test(test_too_much_output),
		cmocka_unit_test(test_long_stderr_is_truncated),
		cmocka_unit_test(test_stream),
		cmocka_unit_test(test_stream_deadline),
		cmocka_unit_test(test_stream_line_too_long),
		cmocka_unit_test(test_feed),
		cmocka_unit_test(test_dies_with_its_parent),
	};

	return cmocka_run_group_tests_name("run", tests, NULL, NULL);
}
