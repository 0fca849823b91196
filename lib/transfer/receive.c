/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/transfer/receive.h"

#include <errno.h>

#include "lib/transfer/keepalive.h"
#include "lib/transfer/state.h"
#include "lib/util/ocf.h"

int receive_next(struct channel *channel, int *state, struct frame_head *ret_h,
		 struct ferry_error *err)
{
	do {
		/* If the peer sends faster than this end writes, no read ever waits, so stop() must
		 * be asked here. */
		int r = channel_check_cancelled(channel, err), next;

		if (r == 0)
			r = channel_next(channel, ret_h, err);
		if (r < 0)
			return r;
		next = receiver_next(*state, ret_h->type);
		if (next < 0)
			return error_set(err, OCF_ERR_GENERIC, EPROTO,
					 "the peer sent %s in the state \"%s\"",
					 frame_name(ret_h->type), receiver_name(*state));
		*state = next;
		if (ret_h->type == FRAME_ALIVE && ret_h->len != 0)
			return error_set(err, OCF_ERR_GENERIC, EBADMSG,
					 "the peer sent an ALIVE with a body");
	} while (ret_h->type == FRAME_ALIVE);
	return 0;
}

static int take_data(struct channel *channel, const struct frame_head *h, const struct sink *s,
		     struct buffer *room, uint64_t *ret_len, struct ferry_error *err)
{
	unsigned char head[FRAME_DATA_HEAD];
	struct frame_data d = { .extent = 0 };
	size_t folded, len = h->len - FRAME_DATA_HEAD;
	int r = h->len <= FRAME_DATA_HEAD
			? error_set(err, OCF_ERR_GENERIC, EBADMSG, "the peer sent an empty chunk")
			: 0;

	if (r == 0)
		r = channel_body(channel, head, sizeof head, err);
	if (r == 0)
		r = frame_get_data(head, h->len, &d, err);
	if (r == 0 && d.packed)
		r = buffer_alloc_compressed(room, err);
	if (r == 0)
		r = channel_body(channel, d.packed ? room->packed : room->chunk, len, err);
	if (r < 0)
		return r;
	folded = sparse_length(d.mask, d.extent);
	if (d.packed && buffer_decompress(room, len, folded) != folded)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "the chunk at %llu cannot be unpacked",
				 (unsigned long long)h->arg);
	*ret_len = d.extent;
	return sink_data(s, h->arg, &d, room->chunk, err);
}

static int take_zeros(struct channel *channel, const struct frame_head *h, const struct sink *s,
		      uint64_t *ret_len, struct ferry_error *err)
{
	unsigned char body[8];
	int r = h->len == sizeof body ? channel_body(channel, body, sizeof body, err)
				      : error_set(err, OCF_ERR_GENERIC, EBADMSG,
						  "the peer sent a ZERO that is none");

	if (r < 0)
		return r;
	*ret_len = frame_u64(body);
	return sink_zeros(s, h->arg, *ret_len, err);
}

struct have {
	const struct sink *sink;
	struct buffer *room;
	uint64_t first;
	size_t n;
	unsigned char asked[8 * FRAME_ASK_MAX], bits[FRAME_ASK_MAX / 8];
};

static int look_up(void *arg, struct ferry_error *err)
{
	struct have *x = arg;

	return sink_have(x->sink, x->first, x->n, x->asked, x->room->chunk, x->bits, err);
}

static int answer(struct channel *channel, const struct frame_head *h, const struct sink *s,
		  struct buffer *room, uint64_t *ret_len, struct ferry_error *err)
{
	struct have x = { .sink = s, .room = room, .first = h->arg, .n = h->len / 8 };
	int r = h->len % 8 == 0 && x.n > 0 && x.n <= FRAME_ASK_MAX
			? channel_body(channel, x.asked, h->len, err)
			: error_set(err, OCF_ERR_GENERIC, EBADMSG,
				    "the peer sent an ASK that is none");

	if (r == 0)
		r = keepalive_run(channel, look_up, &x, err);
	for (size_t i = 0; r == 0 && i < x.n; i++)
		if (x.bits[i / 8] & (0x80 >> i % 8))
			*ret_len += FRAME_CHUNK;
	return r < 0 ? r : channel_send(channel, FRAME_HAVE, x.first, x.bits, (x.n + 7) / 8, err);
}

static int flush(void *arg, struct ferry_error *err)
{
	return sink_flush(arg, err);
}

int receive_part(struct channel *channel, int *state, const struct sink *s, struct buffer *room,
		 _Atomic uint64_t *done, struct ferry_error *err)
{
	struct frame_head h;
	int r;

	for (;;) {
		uint64_t len = 0;

		r = receive_next(channel, state, &h, err);
		if (r < 0)
			return r;
		if (h.type == FRAME_FLUSH)
			break;
		if (h.type == FRAME_DATA)
			r = take_data(channel, &h, s, room, &len, err);
		else if (h.type == FRAME_ZERO)
			r = take_zeros(channel, &h, s, &len, err);
		else
			r = answer(channel, &h, s, room, &len, err);
		if (r < 0)
			return r;
		if (done)
			*done += len;
	}
	if (h.len != 0)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "the peer sent a FLUSH with a body");
	r = keepalive_run(channel, flush, (void *)s, err);
	return r < 0 ? r : channel_send(channel, FRAME_FLUSHED, 0, NULL, 0, err);
}

int receive_finish(struct channel *channel, int *state, uint64_t *ret_size, uint64_t *ret_digest,
		   struct ferry_error *err)
{
	unsigned char body[8];
	struct frame_head h;
	int r = receive_next(channel, state, &h, err);

	if (r == 0)
		r = h.len == sizeof body ? channel_body(channel, body, sizeof body, err)
					 : error_set(err, OCF_ERR_GENERIC, EBADMSG,
						     "the peer sent a FINISH that is none");
	if (r < 0)
		return r;
	*ret_size = h.arg;
	*ret_digest = frame_u64(body);
	return 0;
}
