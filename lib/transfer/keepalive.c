/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends ALIVE while a thread waits for the disk. */
#include "lib/transfer/keepalive.h"

#include <errno.h>
#include <pthread.h>
#include <stdbool.h>
#include <time.h>

/* This must be below the idle timeout of a replication, which is 5 s (lib/catalog/replicate.c). */
#define INTERVAL_S 2
/* The stack counts against the session's memory limit. */
#define STACK_SIZE (256 * 1024)

struct task {
	int (*fn)(void *arg, struct ferry_error *err);
	void *arg;
	struct ferry_error *err;
	pthread_mutex_t lock;
	pthread_cond_t finished;
	bool done;
	int result;
};

static void *task_thread(void *arg)
{
	struct task *task = arg;
	int r = task->fn(task->arg, task->err);

	pthread_mutex_lock(&task->lock);
	task->result = r;
	task->done = true;
	pthread_cond_signal(&task->finished);
	pthread_mutex_unlock(&task->lock);
	return NULL;
}

static int wait_for_task(struct task *task, struct channel *channel, struct ferry_error *err)
{
	struct timespec next_alive;
	int r = 0;

	clock_gettime(CLOCK_MONOTONIC, &next_alive);
	pthread_mutex_lock(&task->lock);
	while (!task->done) {
		next_alive.tv_sec += INTERVAL_S;
		while (!task->done &&
		       pthread_cond_clockwait(&task->finished, &task->lock, CLOCK_MONOTONIC,
					      &next_alive) != ETIMEDOUT)
			;
		if (task->done || r < 0)
			continue;
		pthread_mutex_unlock(&task->lock);
		r = channel_send(channel, FRAME_ALIVE, 0, NULL, 0, err);
		pthread_mutex_lock(&task->lock);
	}
	pthread_mutex_unlock(&task->lock);
	return r;
}

int keepalive_run(struct channel *channel, int (*fn)(void *arg, struct ferry_error *err), void *arg,
		  struct ferry_error *err)
{
	struct task task = { .fn = fn,
			     .arg = arg,
			     .err = err,
			     .lock = PTHREAD_MUTEX_INITIALIZER,
			     .finished = PTHREAD_COND_INITIALIZER };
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
	r = wait_for_task(&task, channel, &cause);
	pthread_join(thread, NULL);
	if (task.result < 0)
		return task.result;
	if (r < 0)
		return error_copy(err, &cause);
	return 0;
}
