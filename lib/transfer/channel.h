/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One connection: frames over TCP, inside TLS 1.3 with a pre-shared key unless it is plain. Used by
 * one thread at a time. Every call waits for the peer until idle_timeout_ms or the deadline has
 * passed, and then fails with -ETIMEDOUT. A frame must be complete within the same time. A closed
 * or broken connection is -ECONNRESET; if the peer refuses or cancels, the error is the errno that
 * it gave (see channel_error_is_remote()).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/transfer/frame.h"
#include "lib/transfer/key.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

struct channel_opts {
	const struct transfer_key *key; /* NULL: plain */
	bool server;
	int64_t idle_timeout_ms; /* 0: 60 s */
	int64_t stall_timeout_ms; /* how long to wait for a peer that only sends ALIVE; 0: until the
				deadline */
	struct ferry_deadline deadline; /* of everything */
	/* Called about once a second, and before each wait: an errno if this end wants to stop
	 * (ECANCELED, ESHUTDOWN), else 0. May be NULL. */
	int (*stop)(void *arg);
	void *arg;
};

struct channel_counts {
	uint64_t frames_out[FRAME_TYPES], frames_in[FRAME_TYPES];
	uint64_t bytes_out, bytes_in; /* of whole frames, before TLS */
};

struct channel;

/* Takes ownership of FD, also on failure. The TLS handshake is over when it returns. */
int channel_open(int fd, const struct channel_opts *opts, struct channel **ret_c,
		 struct ferry_error *err);
void channel_close(struct channel *channel); /* accepts NULL */
void channel_set_deadline(struct channel *channel, struct ferry_deadline deadline);
struct ferry_deadline channel_stall_deadline(
	const struct channel *channel); /* by when something that begins now must make progress */

int channel_send(struct channel *channel, int type, uint64_t arg, const void *body, size_t len,
		 struct ferry_error *err);
/* FRAME is a complete frame of LEN bytes, with its head. If the call fails, its bytes must stay
 * unchanged until the channel is closed, because channel_abort() sends the rest. */
int channel_send_whole(struct channel *channel, const unsigned char *frame, size_t len,
		       struct ferry_error *err);
/* The head of the next frame. REFUSED and CANCEL come back as errors: their errno negated, and
 * their text. */
int channel_next(struct channel *channel, struct frame_head *ret_h, struct ferry_error *err);
/* LEN bytes of its body; they may be read in pieces. */
int channel_body(struct channel *channel, void *buf, size_t len, struct ferry_error *err);
/* An error if this end was told to stop, or the time is up. */
int channel_check_cancelled(struct channel *channel, struct ferry_error *err);
/* Whether the peer has sent something that was not read yet. */
bool channel_has_input(struct channel *channel);
/* Whether the last error was reported by the peer. Then its errno decides whether to try again;
 * after a broken connection that always makes sense. */
bool channel_error_is_remote(const struct channel *channel);

/* Tell the peer (REFUSED or CANCEL) that the connection ends, and why, after the rest of a frame
 * that was cut short. So that the peer can still read this, only our sending side is shut down at
 * first, and what the peer is still sending is read and dropped for a moment. */
void channel_abort(struct channel *channel, int type, const struct ferry_error *why);

const struct channel_counts *channel_counts(const struct channel *channel);
