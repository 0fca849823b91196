/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The progress meter for --progress. */
#include "helpers/xfer/progress.h"

#include <errno.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "lib/util/deadline.h"
#include "lib/util/units.h"

static void print_progress(const struct progress_meter *meter)
{
	uint64_t size = meter->progress->size, done = meter->progress->done,
		 kept = meter->progress->kept;
	double seconds = (double)(now_ms() - meter->start_ms) / 1000;
	double rate = seconds > 0 ? (double)(done - kept) / seconds : 0;

	if (size == FRAME_SIZE_UNKNOWN || size == 0) {
		fprintf(stderr, "%s: %.0f MiB, %.1f MiB/s\n", meter->name, (double)done / MIB,
			rate / MIB);
		return;
	}
	fprintf(stderr, "%s: %.0f%%, %.0f of %.0f MiB, %.1f MiB/s", meter->name,
		100.0 * (double)done / (double)size, (double)done / MIB, (double)size / MIB,
		rate / MIB);
	if (rate > 0 && done < size)
		fprintf(stderr, ", %.0f s left", (double)(size - done) / rate);
	fputc('\n', stderr);
}

static void *meter_thread(void *arg)
{
	struct progress_meter *meter = arg;
	struct timespec next_tick;
	int r;

	clock_gettime(CLOCK_MONOTONIC, &next_tick);
	do {
		next_tick.tv_sec++;
		r = TEMP_FAILURE_RETRY(
			sem_clockwait(&meter->finished, CLOCK_MONOTONIC, &next_tick));
		print_progress(meter);
	} while (r < 0);
	return NULL;
}

bool progress_begin(struct progress_meter *meter, const char *name, struct xfer_progress *progress)
{
	*meter = (struct progress_meter){ .progress = progress, .start_ms = now_ms() };
	sem_init(&meter->finished, 0, 0);
	snprintf(meter->name, sizeof meter->name, "%s", name);
	return pthread_create(&meter->thread, NULL, meter_thread, meter) == 0;
}

void progress_end(struct progress_meter *meter)
{
	sem_post(&meter->finished);
	pthread_join(meter->thread, NULL);
	sem_destroy(&meter->finished);
}
