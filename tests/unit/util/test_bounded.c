/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/util/bounded.h"
#include "lib/util/ocf.h"

struct reply {
	int seen, sum;
};

static int add(void *arg, void *reply, struct ferry_error *e)
{
	struct reply *r = reply;

	(void)e;
	r->seen = (int)getpid();
	r->sum += *(int *)arg;
	return 0;
}

static void test_reply(void **state)
{
	struct reply r = { .sum = 40 };
	int two = 2;

	(void)state;
	assert_int_equal(bounded("adding", add, &two, &r, sizeof r, deadline_in(20000), NULL), 0);
	assert_int_equal(r.sum, 42);
	assert_int_not_equal(r.seen, getpid());
}

static int refuse(void *arg, void *reply, struct ferry_error *e)
{
	(void)reply;
	return error_set(e, OCF_ERR_CONFIGURED, EROFS, "%s is read-only", (const char *)arg);
}

static int refuse_silently(void *arg, void *reply, struct ferry_error *e)
{
	(void)arg;
	(void)reply;
	(void)e;
	return -ENOSPC;
}

static void test_error_comes_back(void **state)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	char disk[] = "the disk";

	(void)state;
	assert_int_equal(bounded("writing", refuse, disk, NULL, 0, deadline_in(20000), &e), -EROFS);
	assert_int_equal(e.code, OCF_ERR_CONFIGURED);
	assert_int_equal(e.err, EROFS);
	assert_string_equal(e.text, "the disk is read-only");
	error_clear(&e);
	assert_int_equal(bounded("writing", refuse_silently, NULL, NULL, 0, deadline_in(20000), &e),
			 -ENOSPC);
	assert_int_equal(e.code, OCF_ERR_GENERIC);
}

static int hang(void *arg, void *reply, struct ferry_error *e)
{
	(void)e;
	*(int *)reply = 7;
	if (write(*(int *)arg, "x", 1) < 0)
		return -errno;
	for (;;)
		pause();
}

static void test_deadline(void **state)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	int64_t t = now_ms();
	int fds[2], reply = 0;
	char c;

	(void)state;
	assert_int_equal(pipe(fds), 0);
	assert_int_equal(bounded("reading the stamp", hang, &fds[1], &reply, sizeof reply,
				 deadline_in(3000), &e),
			 -ETIMEDOUT);
	assert_true(now_ms() - t < 30000);
	assert_string_equal(e.text, "reading the stamp did not come back in time");
	assert_int_equal(reply, 0); /* an unfinished reply is none */
	close(fds[1]);
	assert_int_equal(read(fds[0], &c, 1), 1);
	assert_int_equal(read(fds[0], &c, 1), 0); /* its end is closed, so the child has ended */
	close(fds[0]);
}

static int answer_and_hang(void *arg, void *reply, struct ferry_error *e)
{
	(void)arg;
	(void)e;
	*(int *)reply = 7;
	bounded_exit_after(1);
	while (pause() < 0)
		;
	return -EIO;
}

static int answer_in_time(void *arg, void *reply, struct ferry_error *e)
{
	bounded_exit_after(1);
	bounded_exit_after(0);
	sleep(2);
	return refuse(arg, reply, e);
}

static void test_leaves_with_its_answer(void **state)
{
	char disk[] = "the disk";
	int reply = 0;

	(void)state;
	assert_int_equal(bounded("asking", answer_and_hang, NULL, &reply, sizeof reply,
				 deadline_in(20000), NULL),
			 0);
	assert_int_equal(reply, 7);
	assert_int_equal(bounded("asking", answer_in_time, disk, &reply, sizeof reply,
				 deadline_in(20000), NULL),
			 -EROFS);
}

static int die(void *arg, void *reply, struct ferry_error *e)
{
	(void)arg;
	(void)reply;
	(void)e;
	raise(SIGKILL);
	return 0;
}

static void test_child_dies(void **state)
{
	struct ferry_error e = FERRY_ERROR_INIT;

	(void)state;
	assert_int_equal(bounded("suspending", die, NULL, NULL, 0, deadline_in(20000), &e), -EIO);
	assert_non_null(strstr(e.text, "suspending: the child process died"));
}

static int ask_within(void *arg, void *reply, struct ferry_error *e)
{
	struct reply *r = reply, inner = { .sum = 40 };
	int two = 2;

	bounded_inline_nested();
	assert_int_equal(bounded("adding", add, &two, &inner, sizeof inner, deadline_in(20000), e),
			 0);
	r->seen = inner.seen == (int)getpid();
	r->sum = inner.sum;
	return bounded("writing", arg ? refuse : refuse_silently, arg, NULL, 0, deadline_in(20000),
		       e);
}

static int hang_within(void *arg, void *reply, struct ferry_error *e)
{
	bounded_inline_nested();
	return bounded("reading the stamp", hang, arg, reply, sizeof(int), deadline_in(0), e);
}

static void test_one_child_suffices(void **state)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	struct reply r = { .sum = 0 };
	char disk[] = "the disk";
	int fds[2], reply = 0;
	char c;

	(void)state;
	assert_int_equal(bounded("asking", ask_within, disk, &r, sizeof r, deadline_in(20000), &e),
			 -EROFS);
	assert_true(r.seen);
	assert_int_equal(r.sum, 42);
	assert_int_equal(e.code, OCF_ERR_CONFIGURED);
	assert_string_equal(e.text, "the disk is read-only");
	error_clear(&e);
	assert_int_equal(bounded("asking", ask_within, NULL, &r, sizeof r, deadline_in(20000), &e),
			 -ENOSPC);
	assert_int_equal(e.code, OCF_ERR_GENERIC);
	error_clear(&e);
	/* Whoever waits for the outer one is back at his own deadline, and nothing is left. */
	assert_int_equal(pipe(fds), 0);
	assert_int_equal(bounded("taking the disk", hang_within, &fds[1], &reply, sizeof reply,
				 deadline_in(300), &e),
			 -ETIMEDOUT);
	assert_string_equal(e.text, "taking the disk did not come back in time");
	close(fds[1]);
	assert_int_equal(read(fds[0], &c, 1), 1);
	assert_int_equal(read(fds[0], &c, 1), 0);
	close(fds[0]);
	/* It was that child's affair alone. */
	assert_int_equal(bounded("adding", add, &reply, &r, sizeof r, deadline_in(20000), NULL), 0);
	assert_int_not_equal(r.seen, getpid());
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_reply),
		cmocka_unit_test(test_leaves_with_its_answer),
		cmocka_unit_test(test_error_comes_back),
		cmocka_unit_test(test_deadline),
		cmocka_unit_test(test_child_dies),
		cmocka_unit_test(test_one_child_suffices),
	};

	return cmocka_run_group_tests_name("bounded", tests, NULL, NULL);
}
