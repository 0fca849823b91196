/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Streams and retries (xfer.c), for use by xfer_put.c and xfer_get.c. */
#pragma once

#include <pthread.h>

#include "lib/transfer/buffer.h"
#include "lib/transfer/xfer.h"

/* One of the parallel connections. Only one thread may use it at a time. */
struct stream {
	struct xfer *xfer;
	struct channel *channel; /* NULL: not connected */
	struct channel_counts closed_counts; /* totals of earlier channels */
	struct buffer buffer;
	pthread_t thread;
	int result; /* of the last stream_fn */
	struct ferry_error error;
	bool rejected; /* closed during the handshake, as by a ferryd at its session limit */
};

typedef int (*stream_fn)(struct stream *stream, int index, void *arg, struct ferry_error *err);

struct xfer {
	struct xfer_opts opts;
	struct stream streams[XFER_STREAMS_MAX];
	stream_fn task; /* of streams_run() */
	void *task_arg;
	_Atomic bool failed; /* one stream failed, so the others must stop */
	bool peer_seen; /* ferryd has accepted or rejected at least one connection */
};

typedef int (*xfer_attempt_fn)(struct xfer *xfer, void *arg, struct ferry_error *err);

/* Allocate buffers, connect and perform the handshake, unless already connected. */
int stream_connect(struct stream *stream, struct ferry_error *err);

void stream_disconnect(struct stream *stream);

/*
 * Run FN on COUNT streams in parallel, the first in the calling thread. If one fails, stop the
 * others and return its error. Disconnecting is left to xfer_retry().
 */
int streams_run(struct xfer *xfer, int count, stream_fn fn, void *arg, struct ferry_error *err);

/* The number of streams worth opening for SIZE bytes. */
int streams_for_size(const struct xfer *xfer, uint64_t size);

/* Repeat ATTEMPT, with exponential backoff, while it fails with a transient error. */
int xfer_retry(struct xfer *xfer, xfer_attempt_fn attempt, void *arg,
	       struct xfer_progress *progress, struct ferry_error *err);
