/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/transfer/send.h"

#include <errno.h>
#include <string.h>
#include <time.h>

#include "lib/transfer/state.h"
#include "lib/util/ocf.h"

#define LEVEL 1 /* of zstd */
#define ALIVE_MS 10000
#define WAIT_MS 1000

/* The state of one connection. */
struct sending {
	struct channel *c;
	int *state;
	struct work *w;
	struct buffer *room;
	struct compressor squeeze;
	uint64_t zeros_at, zeros; /* a run of zeros that was not sent yet */
	unsigned char have[TABLE_RUN / 8];
};

static int advance_state(int *state, int type, struct ferry_error *err)
{
	int next = sender_next(*state, type);

	if (next < 0)
		return error_set(err, OCF_ERR_GENERIC, EPROTO, "%s in the state \"%s\" of a sender",
				 frame_name(type), sender_name(*state));
	*state = next;
	return 0;
}

int send_step(struct channel *channel, int *state, int type, uint64_t arg, const void *body,
	      size_t len, struct ferry_error *err)
{
	int r = advance_state(state, type, err);

	return r < 0 ? r : channel_send(channel, type, arg, body, len, err);
}

int send_await(struct channel *channel, int *state, int type, struct frame_head *ret_h,
	       struct ferry_error *err)
{
	const struct ferry_deadline until = channel_stall_deadline(channel);

	for (;;) {
		int r = channel_next(channel, ret_h, err);

		if (r == 0)
			r = advance_state(state, ret_h->type, err);
		if (r == 0 && ret_h->type != type && ret_h->type != FRAME_ALIVE)
			r = error_set(err, OCF_ERR_GENERIC, EPROTO, "the peer sent %s, not %s",
				      frame_name(ret_h->type), frame_name(type));
		if (r == 0 && ret_h->type == FRAME_ALIVE && deadline_passed(until))
			r = error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
				      "the peer is alive, but does not get on");
		if (r < 0 || ret_h->type == type)
			return r;
	}
}

/* While we send, the peer sends nothing but errors and ALIVE. */
static int hear(struct sending *s, struct ferry_error *err)
{
	struct frame_head h;
	int r = 0;

	while (r == 0 && channel_has_input(s->c)) {
		r = channel_next(s->c, &h, err);
		if (r == 0 && h.type != FRAME_ALIVE)
			r = error_set(err, OCF_ERR_GENERIC, EPROTO,
				      "the peer sent %s while it was sent to", frame_name(h.type));
	}
	return r < 0 ? r : channel_check_cancelled(s->c, err);
}

static int64_t clock_ns(clockid_t id)
{
	struct timespec ts;

	clock_gettime(id, &ts);
	return (int64_t)ts.tv_sec * 1000000000 + ts.tv_nsec;
}

static int64_t now_ns(void)
{
	return clock_ns(CLOCK_MONOTONIC);
}

static int tell_zeros(struct sending *s, struct ferry_error *err)
{
	unsigned char body[8];
	uint64_t len = s->zeros;

	if (len == 0)
		return 0;
	s->zeros = 0;
	frame_put_u64(body, len);
	return send_step(s->c, s->state, FRAME_ZERO, s->zeros_at, body, sizeof body, err);
}

static int send_data(struct sending *s, uint64_t off, struct frame_data *d, size_t len,
		     struct ferry_error *err)
{
	unsigned char *bytes = s->room->chunk, *frame;
	int64_t before;
	int r = advance_state(s->state, FRAME_DATA, err);

	if (compress_wants(&s->squeeze)) {
		/* This thread's CPU time, so that other load on the processor does not count. */
		int64_t begun = clock_ns(CLOCK_THREAD_CPUTIME_ID);
		size_t out = buffer_compress(s->room, len, LEVEL);

		if (compress_tried(&s->squeeze, len, out,
				   clock_ns(CLOCK_THREAD_CPUTIME_ID) - begun)) {
			d->packed = true;
			bytes = s->room->packed;
			len = out;
		}
	}
	frame = bytes - FRAME_DATA_HEAD - FRAME_HEAD;
	frame_put_head(frame, FRAME_DATA, off, FRAME_DATA_HEAD + len);
	frame_put_data(frame + FRAME_HEAD, d);
	if (s->w->pace && s->w->pace->rate > 0)
		ratelimit_wait(s->w->pace, len);
	before = now_ns();
	if (r == 0)
		r = channel_send_whole(s->c, frame, FRAME_HEAD + FRAME_DATA_HEAD + len, err);
	compress_sent(&s->squeeze, len, now_ns() - before);
	return r;
}

/* Read chunk I, of LEN bytes, and note its digest. *ret_folded is 0 for zeros. */
static int look_at(struct sending *s, uint64_t i, size_t len, struct frame_data *ret_d,
		   size_t *ret_folded, struct ferry_error *err)
{
	uint64_t off = i * FRAME_CHUNK;
	int r;

	if (i >= s->w->table->chunks)
		return error_set(err, OCF_ERR_GENERIC, EFBIG,
				 "%s has grown beyond what can be sent, 4 TiB", s->w->source->path);
	*ret_folded = 0;
	*ret_d = (struct frame_data){ .extent = (uint32_t)len, .digest = DIGEST_ZEROS };
	if (!source_hole(s->w->source, off, len)) {
		r = source_read(s->w->source, s->room->chunk, len, off, err);
		if (r < 0)
			return r;
		*ret_folded = sparse_pack(s->room->chunk, len, ret_d->mask);
		ret_d->digest = sparse_digest(s->room->chunk, *ret_folded, ret_d->mask);
	}
	s->w->table->digests[i] = ret_d->digest;
	return 0;
}

static int send_chunk(struct sending *s, uint64_t i, size_t len, struct ferry_error *err)
{
	struct frame_data d;
	size_t folded;
	int r = hear(s, err);

	if (r == 0)
		r = look_at(s, i, len, &d, &folded, err);
	if (r < 0)
		return r;
	if (folded > 0) {
		r = tell_zeros(s, err);
		return r < 0 ? r : send_data(s, i * FRAME_CHUNK, &d, folded, err);
	}
	if (s->zeros > 0 && s->zeros_at + s->zeros != i * FRAME_CHUNK)
		r = tell_zeros(s, err);
	if (s->zeros == 0)
		s->zeros_at = i * FRAME_CHUNK;
	s->zeros += len;
	return r;
}

/* Length of chunk I; waits for it if the file is growing. 0: the file ended before it. */
static int64_t wait_for(struct sending *s, uint64_t i, struct ferry_error *err)
{
	int64_t told = now_ns();

	for (;;) {
		int64_t there = source_ready(s->w->source, i * FRAME_CHUNK, FRAME_CHUNK, WAIT_MS);
		int r = 0;

		if (there == -ECANCELED)
			return error_set(err, OCF_ERR_GENERIC, ECANCELED,
					 "%s was given up by who writes it", s->w->source->path);
		if (there != -EAGAIN)
			return there;
		r = tell_zeros(s, err);
		if (r == 0 && now_ns() - told > ALIVE_MS * 1000000LL) {
			r = send_step(s->c, s->state, FRAME_ALIVE, 0, NULL, 0, err);
			told = now_ns();
		}
		if (r == 0)
			r = hear(s, err);
		if (r < 0)
			return r;
	}
}

/* Ask the receiver which of N chunks from FIRST on it already has. */
static int ask(struct sending *s, uint64_t first, unsigned int n, struct ferry_error *err)
{
	unsigned char body[8 * TABLE_RUN];
	struct frame_head h;
	int r = tell_zeros(s, err);

	for (unsigned int i = 0; r == 0 && i < n; i++) {
		int64_t len = wait_for(s, first + i,
				       err); /* it is there, unless the writer has just given up */
		struct frame_data d;
		size_t folded;

		if (len < 0)
			return (int)len;
		r = look_at(s, first + i, (size_t)len, &d, &folded, err);
		frame_put_u64(body + 8 * i, s->w->table->digests[first + i]);
	}
	if (r == 0)
		r = send_step(s->c, s->state, FRAME_ASK, first, body, 8 * n, err);
	if (r == 0)
		r = send_await(s->c, s->state, FRAME_HAVE, &h, err);
	if (r == 0 && (h.arg != first || h.len != (n + 7) / 8))
		r = error_set(err, OCF_ERR_GENERIC, EBADMSG,
			      "the peer answered what was not asked");
	return r < 0 ? r : channel_body(s->c, s->have, h.len, err);
}

/* *ret_end: the file ends in this run. */
static int send_run(struct sending *s, uint64_t first, unsigned int n, bool *ret_end,
		    struct ferry_error *err)
{
	int r = 0;

	if (s->w->ask) {
		unsigned int there = 0;

		while (there < n) {
			int64_t len = wait_for(s, first + there, err);

			if (len < 0)
				return (int)len;
			if (len > 0)
				there++;
			if (len < FRAME_CHUNK)
				break;
		}
		memset(s->have, 0, sizeof s->have);
		if (there > 0)
			r = ask(s, first, there, err);
	}
	for (unsigned int i = 0; r == 0 && i < n; i++) {
		int64_t len = wait_for(s, first + i, err);

		if (len < 0)
			return (int)len;
		*ret_end = len < FRAME_CHUNK;
		if (len == 0)
			break;
		if (s->w->ask && (s->have[i / 8] & (0x80 >> i % 8)))
			*s->w->kept += (uint64_t)len;
		else
			r = send_chunk(s, first + i, (size_t)len, err);
		*s->w->done += (uint64_t)len;
		if (*ret_end)
			break;
	}
	return r;
}

int send_part(struct channel *channel, int *state, struct work *w, struct buffer *room,
	      struct ferry_error *err)
{
	/* The connections take a growing file chunk by chunk: with whole runs, one would wait for
	 * the end of its run, and the others for the beginning of theirs. */
	unsigned int n = w->source->grows && !w->ask ? 1 : TABLE_RUN;
	struct sending s = { .c = channel,
			     .state = state,
			     .w = w,
			     .room = room,
			     .squeeze = COMPRESS_INIT(w->squeeze) };
	struct frame_head h;
	bool end = false;
	int r = 0;

	while (r == 0 && !end) {
		uint64_t first = atomic_fetch_add(&w->next, (uint64_t)n * w->shares);

		if (first + n > w->table->chunks + TABLE_RUN ||
		    (!w->source->grows && source_ready(w->source, first * FRAME_CHUNK, 1, 0) == 0))
			break;
		r = send_run(&s, first, n, &end, err);
	}
	if (r == 0)
		r = tell_zeros(&s, err);
	if (r == 0)
		r = send_step(channel, state, FRAME_FLUSH, 0, NULL, 0, err);
	return r < 0 ? r : send_await(channel, state, FRAME_FLUSHED, &h, err);
}

int send_finish(struct channel *channel, int *state, uint64_t size, uint64_t digest,
		struct ferry_error *err)
{
	unsigned char body[8];
	struct frame_head h;
	int r;

	frame_put_u64(body, digest);
	r = send_step(channel, state, FRAME_FINISH, size, body, sizeof body, err);
	return r < 0 ? r : send_await(channel, state, FRAME_DONE, &h, err);
}
