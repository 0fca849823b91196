/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The receiving side of a connection. */
#include "lib/transfer/receive.h"

#include <errno.h>

#include "lib/transfer/keepalive.h"
#include "lib/transfer/state.h"

/* The payload of ASK, and the reply to it. */
struct chunk_query {
	const struct sink *sink;
	struct buffer *buffer;
	uint64_t first;
	size_t count;
	unsigned char digests[8 * FRAME_ASK_MAX];
	unsigned char bitmap[FRAME_ASK_MAX / 8];
};

static int length_error(const struct frame_header *header, struct ferry_error *err)
{
	return error_fail(err, EBADMSG, "malformed %s of %u bytes from peer",
			  frame_name(header->type), header->len);
}

int receive_next(struct channel *channel, int *state, struct frame_header *ret_header,
		 struct ferry_error *err)
{
	do {
		int next, r;

		/* Reads never block if the peer outpaces our disk, so check explicitly. */
		r = channel_check_cancelled(channel, err);
		if (r < 0)
			return r;
		r = channel_recv_header(channel, ret_header, err);
		if (r < 0)
			return r;

		next = receiver_next(*state, ret_header->type);
		if (next < 0)
			return error_fail(err, EPROTO, "unexpected %s in receiver state \"%s\"",
					  frame_name(ret_header->type), receiver_name(*state));
		*state = next;
		if (ret_header->type == FRAME_ALIVE && ret_header->len != 0)
			return length_error(ret_header, err);
	} while (ret_header->type == FRAME_ALIVE);
	return 0;
}

static int receive_u64_body(struct channel *channel, const struct frame_header *header,
			    uint64_t *ret_value, struct ferry_error *err)
{
	unsigned char body[8];
	int r;

	if (header->len != sizeof body)
		return length_error(header, err);
	r = channel_recv_body(channel, body, sizeof body, err);
	if (r < 0)
		return r;
	*ret_value = frame_decode_u64(body);
	return 0;
}

static int handle_data(struct channel *channel, const struct frame_header *header,
		       const struct sink *sink, struct buffer *buffer, uint64_t *ret_len,
		       struct ferry_error *err)
{
	unsigned char raw[FRAME_DATA_HEADER_SIZE];
	struct frame_data data;
	size_t packed_len, len;
	int r;

	if (header->len <= sizeof raw)
		return length_error(header, err);
	len = header->len - sizeof raw;
	r = channel_recv_body(channel, raw, sizeof raw, err);
	if (r < 0)
		return r;
	r = frame_decode_data(raw, header->len, &data, err);
	if (r < 0)
		return r;

	if (data.compressed) {
		r = buffer_alloc_compressed(buffer, err);
		if (r < 0)
			return r;
	}
	r = channel_recv_body(channel, data.compressed ? buffer->compressed : buffer->chunk, len,
			      err);
	if (r < 0)
		return r;
	packed_len = sparse_length(data.mask, data.extent);
	if (data.compressed && buffer_decompress(buffer, len, packed_len) != packed_len)
		return error_fail(err, EBADMSG, "cannot decompress chunk at offset %llu",
				  (unsigned long long)header->arg);

	*ret_len = data.extent;
	return sink_write_data(sink, header->arg, &data, buffer->chunk, err);
}

static int handle_zero(struct channel *channel, const struct frame_header *header,
		       const struct sink *sink, uint64_t *ret_len, struct ferry_error *err)
{
	int r = receive_u64_body(channel, header, ret_len, err);

	if (r < 0)
		return r;
	return sink_write_zeros(sink, header->arg, *ret_len, err);
}

static int match_chunks(void *arg, struct ferry_error *err)
{
	struct chunk_query *query = arg;

	return sink_match_chunks(query->sink, query->first, query->count, query->digests,
				 query->buffer->chunk, query->bitmap, err);
}

static int handle_ask(struct channel *channel, const struct frame_header *header,
		      const struct sink *sink, struct buffer *buffer, uint64_t *ret_len,
		      struct ferry_error *err)
{
	struct chunk_query query = {
		.sink = sink,
		.buffer = buffer,
		.first = header->arg,
		.count = header->len / 8,
	};
	int r;

	if (header->len % 8 != 0 || query.count == 0 || query.count > FRAME_ASK_MAX)
		return length_error(header, err);
	r = channel_recv_body(channel, query.digests, header->len, err);
	if (r < 0)
		return r;
	r = keepalive_run(channel, match_chunks, &query, err);
	if (r < 0)
		return r;

	for (size_t i = 0; i < query.count; i++)
		if (query.bitmap[i / 8] & (0x80 >> i % 8))
			*ret_len += FRAME_CHUNK;
	return channel_send(channel, FRAME_HAVE, query.first, query.bitmap, (query.count + 7) / 8,
			    err);
}

static int flush_sink(void *sink, struct ferry_error *err)
{
	return sink_flush(sink, err);
}

static int handle_flush(struct channel *channel, const struct frame_header *header,
			const struct sink *sink, struct ferry_error *err)
{
	int r;

	if (header->len != 0)
		return length_error(header, err);
	r = keepalive_run(channel, flush_sink, (void *)sink, err);
	if (r < 0)
		return r;
	return channel_send(channel, FRAME_FLUSHED, 0, NULL, 0, err);
}

int receive_chunks(struct channel *channel, int *state, const struct sink *sink,
		   struct buffer *buffer, _Atomic uint64_t *done, struct ferry_error *err)
{
	for (;;) {
		struct frame_header header;
		uint64_t len = 0;
		int r = receive_next(channel, state, &header, err);

		if (r < 0)
			return r;
		if (header.type == FRAME_FLUSH)
			return handle_flush(channel, &header, sink, err);

		if (header.type == FRAME_DATA)
			r = handle_data(channel, &header, sink, buffer, &len, err);
		else if (header.type == FRAME_ZERO)
			r = handle_zero(channel, &header, sink, &len, err);
		else
			r = handle_ask(channel, &header, sink, buffer, &len, err);
		if (r < 0)
			return r;
		if (done)
			*done += len;
	}
}

int receive_finish(struct channel *channel, int *state, const struct sink *sink,
		   unsigned int stripe, unsigned int stripes, uint64_t *ret_size,
		   struct ferry_error *err)
{
	struct frame_header header;
	uint64_t digest = 0;
	int r = receive_next(channel, state, &header, err);

	if (r < 0)
		return r;
	r = receive_u64_body(channel, &header, &digest, err);
	if (r < 0)
		return r;
	*ret_size = header.arg;
	return sink_verify(sink, header.arg, digest, stripe, stripes, err);
}
