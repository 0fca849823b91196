/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/transfer/connect.h"
#include "lib/transfer/send.h"
#include "lib/transfer/xfer_priv.h"
#include "lib/util/address.h"
#include "lib/util/ocf.h"

#define CONNECT_MS 10000
#define FIRST_MS 5000 /* how long to try if ferryd has never answered */
#define WORTH (8ULL << 20) /* bytes for which one more connection is opened */
#define PAUSE_MS 200
#define PAUSE_MAX_MS 3000

static int stop(void *arg)
{
	const struct xfer *x = arg;
	int user = x->opts.stop ? x->opts.stop(x->opts.arg) : 0;

	return user ? user : x->failed ? ECONNABORTED : 0;
}

int xfer_open(const struct xfer_opts *opts, struct xfer **ret_x, struct ferry_error *err)
{
	struct xfer *x = calloc(1, sizeof *x);

	if (!x)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for a transfer");
	x->opts = *opts;
	for (int i = 0; i < XFER_STREAMS_MAX; i++)
		x->lines[i].x = x;
	*ret_x = x;
	return 0;
}

static void add(struct channel_counts *sum, const struct channel_counts *n)
{
	for (int i = 0; i < FRAME_TYPES; i++) {
		sum->frames_in[i] += n->frames_in[i];
		sum->frames_out[i] += n->frames_out[i];
	}
	sum->bytes_in += n->bytes_in;
	sum->bytes_out += n->bytes_out;
}

void line_drop(struct line *l)
{
	if (!l->c)
		return;
	add(&l->gone, channel_counts(l->c));
	channel_close(l->c);
	l->c = NULL;
}

static void hang_up(struct xfer *x)
{
	for (int i = 0; i < XFER_STREAMS_MAX; i++)
		line_drop(&x->lines[i]);
}

void xfer_close(struct xfer *x)
{
	if (!x)
		return;
	hang_up(x);
	for (int i = 0; i < XFER_STREAMS_MAX; i++)
		buffer_free(&x->lines[i].room);
	free(x);
}

void xfer_counts(const struct xfer *x, struct channel_counts *ret_sum)
{
	*ret_sum = (struct channel_counts){ .bytes_in = 0 };
	for (int i = 0; i < XFER_STREAMS_MAX; i++) {
		add(ret_sum, &x->lines[i].gone);
		if (x->lines[i].c)
			add(ret_sum, channel_counts(x->lines[i].c));
	}
}

/* All nodes have the same key, so it proves that one of them answers, but not which. This node
 * itself is refused: a copy on the same node is no copy. */
static int check_node(const struct xfer_opts *opts, const char *node, struct ferry_error *err)
{
	bool named = address_kind(opts->node) !=
		     ADDRESS_IPV4; /* ferry-xfer accepts no other kind of address as a node */

	if (named ? strcmp(node, opts->node) == 0 : strcmp(node, opts->self) != 0)
		return 0;
	if (!named)
		return error_set(err, OCF_ERR_GENERIC, ENXIO,
				 "that is %s, this node: give the other one's address", node);
	return error_set(err, OCF_ERR_GENERIC, ENXIO,
			 "%s answers at %s, not %s: if it is the one that you mean, call it so, "
			 "and give --address; else correct the address",
			 node, opts->address, opts->node);
}

static int greet(struct line *l, struct ferry_error *err)
{
	struct frame_hello hello = { .lowest = FRAME_VERSION, .highest = FRAME_VERSION };
	unsigned char body[FRAME_SMALL_MAX];
	char node[FRAME_NODE_SIZE];
	struct frame_head h;
	int r;

	snprintf(hello.node, sizeof hello.node, "%.63s", l->x->opts.self);
	r = channel_send(l->c, FRAME_HELLO, 0, body, frame_put_hello(body, &hello), err);
	if (r == 0)
		r = channel_next(l->c, &h, err);
	if (r == 0 && (h.type != FRAME_WELCOME || h.arg != FRAME_VERSION))
		r = error_set(err, OCF_ERR_GENERIC, EPROTO, "the peer answered a hello with %s",
			      frame_name(h.type));
	if (r == 0)
		r = channel_body(l->c, body, h.len, err);
	if (r == 0)
		r = frame_get_welcome(body, h.len, node, err);
	return r < 0 ? r : check_node(&l->x->opts, node, err);
}

int line_open(struct line *l, struct ferry_error *err)
{
	const struct xfer_opts *opts = &l->x->opts;
	const struct channel_opts co = { .key = opts->key,
					 .idle_timeout_ms = opts->idle_timeout_ms,
					 .stall_timeout_ms = opts->stall_timeout_ms,
					 .deadline = opts->deadline,
					 .stop = stop,
					 .arg = l->x };
	int fd = -1, r = l->room.chunk ? 0 : buffer_init(&l->room, err);

	if (r < 0 || l->c)
		return r;
	r = connect_to(opts->address, opts->port, CONNECT_MS, opts->deadline, &fd, err);
	if (r < 0)
		return r;
	r = channel_open(fd, &co, &l->c, err);
	if (r == 0)
		r = greet(l, err);
	l->turned_away = r == -ECONNRESET;
	return r;
}

/* ---- several at once ---- */

struct part {
	struct line *line;
	int i;
	int (*fn)(struct line *l, int i, void *arg, struct ferry_error *e);
	void *arg;
};

static void *run_part(void *arg)
{
	struct part *p = arg;

	error_clear(&p->line->e);
	p->line->r = p->fn(p->line, p->i, p->arg, &p->line->e);
	if (p->line->r < 0)
		p->line->x->failed = true;
	return NULL;
}

int lines_for(const struct xfer *x, uint64_t size)
{
	uint64_t worth = size == FRAME_SIZE_UNKNOWN ? XFER_STREAMS_MAX : size / WORTH + 1;

	return worth < (uint64_t)x->opts.streams ? (int)worth : x->opts.streams;
}

int lines_run(struct xfer *x, int n,
	      int (*fn)(struct line *l, int i, void *arg, struct ferry_error *err), void *arg,
	      struct ferry_error *err)
{
	struct part parts[XFER_STREAMS_MAX];
	const struct line *cause = NULL;
	int started = 1;

	x->failed = false;
	for (int i = 0; i < n; i++)
		parts[i] = (struct part){ &x->lines[i], i, fn, arg };
	for (; started < n; started++)
		if (pthread_create(&x->lines[started].thread, NULL, run_part, &parts[started]) != 0)
			break;
	if (started < n) {
		x->failed = true;
		x->lines[0].r = error_set(&x->lines[0].e, OCF_ERR_GENERIC, EAGAIN,
					  "no thread for another connection");
	} else {
		run_part(&parts[0]);
	}
	for (int i = 1; i < started; i++)
		pthread_join(x->lines[i].thread, NULL);
	/* A connection that was stopped because another one failed (ECONNABORTED) does not know the
	 * cause. */
	for (int i = 0; i < started; i++)
		if (x->lines[i].r < 0 && (!cause || cause->r == -ECONNABORTED))
			cause = &x->lines[i];
	return cause ? error_set(err, cause->e.code, -cause->r, "%s", cause->e.text) : 0;
}

/* ---- trying again ---- */

/* Whether trying again makes sense: a broken connection or a restarted ferryd may come back. An
 * error that the peer has sent is final, unless it means "later". */
static bool may_pass(const struct xfer *x, int r)
{
	bool said = false;

	for (int i = 0; i < XFER_STREAMS_MAX; i++)
		said = said || (x->lines[i].c && channel_error_is_remote(x->lines[i].c));
	switch (-r) {
	case EBUSY:
	case ESHUTDOWN:
	case EAGAIN:
		return true;
	case ECONNRESET:
	case ECONNREFUSED:
	case ECONNABORTED:
	case ETIMEDOUT:
	case EHOSTUNREACH:
	case ENETUNREACH:
	case ENETDOWN:
	case EHOSTDOWN:
	case EPIPE:
		return !said;
	default:
		return false;
	}
}

int xfer_try(struct xfer *x, int (*try)(struct xfer *x, void *arg, struct ferry_error *err),
	     void *arg, struct xfer_progress *p, struct ferry_error *err)
{
	struct ferry_deadline first = deadline_min(x->opts.deadline, FIRST_MS),
			      idle = x->opts.deadline;
	uint64_t far = 0;

	if (x->opts.stall_timeout_ms)
		idle = deadline_min(x->opts.deadline, x->opts.stall_timeout_ms);
	for (int64_t pause = PAUSE_MS;;
	     pause = pause * 2 > PAUSE_MAX_MS ? PAUSE_MAX_MS : pause * 2) {
		struct ferry_error why = FERRY_ERROR_INIT;
		int r, user;

		x->failed = false;
		r = try(x, arg, &why);
		if (r == 0)
			return 0;
		for (int i = 0; i < XFER_STREAMS_MAX; i++)
			x->met = x->met || x->lines[i].turned_away ||
				 (x->lines[i].c &&
				  channel_counts(x->lines[i].c)->frames_in[FRAME_WELCOME] > 0);
		user = x->opts.stop ? x->opts.stop(x->opts.arg) : 0;
		if (x->opts.stall_timeout_ms && p->done > far) {
			far = p->done;
			idle = deadline_min(x->opts.deadline, x->opts.stall_timeout_ms);
		}
		if (user || !may_pass(x, r) || deadline_passed(x->met ? idle : first)) {
			/* Tell the peers that wait for more that none will come. */
			for (int i = 0; i < XFER_STREAMS_MAX; i++)
				if (x->lines[i].c && r != -ECONNRESET &&
				    !channel_error_is_remote(x->lines[i].c))
					channel_abort(x->lines[i].c, FRAME_CANCEL, &why);
			hang_up(x);
			error_context(&why, "%s", x->opts.node);
			return error_set(err, why.code, -r, "%s", why.text);
		}
		hang_up(x);
		p->tries++;
		deadline_sleep(x->opts.deadline, pause);
	}
}
