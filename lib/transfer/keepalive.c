/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/transfer/keepalive.h"

#include <errno.h>
#include <pthread.h>
#include <stdbool.h>
#include <time.h>

#define EVERY_S \
	2 /* the sender of a checkpoint whose guest is being stopped gives up after 5 s of \
	     silence: lib/vm/replicate.c */
#define STACK (256 * 1024) /* it counts against the memory that a session may have */

struct busy {
	int (*fn)(void *arg, struct ferry_error *e);
	void *arg;
	struct ferry_error *e;
	pthread_mutex_t lock;
	pthread_cond_t over;
	bool done;
	int r;
};

static void *work(void *arg)
{
	struct busy *b = arg;
	int r = b->fn(b->arg, b->e);

	pthread_mutex_lock(&b->lock);
	b->r = r;
	b->done = true;
	pthread_cond_signal(&b->over);
	pthread_mutex_unlock(&b->lock);
	return NULL;
}

static int wait(struct busy *b, struct channel *channel, struct ferry_error *why)
{
	struct timespec until;
	int r = 0;

	clock_gettime(CLOCK_MONOTONIC, &until);
	pthread_mutex_lock(&b->lock);
	while (!b->done) {
		until.tv_sec += EVERY_S;
		while (!b->done && pthread_cond_clockwait(&b->over, &b->lock, CLOCK_MONOTONIC,
							  &until) != ETIMEDOUT)
			;
		if (b->done || r < 0)
			continue;
		pthread_mutex_unlock(&b->lock);
		r = channel_send(channel, FRAME_ALIVE, 0, NULL, 0, why);
		pthread_mutex_lock(&b->lock);
	}
	pthread_mutex_unlock(&b->lock);
	return r;
}

int keepalive_run(struct channel *channel, int (*fn)(void *arg, struct ferry_error *err), void *arg,
		  struct ferry_error *err)
{
	struct busy b = { .fn = fn,
			  .arg = arg,
			  .e = err,
			  .lock = PTHREAD_MUTEX_INITIALIZER,
			  .over = PTHREAD_COND_INITIALIZER };
	struct ferry_error why = FERRY_ERROR_INIT;
	pthread_attr_t attr;
	pthread_t thread;
	int r;

	pthread_attr_init(&attr);
	pthread_attr_setstacksize(&attr, STACK);
	r = pthread_create(&thread, &attr, work, &b);
	pthread_attr_destroy(&attr);
	if (r != 0)
		return fn(arg, err);
	r = wait(&b, channel, &why);
	pthread_join(thread, NULL);
	if (b.r < 0)
		return b.r;
	return r < 0 ? error_set(err, why.code, why.err, "%s", why.text) : 0;
}
