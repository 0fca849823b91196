/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Send one file. */
#include <errno.h>
#include <string.h>

#include "lib/transfer/send.h"
#include "lib/transfer/state.h"
#include "lib/transfer/xfer_priv.h"
#include "lib/util/ocf.h"

struct putting {
	struct source *source;
	struct frame_request want;
	struct xfer_progress *progress;
	struct table table;
	struct ratelimit pace;
	struct work work;
	int state; /* of the first connection */
	char token[FRAME_TOKEN_LEN];
};

static int offer(struct xfer *x, struct putting *p, struct ferry_error *err)
{
	unsigned char body[FRAME_SMALL_MAX];
	struct channel *channel;
	struct frame_head h;
	int r = line_open(&x->lines[0], err);

	if (r < 0)
		return r;
	channel = x->lines[0].c;
	p->state = SENDER_IDLE;
	r = send_step(channel, &p->state, FRAME_PUT, source_size(p->source), body,
		      frame_put_request(body, &p->want), err);
	if (r == 0)
		r = send_await(channel, &p->state, FRAME_READY, &h, err);
	if (r == 0 && h.len != sizeof p->token)
		r = error_set(err, OCF_ERR_GENERIC, EBADMSG,
			      "the peer is ready, but gave no token");
	if (r < 0)
		return r;
	p->work.ask = h.arg > 0;
	return channel_body(channel, p->token, sizeof p->token, err);
}

static int put_part(struct line *l, int i, void *arg, struct ferry_error *err)
{
	struct putting *p = arg;
	struct ferry_error none = FERRY_ERROR_INIT;
	int state = SENDER_IDLE;
	struct frame_head h;
	int r;

	if (i == 0)
		return send_part(l->c, &p->state, &p->work, &l->room, err);
	r = line_open(l, &none);
	if (r == 0)
		r = send_step(l->c, &state, FRAME_JOIN, 0, p->token, sizeof p->token, &none);
	if (r == 0)
		r = send_await(l->c, &state, FRAME_READY, &h, &none);
	if (r == 0)
		return send_part(l->c, &state, &p->work, &l->room, err);
	/* ferryd may have no free session: then the other connections send this one's part. */
	line_drop(l);
	return 0;
}

static int put_once(struct xfer *x, void *arg, struct ferry_error *err)
{
	struct putting *p = arg;
	uint64_t size = source_size(p->source), digest;
	int r;

	p->work = (struct work){ .source = p->source,
				 .table = &p->table,
				 .shares = 1,
				 .squeeze = x->opts.squeeze,
				 .pace = &p->pace,
				 .done = &p->progress->done,
				 .kept = &p->progress->kept };
	p->progress->done = 0;
	p->progress->kept = 0;
	r = offer(x, p, err);
	if (r == 0)
		r = lines_run(x, lines_for(x, size), put_part, p, err);
	if (r == 0)
		r = source_unchanged(p->source, err);
	if (r < 0)
		return r;
	size = source_size(p->source);
	p->progress->size = size;
	if (table_digest(&p->table, size, 0, 1, &digest) < 0)
		return error_set(err, OCF_ERR_GENERIC, EIO, "a part of %s was forgotten",
				 p->source->path);
	return send_finish(x->lines[0].c, &p->state, size, digest, err);
}

int xfer_put(struct xfer *x, struct source *s, const struct frame_request *w,
	     struct xfer_progress *progress, struct ferry_error *err)
{
	struct putting p = { .source = s,
			     .want = *w,
			     .progress = progress,
			     .pace = { .rate = x->opts.rate } };
	struct ferry_error why = FERRY_ERROR_INIT;
	int r;

	p.want.resume = true;
	p.want.share = 0;
	p.want.shares = 1;
	p.want.amount = source_amount(s);
	progress->size = source_size(s);
	r = table_create(NULL, &p.want, source_size(s), &p.table, NULL, err);
	if (r < 0)
		return r;
	r = xfer_try(x, put_once, &p, progress, &why);
	table_close(&p.table, false);
	if (r == -EEXIST && w->area == AREA_CHECKPOINT)
		return 0;
	return r < 0 ? error_set(err, why.code, -r, "%s", why.text) : 0;
}
