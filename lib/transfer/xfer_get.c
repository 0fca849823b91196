/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The client side of GET. */
#include <errno.h>

#include "lib/transfer/receive.h"
#include "lib/transfer/state.h"
#include "lib/transfer/xfer_priv.h"

/* The content of a FILE frame. */
struct remote_file {
	uint64_t size, identity;
};

struct download {
	struct frame_request request;
	const struct destination *dest;
	struct xfer_progress *progress;
	struct table table;
	struct sink sink;
	struct remote_file file; /* as reported on the first stream */
	int state; /* of the first stream */
	int stripes;
	_Atomic bool single_stream; /* an additional connection has failed */
};

static int request_stripe(struct stream *stream, const struct download *download, int stripe,
			  int *state, struct remote_file *ret_file, struct ferry_error *err)
{
	struct frame_request request = download->request;
	struct channel *channel = stream->channel;
	unsigned char body[FRAME_CONTROL_MAX];
	struct frame_header header;
	int r;

	request.stripe = (uint8_t)stripe;
	request.stripes = (uint8_t)download->stripes;
	request.amount = stream->xfer->opts.rate;
	r = channel_send(channel, FRAME_GET, 0, body, frame_encode_request(body, &request), err);
	if (r < 0)
		return r;

	*state = RECEIVER_IDLE;
	r = receive_next(channel, state, &header, err);
	if (r < 0)
		return r;
	if (header.type != FRAME_FILE || header.len != 8 || header.arg > FRAME_SIZE_MAX)
		return error_fail(err, EPROTO, "unexpected %s in reply to GET",
				  frame_name(header.type));
	r = channel_recv_body(channel, body, 8, err);
	if (r < 0)
		return r;
	*ret_file = (struct remote_file){ header.arg, frame_decode_u64(body) };
	return 0;
}

static int start_extra_stream(struct stream *stream, struct download *download, int stripe,
			      int *state, struct ferry_error *err)
{
	struct remote_file file = { 0 };
	int r = stream_connect(stream, err);

	if (r < 0) {
		/*
		 * ferryd may be at its session limit. Other streams cannot take over this stripe,
		 * so use only one in the next attempt.
		 */
		if (r != -ECONNABORTED)
			download->single_stream = true;
		return r;
	}
	r = request_stripe(stream, download, stripe, state, &file, err);
	if (r < 0)
		return r;
	if (file.size != download->file.size || file.identity != download->file.identity)
		return error_fail(err, ESTALE, "%s was replaced during the transfer; try again",
				  download->request.name);
	return 0;
}

static int receive_stripe(struct stream *stream, int stripe, void *arg, struct ferry_error *err)
{
	struct download *download = arg;
	int state = download->state;
	uint64_t size;
	int r;

	if (stripe > 0) {
		r = start_extra_stream(stream, download, stripe, &state, err);
		if (r < 0)
			return r;
	}
	r = receive_chunks(stream->channel, &state, &download->sink, &stream->buffer,
			   &download->progress->done, err);
	if (r < 0)
		return r;
	r = receive_finish(stream->channel, &state, &download->sink, (unsigned int)stripe,
			   (unsigned int)download->stripes, &size, err);
	if (r < 0)
		return r;
	return channel_send(stream->channel, FRAME_DONE, size, NULL, 0, err);
}

static int receive_file(struct xfer *xfer, struct download *download, struct ferry_error *err)
{
	uint64_t size = download->file.size, existing = 0;
	bool preallocated = false;
	int r;

	r = destination_begin(download->dest, download->request.resume, size, size,
			      &download->sink.fd, &existing, &preallocated, err);
	if (r < 0)
		return r;
	r = table_create(NULL, &download->request, size, &download->table, NULL, err);
	if (r < 0)
		return r;
	download->progress->size = size;
	download->table.header->was_empty = existing == 0;
	download->table.header->preallocated = preallocated;

	r = streams_run(xfer, download->stripes, receive_stripe, download, err);
	if (r < 0)
		return r;
	return destination_commit(download->dest, download->sink.fd, size, err);
}

static int attempt_get(struct xfer *xfer, void *arg, struct ferry_error *err)
{
	struct download *download = arg;
	int r;

	download->progress->done = 0;
	download->request.resume = destination_partial_size(download->dest) > 0;
	download->stripes = download->single_stream ? 1 : xfer->opts.streams;
	r = stream_connect(&xfer->streams[0], err);
	if (r < 0)
		return r;
	r = request_stripe(&xfer->streams[0], download, 0, &download->state, &download->file, err);
	if (r < 0)
		return r;

	r = receive_file(xfer, download, err);
	table_close(&download->table);
	if (r < 0 && download->sink.fd >= 0)
		destination_abort(download->dest, download->sink.fd, r);
	sink_close(&download->sink);
	return r;
}

int xfer_get(struct xfer *xfer, const struct frame_request *request, const struct destination *dest,
	     struct xfer_progress *progress, struct ferry_error *err)
{
	struct download download = { .request = *request, .dest = dest, .progress = progress };

	download.sink = (struct sink){ .fd = -1, .table = &download.table };
	return xfer_retry(xfer, attempt_get, &download, progress, err);
}
