/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calls in a child process with a deadline. */
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/util/bounded.h"
#include "lib/util/ocf.h"

struct reply {
	int pid, sum;
	bool ran_inline;
};

static int add(void *arg, void *reply, struct ferry_error *err)
{
	struct reply *result = reply;

	(void)err;
	result->pid = (int)getpid();
	result->sum += *(int *)arg;
	return 0;
}

static void test_reply(void **state)
{
	struct reply result = { .sum = 40 };
	int two = 2;

	(void)state;
	assert_int_equal(bounded("adding", add, &two, &result, sizeof result, deadline_in(20000),
				 NULL),
			 0);
	assert_int_equal(result.sum, 42);
	assert_int_not_equal(result.pid, getpid());
}

static int fail_read_only(void *arg, void *reply, struct ferry_error *err)
{
	(void)reply;
	return error_set(err, OCF_ERR_CONFIGURED, EROFS, "%s is read-only", (const char *)arg);
}

static int fail_without_message(void *arg, void *reply, struct ferry_error *err)
{
	(void)arg;
	(void)reply;
	(void)err;
	return -ENOSPC;
}

static void test_error_is_propagated(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	char disk[] = "the disk";

	(void)state;
	assert_int_equal(bounded("writing", fail_read_only, disk, NULL, 0, deadline_in(20000),
				 &err),
			 -EROFS);
	assert_int_equal(err.code, OCF_ERR_CONFIGURED);
	assert_int_equal(err.err, EROFS);
	assert_string_equal(err.text, "the disk is read-only");
	error_clear(&err);
	assert_int_equal(bounded("writing", fail_without_message, NULL, NULL, 0, deadline_in(20000),
				 &err),
			 -ENOSPC);
	assert_int_equal(err.code, OCF_ERR_GENERIC);
}

static int hang(void *arg, void *reply, struct ferry_error *err)
{
	(void)err;
	*(int *)reply = 7;
	if (write(*(int *)arg, "x", 1) < 0)
		return -errno;
	for (;;)
		pause();
}

static void test_deadline(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	int64_t start_ms = now_ms();
	int fds[2], reply = 0;
	char c;

	(void)state;
	assert_int_equal(pipe(fds), 0);
	assert_int_equal(bounded("reading", hang, &fds[1], &reply, sizeof reply, deadline_in(3000),
				 &err),
			 -ETIMEDOUT);
	assert_true(now_ms() - start_ms < 30000);
	assert_string_equal(err.text, "reading did not finish in time");
	assert_int_equal(reply, 0); /* a partial reply is discarded */
	close(fds[1]);
	assert_int_equal(read(fds[0], &c, 1), 1);
	assert_int_equal(read(fds[0], &c, 1), 0); /* end of file: the child has exited */
	close(fds[0]);
}

static int reply_and_hang(void *arg, void *reply, struct ferry_error *err)
{
	(void)arg;
	(void)err;
	*(int *)reply = 7;
	bounded_exit_after(1);
	while (pause() < 0)
		;
	return -EIO;
}

static int cancel_exit_timer(void *arg, void *reply, struct ferry_error *err)
{
	bounded_exit_after(1);
	bounded_exit_after(0);
	sleep(2);
	return fail_read_only(arg, reply, err);
}

static void test_exit_after(void **state)
{
	char disk[] = "the disk";
	int reply = 0;

	(void)state;
	assert_int_equal(bounded("querying", reply_and_hang, NULL, &reply, sizeof reply,
				 deadline_in(20000), NULL),
			 0);
	assert_int_equal(reply, 7);
	assert_int_equal(bounded("querying", cancel_exit_timer, disk, &reply, sizeof reply,
				 deadline_in(20000), NULL),
			 -EROFS);
}

static int die(void *arg, void *reply, struct ferry_error *err)
{
	(void)arg;
	(void)reply;
	(void)err;
	raise(SIGKILL);
	return 0;
}

static void test_child_dies(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	(void)state;
	assert_int_equal(bounded("suspending", die, NULL, NULL, 0, deadline_in(20000), &err), -EIO);
	assert_non_null(strstr(err.text, "suspending: the child process died"));
}

static int call_nested(void *arg, void *reply, struct ferry_error *err)
{
	struct reply *result = reply, inner = { .sum = 40 };
	int two = 2;

	bounded_inline_nested();
	assert_int_equal(bounded("adding", add, &two, &inner, sizeof inner, deadline_in(20000),
				 err),
			 0);
	result->ran_inline = inner.pid == (int)getpid();
	result->sum = inner.sum;
	return bounded("writing", arg ? fail_read_only : fail_without_message, arg, NULL, 0,
		       deadline_in(20000), err);
}

static int hang_nested(void *arg, void *reply, struct ferry_error *err)
{
	bounded_inline_nested();
	return bounded("reading", hang, arg, reply, sizeof(int), deadline_in(0), err);
}

static void test_inline_nested(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct reply result = { .sum = 0 };
	char disk[] = "the disk";
	int fds[2], reply = 0;
	char c;

	(void)state;
	assert_int_equal(bounded("querying", call_nested, disk, &result, sizeof result,
				 deadline_in(20000), &err),
			 -EROFS);
	assert_true(result.ran_inline);
	assert_int_equal(result.sum, 42);
	assert_int_equal(err.code, OCF_ERR_CONFIGURED);
	assert_string_equal(err.text, "the disk is read-only");
	error_clear(&err);
	assert_int_equal(bounded("querying", call_nested, NULL, &result, sizeof result,
				 deadline_in(20000), &err),
			 -ENOSPC);
	assert_int_equal(err.code, OCF_ERR_GENERIC);
	error_clear(&err);
	/* The outer deadline applies, and no process is left behind. */
	assert_int_equal(pipe(fds), 0);
	assert_int_equal(bounded("promoting", hang_nested, &fds[1], &reply, sizeof reply,
				 deadline_in(300), &err),
			 -ETIMEDOUT);
	assert_string_equal(err.text, "promoting did not finish in time");
	close(fds[1]);
	assert_int_equal(read(fds[0], &c, 1), 1);
	assert_int_equal(read(fds[0], &c, 1), 0);
	close(fds[0]);
	/* The parent still forks. */
	assert_int_equal(bounded("adding", add, &reply, &result, sizeof result, deadline_in(20000),
				 NULL),
			 0);
	assert_int_not_equal(result.pid, getpid());
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_reply),
		cmocka_unit_test(test_exit_after),
		cmocka_unit_test(test_error_is_propagated),
		cmocka_unit_test(test_deadline),
		cmocka_unit_test(test_child_dies),
		cmocka_unit_test(test_inline_nested),
	};

	return cmocka_run_group_tests_name("bounded", tests, NULL, NULL);
}
