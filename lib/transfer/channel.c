/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Frame I/O on a socket, with timeouts and cancellation. */
#include "lib/transfer/channel.h"

#include <errno.h>
#include <glib.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "lib/transfer/channel_tls.h"
#include "lib/util/socket.h"

#define DEFAULT_IDLE_TIMEOUT_MS 60000
#define DRAIN_MS 2000
#define MAX_SKIPPED_FRAMES 16

struct channel {
	int fd;
	struct tls *tls;
	struct channel_opts opts;
	struct ferry_deadline frame_deadline;
	struct channel_counts counts;
	bool remote_error;
	const unsigned char *unsent; /* remainder of an interrupted frame, in the caller's buffer */
	size_t unsent_len;
	unsigned char control[FRAME_HEADER_SIZE + FRAME_CONTROL_MAX];
};

/* Check for cancellation and timeouts. Called whenever a blocking call returns early. */
static int check_interrupt(void *arg, struct ferry_error *err)
{
	const struct channel *channel = arg;
	int reason = channel->opts.stop ? channel->opts.stop(channel->opts.arg) : 0;

	if (reason == ESHUTDOWN)
		return error_fail(err, reason, "ferryd is shutting down");
	if (reason == ECONNABORTED)
		return error_fail(err, reason, "another connection of the transfer failed");
	if (reason)
		return error_fail(err, reason, "transfer cancelled");
	if (deadline_passed(channel->opts.deadline))
		return error_fail(err, ETIMEDOUT, "timed out");
	if (deadline_passed(channel->frame_deadline))
		return error_fail(err, ETIMEDOUT, "peer idle or too slow for %lld s",
				  (long long)channel->opts.idle_timeout_ms / 1000);
	return 0;
}

static void restart_idle_timer(struct channel *channel)
{
	channel->frame_deadline = deadline_in(channel->opts.idle_timeout_ms);
}

int channel_check_cancelled(struct channel *channel, struct ferry_error *err)
{
	restart_idle_timer(channel);
	return check_interrupt(channel, err);
}

static void set_socket_options(int fd, int64_t idle_timeout_ms)
{
	/* Blocking calls return this often, so that check_interrupt() runs. */
	const struct timeval poll_interval = { TLS_POLL_INTERVAL_S, 0 };
	const int on = 1;

	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &poll_interval, sizeof poll_interval);
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &poll_interval, sizeof poll_interval);
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
	/*
	 * Detect a dead peer early: the sender cannot resume on a new connection while its old
	 * session has the file locked.
	 */
	socket_set_timeout(fd, idle_timeout_ms);
}

/*
 * Discard input that is in flight. Closing with unread data would reset the connection, and the
 * peer would lose our last frame.
 */
static void drain(int fd, struct ferry_deadline deadline)
{
	char discarded[4096];

	shutdown(fd, SHUT_WR);
	while (!deadline_passed(deadline)) {
		struct pollfd pfd = { .fd = fd, .events = POLLIN };

		if (poll(&pfd, 1, deadline_poll_ms(deadline)) <= 0 ||
		    recv(fd, discarded, sizeof discarded, MSG_DONTWAIT) <= 0)
			return;
	}
}

int channel_open(int fd, const struct channel_opts *opts, struct channel **ret_channel,
		 struct ferry_error *err)
{
	struct channel *channel = g_new0(struct channel, 1);

	channel->fd = fd;
	channel->opts = *opts;
	if (channel->opts.idle_timeout_ms == 0)
		channel->opts.idle_timeout_ms = DEFAULT_IDLE_TIMEOUT_MS;
	set_socket_options(fd, channel->opts.idle_timeout_ms);
	restart_idle_timer(channel);

	if (opts->key) {
		int r = tls_open(fd, opts->key, opts->server, check_interrupt, channel,
				 &channel->tls, err);

		if (r == -EPROTO || r == -EACCES)
			drain(fd, deadline_in(DRAIN_MS));
		if (r < 0) {
			channel_close(channel);
			return r;
		}
	}
	*ret_channel = channel;
	return 0;
}

void channel_close(struct channel *channel)
{
	if (!channel)
		return;
	tls_close(channel->tls);
	close(channel->fd);
	g_free(channel);
}

void channel_set_deadline(struct channel *channel, struct ferry_deadline deadline)
{
	channel->opts.deadline = deadline;
}

struct ferry_deadline channel_stall_deadline(const struct channel *channel)
{
	if (!channel->opts.stall_timeout_ms)
		return channel->opts.deadline;
	return deadline_min(channel->opts.deadline, channel->opts.stall_timeout_ms);
}

/* Interpret errno after a failed send or receive. Returns 0 if the call should be retried. */
static int handle_io_error(struct channel *channel, struct ferry_error *err)
{
	if (errno == EAGAIN || errno == EINTR)
		return check_interrupt(channel, err);
	if (errno == EPROTO)
		return error_fail(err, EPROTO, "invalid or corrupted TLS record from peer");
	if (errno == ETIMEDOUT)
		return error_fail(err, ETIMEDOUT, "peer stopped responding");
	return error_fail(err, ECONNRESET, "connection lost: %s", strerror(errno));
}

static int send_all(struct channel *channel, const unsigned char *buf, size_t len,
		    struct ferry_error *err)
{
	while (len > 0) {
		ssize_t n;

		if (channel->tls)
			n = tls_send(channel->tls, buf, len);
		else
			n = send(channel->fd, buf, len, MSG_NOSIGNAL);
		if (n < 0) {
			int r = handle_io_error(channel, err);

			if (r < 0) {
				channel->unsent = buf;
				channel->unsent_len = len;
				return r;
			}
			continue;
		}
		/* GnuTLS does this if an interrupted call is retried with different data. */
		if ((size_t)n > len)
			return error_fail(err, EPROTO, "sent more bytes than requested");
		buf += n;
		len -= (size_t)n;
		channel->counts.bytes_out += (uint64_t)n;
	}
	return 0;
}

int channel_recv_body(struct channel *channel, void *dest, size_t len, struct ferry_error *err)
{
	unsigned char *buf = dest;
	int r;

	while (len > 0) {
		ssize_t n;

		if (channel->tls)
			n = tls_recv(channel->tls, buf, len);
		else
			n = recv(channel->fd, buf, len, MSG_WAITALL);
		if (n < 0) {
			r = handle_io_error(channel, err);
			if (r < 0)
				return r;
			continue;
		}
		if (n == 0)
			return error_fail(err, ECONNRESET, "connection closed by peer");
		buf += n;
		len -= (size_t)n;
		channel->counts.bytes_in += (uint64_t)n;
		/* A peer that trickles bytes must time out too. */
		if (len > 0 && (r = check_interrupt(channel, err)) < 0)
			return r;
	}
	return 0;
}

/* Sending failed with R. If the peer reported an error before it disconnected, prefer that. */
static int recover_remote_error(struct channel *channel, int r, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct frame_header header;

	if (r != -ECONNRESET || channel->remote_error)
		return r;
	for (int i = 0; i < MAX_SKIPPED_FRAMES && channel_has_input(channel); i++) {
		if (channel_recv_header(channel, &header, &cause) != 0 ||
		    header.len > FRAME_CONTROL_MAX ||
		    channel_recv_body(channel, channel->control, header.len, &cause) != 0)
			break;
	}
	if (!channel->remote_error)
		return r;
	error_clear(err);
	return error_copy(err, &cause);
}

int channel_send_frame(struct channel *channel, const unsigned char *frame, size_t len,
		       struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	restart_idle_timer(channel);
	r = send_all(channel, frame, len, &cause);
	if (r < 0) {
		r = recover_remote_error(channel, r, &cause);
		return error_copy_as(err, -r, &cause);
	}
	/* Byte 5 of the header is the low byte of the frame's type. */
	channel->counts.frames_out[frame[5] < FRAME_TYPES ? frame[5] : 0]++;
	return 0;
}

int channel_send(struct channel *channel, int type, uint64_t arg, const void *body, size_t len,
		 struct ferry_error *err)
{
	if (len > FRAME_CONTROL_MAX)
		abort();
	frame_encode_header(channel->control, type, arg, len);
	if (len > 0)
		memcpy(channel->control + FRAME_HEADER_SIZE, body, len);
	return channel_send_frame(channel, channel->control, FRAME_HEADER_SIZE + len, err);
}

/* Convert REFUSED or CANCEL to an error. An errno that is out of range becomes EPROTO. */
static int recv_remote_error(struct channel *channel, const struct frame_header *header,
			     struct ferry_error *err)
{
	char text[FRAME_TEXT_MAX + 1];
	int errnum = header->arg > 0 && header->arg < 4096 ? (int)header->arg : EPROTO;
	int r = channel_recv_body(channel, channel->control, header->len, err);

	if (r < 0)
		return r;
	frame_decode_text(channel->control, header->len, text);
	channel->remote_error = true;
	return error_fail(err, errnum, "%s by peer: %s",
			  header->type == FRAME_REFUSED ? "refused" : "aborted",
			  text[0] ? text : strerror(errnum));
}

int channel_recv_header(struct channel *channel, struct frame_header *ret_header,
			struct ferry_error *err)
{
	unsigned char raw[FRAME_HEADER_SIZE] = { 0 };
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct frame_header header;
	int r;

	restart_idle_timer(channel);
	r = channel_recv_body(channel, raw, sizeof raw, &cause);
	/* A TLS alert record (RFC 8446, 5.1) is shorter than a frame header. */
	if (r < 0 && !channel->tls && raw[0] == 21 && raw[1] == 3)
		return error_fail(err, EPROTO,
				  "peer requires TLS; use --plain on both ends or neither");
	if (r < 0)
		return error_copy_as(err, -r, &cause);
	r = frame_decode_header(raw, &header, err);
	if (r < 0)
		return r;
	channel->counts.frames_in[header.type]++;
	if (header.type == FRAME_REFUSED || header.type == FRAME_CANCEL)
		return recv_remote_error(channel, &header, err);
	*ret_header = header;
	return 0;
}

bool channel_has_input(struct channel *channel)
{
	struct pollfd pfd = { .fd = channel->fd, .events = POLLIN };

	return (channel->tls && tls_pending(channel->tls)) || poll(&pfd, 1, 0) > 0;
}

bool channel_error_is_remote(const struct channel *channel)
{
	return channel->remote_error;
}

void channel_abort(struct channel *channel, int type, const struct ferry_error *cause)
{
	struct ferry_deadline deadline = deadline_in(DRAIN_MS);
	unsigned char body[FRAME_TEXT_MAX];
	size_t len = frame_encode_text(body, cause->text);

	channel->opts.stop = NULL;
	channel->opts.deadline = deadline;
	restart_idle_timer(channel);
	/*
	 * Complete an interrupted frame first: the peer would read anything else as its remainder,
	 * and GnuTLS may have started a record for it.
	 */
	if (send_all(channel, channel->unsent, channel->unsent_len, NULL) < 0)
		return;
	if (channel_send(channel, type, (uint64_t)(cause->err ? cause->err : EIO), body, len,
			 NULL) < 0)
		return;
	if (channel->tls)
		tls_bye(channel->tls);
	drain(channel->fd, deadline);
}

const struct channel_counts *channel_counts(const struct channel *channel)
{
	return &channel->counts;
}
