/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The client side of PUT and JOIN. */
#include <errno.h>

#include "lib/transfer/send.h"
#include "lib/transfer/state.h"
#include "lib/transfer/xfer_priv.h"

struct upload {
	struct source *source;
	struct frame_request request;
	struct xfer_progress *progress;
	struct table table;
	struct ratelimit ratelimit;
	struct send_job job;
	int state; /* of the first stream */
	char token[FRAME_TOKEN_LEN];
};

static int send_put(struct xfer *xfer, struct upload *upload, struct ferry_error *err)
{
	struct stream *stream = &xfer->streams[0];
	unsigned char body[FRAME_CONTROL_MAX];
	struct frame_header header;
	int r = stream_connect(stream, err);

	if (r < 0)
		return r;
	upload->state = SENDER_IDLE;
	r = send_request(stream->channel, &upload->state, FRAME_PUT, source_size(upload->source),
			 body, frame_encode_request(body, &upload->request), FRAME_READY, &header,
			 err);
	if (r < 0)
		return r;
	if (header.len != sizeof upload->token)
		return error_fail(err, EBADMSG, "peer sent READY without a token");
	upload->job.resume = header.arg > 0;
	return channel_recv_body(stream->channel, upload->token, sizeof upload->token, err);
}

static int send_join(struct stream *stream, const char *token, int *state)
{
	struct frame_header header;
	int r = stream_connect(stream, NULL);

	if (r < 0)
		return r;
	return send_request(stream->channel, state, FRAME_JOIN, 0, token, FRAME_TOKEN_LEN,
			    FRAME_READY, &header, NULL);
}

static int send_on_stream(struct stream *stream, int index, void *arg, struct ferry_error *err)
{
	struct upload *upload = arg;
	int state = SENDER_IDLE;

	if (index > 0 && send_join(stream, upload->token, &state) < 0) {
		/* ferryd may be at its session limit. The other streams send all chunks. */
		stream_disconnect(stream);
		return 0;
	}
	return send_chunks(stream->channel, index == 0 ? &upload->state : &state, &upload->job,
			   &stream->buffer, err);
}

static int attempt_put(struct xfer *xfer, void *arg, struct ferry_error *err)
{
	struct upload *upload = arg;
	uint64_t size = source_size(upload->source);
	int r;

	upload->job = (struct send_job){
		.source = upload->source,
		.table = &upload->table,
		.stripes = 1,
		.compress = xfer->opts.compress,
		.ratelimit = &upload->ratelimit,
		.done = &upload->progress->done,
		.kept = &upload->progress->kept,
	};
	upload->progress->done = 0;
	upload->progress->kept = 0;
	r = send_put(xfer, upload, err);
	if (r < 0)
		return r;
	r = streams_run(xfer, streams_for_size(xfer, size), send_on_stream, upload, err);
	if (r < 0)
		return r;
	upload->progress->size = source_size(upload->source);
	return send_finish(xfer->streams[0].channel, &upload->state, &upload->job, 0, err);
}

int xfer_put(struct xfer *xfer, struct source *source, const struct frame_request *request,
	     struct xfer_progress *progress, struct ferry_error *err)
{
	struct upload upload = {
		.source = source,
		.request = *request,
		.progress = progress,
		.ratelimit = { .rate = xfer->opts.rate },
	};
	int r;

	upload.request.resume = true;
	upload.request.stripe = 0;
	upload.request.stripes = 1;
	upload.request.amount = source_space_needed(source);
	progress->size = source_size(source);
	r = table_create(NULL, &upload.request, source_size(source), &upload.table, NULL, err);
	if (r < 0)
		return r;
	r = xfer_retry(xfer, attempt_put, &upload, progress, err);
	table_close(&upload.table);
	return r;
}
