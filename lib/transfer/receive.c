/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/transfer/receive.h"

#include <errno.h>

#include "lib/util/ocf.h"
#include "lib/transfer/state.h"
#include "lib/transfer/keepalive.h"

int receive_next(struct channel *c, int *state, struct frame_head *ret_h, struct ferry_error *e)
{
	do {
		/* If the peer sends faster than this end writes, no read ever waits, so stop() must
		 * be asked here. */
		int r = channel_look(c, e), next;

		if (r == 0)
			r = channel_next(c, ret_h, e);
		if (r < 0)
			return r;
		next = receiver_next(*state, ret_h->type);
		if (next < 0)
			return error_set(e, OCF_ERR_GENERIC, EPROTO,
					 "the peer sent %s in the state \"%s\"",
					 frame_name(ret_h->type), receiver_name(*state));
		*state = next;
		if (ret_h->type == FRAME_ALIVE && ret_h->len != 0)
			return error_set(e, OCF_ERR_GENERIC, EBADMSG,
					 "the peer sent an ALIVE with a body");
	} while (ret_h->type == FRAME_ALIVE);
	return 0;
}

static int take_data(struct channel *c, const struct frame_head *h, const struct sink *s,
		     struct room *room, uint64_t *ret_len, struct ferry_error *e)
{
	unsigned char head[FRAME_DATA_HEAD];
	struct frame_data d = { .extent = 0 };
	size_t folded, len = h->len - FRAME_DATA_HEAD;
	int r = h->len <= FRAME_DATA_HEAD
			? error_set(e, OCF_ERR_GENERIC, EBADMSG, "the peer sent an empty chunk")
			: 0;

	if (r == 0)
		r = channel_body(c, head, sizeof head, e);
	if (r == 0)
		r = frame_get_data(head, h->len, &d, e);
	if (r == 0 && d.packed)
		r = room_packed(room, e);
	if (r == 0)
		r = channel_body(c, d.packed ? room->packed : room->chunk, len, e);
	if (r < 0)
		return r;
	folded = fold_length(d.mask, d.extent);
	if (d.packed && room_unpack(room, len, folded) != folded)
		return error_set(e, OCF_ERR_GENERIC, EBADMSG,
				 "the chunk at %llu cannot be unpacked",
				 (unsigned long long)h->arg);
	*ret_len = d.extent;
	return sink_data(s, h->arg, &d, room->chunk, e);
}

static int take_zeros(struct channel *c, const struct frame_head *h, const struct sink *s,
		      uint64_t *ret_len, struct ferry_error *e)
{
	unsigned char body[8];
	int r = h->len == sizeof body ? channel_body(c, body, sizeof body, e)
				      : error_set(e, OCF_ERR_GENERIC, EBADMSG,
						  "the peer sent a ZERO that is none");

	if (r < 0)
		return r;
	*ret_len = frame_u64(body);
	return sink_zeros(s, h->arg, *ret_len, e);
}

struct have {
	const struct sink *sink;
	struct room *room;
	uint64_t first;
	size_t n;
	unsigned char asked[8 * FRAME_ASK_MAX], bits[FRAME_ASK_MAX / 8];
};

static int look_up(void *arg, struct ferry_error *e)
{
	struct have *x = arg;

	return sink_have(x->sink, x->first, x->n, x->asked, x->room->chunk, x->bits, e);
}

static int answer(struct channel *c, const struct frame_head *h, const struct sink *s,
		  struct room *room, uint64_t *ret_len, struct ferry_error *e)
{
	struct have x = { .sink = s, .room = room, .first = h->arg, .n = h->len / 8 };
	int r = h->len % 8 == 0 && x.n > 0 && x.n <= FRAME_ASK_MAX
			? channel_body(c, x.asked, h->len, e)
			: error_set(e, OCF_ERR_GENERIC, EBADMSG,
				    "the peer sent an ASK that is none");

	if (r == 0)
		r = busy_run(c, look_up, &x, e);
	for (size_t i = 0; r == 0 && i < x.n; i++)
		if (x.bits[i / 8] & (0x80 >> i % 8))
			*ret_len += FRAME_CHUNK;
	return r < 0 ? r : channel_send(c, FRAME_HAVE, x.first, x.bits, (x.n + 7) / 8, e);
}

static int flush(void *arg, struct ferry_error *e)
{
	return sink_flush(arg, e);
}

int receive_part(struct channel *c, int *state, const struct sink *s, struct room *room,
		 _Atomic uint64_t *done, struct ferry_error *e)
{
	struct frame_head h;
	int r;

	for (;;) {
		uint64_t len = 0;

		r = receive_next(c, state, &h, e);
		if (r < 0)
			return r;
		if (h.type == FRAME_FLUSH)
			break;
		if (h.type == FRAME_DATA)
			r = take_data(c, &h, s, room, &len, e);
		else if (h.type == FRAME_ZERO)
			r = take_zeros(c, &h, s, &len, e);
		else
			r = answer(c, &h, s, room, &len, e);
		if (r < 0)
			return r;
		if (done)
			*done += len;
	}
	if (h.len != 0)
		return error_set(e, OCF_ERR_GENERIC, EBADMSG, "the peer sent a FLUSH with a body");
	r = busy_run(c, flush, (void *)s, e);
	return r < 0 ? r : channel_send(c, FRAME_FLUSHED, 0, NULL, 0, e);
}

int receive_finish(struct channel *c, int *state, uint64_t *ret_size, uint64_t *ret_digest,
		   struct ferry_error *e)
{
	unsigned char body[8];
	struct frame_head h;
	int r = receive_next(c, state, &h, e);

	if (r == 0)
		r = h.len == sizeof body ? channel_body(c, body, sizeof body, e)
					 : error_set(e, OCF_ERR_GENERIC, EBADMSG,
						     "the peer sent a FINISH that is none");
	if (r < 0)
		return r;
	*ret_size = h.arg;
	*ret_digest = frame_u64(body);
	return 0;
}
