/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The client side of doc/reference/wire-format.md. It uses parallel connections (streams), which
 * stay open between files. After a transient failure it reconnects and resumes, until the deadline.
 */
#pragma once

#include "lib/transfer/channel.h"
#include "lib/transfer/compress.h"
#include "lib/transfer/destination.h"
#include "lib/transfer/source.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define XFER_STREAMS_MAX 16

struct xfer_opts {
	const char *self; /* local node name */
	const char *node; /* expected peer name; an IPv4 address accepts any node but self */
	const char *address, *port; /* of the peer's ferryd */
	const struct transfer_key *key; /* NULL: no TLS */
	int streams; /* 1 to XFER_STREAMS_MAX */
	uint64_t rate; /* bytes per second; 0: no limit */
	enum compress_mode compress;
	int64_t idle_timeout_ms; /* 0: 60 s */
	int64_t stall_timeout_ms; /* time without progress, across retries; 0: no limit */
	struct ferry_deadline deadline;
	int (*stop)(void *arg); /* optional; returns a positive errno to cancel, or 0 */
	void *arg;
};

/* Updated by the transfer's threads, for display. */
struct xfer_progress {
	_Atomic uint64_t size; /* of the file; FRAME_SIZE_UNKNOWN while it grows */
	_Atomic uint64_t done; /* bytes processed, whether sent or skipped */
	_Atomic uint64_t kept; /* bytes that the receiver already had */
	_Atomic unsigned int retries;
};

struct xfer;

/* Does not connect yet. Copies OPTS, but not the strings and the key that it points to. */
struct xfer *xfer_new(const struct xfer_opts *opts);

/* Accepts NULL. */
void xfer_close(struct xfer *xfer);

/*
 * Send SOURCE to the area, name and store in REQUEST. -EEXIST if the peer already has a
 * checkpoint of that ID, which is neither compared nor replaced.
 */
int xfer_put(struct xfer *xfer, struct source *source, const struct frame_request *request,
	     struct xfer_progress *progress, struct ferry_error *err);

/* Fetch the file named in REQUEST to DEST. */
int xfer_get(struct xfer *xfer, const struct frame_request *request, const struct destination *dest,
	     struct xfer_progress *progress, struct ferry_error *err);

/* Totals over all connections, including closed ones. */
void xfer_counts(const struct xfer *xfer, struct channel_counts *ret_sum);
