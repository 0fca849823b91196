/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A session that receives: PUT, and JOIN for the other connections of a PUT. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "lib/transfer/keepalive.h"
#include "lib/transfer/receive.h"
#include "lib/transfer/serve_priv.h"
#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

/* The file of one PUT. */
struct taking {
	struct session *s;
	struct frame_request want;
	struct destination place;
	struct table table;
	struct sink sink;
	uint64_t size, had;
	char token[FRAME_TOKEN_LEN + 1];
};

/* Runs in keepalive_run(), because reserving space for the file may take as long as writing it. */
static int begin(void *arg, struct ferry_error *err)
{
	struct taking *t = arg;
	struct session *s = t->s;
	bool full = false;
	int r = destination_find(&s->places, &t->want, true, &t->place, err);

	/* If the data of the same checkpoint is sent again, this session's own lock would be in the
	 * way. */
	if (r == 0 && s->held >= 0 && t->place.kind == DESTINATION_RAM)
		close(take_fd(&s->held));
	if (r == 0)
		r = destination_begin(&t->place, t->want.resume, t->want.amount, t->size,
				      &t->sink.fd, &t->had, &full, err);
	if (r == 0)
		r = table_create(s->opts->run, &t->want, t->size, &t->table, t->token, err);
	if (r < 0)
		return r;
	t->sink.table = &t->table;
	t->table.head->fresh = t->had == 0;
	t->table.head->full = full;
	return 0;
}

static int commit(void *arg, struct ferry_error *err)
{
	const struct taking *t = arg;

	return destination_commit(&t->place, t->sink.fd, t->size, err);
}

static int take(struct session *s, struct taking *t, struct ferry_error *err)
{
	uint64_t digest;
	int r = channel_send(s->c, FRAME_READY, t->had, t->token, FRAME_TOKEN_LEN, err);

	if (r == 0)
		r = receive_part(s->c, &s->state, &t->sink, &s->room, &s->note->done, err);
	if (r == 0)
		r = receive_finish(s->c, &s->state, &t->size, &digest, err);
	if (r == 0)
		r = sink_check(&t->sink, t->size, digest, 0, 1, err);
	if (r == 0)
		r = keepalive_run(s->c, commit, t, err);
	return r;
}

int session_put(struct session *s, const struct frame_head *h, struct ferry_error *err)
{
	struct taking t = { .s = s, .place = { .dir = -1 }, .sink = { .fd = -1 }, .size = h->arg };
	int r = session_want(s, h, &t.want, err);

	if (r == 0 && h->arg != FRAME_SIZE_UNKNOWN && h->arg > FRAME_SIZE_MAX)
		r = error_set(err, OCF_ERR_GENERIC, EFBIG,
			      "a file of more than 4 TiB is not taken");
	if (r == 0) {
		session_note(s, t.want.name, h->arg, false);
		r = keepalive_run(s->c, begin, &t, err);
	}
	if (r == 0)
		r = take(s, &t, err);
	if (r < 0 && t.sink.fd >= 0)
		destination_leave(&t.place, t.sink.fd, r);
	table_close(&t.table, true);
	if (r == 0 && t.place.kind == DESTINATION_RAM)
		s->held = take_fd(&t.sink.fd);
	if (r == 0 && t.place.kind == DESTINATION_MANIFEST && s->held >= 0)
		close(take_fd(&s->held));
	if (t.sink.fd >= 0)
		close(t.sink.fd);
	destination_close(&t.place);
	return r < 0 ? r : channel_send(s->c, FRAME_DONE, t.size, NULL, 0, err);
}

int session_join(struct session *s, const struct frame_head *h, struct ferry_error *err)
{
	struct destination place = { .dir = -1 };
	struct table table = { .head = NULL };
	struct sink sink = { .fd = -1, .table = &table };
	char token[FRAME_TOKEN_LEN + 1] = "";
	int r = h->len == FRAME_TOKEN_LEN ? channel_body(s->c, token, FRAME_TOKEN_LEN, err)
					  : -EBADMSG;

	if (r == -EBADMSG ||
	    (r == 0 && !frame_token_valid((const unsigned char *)token, FRAME_TOKEN_LEN)))
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "the peer sent a JOIN without a token");
	if (r == 0)
		r = table_open(s->opts->run, token, &table, err);
	if (r == 0)
		r = destination_find(&s->places, &table.head->want, false, &place, err);
	if (r == 0)
		r = destination_join(&place, &sink.fd, err);
	if (r == 0) {
		session_note(s, table.head->want.name, table.head->size, false);
		r = channel_send(s->c, FRAME_READY, 0, NULL, 0, err);
	}
	if (r == 0)
		r = receive_part(s->c, &s->state, &sink, &s->room, &s->note->done, err);
	/* Normally the first connection cleans up, when the sender reports a failure. But it may
	 * never hear of this one, and its own flush may not report the error again. */
	if (r == -EIO && sink.fd >= 0)
		destination_leave(&place, sink.fd, r);
	table_close(&table, false);
	if (sink.fd >= 0)
		close(sink.fd);
	destination_close(&place);
	return r;
}
