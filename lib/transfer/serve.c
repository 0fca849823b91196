/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/transfer/serve.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/transfer/receive.h"
#include "lib/transfer/serve_priv.h"
#include "lib/transfer/state.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

#define HELLO_MS 10000

static volatile sig_atomic_t
	told_to_end; /* an errno; global, because a signal handler has no other way to tell */

static void on_signal(int sig)
{
	told_to_end = sig == SIGUSR1 ? ECANCELED : ESHUTDOWN;
}

static int stop(void *arg)
{
	(void)arg;
	return told_to_end;
}

static void set_signals(void)
{
	struct sigaction end = { .sa_handler = on_signal }, ignore = { .sa_handler = SIG_IGN };

	told_to_end = 0;
	sigaction(SIGTERM, &end, NULL);
	sigaction(SIGUSR1, &end, NULL);
	sigaction(SIGPIPE, &ignore, NULL);
}

int session_want(struct session *s, const struct frame_head *h, struct frame_request *ret_w,
		 struct ferry_error *err)
{
	unsigned char body[FRAME_SMALL_MAX];
	int r = channel_body(s->c, body, h->len, err);

	return r < 0 ? r : frame_get_request(body, h->len, ret_w, err);
}

void session_note(struct session *s, const char *name, uint64_t size, bool sending)
{
	s->note->size = size == FRAME_SIZE_UNKNOWN ? 0 : size;
	s->note->done = 0;
	s->note->sending = sending;
	s->note->begun_ms = now_ms();
	snprintf(s->note->name, sizeof s->note->name, "%.255s", name);
}

static int greet(struct session *s, struct ferry_error *err)
{
	unsigned char body[FRAME_SMALL_MAX];
	struct frame_hello hello;
	struct frame_head h;
	int r = receive_next(s->c, &s->state, &h, err);

	if (r == 0)
		r = channel_body(s->c, body, h.len, err);
	if (r == 0)
		r = frame_get_hello(body, h.len, &hello, err);
	if (r < 0)
		return r;
	if (hello.lowest > FRAME_VERSION || hello.highest < FRAME_VERSION)
		return error_set(err, OCF_ERR_GENERIC, EPROTONOSUPPORT,
				 "%s speaks the versions %u to %u, and %s only %u: upgrade the "
				 "older one",
				 hello.node, hello.lowest, hello.highest, s->opts->node,
				 FRAME_VERSION);
	strcpy(s->peer, hello.node);
	snprintf(s->note->node, sizeof s->note->node, "%s", hello.node);
	s->note->proved = 1;
	channel_set_deadline(s->c, deadline_never());
	return channel_send(s->c, FRAME_WELCOME, FRAME_VERSION, body,
			    frame_put_welcome(body, s->opts->node), err);
}

/* One request after the other, until the peer disconnects between two. */
static int attend(struct session *s, struct ferry_error *err)
{
	struct frame_head h;
	int r;

	do {
		struct ferry_error why = FERRY_ERROR_INIT;

		r = receive_next(s->c, &s->state, &h, &why);
		if (r == -ECONNRESET)
			return 0;
		if (r < 0)
			return error_set(err, why.code, -r, "%s", why.text);
		if (h.type == FRAME_PUT)
			r = session_put(s, &h, err);
		else if (h.type == FRAME_JOIN)
			r = session_join(s, &h, err);
		else if (h.type == FRAME_GET)
			r = session_get(s, &h, err);
		else if (h.type == FRAME_LIST)
			r = session_list(s, &h, err);
		else
			r = error_set(err, OCF_ERR_GENERIC, EPROTO,
				      "the peer sent %s, which only ferryd may",
				      frame_name(h.type));
		s->note->name[0] = '\0';
	} while (r == 0);
	return r;
}

int transfer_serve(int fd, const struct serve_opts *opts, struct ferry_error *err)
{
	const struct channel_opts co = { .key = opts->plain ? NULL : opts->key,
					 .server = true,
					 .idle_timeout_ms = opts->idle_timeout_ms,
					 .deadline = deadline_in(opts->hello_ms ? opts->hello_ms
										: HELLO_MS),
					 .stop = stop };
	struct serve_note note = { .proved = 0 };
	struct session s = { .opts = opts,
			     .places = { opts->stores, opts->files },
			     .state = RECEIVER_NEW,
			     .held = -1,
			     .note = opts->note ? opts->note : &note };
	struct ferry_error why = FERRY_ERROR_INIT;
	int r;

	set_signals();
	if (!opts->plain && !opts->key) {
		close(fd);
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "a session wants a key, or to be plain");
	}
	r = channel_open(fd, &co, &s.c, &why);
	if (r == 0)
		r = buffer_init(&s.room, &why);
	if (r == 0)
		r = greet(&s, &why);
	if (r == 0)
		r = attend(&s, &why);
	/* Do not send the peer its own error, nor anything over a broken connection. */
	if (r < 0 && s.c && r != -ECONNRESET && !channel_error_is_remote(s.c))
		channel_abort(s.c, told_to_end ? FRAME_CANCEL : FRAME_REFUSED, &why);
	if (r < 0 && s.peer[0])
		error_context(&why, "%s", s.peer);
	channel_close(s.c);
	buffer_free(&s.room);
	if (s.held >= 0)
		close(s.held);
	return r < 0 ? error_set(err, why.code, -r, "%s", why.text) : 0;
}
