/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The sending side of a connection. */
#include "lib/transfer/send.h"

#include <errno.h>
#include <string.h>
#include <time.h>

#include "lib/transfer/state.h"

#define ZSTD_LEVEL 1
#define ALIVE_INTERVAL_MS 10000
#define POLL_INTERVAL_MS 1000

struct sender {
	struct channel *channel;
	int *state;
	struct send_job *job;
	struct buffer *buffer;
	struct compressor compressor;
	uint64_t zero_offset, zero_len; /* pending ZERO frame */
	unsigned char have[TABLE_BATCH / 8]; /* HAVE bitmap of the current batch */
};

static int advance_state(int *state, int type, struct ferry_error *err)
{
	int next = sender_next(*state, type);

	if (next < 0)
		return error_fail(err, EPROTO, "unexpected %s in sender state \"%s\"",
				  frame_name(type), sender_name(*state));
	*state = next;
	return 0;
}

int send_frame(struct channel *channel, int *state, int type, uint64_t arg, const void *body,
	       size_t len, struct ferry_error *err)
{
	int r = advance_state(state, type, err);

	if (r < 0)
		return r;
	return channel_send(channel, type, arg, body, len, err);
}

int send_request(struct channel *channel, int *state, int type, uint64_t arg, const void *body,
		 size_t len, int reply, struct frame_header *ret_header, struct ferry_error *err)
{
	struct ferry_deadline deadline;
	int r = send_frame(channel, state, type, arg, body, len, err);

	if (r < 0)
		return r;
	deadline = channel_stall_deadline(channel);
	for (;;) {
		r = channel_recv_header(channel, ret_header, err);
		if (r < 0)
			return r;
		r = advance_state(state, ret_header->type, err);
		if (r < 0)
			return r;
		if (ret_header->type == reply)
			return 0;
		if (ret_header->type != FRAME_ALIVE)
			return error_fail(err, EPROTO, "peer sent %s instead of %s",
					  frame_name(ret_header->type), frame_name(reply));
		if (deadline_passed(deadline))
			return error_fail(err, ETIMEDOUT, "peer is alive but makes no progress");
	}
}

/* Process pending input. While it receives chunks, the peer may only send errors and ALIVE. */
static int poll_peer(struct sender *sender, struct ferry_error *err)
{
	while (channel_has_input(sender->channel)) {
		struct frame_header header;
		int r = channel_recv_header(sender->channel, &header, err);

		if (r < 0)
			return r;
		if (header.type != FRAME_ALIVE)
			return error_fail(err, EPROTO, "unexpected %s from peer while sending",
					  frame_name(header.type));
	}
	return channel_check_cancelled(sender->channel, err);
}

static int send_pending_zeros(struct sender *sender, struct ferry_error *err)
{
	unsigned char body[8];
	uint64_t len = sender->zero_len;

	if (len == 0)
		return 0;
	sender->zero_len = 0;
	frame_encode_u64(body, len);
	return send_frame(sender->channel, sender->state, FRAME_ZERO, sender->zero_offset, body,
			  sizeof body, err);
}

static int send_data(struct sender *sender, uint64_t offset, struct frame_data *data, size_t len,
		     struct ferry_error *err)
{
	unsigned char *payload = sender->buffer->chunk, *frame;
	int64_t send_start;
	int r = advance_state(sender->state, FRAME_DATA, err);

	if (r < 0)
		return r;
	if (compress_should_try(&sender->compressor)) {
		/* Use thread CPU time, so that other load does not distort the cost. */
		int64_t cpu_start = clock_ns(CLOCK_THREAD_CPUTIME_ID);
		size_t compressed_len = buffer_compress(sender->buffer, len, ZSTD_LEVEL);

		if (compress_record_result(&sender->compressor, len, compressed_len,
					   clock_ns(CLOCK_THREAD_CPUTIME_ID) - cpu_start)) {
			data->compressed = true;
			payload = sender->buffer->compressed;
			len = compressed_len;
		}
	}
	frame = payload - FRAME_DATA_HEADER_SIZE - FRAME_HEADER_SIZE;
	frame_encode_header(frame, FRAME_DATA, offset, FRAME_DATA_HEADER_SIZE + len);
	frame_encode_data(frame + FRAME_HEADER_SIZE, data);
	if (sender->job->ratelimit)
		ratelimit_wait(sender->job->ratelimit, len);
	send_start = clock_ns(CLOCK_MONOTONIC);
	r = channel_send_frame(sender->channel, frame,
			       FRAME_HEADER_SIZE + FRAME_DATA_HEADER_SIZE + len, err);
	compress_record_send(&sender->compressor, len, clock_ns(CLOCK_MONOTONIC) - send_start);
	return r;
}

/* Read and pack a chunk of LEN bytes, and record its digest. *ret_packed_len is 0 for zeros. */
static int read_chunk(struct sender *sender, uint64_t index, size_t len,
		      struct frame_data *ret_data, size_t *ret_packed_len, struct ferry_error *err)
{
	const struct send_job *job = sender->job;
	unsigned char *chunk = sender->buffer->chunk;
	uint64_t offset = index * FRAME_CHUNK;

	*ret_packed_len = 0;
	*ret_data = (struct frame_data){ .extent = (uint32_t)len, .digest = DIGEST_ZEROS };
	if (index >= job->table->chunks)
		return error_fail(err, EFBIG, "%s grew beyond the limit of 4 TiB",
				  job->source->path);

	if (!source_is_hole(job->source, offset, len)) {
		int r = source_read(job->source, chunk, len, offset, err);

		if (r < 0)
			return r;
		*ret_packed_len = sparse_pack(chunk, len, ret_data->mask);
		ret_data->digest = sparse_digest(chunk, *ret_packed_len, ret_data->mask);
	}
	job->table->digests[index] = ret_data->digest;
	return 0;
}

static int send_chunk(struct sender *sender, uint64_t index, size_t len, struct ferry_error *err)
{
	uint64_t offset = index * FRAME_CHUNK;
	struct frame_data data;
	size_t packed_len;
	int r = poll_peer(sender, err);

	if (r < 0)
		return r;
	r = read_chunk(sender, index, len, &data, &packed_len, err);
	if (r < 0)
		return r;

	/* Adjacent chunks of zeros are coalesced into one frame. */
	if (packed_len > 0 || sender->zero_offset + sender->zero_len != offset) {
		r = send_pending_zeros(sender, err);
		if (r < 0)
			return r;
	}
	if (packed_len > 0)
		return send_data(sender, offset, &data, packed_len, err);
	if (sender->zero_len == 0)
		sender->zero_offset = offset;
	sender->zero_len += len;
	return 0;
}

/* Wait until a chunk is readable. Returns its length, 0 beyond the end of the file, or -errno. */
static int64_t wait_for_chunk(struct sender *sender, uint64_t index, struct ferry_error *err)
{
	struct source *source = sender->job->source;
	struct ferry_deadline next_alive = deadline_in(ALIVE_INTERVAL_MS);

	for (;;) {
		int64_t len =
			source_wait(source, index * FRAME_CHUNK, FRAME_CHUNK, POLL_INTERVAL_MS);
		int r;

		if (len == -ECANCELED)
			return error_fail(err, ECANCELED, "%s: aborted by its writer",
					  source->path);
		if (len != -EAGAIN)
			return len;

		r = send_pending_zeros(sender, err);
		if (r < 0)
			return r;
		if (deadline_passed(next_alive)) {
			r = send_frame(sender->channel, sender->state, FRAME_ALIVE, 0, NULL, 0,
				       err);
			if (r < 0)
				return r;
			next_alive = deadline_in(ALIVE_INTERVAL_MS);
		}
		r = poll_peer(sender, err);
		if (r < 0)
			return r;
	}
}

/* Wait for COUNT chunks starting at FIRST. Returns how many of them exist, or -errno. */
static int wait_for_batch(struct sender *sender, uint64_t first, unsigned int count,
			  struct ferry_error *err)
{
	for (unsigned int i = 0; i < count; i++) {
		int64_t len = wait_for_chunk(sender, first + i, err);

		if (len < 0)
			return (int)len;
		if (len < FRAME_CHUNK)
			return (int)i + (len > 0);
	}
	return (int)count;
}

/* Find out which chunks of a batch the receiver already has, and fill sender->have. */
static int query_batch(struct sender *sender, uint64_t first, unsigned int count,
		       struct ferry_error *err)
{
	unsigned char body[8 * TABLE_BATCH];
	struct frame_header header;
	int r;

	memset(sender->have, 0, sizeof sender->have);
	r = wait_for_batch(sender, first, count, err);
	if (r <= 0)
		return r;
	count = (unsigned int)r;
	r = send_pending_zeros(sender, err);
	if (r < 0)
		return r;

	for (unsigned int i = 0; i < count; i++) {
		/* Does not block, but fails if the writer has aborted in the meantime. */
		int64_t len = wait_for_chunk(sender, first + i, err);
		struct frame_data data;
		size_t packed_len;

		if (len < 0)
			return (int)len;
		r = read_chunk(sender, first + i, (size_t)len, &data, &packed_len, err);
		if (r < 0)
			return r;
		frame_encode_u64(body + 8 * i, data.digest);
	}

	r = send_request(sender->channel, sender->state, FRAME_ASK, first, body, 8 * count,
			 FRAME_HAVE, &header, err);
	if (r < 0)
		return r;
	if (header.arg != first || header.len != (count + 7) / 8)
		return error_fail(err, EBADMSG, "peer's HAVE does not match ASK");
	return channel_recv_body(sender->channel, sender->have, header.len, err);
}

/* Sets *ret_eof if the file ends within this batch. */
static int send_batch(struct sender *sender, uint64_t first, unsigned int count, bool *ret_eof,
		      struct ferry_error *err)
{
	const struct send_job *job = sender->job;
	int r = 0;

	if (job->resume)
		r = query_batch(sender, first, count, err);
	if (r < 0)
		return r;
	for (unsigned int i = 0; i < count; i++) {
		int64_t len = wait_for_chunk(sender, first + i, err);

		if (len < 0)
			return (int)len;
		*ret_eof = len < FRAME_CHUNK;
		if (len == 0)
			break;
		if (job->resume && (sender->have[i / 8] & (0x80 >> i % 8)))
			*job->kept += (uint64_t)len;
		else
			r = send_chunk(sender, first + i, (size_t)len, err);
		*job->done += (uint64_t)len;
		if (r < 0 || *ret_eof)
			return r;
	}
	return 0;
}

int send_chunks(struct channel *channel, int *state, struct send_job *job, struct buffer *buffer,
		struct ferry_error *err)
{
	/*
	 * Distribute a growing file chunk by chunk. With batches, one connection would wait for the
	 * end of its batch while the others wait for the start of theirs.
	 */
	unsigned int count = job->source->growing && !job->resume ? 1 : TABLE_BATCH;
	struct sender sender = {
		.channel = channel,
		.state = state,
		.job = job,
		.buffer = buffer,
		.compressor = COMPRESS_INIT(job->compress),
	};
	struct frame_header header;
	bool eof = false;
	int r;

	while (!eof) {
		uint64_t first = atomic_fetch_add(&job->next, (uint64_t)count * job->stripes);

		if (first + count > job->table->chunks + TABLE_BATCH)
			break;
		if (!job->source->growing &&
		    source_wait(job->source, first * FRAME_CHUNK, 1, 0) == 0)
			break;
		r = send_batch(&sender, first, count, &eof, err);
		if (r < 0)
			return r;
	}

	r = send_pending_zeros(&sender, err);
	if (r < 0)
		return r;
	return send_request(channel, state, FRAME_FLUSH, 0, NULL, 0, FRAME_FLUSHED, &header, err);
}

int send_finish(struct channel *channel, int *state, const struct send_job *job,
		unsigned int stripe, struct ferry_error *err)
{
	const uint64_t size = source_size(job->source);
	unsigned char body[8];
	struct frame_header header;
	uint64_t digest;
	int r = source_check_unchanged(job->source, err);

	if (r < 0)
		return r;
	/* The code goes to the peer, which deletes its partial file after -EIO. */
	if (table_digest(job->table, size, stripe, job->stripes, &digest) < 0)
		return error_fail(err, EIO, "%s: some chunks were not sent", job->source->path);

	frame_encode_u64(body, digest);
	return send_request(channel, state, FRAME_FINISH, size, body, sizeof body, FRAME_DONE,
			    &header, err);
}
