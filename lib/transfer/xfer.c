/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The transfer client: parallel streams and retries. */
#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/transfer/connect.h"
#include "lib/transfer/xfer_priv.h"
#include "lib/util/address.h"
#include "lib/util/for_each.h"

#define CONNECT_TIMEOUT_MS 10000
#define FIRST_CONTACT_MS 5000 /* how long to retry if ferryd has never responded */
#define BYTES_PER_STREAM (8ULL << 20)
#define BACKOFF_MIN_MS 200
#define BACKOFF_MAX_MS 3000

static int caller_stop_reason(const struct xfer *xfer)
{
	return xfer->opts.stop ? xfer->opts.stop(xfer->opts.arg) : 0;
}

static int stop_reason(void *arg)
{
	const struct xfer *xfer = arg;
	int reason = caller_stop_reason(xfer);

	if (reason)
		return reason;
	return xfer->failed ? ECONNABORTED : 0;
}

struct xfer *xfer_new(const struct xfer_opts *opts)
{
	struct xfer *xfer = g_new0(struct xfer, 1);

	xfer->opts = *opts;
	for (int i = 0; i < XFER_STREAMS_MAX; i++)
		xfer->streams[i].xfer = xfer;
	return xfer;
}

static void add_counts(struct channel_counts *sum, const struct channel_counts *counts)
{
	for (int i = 0; i < FRAME_TYPES; i++) {
		sum->frames_in[i] += counts->frames_in[i];
		sum->frames_out[i] += counts->frames_out[i];
	}
	sum->bytes_in += counts->bytes_in;
	sum->bytes_out += counts->bytes_out;
}

void stream_disconnect(struct stream *stream)
{
	if (!stream->channel)
		return;
	add_counts(&stream->closed_counts, channel_counts(stream->channel));
	channel_close(stream->channel);
	stream->channel = NULL;
}

static void disconnect_all(struct xfer *xfer)
{
	for (int i = 0; i < XFER_STREAMS_MAX; i++)
		stream_disconnect(&xfer->streams[i]);
}

void xfer_close(struct xfer *xfer)
{
	if (!xfer)
		return;
	disconnect_all(xfer);
	for (int i = 0; i < XFER_STREAMS_MAX; i++)
		buffer_free(&xfer->streams[i].buffer);
	g_free(xfer);
}

void xfer_counts(const struct xfer *xfer, struct channel_counts *ret_sum)
{
	*ret_sum = (struct channel_counts){ .bytes_in = 0 };
	for (int i = 0; i < XFER_STREAMS_MAX; i++) {
		add_counts(ret_sum, &xfer->streams[i].closed_counts);
		if (xfer->streams[i].channel)
			add_counts(ret_sum, channel_counts(xfer->streams[i].channel));
	}
}

/*
 * Check that NODE is the peer that was asked for. The shared key proves only that it is some node
 * of the cluster, and a file on the local node must not pass for a replica.
 */
static int check_peer_name(const struct xfer_opts *opts, const char *node, struct ferry_error *err)
{
	/* IPv4 is the only kind of address that ferry-xfer accepts as a node name. */
	if (address_kind(opts->node) == ADDRESS_IPV4) {
		if (strcmp(node, opts->self) != 0)
			return 0;
		return error_fail(err, ENXIO,
				  "address belongs to the local node %s; use the peer's address",
				  node);
	}
	if (strcmp(node, opts->node) == 0)
		return 0;
	return error_fail(err, ENXIO,
			  "peer at %s is %s, not %s; correct the address, or use that name with "
			  "--address",
			  opts->address, node, opts->node);
}

static int handshake(struct channel *channel, const struct xfer_opts *opts, struct ferry_error *err)
{
	struct frame_hello hello = { .lowest = FRAME_VERSION, .highest = FRAME_VERSION };
	unsigned char body[FRAME_CONTROL_MAX];
	char node[FRAME_NODE_SIZE];
	struct frame_header header;
	int r;

	g_strlcpy(hello.node, opts->self, sizeof hello.node);
	r = channel_send(channel, FRAME_HELLO, 0, body, frame_encode_hello(body, &hello), err);
	if (r < 0)
		return r;

	r = channel_recv_header(channel, &header, err);
	if (r < 0)
		return r;
	if (header.type != FRAME_WELCOME || header.arg != FRAME_VERSION)
		return error_fail(err, EPROTO, "unexpected %s in reply to HELLO",
				  frame_name(header.type));
	r = channel_recv_body(channel, body, header.len, err);
	if (r < 0)
		return r;
	r = frame_decode_welcome(body, header.len, node, err);
	if (r < 0)
		return r;
	return check_peer_name(opts, node, err);
}

int stream_connect(struct stream *stream, struct ferry_error *err)
{
	const struct xfer_opts *opts = &stream->xfer->opts;
	const struct channel_opts channel_opts = {
		.key = opts->key,
		.idle_timeout_ms = opts->idle_timeout_ms,
		.stall_timeout_ms = opts->stall_timeout_ms,
		.deadline = opts->deadline,
		.stop = stop_reason,
		.arg = stream->xfer,
	};
	int fd = -1;
	int r = 0;

	if (!stream->buffer.chunk)
		r = buffer_init(&stream->buffer, err);
	if (r < 0 || stream->channel)
		return r;
	r = connect_to(opts->address, opts->port, CONNECT_TIMEOUT_MS, opts->deadline, &fd, err);
	if (r < 0)
		return r;
	r = channel_open(fd, &channel_opts, &stream->channel, err);
	if (r == 0)
		r = handshake(stream->channel, opts, err);
	stream->rejected = r == -ECONNRESET;
	return r;
}

static void *run_task(void *arg)
{
	struct stream *stream = arg;
	struct xfer *xfer = stream->xfer;
	const int index = (int)(stream - xfer->streams);

	error_clear(&stream->error);
	stream->result = xfer->task(stream, index, xfer->task_arg, &stream->error);
	if (stream->result < 0)
		xfer->failed = true;
	return NULL;
}

int streams_for_size(const struct xfer *xfer, uint64_t size)
{
	if (size == FRAME_SIZE_UNKNOWN)
		return xfer->opts.streams;
	return (int)MIN(size / BYTES_PER_STREAM + 1, (uint64_t)xfer->opts.streams);
}

int streams_run(struct xfer *xfer, int count, stream_fn fn, void *arg, struct ferry_error *err)
{
	struct stream *streams = xfer->streams;
	const struct stream *failed = NULL;
	int started = 1;

	xfer->failed = false;
	xfer->task = fn;
	xfer->task_arg = arg;
	for (; started < count; started++)
		if (pthread_create(&streams[started].thread, NULL, run_task, &streams[started]) !=
		    0)
			break;
	if (started < count) {
		xfer->failed = true;
		streams[0].result = error_fail(&streams[0].error, EAGAIN,
					       "cannot create a thread for another stream");
	} else {
		run_task(&streams[0]);
	}
	for (int i = 1; i < started; i++)
		pthread_join(streams[i].thread, NULL);

	/* ECONNABORTED is only a consequence of another stream's failure. */
	for (int i = 0; i < started; i++)
		if (streams[i].result < 0 && (!failed || failed->result == -ECONNABORTED))
			failed = &streams[i];
	if (!failed)
		return 0;
	return error_copy_as(err, -failed->result, &failed->error);
}

/*
 * Network errors and restarts of ferryd are transient. An error reported by the peer is final,
 * unless it means "try later".
 */
static bool is_transient(const struct xfer *xfer, int r)
{
	bool remote = false;

	for (int i = 0; i < XFER_STREAMS_MAX; i++)
		remote = remote || (xfer->streams[i].channel &&
				    channel_error_is_remote(xfer->streams[i].channel));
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
		return !remote;
	default:
		return false;
	}
}

static void update_peer_seen(struct xfer *xfer)
{
	array_for_each (stream, xfer->streams, XFER_STREAMS_MAX)
		if (stream->rejected ||
		    (stream->channel &&
		     channel_counts(stream->channel)->frames_in[FRAME_WELCOME] > 0))
			xfer->peer_seen = true;
}

/* Notify the sessions that are still waiting for data. */
static void cancel_all(struct xfer *xfer, const struct ferry_error *cause)
{
	for (int i = 0; i < XFER_STREAMS_MAX; i++) {
		struct channel *channel = xfer->streams[i].channel;

		if (channel && !channel_error_is_remote(channel))
			channel_abort(channel, FRAME_CANCEL, cause);
	}
}

static struct ferry_deadline stall_deadline(const struct xfer_opts *opts)
{
	if (!opts->stall_timeout_ms)
		return opts->deadline;
	return deadline_min(opts->deadline, opts->stall_timeout_ms);
}

int xfer_retry(struct xfer *xfer, xfer_attempt_fn attempt, void *arg,
	       struct xfer_progress *progress, struct ferry_error *err)
{
	const struct xfer_opts *opts = &xfer->opts;
	const struct ferry_deadline first_contact = deadline_min(opts->deadline, FIRST_CONTACT_MS);
	struct ferry_deadline stall = stall_deadline(opts);
	struct ferry_error cause = FERRY_ERROR_INIT;
	int64_t backoff_ms = BACKOFF_MIN_MS;
	uint64_t max_done = 0;
	int r;

	for (;;) {
		xfer->failed = false;
		r = attempt(xfer, arg, &cause);
		if (r == 0)
			return 0;

		update_peer_seen(xfer);
		if (progress->done > max_done) {
			max_done = progress->done;
			stall = stall_deadline(opts);
		}
		if (caller_stop_reason(xfer) || !is_transient(xfer, r) ||
		    deadline_passed(xfer->peer_seen ? stall : first_contact))
			break;

		disconnect_all(xfer);
		error_clear(&cause);
		progress->retries++;
		deadline_sleep(opts->deadline, backoff_ms);
		backoff_ms = MIN(2 * backoff_ms, BACKOFF_MAX_MS);
	}

	if (r != -ECONNRESET)
		cancel_all(xfer, &cause);
	disconnect_all(xfer);
	error_context(&cause, "%s", opts->node);
	return error_copy_as(err, -r, &cause);
}
