/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Process identity and liveness. */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/util/proc.h"

/* A child that does nothing until it is killed. */
static pid_t spawn_sleeper(void)
{
	pid_t pid = fork();

	if (pid == 0) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		for (;;)
			pause();
	}
	assert_true(pid > 0);
	return pid;
}

static void kill_and_reap(pid_t pid)
{
	kill(pid, SIGKILL);
	waitpid(pid, NULL, 0);
}

static void test_start_time(void **state)
{
	uint64_t start = 0, again = 0;
	char letter = 0;

	(void)state;
	assert_int_equal(proc_start_time(getpid(), &start, &letter), 0);
	assert_true(start > 0);
	assert_int_equal(letter, 'R');
	assert_int_equal(proc_start_time(getpid(), &again, NULL), 0);
	assert_true(start == again);
	assert_true(proc_alive(getpid(), start));
	assert_false(proc_alive(getpid(), start + 1)); /* as if the PID had been reused */
}

static void test_name_with_parentheses(void **state)
{
	uint64_t start = 0, renamed = 0;

	(void)state;
	assert_int_equal(proc_start_time(getpid(), &start, NULL), 0);
	prctl(PR_SET_NAME, "a) Z 1 (b");
	assert_int_equal(proc_start_time(getpid(), &renamed, NULL), 0);
	assert_true(start == renamed);
}

static void test_gone_and_zombie(void **state)
{
	pid_t pid = spawn_sleeper();
	uint64_t start = 0;
	char letter = 0;

	(void)state;
	assert_int_equal(proc_start_time(pid, &start, NULL), 0);
	assert_true(proc_alive(pid, start));
	kill(pid, SIGKILL);
	assert_int_equal(proc_wait_gone(pid, start, deadline_in(20000), NULL), 0);
	assert_int_equal(proc_start_time(pid, &start, &letter), 0); /* not reaped yet */
	assert_int_equal(letter, 'Z');
	assert_false(proc_alive(pid, start));
	waitpid(pid, NULL, 0);
	assert_int_equal(proc_start_time(pid, &start, NULL), -ESRCH);
	assert_false(proc_alive(pid, start));
	assert_int_equal(proc_wait_gone(pid, start, deadline_in(20000), NULL), 0);
}

static void test_wait_gone(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	pid_t pid = spawn_sleeper();
	uint64_t start = 0;

	(void)state;
	assert_int_equal(proc_start_time(pid, &start, NULL), 0);
	assert_int_equal(proc_wait_gone(pid, start, deadline_in(50), &err), -ETIMEDOUT);
	assert_non_null(strstr(err.text, "did not exit in time"));
	/* A reused PID means that the original process has exited. */
	assert_int_equal(proc_wait_gone(pid, start - 1, deadline_in(20000), NULL), 0);
	kill_and_reap(pid);
}

static void *sleep_forever(void *arg)
{
	(void)arg;
	for (;;)
		pause();
	return NULL;
}

/* A process is alive as long as any of its threads is. */
static void test_thread_outlives_leader(void **state)
{
	pid_t pid = fork();
	uint64_t start = 0;
	char letter = 0;

	(void)state;
	if (pid == 0) {
		pthread_t thread;

		prctl(PR_SET_PDEATHSIG, SIGKILL);
		pthread_create(&thread, NULL, sleep_forever, NULL);
		pthread_exit(NULL);
	}
	for (int i = 0; i < 500 && letter != 'D'; i++) {
		usleep(10000);
		assert_int_equal(proc_start_time(pid, &start, &letter), 0);
	}
	assert_int_equal(letter, 'D');
	assert_true(proc_alive(pid, start));
	assert_int_equal(proc_wait_gone(pid, start, deadline_in(50), NULL), -ETIMEDOUT);
	kill_and_reap(pid);
}

static void test_urgent(void **state)
{
	const struct sched_param realtime = { .sched_priority = 1 }, normal = { 0 };

	(void)state;
	if (sched_setscheduler(0, SCHED_RR, &realtime) < 0)
		skip();
	sched_setscheduler(0, SCHED_OTHER, &normal);
	proc_set_urgent(true);
	assert_int_equal(sched_getscheduler(0), SCHED_RR);
	proc_set_urgent(false);
	assert_int_equal(sched_getscheduler(0), SCHED_OTHER);
}

static void test_has_open(void **state)
{
	const pid_t other = spawn_sleeper();
	FILE *file = tmpfile();
	struct stat st;

	(void)state;
	assert_int_equal(fstat(fileno(file), &st), 0);
	assert_true(proc_has_open(getpid(), &st));
	assert_false(proc_has_open(other, &st));
	st.st_mode = S_IFBLK;
	assert_false(proc_has_open(getpid(), &st));
	fclose(file);
	kill_and_reap(other);
}

static void test_has_device_open(void **state)
{
	char dir[] = "/tmp/ferry-proc.XXXXXX", path[64];
	struct stat device = { .st_mode = S_IFBLK, .st_rdev = makedev(240, 1) };
	int fd = -1;

	(void)state;
	snprintf(path, sizeof path, "%s/node", mkdtemp(dir));
	if (mknod(path, S_IFBLK, device.st_rdev) == 0)
		fd = open(path, O_PATH);
	unlink(path);
	rmdir(dir);
	if (fd < 0)
		skip();
	assert_true(proc_has_open(getpid(), &device));
	device.st_rdev = makedev(240, 2);
	assert_false(proc_has_open(getpid(), &device));
	close(fd);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_start_time),
		cmocka_unit_test(test_name_with_parentheses),
		cmocka_unit_test(test_gone_and_zombie),
		cmocka_unit_test(test_wait_gone),
		cmocka_unit_test(test_urgent),
		cmocka_unit_test(test_has_open),
		cmocka_unit_test(test_has_device_open),
		cmocka_unit_test(test_thread_outlives_leader),
	};

	return cmocka_run_group_tests_name("proc", tests, NULL, NULL);
}
