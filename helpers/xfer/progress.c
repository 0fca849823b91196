/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/xfer/progress.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "lib/util/deadline.h"

#define MIB (1024.0 * 1024.0)

static void print(const struct show *s)
{
	uint64_t size = s->progress->size, done = s->progress->done, kept = s->progress->kept;
	double seconds = (double)(now_ms() - s->begun_ms) / 1000,
	       rate = seconds > 0 ? (double)(done - kept) / seconds : 0;

	if (size == FRAME_SIZE_UNKNOWN || size == 0) {
		fprintf(stderr, "%s: %.0f MiB, %.1f MiB/s\n", s->name, (double)done / MIB,
			rate / MIB);
		return;
	}
	fprintf(stderr, "%s: %.0f%%, %.0f of %.0f MiB, %.1f MiB/s", s->name,
		100.0 * (double)done / (double)size, (double)done / MIB, (double)size / MIB,
		rate / MIB);
	if (rate > 0 && done < size)
		fprintf(stderr, ", %.0f s left", (double)(size - done) / rate);
	fputc('\n', stderr);
}

static void *show(void *arg)
{
	struct show *s = arg;
	struct timespec until;

	clock_gettime(CLOCK_MONOTONIC, &until);
	pthread_mutex_lock(&s->lock);
	while (!s->over) {
		until.tv_sec++;
		while (!s->over && pthread_cond_clockwait(&s->change, &s->lock, CLOCK_MONOTONIC,
							  &until) != ETIMEDOUT)
			;
		print(s);
	}
	pthread_mutex_unlock(&s->lock);
	return NULL;
}

bool show_begin(struct show *s, const char *name, struct xfer_progress *p)
{
	*s = (struct show){ .progress = p,
			    .begun_ms = now_ms(),
			    .lock = PTHREAD_MUTEX_INITIALIZER,
			    .change = PTHREAD_COND_INITIALIZER };
	snprintf(s->name, sizeof s->name, "%s", name);
	return pthread_create(&s->thread, NULL, show, s) == 0;
}

void show_end(struct show *s)
{
	pthread_mutex_lock(&s->lock);
	s->over = true;
	pthread_cond_signal(&s->change);
	pthread_mutex_unlock(&s->lock);
	pthread_join(s->thread, NULL);
}
