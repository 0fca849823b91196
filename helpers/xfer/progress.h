/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints a transfer's progress on standard error, once a second. */
#pragma once

#include <pthread.h>
#include <stdbool.h>

#include "lib/transfer/xfer.h"

struct show {
	struct xfer_progress *progress;
	char name[80];
	int64_t begun_ms;
	_Atomic bool over;
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t change;
};

/* S must stay where it is until show_end(). False if there is no thread for it: then the transfer
 * runs without progress. */
bool show_begin(struct show *s, const char *name, struct xfer_progress *p);
void show_end(struct show *s);
