/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The sending side of a connection: ferry-xfer after PUT or JOIN, ferryd after GET. All functions
 * advance *state (enum sender_state), and fail with -EPROTO on a frame that it does not allow.
 */
#pragma once

#include <stdatomic.h>

#include "lib/transfer/buffer.h"
#include "lib/transfer/channel.h"
#include "lib/transfer/compress.h"
#include "lib/transfer/ratelimit.h"
#include "lib/transfer/source.h"
#include "lib/transfer/table.h"
#include "lib/util/error.h"

/* State shared by all connections that send one file. */
struct send_job {
	struct source *source;
	const struct table *table;
	_Atomic uint64_t next; /* first unassigned chunk; initially TABLE_BATCH * stripe */
	unsigned int stripes;
	bool resume; /* the receiver has a partial file: query it with ASK */
	enum compress_mode compress;
	struct ratelimit *ratelimit;
	_Atomic uint64_t *done; /* bytes of the file processed */
	_Atomic uint64_t *kept; /* of those, bytes that the receiver already had */
};

/* send_frame(), then wait for a frame of type REPLY, skipping ALIVE until the stall timeout. */
int send_request(struct channel *channel, int *state, int type, uint64_t arg, const void *body,
		 size_t len, int reply, struct frame_header *ret_header, struct ferry_error *err);

/* Send a control frame. */
int send_frame(struct channel *channel, int *state, int type, uint64_t arg, const void *body,
	       size_t len, struct ferry_error *err);

/* Send chunks until JOB has none left, then send FLUSH and wait for FLUSHED. */
int send_chunks(struct channel *channel, int *state, struct send_job *job, struct buffer *buffer,
		struct ferry_error *err);

/* Check that the source is unchanged and STRIPE was sent, then send FINISH and wait for DONE. */
int send_finish(struct channel *channel, int *state, const struct send_job *job,
		unsigned int stripe, struct ferry_error *err);
