/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/transfer/channel.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "lib/transfer/channel_tls.h"
#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

#define SILENCE_MS 60000
#define DRAIN_MS 2000

struct channel {
	int fd;
	struct tls *tls;
	struct channel_opts opts;
	struct ferry_deadline frame; /* deadline of the present frame */
	struct channel_counts counts;
	bool said;
	const unsigned char
		*rest; /* unsent rest of a frame that was cut short, in the caller's buffer */
	size_t rest_len;
	unsigned char small[FRAME_HEAD + FRAME_SMALL_MAX];
};

/* Called whenever nothing was received or sent for a while. */
static int look(void *arg, struct ferry_error *err)
{
	const struct channel *channel = arg;
	int stop = channel->opts.stop ? channel->opts.stop(channel->opts.arg) : 0;

	if (stop)
		return error_set(err, OCF_ERR_GENERIC, stop, "%s",
				 stop == ESHUTDOWN	? "ferryd is being stopped"
				 : stop == ECONNABORTED ? "another connection of the transfer has "
							  "failed"
							: "the transfer was cancelled");
	if (deadline_passed(channel->opts.deadline))
		return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT, "the time is up");
	if (deadline_passed(channel->frame))
		return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
				 "the peer has been silent, or too slow, for %lld s",
				 (long long)channel->opts.idle_timeout_ms / 1000);
	return 0;
}

static void wait_anew(struct channel *channel)
{
	channel->frame = deadline_in(channel->opts.idle_timeout_ms);
}

int channel_check_cancelled(struct channel *channel, struct ferry_error *err)
{
	wait_anew(channel);
	return look(channel, err);
}

static void set_socket(int fd, int64_t idle_timeout_ms)
{
	const struct timeval every = {
		LOOK_S, 0
	}; /* a blocked call returns this often, to check the deadline and stop() */
	/* Notice a dead peer soon: as long as its old session has the file, the sender cannot
	 * continue with it on a new connection. */
	const int on = 1, idle = 5, interval = 5, probes = 12;
	const unsigned int user_ms = (unsigned int)idle_timeout_ms;

	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &every, sizeof every);
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &every, sizeof every);
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle, sizeof idle);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval, sizeof interval);
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
	setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &user_ms, sizeof user_ms);
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

/* Read and drop what is under way from the peer: closing with unread data would reset the
 * connection, and the peer would lose our last message. */
static void drain(int fd, struct ferry_deadline until)
{
	char dropped[4096];

	shutdown(fd, SHUT_WR);
	while (!deadline_passed(until)) {
		struct pollfd p = { .fd = fd, .events = POLLIN };

		if (poll(&p, 1, deadline_poll_ms(until)) <= 0 ||
		    recv(fd, dropped, sizeof dropped, MSG_DONTWAIT) <= 0)
			return;
	}
}

int channel_open(int fd, const struct channel_opts *opts, struct channel **ret_c,
		 struct ferry_error *err)
{
	struct channel *channel = calloc(1, sizeof *channel);
	int r = 0;

	if (!channel) {
		close(fd);
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for a connection");
	}
	channel->fd = fd;
	channel->opts = *opts;
	if (channel->opts.idle_timeout_ms == 0)
		channel->opts.idle_timeout_ms = SILENCE_MS;
	set_socket(fd, channel->opts.idle_timeout_ms);
	wait_anew(channel);
	if (opts->key)
		r = tls_open(fd, opts->key, opts->server, look, channel, &channel->tls, err);
	if (r == -EPROTO || r == -EACCES)
		drain(fd, deadline_in(DRAIN_MS));
	if (r < 0)
		channel_close(channel);
	else
		*ret_c = channel;
	return r;
}

void channel_close(struct channel *channel)
{
	if (!channel)
		return;
	tls_close(channel->tls);
	close(channel->fd);
	free(channel);
}

void channel_set_deadline(struct channel *channel, struct ferry_deadline deadline)
{
	channel->opts.deadline = deadline;
}

struct ferry_deadline channel_stall_deadline(const struct channel *channel)
{
	return channel->opts.stall_timeout_ms
		       ? deadline_min(channel->opts.deadline, channel->opts.stall_timeout_ms)
		       : channel->opts.deadline;
}

/* ---- bytes ---- */

/* After a call that failed: 0 to try again. */
static int failed(struct channel *channel, struct ferry_error *err)
{
	if (errno == EAGAIN || errno == EINTR)
		return look(channel, err);
	if (errno == EPROTO)
		return error_set(err, OCF_ERR_GENERIC, EPROTO,
				 "the peer sent what is no TLS, or it was changed on its way");
	if (errno == ETIMEDOUT)
		return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
				 "the peer does not answer any more");
	return error_set(err, OCF_ERR_GENERIC, ECONNRESET, "the connection broke: %s",
			 strerror(errno));
}

static int send_all(struct channel *channel, const unsigned char *buf, size_t len,
		    struct ferry_error *err)
{
	while (len > 0) {
		ssize_t n = channel->tls ? tls_send(channel->tls, buf, len)
					 : send(channel->fd, buf, len, MSG_NOSIGNAL);

		if (n < 0) {
			int r = failed(channel, err);

			if (r < 0) {
				channel->rest = buf;
				channel->rest_len = len;
				return r;
			}
			continue;
		}
		/* GnuTLS does this when a call is repeated with other data than it began with. */
		if ((size_t)n > len)
			return error_set(err, OCF_ERR_GENERIC, EPROTO,
					 "more was sent than was to be");
		buf += n;
		len -= (size_t)n;
		channel->counts.bytes_out += (uint64_t)n;
	}
	return 0;
}

static int recv_all(struct channel *channel, unsigned char *buf, size_t len,
		    struct ferry_error *err)
{
	int r;

	while (len > 0) {
		ssize_t n = channel->tls ? tls_recv(channel->tls, buf, len)
					 : recv(channel->fd, buf, len, MSG_WAITALL);

		if (n < 0) {
			r = failed(channel, err);
			if (r < 0)
				return r;
			continue;
		}
		if (n == 0)
			return error_set(err, OCF_ERR_GENERIC, ECONNRESET,
					 "the peer has ended the connection");
		buf += n;
		len -= (size_t)n;
		channel->counts.bytes_in += (uint64_t)n;
		/* A peer that only sends a byte now and then must time out, too. */
		if (len > 0 && (r = look(channel, err)) < 0)
			return r;
	}
	return 0;
}

/* ---- frames ---- */

/* The connection broke while we were sending: the peer may have sent the reason before. */
static int last_word(struct channel *channel, int r, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct frame_head h;

	if (r != -ECONNRESET || channel->said)
		return r;
	for (int i = 0; i < 16 && !channel->said && channel_has_input(channel) &&
			channel_next(channel, &h, &why) == 0 && h.len <= FRAME_SMALL_MAX &&
			channel_body(channel, channel->small, h.len, &why) == 0;
	     i++)
		;
	if (!channel->said)
		return r;
	error_clear(err);
	return error_set(err, why.code, why.err, "%s", why.text);
}

int channel_send_whole(struct channel *channel, const unsigned char *frame, size_t len,
		       struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int r;

	wait_anew(channel);
	r = send_all(channel, frame, len, &why);
	if (r < 0) {
		r = last_word(channel, r, &why);
		return error_set(err, why.code, -r, "%s", why.text);
	}
	channel->counts.frames_out[frame[5] < FRAME_TYPES ? frame[5] : 0]++;
	return 0;
}

int channel_send(struct channel *channel, int type, uint64_t arg, const void *body, size_t len,
		 struct ferry_error *err)
{
	if (len > FRAME_SMALL_MAX)
		abort();
	frame_put_head(channel->small, type, arg, len);
	if (len > 0)
		memcpy(channel->small + FRAME_HEAD, body, len);
	return channel_send_whole(channel, channel->small, FRAME_HEAD + len, err);
}

/* The cause is the error that the peer has sent; an impossible errno becomes EPROTO. */
static int told(struct channel *channel, const struct frame_head *h, struct ferry_error *e)
{
	char text[FRAME_TEXT_MAX + 1];
	int err = h->arg > 0 && h->arg < 4096 ? (int)h->arg : EPROTO;
	int r = channel_body(channel, channel->small, h->len, e);

	if (r < 0)
		return r;
	frame_get_text(channel->small, h->len, text);
	channel->said = true;
	return error_set(e, OCF_ERR_GENERIC, err, "the peer %s: %s",
			 h->type == FRAME_REFUSED ? "refuses" : "has cancelled it",
			 text[0] ? text : strerror(err));
}

int channel_next(struct channel *channel, struct frame_head *ret_h, struct ferry_error *err)
{
	unsigned char head[FRAME_HEAD] = { 0 };
	struct ferry_error why = FERRY_ERROR_INIT;
	struct frame_head h;
	int r;

	wait_anew(channel);
	r = recv_all(channel, head, sizeof head, &why);
	/* An alert of TLS, shorter than a head. */
	if (r < 0 && !channel->tls && head[0] == 21 && head[1] == 3)
		return error_set(err, OCF_ERR_GENERIC, EPROTO,
				 "the peer wants TLS: give --plain at both ends or at none");
	if (r < 0)
		return error_set(err, why.code, -r, "%s", why.text);
	r = frame_get_head(head, &h, err);
	if (r < 0)
		return r;
	channel->counts.frames_in[h.type]++;
	if (h.type == FRAME_REFUSED || h.type == FRAME_CANCEL)
		return told(channel, &h, err);
	*ret_h = h;
	return 0;
}

int channel_body(struct channel *channel, void *buf, size_t len, struct ferry_error *err)
{
	return recv_all(channel, buf, len, err);
}

bool channel_has_input(struct channel *channel)
{
	struct pollfd p = { .fd = channel->fd, .events = POLLIN };

	return (channel->tls && tls_pending(channel->tls)) || poll(&p, 1, 0) > 0;
}

bool channel_error_is_remote(const struct channel *channel)
{
	return channel->said;
}

void channel_abort(struct channel *channel, int type, const struct ferry_error *why)
{
	struct ferry_deadline until = deadline_in(DRAIN_MS);
	unsigned char body[FRAME_TEXT_MAX];
	size_t len = frame_put_text(body, why->text);

	channel->opts.stop = NULL;
	channel->opts.deadline = until;
	wait_anew(channel);
	/* First the rest of the frame that was cut short: the peer would take anything else for it,
	 * and GnuTLS may have begun a record of it. */
	if (send_all(channel, channel->rest, channel->rest_len, NULL) < 0 ||
	    channel_send(channel, type, (uint64_t)(why->err ? why->err : EIO), body, len, NULL) < 0)
		return;
	if (channel->tls)
		tls_bye(channel->tls);
	drain(channel->fd, until);
}

const struct channel_counts *channel_counts(const struct channel *channel)
{
	return &channel->counts;
}
