/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends ALIVE while a thread waits for the disk. */
#include "lib/transfer/keepalive.h"

#include <pthread.h>
#include <time.h>

/* This must be below the idle timeout of a replication, which is 5 s (lib/catalog/replicate.c). */
#define INTERVAL_S 2
/* The stack counts against the session's memory limit. */
#define STACK_SIZE (256 * 1024)

struct task {
	int (*fn)(void *arg, struct ferry_error *err);
	void *arg;
	struct ferry_error *err;
	int result;
};

static void *task_thread(void *arg)
{
	struct task *task = arg;

	task->result = task->fn(task->arg, task->err);
	return NULL;
}

/* Join THREAD, even if sending fails. */
static int wait_for_task(pthread_t thread, struct channel *channel, struct ferry_error *err)
{
	struct timespec next_alive;
	int r = 0;

	clock_gettime(CLOCK_MONOTONIC, &next_alive);
	while (r == 0) {
		next_alive.tv_sec += INTERVAL_S;
		if (pthread_clockjoin_np(thread, NULL, CLOCK_MONOTONIC, &next_alive) == 0)
			return 0;
		r = channel_send(channel, FRAME_ALIVE, 0, NULL, 0, err);
	}
	pthread_join(thread, NULL);
	return r;
}

int keepalive_run(struct channel *channel, int (*fn)(void *arg, struct ferry_error *err), void *arg,
		  struct ferry_error *err)
{
	struct task task = { .fn = fn, .arg = arg, .err = err };
	struct ferry_error cause = FERRY_ERROR_INIT;
	pthread_attr_t attr;
	pthread_t thread;
	int r;

	pthread_attr_init(&attr);
	pthread_attr_setstacksize(&attr, STACK_SIZE);
	r = pthread_create(&thread, &attr, task_thread, &task);
	pthread_attr_destroy(&attr);
	if (r != 0)
		return fn(arg, err);
	r = wait_for_task(thread, channel, &cause);
	if (task.result < 0)
		return task.result;
	if (r < 0)
		return error_copy(err, &cause);
	return 0;
}
