/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fetches one file, and lists files. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "lib/transfer/receive.h"
#include "lib/transfer/state.h"
#include "lib/transfer/xfer_priv.h"
#include "lib/util/ocf.h"

struct getting {
	struct frame_request want;
	const struct destination *to;
	struct xfer_progress *progress;
	struct table table;
	struct sink sink;
	uint64_t size, identity; /* as the first connection was told */
	int shares, state; /* the state is the first connection's */
	_Atomic bool alone; /* ferryd accepted no other connection */
};

/* Ask for a share, and get the size and identity of the file that it belongs to. */
static int ask_for(struct line *l, const struct getting *g, int i, int *state, uint64_t *ret_size,
		   uint64_t *ret_identity, struct ferry_error *err)
{
	struct frame_request w = g->want;
	unsigned char body[FRAME_SMALL_MAX];
	struct frame_head h;
	int r = line_open(l, err);

	w.share = (uint8_t)i;
	w.shares = (uint8_t)g->shares;
	w.amount = l->x->opts.rate;
	*state = RECEIVER_IDLE;
	if (r == 0)
		r = channel_send(l->c, FRAME_GET, 0, body, frame_put_request(body, &w), err);
	if (r == 0)
		r = receive_next(l->c, state, &h, err);
	if (r == 0 && (h.type != FRAME_FILE || h.len != 8 || h.arg > FRAME_SIZE_MAX))
		r = error_set(err, OCF_ERR_GENERIC, EPROTO, "the peer answered GET with %s",
			      frame_name(h.type));
	if (r == 0)
		r = channel_body(l->c, body, 8, err);
	if (r < 0)
		return r;
	*ret_size = h.arg;
	*ret_identity = frame_u64(body);
	return 0;
}

static int get_part(struct line *l, int i, void *arg, struct ferry_error *err)
{
	struct getting *g = arg;
	uint64_t size = g->size, identity = g->identity, digest;
	int state = g->state;
	int r = i == 0 ? 0 : line_open(l, err);

	/* ferryd may have no free session. The other connections cannot take over this share, so
	 * the next try uses only one. */
	if (r < 0 && r != -ECONNABORTED)
		g->alone = true;
	if (r == 0 && i > 0)
		r = ask_for(l, g, i, &state, &size, &identity, err);
	if (r == 0 && (size != g->size || identity != g->identity))
		r = error_set(err, OCF_ERR_GENERIC, ESTALE,
			      "%s was replaced while it was fetched: try again", g->want.name);
	if (r == 0)
		r = receive_part(l->c, &state, &g->sink, &l->room, &g->progress->done, err);
	if (r == 0)
		r = receive_finish(l->c, &state, &size, &digest, err);
	if (r == 0)
		r = sink_check(&g->sink, size, digest, (unsigned int)i, (unsigned int)g->shares,
			       err);
	return r < 0 ? r : channel_send(l->c, FRAME_DONE, size, NULL, 0, err);
}

static int get_once(struct xfer *x, void *arg, struct ferry_error *err)
{
	struct getting *g = arg;
	uint64_t had = 0;
	bool full = false;
	int r;

	g->progress->done = 0;
	g->want.resume = destination_partial(g->to) > 0;
	g->shares = g->alone ? 1 : x->opts.streams;
	r = ask_for(&x->lines[0], g, 0, &g->state, &g->size, &g->identity, err);
	if (r == 0)
		r = destination_begin(g->to, g->want.resume, g->size, g->size, &g->sink.fd, &had,
				      &full, err);
	if (r == 0)
		r = table_create(NULL, &g->want, g->size, &g->table, NULL, err);
	if (r == 0) {
		g->progress->size = g->size;
		g->table.head->fresh = had == 0;
		g->table.head->full = full;
		r = lines_run(x, g->shares, get_part, g, err);
	}
	if (r == 0)
		r = destination_commit(g->to, g->sink.fd, g->size, err);
	table_close(&g->table, false);
	if (r < 0 && g->sink.fd >= 0)
		destination_leave(g->to, g->sink.fd, r);
	if (g->sink.fd >= 0)
		close(g->sink.fd);
	g->sink.fd = -1;
	return r;
}

int xfer_get(struct xfer *x, const struct frame_request *w, const struct destination *to,
	     struct xfer_progress *p, struct ferry_error *err)
{
	struct getting g = { .want = *w, .to = to, .progress = p, .sink = { .fd = -1 } };

	g.sink.table = &g.table;
	return xfer_try(x, get_once, &g, p, err);
}

/* ---- what there is ---- */

struct listing {
	const struct frame_request *want;
	int (*each)(void *arg, const char *name, uint64_t size, struct ferry_error *e);
	void *arg;
};

static int list_once(struct xfer *x, void *arg, struct ferry_error *err)
{
	const struct listing *a = arg;
	unsigned char body[FRAME_SMALL_MAX];
	struct channel *channel;
	int r = line_open(&x->lines[0], err);

	if (r < 0)
		return r;
	channel = x->lines[0].c;
	r = channel_send(channel, FRAME_LIST, 0, body, frame_put_request(body, a->want), err);
	while (r == 0) {
		struct frame_head h;

		r = channel_next(channel, &h, err);
		if (r == 0 && h.type == FRAME_DONE)
			return 0;
		if (r == 0 && (h.type != FRAME_ENTRY || h.len >= FRAME_NAME_SIZE))
			r = error_set(err, OCF_ERR_GENERIC, EPROTO,
				      "the peer answered LIST with %s", frame_name(h.type));
		if (r == 0)
			r = channel_body(channel, body, h.len, err);
		if (r < 0)
			return r;
		body[h.len] = '\0';
		/* The name becomes part of a path here. */
		if (strlen((char *)body) != h.len || !frame_path_valid((char *)body))
			return error_set(err, OCF_ERR_GENERIC, EBADMSG,
					 "the peer told a name that is none");
		r = a->each(a->arg, (char *)body, h.arg, err);
	}
	return r;
}

int xfer_list(struct xfer *x, const struct frame_request *w,
	      int (*each)(void *arg, const char *name, uint64_t size, struct ferry_error *err),
	      void *arg, struct ferry_error *err)
{
	struct listing a = { w, each, arg };
	struct xfer_progress p = { .size = 0 };

	return xfer_try(x, list_once, &a, &p, err);
}
