/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The client of ferryd: sends files to a node, and fetches them. It uses several connections at
 * once, which stay open from one file to the next. After a failure it tries again until the
 * deadline, and continues from what the receiver already has.
 */
#pragma once

#include <stdatomic.h>

#include "lib/transfer/channel.h"
#include "lib/transfer/compress.h"
#include "lib/transfer/destination.h"
#include "lib/transfer/source.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define XFER_STREAMS_MAX 16

struct xfer_opts {
	const char *self; /* this node's name */
	const char *node; /* the peer's name: any other node that answers is refused. With an
			   * address, any node but this one may answer */
	const char *address, *port; /* where its ferryd listens */
	const struct transfer_key *key; /* NULL: plain */
	int streams; /* 1 to XFER_STREAMS_MAX */
	uint64_t rate; /* bytes a second; 0: no limit */
	enum compress_mode squeeze;
	int64_t idle_timeout_ms; /* 0: 60 s */
	int64_t stall_timeout_ms; /* give up after this long without progress, however often it was
				tried; 0: at the deadline */
	struct ferry_deadline deadline;
	int (*stop)(void *arg); /* an errno when the user wants it to end, else 0 */
	void *arg;
};

/* Progress, for display: written by the transfer's threads. */
struct xfer_progress {
	_Atomic uint64_t size; /* of the file; FRAME_SIZE_UNKNOWN while it grows */
	_Atomic uint64_t done; /* bytes of it that are done, sent or not */
	_Atomic uint64_t kept; /* bytes that the receiver had already */
	_Atomic unsigned int tries; /* connections that broke */
};

struct xfer;
int xfer_open(const struct xfer_opts *opts, struct xfer **ret_x, struct ferry_error *err);
void xfer_close(struct xfer *x); /* accepts NULL */

/* Send S as W says (area, name, store; the rest is filled here). A checkpoint that the peer already
 * has counts as sent, because its id identifies it. */
int xfer_put(struct xfer *x, struct source *s, const struct frame_request *w,
	     struct xfer_progress *p, struct ferry_error *err);
/* Fetch what W names to the place TO. */
int xfer_get(struct xfer *x, const struct frame_request *w, const struct destination *to,
	     struct xfer_progress *p, struct ferry_error *err);
/* Call EACH for every file that W names: itself, or those below a directory. */
int xfer_list(struct xfer *x, const struct frame_request *w,
	      int (*each)(void *arg, const char *name, uint64_t size, struct ferry_error *err),
	      void *arg, struct ferry_error *err);
/* Of all connections so far. */
void xfer_counts(const struct xfer *x, struct channel_counts *ret_sum);
