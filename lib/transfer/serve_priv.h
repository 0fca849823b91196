/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the parts of a session share: serve.c greets the peer and dispatches its requests,
 * serve_take.c receives, serve_give.c sends. */
#pragma once

#include "lib/transfer/buffer.h"
#include "lib/transfer/channel.h"
#include "lib/transfer/destination.h"
#include "lib/transfer/serve.h"

struct session {
	const struct serve_opts *opts;
	struct destination_roots places;
	struct channel *c;
	struct buffer room;
	int state; /* enum receiver_state */
	int held; /* a checkpoint's data file, locked until its manifest has arrived; -1: none */
	char peer[FRAME_NODE_SIZE];
	struct serve_note *note; /* never NULL */
};

/* The body of PUT, GET or LIST. */
int session_want(struct session *s, const struct frame_head *h, struct frame_request *ret_w,
		 struct ferry_error *err);
void session_note(struct session *s, const char *name, uint64_t size, bool sending);

/* H is the head of the frame that makes the request; the connection is idle again when they return
 * 0. */
int session_put(struct session *s, const struct frame_head *h, struct ferry_error *err);
int session_join(struct session *s, const struct frame_head *h, struct ferry_error *err);
int session_get(struct session *s, const struct frame_head *h, struct ferry_error *err);
int session_list(struct session *s, const struct frame_head *h, struct ferry_error *err);
