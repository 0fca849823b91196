/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Receives one connection's part of a file: in ferryd after PUT or JOIN, in ferry-xfer after the
 * FILE that answers GET. */
#pragma once

#include <stdatomic.h>

#include "lib/transfer/buffer.h"
#include "lib/transfer/channel.h"
#include "lib/transfer/sink.h"
#include "lib/util/error.h"

/* The next frame, which must be one that STATE (lib/transfer/state.h) allows; ALIVE is
 * skipped. */
int receive_next(struct channel *channel, int *state, struct frame_head *ret_h,
		 struct ferry_error *err);
/* Receive everything up to FLUSH, make it durable, and answer FLUSHED. DONE (may be NULL) counts
 * the bytes of the file. */
int receive_part(struct channel *channel, int *state, const struct sink *s, struct buffer *room,
		 _Atomic uint64_t *done, struct ferry_error *err);
/* Wait for FINISH, and return its size and digest. */
int receive_finish(struct channel *channel, int *state, uint64_t *ret_size, uint64_t *ret_digest,
		   struct ferry_error *err);
