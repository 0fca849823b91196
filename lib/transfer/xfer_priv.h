/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What xfer.c (connections, trying again), xfer_put.c and xfer_get.c share. */
#pragma once

#include <pthread.h>

#include "lib/transfer/buffer.h"
#include "lib/transfer/xfer.h"

/* One connection; used by one thread at a time. */
struct line {
	struct xfer *x;
	struct channel *c; /* NULL: not connected */
	struct channel_counts gone; /* totals of its earlier connections */
	struct buffer room;
	pthread_t thread;
	struct ferry_error e; /* of its part of the file */
	int r;
	bool turned_away; /* the peer accepted the connection and closed it at once, as ferryd does
			     when it has no free session */
};

struct xfer {
	struct xfer_opts opts;
	struct line lines[XFER_STREAMS_MAX];
	_Atomic bool failed; /* a connection has failed: the others stop */
	bool met; /* ferryd has answered, or turned us away, once */
};

/* Allocate the buffers, connect and greet, unless that is done already. */
int line_open(struct line *l, struct ferry_error *err);
void line_drop(struct line *l);
/* Run FN for N lines at once, the first in this thread, each with ARG. If one fails, the others
 * stop, and the cause is returned; xfer_try() closes the lines. */
int lines_run(struct xfer *x, int n,
	      int (*fn)(struct line *l, int i, void *arg, struct ferry_error *err), void *arg,
	      struct ferry_error *err);
/* How many connections pay off for SIZE bytes. */
int lines_for(const struct xfer *x, uint64_t size);
/* Repeat TRY as long as its failure may be temporary. */
int xfer_try(struct xfer *x, int (*try)(struct xfer *x, void *arg, struct ferry_error *err),
	     void *arg, struct xfer_progress *p, struct ferry_error *err);
