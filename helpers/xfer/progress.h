/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints a transfer's progress on standard error, once a second. */
#pragma once

#include <pthread.h>
#include <semaphore.h>
#include <stdbool.h>

#include "lib/transfer/xfer.h"

struct progress_meter {
	struct xfer_progress *progress;
	char name[80];
	int64_t start_ms;
	sem_t finished;
	pthread_t thread;
};

/*
 * METER must stay valid until progress_end(). Returns false if the thread cannot be created; the
 * transfer then runs without a meter.
 */
bool progress_begin(struct progress_meter *meter, const char *name, struct xfer_progress *progress);
void progress_end(struct progress_meter *meter);
