/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A connection that carries frames over TCP, either plain or inside TLS 1.3 with a pre-shared key.
 * Only one thread may use a channel at a time.
 *
 * Calls fail with -ETIMEDOUT at the deadline or if a frame takes longer than the idle timeout, and
 * with -ECONNRESET if the connection is closed or lost. If the peer sends REFUSED or CANCEL, they
 * fail with the peer's errno: see channel_error_is_remote().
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
	const struct transfer_key *key; /* NULL: no TLS */
	bool server;
	int64_t idle_timeout_ms; /* 0: 60 s */
	int64_t stall_timeout_ms; /* for a peer that sends only ALIVE; 0: until the deadline */
	struct ferry_deadline deadline;
	/*
	 * Optional. Polled about once a second and before each wait. Returns a positive errno
	 * (ECANCELED, ESHUTDOWN) to cancel, or 0 to continue.
	 */
	int (*stop)(void *arg);
	void *arg;
};

struct channel_counts {
	uint64_t frames_out[FRAME_TYPES], frames_in[FRAME_TYPES];
	uint64_t bytes_out, bytes_in; /* with frame headers, without TLS overhead */
};

struct channel;

/* Create a channel and complete the TLS handshake. Takes ownership of FD, even on failure. */
int channel_open(int fd, const struct channel_opts *opts, struct channel **ret_channel,
		 struct ferry_error *err);

/* Accepts NULL. */
void channel_close(struct channel *channel);

void channel_set_deadline(struct channel *channel, struct ferry_deadline deadline);

/* The time by which an operation that starts now must make progress. */
struct ferry_deadline channel_stall_deadline(const struct channel *channel);

/* Send a control frame. LEN must not exceed FRAME_CONTROL_MAX. */
int channel_send(struct channel *channel, int type, uint64_t arg, const void *body, size_t len,
		 struct ferry_error *err);

/*
 * Send an encoded frame of LEN bytes, header included. After a failure FRAME must stay unchanged
 * until the channel is closed, because channel_abort() sends the remainder.
 */
int channel_send_frame(struct channel *channel, const unsigned char *frame, size_t len,
		       struct ferry_error *err);

/* Receive the next frame header. REFUSED and CANCEL are returned as errors. */
int channel_recv_header(struct channel *channel, struct frame_header *ret_header,
			struct ferry_error *err);

/* Receive the next LEN bytes of the current frame's body. */
int channel_recv_body(struct channel *channel, void *buf, size_t len, struct ferry_error *err);

/* Fail if stop() requests it or the deadline has passed. Restarts the idle timer. */
int channel_check_cancelled(struct channel *channel, struct ferry_error *err);

/* Whether unread input is pending. */
bool channel_has_input(struct channel *channel);

/*
 * Whether the peer reported the last error. If so, its errno decides whether to retry; a lost
 * connection is always worth a retry.
 */
bool channel_error_is_remote(const struct channel *channel);

/*
 * Complete a partially sent frame, then report CAUSE to the peer in a frame of TYPE (REFUSED or
 * CANCEL). Half-closes the connection and drains it briefly, so that the peer can read the frame.
 */
void channel_abort(struct channel *channel, int type, const struct ferry_error *cause);

const struct channel_counts *channel_counts(const struct channel *channel);
