/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The lock between Pacemaker's actions and a takeover, which is a real process here. */
#include <errno.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <cmocka.h>

#include "lib/drbd_agent/takeover_lock.h"
#include "lib/util/log.h"
#include "tests/unit/run_kit.h"

static pid_t takeover; /* 0 once it has been reaped */
static int channel; /* the takeover exits when this is closed */
static int status;
static int64_t finishes_at_ms;

static void start_takeover(bool locks)
{
	int fds[2];
	char byte;

	finishes_at_ms = INT64_MAX;
	slept_ms = 0;
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, fds), 0);
	takeover = fork();
	assert_true(takeover >= 0);
	if (takeover == 0) {
		close(fds[0]);
		if (takeover_register("r0", NULL) < 0 ||
		    (locks && takeover_lock("r0", deadline_in(0), NULL) < 0))
			_exit(1);
		_exit(write(fds[1], "", 1) != 1 || read(fds[1], &byte, 1) < 0);
	}
	close(fds[1]);
	channel = fds[0];
	assert_int_equal(read(channel, &byte, 1), 1);
}

/* Returns its wait status: 0 unless it has been killed. */
static int finish_takeover(void)
{
	if (takeover > 0) {
		close(channel);
		assert_int_equal(waitpid(takeover, &status, 0), takeover);
		takeover = 0;
	}
	return status;
}

static void on_sleep(void)
{
	if (slept_ms >= finishes_at_ms)
		finish_takeover();
}

/* Sleeps take no time, but the exit of a killed process does. */
static void on_trace(void *arg, const char *event, const char *detail)
{
	if (strcmp(event, "takeover-killed") == 0)
		finishes_at_ms = 0;
}

/* Whether an action with this timeout gets the lock. */
static bool action_locks(const char *resource, int64_t timeout_ms)
{
	TAKEOVER_EXCLUDE(resource, deadline_in(timeout_ms));

	return takeover_fd >= 0;
}

static void test_actions_share_the_lock(void **state)
{
	int first = takeover_exclude("r0", deadline_in(60000));

	assert_true(first >= 0);
	assert_true(action_locks("r0", 60000));
	assert_int_equal(takeover_lock("r0", deadline_in(0), NULL), -EWOULDBLOCK);
	close(first);

	start_takeover(true);
	assert_true(action_locks("r1", 60000));
	assert_false(action_locks(NULL, 60000));
	assert_int_equal(slept_ms, 0);
	assert_int_equal(finish_takeover(), 0);
}

static void test_waiting_takeover_is_left_alone(void **state)
{
	start_takeover(false);
	assert_true(action_locks("r0", 60000));
	assert_int_equal(slept_ms, 0);
	assert_int_equal(finish_takeover(), 0);
}

static void test_holder_finishes(void **state)
{
	start_takeover(true);
	finishes_at_ms = 5000;
	assert_true(action_locks("r0", 60000));
	assert_int_equal(takeover, 0);
	assert_int_equal(status, 0);
}

/* The action waits for half of its time, but no longer than a takeover may take. */
static void test_holder_hangs(void **state)
{
	static const int64_t rows[][2] = { { 20000, 10000 }, { 600000, TAKEOVER_TIMEOUT_MS } };

	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		int64_t start;

		start_takeover(true);
		start = now_ms();
		assert_true(action_locks("r0", rows[i][0]));
		assert_true(now_ms() - start >= rows[i][1]);
		assert_true(slept_ms < rows[i][1] + 1000);
		assert_int_equal(WTERMSIG(finish_takeover()), SIGKILL);
	}
}

/* A killed takeover that is blocked on I/O keeps the lock. Only the first action waits for it. */
static void test_lock_outlives_the_kill(void **state)
{
	ferry_autoclose int lock = -1;

	assert_int_equal(takeover_register("r0", NULL), 0);
	lock = takeover_lock("r0", deadline_in(0), NULL);
	assert_true(lock >= 0);
	start_takeover(false);
	assert_false(action_locks("r0", 60000));
	assert_int_equal(WTERMSIG(finish_takeover()), SIGKILL);
	slept_ms = 0;
	assert_false(action_locks("r0", 60000));
	assert_int_equal(slept_ms, 0);
}

static void test_wait_for_exit(void **state)
{
	const struct ferry_deadline distant = deadline_in(30000);
	struct ferry_deadline soon;

	start_takeover(false);
	takeover_wait(NULL, distant);
	takeover_wait("r1", distant);
	soon = deadline_in(100);
	takeover_wait("r0", soon);
	assert_true(deadline_passed(soon));

	close(channel);
	takeover_wait("r0", distant);
	assert_int_equal(waitpid(takeover, &status, WNOHANG), takeover);
	takeover = 0;
	takeover_wait("r0", distant); /* its record is stale */
	assert_false(deadline_passed(distant));
}

static int teardown(void **state)
{
	finish_takeover();
	return run_teardown(state);
}

static void test_cancelled_takeover_gets_no_lock(void **state)
{
	int fd;

	assert_int_equal(takeover_register("r0", NULL), 0);
	fd = takeover_lock("r0", deadline_in(0), NULL);
	assert_true(fd >= 0);
	close(fd);
	takeover_cancel("r0");
	assert_int_equal(takeover_lock("r0", deadline_in(0), NULL), -ECANCELED);
	assert_true(action_locks("r0", 1000));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_actions_share_the_lock, run_setup, teardown),
		cmocka_unit_test_setup_teardown(test_waiting_takeover_is_left_alone, run_setup,
						teardown),
		cmocka_unit_test_setup_teardown(test_holder_finishes, run_setup, teardown),
		cmocka_unit_test_setup_teardown(test_holder_hangs, run_setup, teardown),
		cmocka_unit_test_setup_teardown(test_lock_outlives_the_kill, run_setup, teardown),
		cmocka_unit_test_setup_teardown(test_wait_for_exit, run_setup, teardown),
		cmocka_unit_test_setup_teardown(test_cancelled_takeover_gets_no_lock, run_setup,
						teardown),
	};

	trace_set_sink(on_trace, NULL);
	return cmocka_run_group_tests_name("takeover_lock", tests, NULL, NULL);
}
