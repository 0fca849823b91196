/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends one connection's part of a file: in ferry-xfer after PUT or JOIN, in ferryd after FILE. */
#pragma once

#include <stdatomic.h>

#include "lib/transfer/buffer.h"
#include "lib/transfer/channel.h"
#include "lib/transfer/compress.h"
#include "lib/transfer/ratelimit.h"
#include "lib/transfer/source.h"
#include "lib/transfer/table.h"
#include "lib/util/error.h"

/* What all connections of one file share. */
struct work {
	struct source *source;
	const struct table *table;
	_Atomic uint64_t next; /* the first chunk that no connection has taken yet; starts at
				  TABLE_RUN * the number of this share */
	unsigned int shares;
	bool ask; /* the receiver already has a part of the file: ask which chunks */
	enum compress_mode squeeze;
	struct ratelimit *pace;
	_Atomic uint64_t *done, *kept; /* bytes of the file: dealt with; of these, not sent because
					  the receiver had them */
};

/* Wait for a frame of TYPE, which STATE must allow; ALIVE is skipped. send_step() sends a frame and
 * advances STATE. */
int send_await(struct channel *channel, int *state, int type, struct frame_head *ret_h,
	       struct ferry_error *err);
int send_step(struct channel *channel, int *state, int type, uint64_t arg, const void *body,
	      size_t len, struct ferry_error *err);

/* Send chunks until none is left, then have them flushed. */
int send_part(struct channel *channel, int *state, struct work *w, struct buffer *room,
	      struct ferry_error *err);
/* FINISH, and wait for DONE. */
int send_finish(struct channel *channel, int *state, uint64_t size, uint64_t digest,
		struct ferry_error *err);
