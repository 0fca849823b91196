/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The receiving side of a connection: ferryd after PUT or JOIN, ferry-xfer after GET. */
#pragma once

#include "lib/transfer/buffer.h"
#include "lib/transfer/channel.h"
#include "lib/transfer/sink.h"
#include "lib/util/error.h"

/*
 * Receive the next header other than ALIVE, and advance *state (enum receiver_state). Fails with
 * -EPROTO if the frame is not allowed in that state.
 */
int receive_next(struct channel *channel, int *state, struct frame_header *ret_header,
		 struct ferry_error *err);

/*
 * Receive chunks until FLUSH, sync them and reply FLUSHED. Adds the bytes of the file that were
 * processed to *done, unless DONE is NULL.
 */
int receive_chunks(struct channel *channel, int *state, const struct sink *sink,
		   struct buffer *buffer, _Atomic uint64_t *done, struct ferry_error *err);

/* Wait for FINISH, check it with sink_verify(), and return the size of the file in *RET_SIZE. */
int receive_finish(struct channel *channel, int *state, const struct sink *sink,
		   unsigned int stripe, unsigned int stripes, uint64_t *ret_size,
		   struct ferry_error *err);
