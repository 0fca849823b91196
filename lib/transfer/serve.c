/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A ferryd session: the handshake, and the requests PUT, JOIN and GET. */
#include "lib/transfer/serve.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/transfer/destination.h"
#include "lib/transfer/keepalive.h"
#include "lib/transfer/receive.h"
#include "lib/transfer/send.h"
#include "lib/transfer/state.h"
#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

#define DEFAULT_HANDSHAKE_TIMEOUT_MS 10000

struct session {
	const struct serve_opts *opts;
	struct destination_roots roots;
	struct channel *channel;
	struct buffer buffer;
	int state; /* enum receiver_state */
	int data_lock_fd; /* checkpoint data, locked until its manifest arrives; or -1 */
	char peer[FRAME_NODE_SIZE];
	struct session_status *status; /* never NULL */
};

/* The file of a PUT request. */
struct upload {
	struct session *session;
	struct frame_request request;
	struct destination dest;
	struct table table;
	struct sink sink;
	uint64_t size;
	uint64_t existing; /* length of the partial file that is resumed */
	char token[FRAME_TOKEN_LEN + 1];
};

static volatile sig_atomic_t stop_errno;

static void on_signal(int sig)
{
	stop_errno = sig == SIGUSR1 ? ECANCELED : ESHUTDOWN;
}

static int stop_reason(void *arg)
{
	return stop_errno;
}

static void install_signal_handlers(void)
{
	const struct sigaction stop = { .sa_handler = on_signal };
	const struct sigaction ignore = { .sa_handler = SIG_IGN };

	stop_errno = 0;
	sigaction(SIGTERM, &stop, NULL);
	sigaction(SIGUSR1, &stop, NULL);
	sigaction(SIGPIPE, &ignore, NULL);
}

/* Receive the body of PUT or GET. */
static int read_request(struct session *session, const struct frame_header *header,
			struct frame_request *ret_request, struct ferry_error *err)
{
	unsigned char body[FRAME_CONTROL_MAX];
	int r = channel_recv_body(session->channel, body, header->len, err);

	if (r < 0)
		return r;
	return frame_decode_request(body, header->len, ret_request, err);
}

static void status_begin_file(struct session_status *status, const char *name, uint64_t size,
			      bool sending)
{
	status->size = size == FRAME_SIZE_UNKNOWN ? 0 : size;
	status->done = 0;
	status->sending = sending;
	status->start_ms = now_ms();
	snprintf(status->name, sizeof status->name, "%.255s", name);
}

/* Runs under keepalive_run(): reserving space can take as long as writing the file. */
static int upload_begin(void *arg, struct ferry_error *err)
{
	struct upload *upload = arg;
	struct session *session = upload->session;
	const struct frame_request *request = &upload->request;
	bool preallocated = false;
	int r = destination_find(&session->roots, request, true, &upload->dest, err);

	if (r < 0)
		return r;
	/* If the same checkpoint data is sent again, our own lock would conflict. */
	if (upload->dest.kind == DESTINATION_RAM)
		cleanup_close(&session->data_lock_fd);
	r = destination_begin(&upload->dest, request->resume, request->amount, upload->size,
			      &upload->sink.fd, &upload->existing, &preallocated, err);
	if (r < 0)
		return r;

	r = table_create(session->opts->run, request, upload->size, &upload->table, upload->token,
			 err);
	if (r < 0)
		return r;
	upload->sink.table = &upload->table;
	upload->table.header->was_empty = upload->existing == 0;
	upload->table.header->preallocated = preallocated;
	return 0;
}

static int upload_commit(void *arg, struct ferry_error *err)
{
	const struct upload *upload = arg;

	return destination_commit(&upload->dest, upload->sink.fd, upload->size, err);
}

static int upload_run(struct upload *upload, struct ferry_error *err)
{
	struct session *session = upload->session;
	struct channel *channel = session->channel;
	int r = keepalive_run(channel, upload_begin, upload, err);

	if (r < 0)
		return r;
	r = channel_send(channel, FRAME_READY, upload->existing, upload->token, FRAME_TOKEN_LEN,
			 err);
	if (r < 0)
		return r;
	r = receive_chunks(channel, &session->state, &upload->sink, &session->buffer,
			   &session->status->done, err);
	if (r < 0)
		return r;
	r = receive_finish(channel, &session->state, &upload->sink, 0, 1, &upload->size, err);
	if (r < 0)
		return r;
	return keepalive_run(channel, upload_commit, upload, err);
}

static void upload_close(struct upload *upload, int result)
{
	if (result < 0 && upload->sink.fd >= 0)
		destination_abort(&upload->dest, upload->sink.fd, result);
	table_remove(&upload->table);
	if (result == 0 && upload->dest.kind == DESTINATION_RAM)
		upload->session->data_lock_fd = take_fd(&upload->sink.fd);
	if (result == 0 && upload->dest.kind == DESTINATION_MANIFEST)
		cleanup_close(&upload->session->data_lock_fd);
	sink_close(&upload->sink);
	destination_close(&upload->dest);
}

static int handle_put(struct session *session, const struct frame_header *header,
		      struct ferry_error *err)
{
	struct upload upload = {
		.session = session,
		.dest = { .dir = -1 },
		.sink = { .fd = -1 },
		.size = header->arg,
	};
	int r = read_request(session, header, &upload.request, err);

	if (r < 0)
		return r;
	if (upload.size != FRAME_SIZE_UNKNOWN && upload.size > FRAME_SIZE_MAX)
		return error_fail(err, EFBIG, "file exceeds the limit of 4 TiB");

	status_begin_file(session->status, upload.request.name, upload.size, false);
	r = upload_run(&upload, err);
	upload_close(&upload, r);
	if (r < 0)
		return r;
	return channel_send(session->channel, FRAME_DONE, upload.size, NULL, 0, err);
}

static int handle_join(struct session *session, const struct frame_header *header,
		       struct ferry_error *err)
{
	ferry_cleanup(destination_close) struct destination dest = { .dir = -1 };
	ferry_cleanup(table_close) struct table table = { .header = NULL };
	ferry_cleanup(sink_close) struct sink sink = { .fd = -1, .table = &table };
	char token[FRAME_TOKEN_LEN + 1] = "";
	int r;

	if (header->len != FRAME_TOKEN_LEN)
		return error_fail(err, EBADMSG, "peer sent JOIN without a token");
	r = channel_recv_body(session->channel, token, FRAME_TOKEN_LEN, err);
	if (r < 0)
		return r;
	if (!nonce_valid(token))
		return error_fail(err, EBADMSG, "peer sent an invalid JOIN token");

	r = table_open(session->opts->run, token, &table, err);
	if (r < 0)
		return r;
	r = destination_find(&session->roots, &table.header->request, false, &dest, err);
	if (r < 0)
		return r;
	r = destination_join(&dest, &sink.fd, err);
	if (r < 0)
		return r;

	status_begin_file(session->status, table.header->request.name, table.header->size, false);
	r = channel_send(session->channel, FRAME_READY, 0, NULL, 0, err);
	if (r == 0)
		r = receive_chunks(session->channel, &session->state, &sink, &session->buffer,
				   &session->status->done, err);
	/*
	 * Normally the first session cleans up when the sender reports a failure. But that report
	 * may never arrive, and its own sync may not see this I/O error.
	 */
	if (r == -EIO)
		destination_abort(&dest, sink.fd, r);
	return r;
}

static int send_stripe(struct session *session, const struct frame_request *request,
		       struct source *source, struct ferry_error *err)
{
	ferry_cleanup(table_close) struct table table = { .header = NULL };
	struct ratelimit ratelimit = { .rate = request->amount / request->stripes };
	_Atomic uint64_t kept = 0;
	struct send_job job = {
		.source = source,
		.table = &table,
		.next = (uint64_t)request->stripe * TABLE_BATCH,
		.stripes = request->stripes,
		.resume = request->resume,
		.compress = COMPRESS_AUTO,
		.ratelimit = &ratelimit,
		.done = &session->status->done,
		.kept = &kept,
	};
	uint64_t size = source_size(source);
	unsigned char body[8];
	int state = SENDER_IDLE;
	int r = table_create(NULL, request, size, &table, NULL, err);

	if (r < 0)
		return r;
	status_begin_file(session->status, request->name, size, true);

	frame_encode_u64(body, source_identity(source));
	r = send_frame(session->channel, &state, FRAME_FILE, size, body, sizeof body, err);
	if (r < 0)
		return r;
	r = send_chunks(session->channel, &state, &job, &session->buffer, err);
	if (r < 0)
		return r;
	return send_finish(session->channel, &state, &job, request->stripe, err);
}

static int handle_get(struct session *session, const struct frame_header *header,
		      struct ferry_error *err)
{
	ferry_cleanup(destination_close) struct destination dest = { .dir = -1 };
	struct frame_request request;
	struct source source;
	int fd = -1;
	int r = read_request(session, header, &request, err);

	if (r < 0)
		return r;
	r = destination_find(&session->roots, &request, false, &dest, err);
	if (r < 0)
		return r;
	r = destination_open_read(&dest, &fd, err);
	if (r < 0)
		return r;
	r = source_from_fd(fd, request.name, false, &source, err);
	if (r < 0)
		return r;

	r = send_stripe(session, &request, &source, err);
	source_close(&source);
	if (r < 0)
		return r;
	session->state = receiver_next(session->state, FRAME_DONE);
	return 0;
}

/* On success the connection is idle again. */
static int dispatch_request(struct session *session, const struct frame_header *header,
			    struct ferry_error *err)
{
	switch (header->type) {
	case FRAME_PUT:
		return handle_put(session, header, err);
	case FRAME_JOIN:
		return handle_join(session, header, err);
	case FRAME_GET:
		return handle_get(session, header, err);
	default:
		return error_fail(err, EPROTO, "unexpected %s from a client",
				  frame_name(header->type));
	}
}

static int handshake(struct session *session, struct ferry_error *err)
{
	unsigned char body[FRAME_CONTROL_MAX];
	struct frame_header header;
	struct frame_hello hello;
	int r = receive_next(session->channel, &session->state, &header, err);

	if (r < 0)
		return r;
	r = channel_recv_body(session->channel, body, header.len, err);
	if (r < 0)
		return r;
	r = frame_decode_hello(body, header.len, &hello, err);
	if (r < 0)
		return r;
	if (hello.lowest > FRAME_VERSION || hello.highest < FRAME_VERSION)
		return error_fail(err, EPROTONOSUPPORT,
				  "%s supports protocol versions %u to %u, %s only %u; upgrade the "
				  "older one",
				  hello.node, hello.lowest, hello.highest, session->opts->node,
				  FRAME_VERSION);

	strcpy(session->peer, hello.node);
	snprintf(session->status->node, sizeof session->status->node, "%s", hello.node);
	session->status->authenticated = 1;
	channel_set_deadline(session->channel, deadline_never());
	return channel_send(session->channel, FRAME_WELCOME, FRAME_VERSION, body,
			    frame_encode_welcome(body, session->opts->node), err);
}

/* Serve requests until one fails or the peer disconnects between two. */
static int session_run(struct session *session, struct ferry_error *err)
{
	int r = buffer_init(&session->buffer, err);

	if (r < 0)
		return r;
	r = handshake(session, err);
	if (r < 0)
		return r;

	for (;;) {
		struct ferry_error cause = FERRY_ERROR_INIT;
		struct frame_header header;

		r = receive_next(session->channel, &session->state, &header, &cause);
		if (r == -ECONNRESET)
			return 0;
		if (r < 0)
			return error_copy_as(err, -r, &cause);
		r = dispatch_request(session, &header, err);
		session->status->name[0] = '\0';
		if (r < 0)
			return r;
	}
}

static void session_close(struct session *session)
{
	channel_close(session->channel);
	buffer_free(&session->buffer);
	cleanup_close(&session->data_lock_fd);
}

int transfer_serve(int fd, const struct serve_opts *opts, struct ferry_error *err)
{
	const struct channel_opts channel_opts = {
		.key = opts->plain ? NULL : opts->key,
		.server = true,
		.idle_timeout_ms = opts->idle_timeout_ms,
		.deadline = deadline_in(opts->handshake_timeout_ms ? opts->handshake_timeout_ms
								   : DEFAULT_HANDSHAKE_TIMEOUT_MS),
		.stop = stop_reason,
	};
	struct session_status private_status = { 0 };
	ferry_cleanup(session_close) struct session session = {
		.opts = opts,
		.roots = { opts->stores, opts->files },
		.state = RECEIVER_NEW,
		.data_lock_fd = -1,
		.status = opts->status ? opts->status : &private_status,
	};
	struct ferry_error cause = FERRY_ERROR_INIT;
	int r;

	install_signal_handlers();
	if (!opts->plain && !opts->key) {
		close(fd);
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "a session needs a key unless it is plain");
	}
	r = channel_open(fd, &channel_opts, &session.channel, err);
	if (r < 0)
		return r;
	r = session_run(&session, &cause);
	if (r == 0)
		return 0;

	/* Do not echo the peer's own error, or write to a lost connection. */
	if (r != -ECONNRESET && !channel_error_is_remote(session.channel))
		channel_abort(session.channel, stop_errno ? FRAME_CANCEL : FRAME_REFUSED, &cause);
	if (session.peer[0])
		error_context(&cause, "%s", session.peer);
	return error_copy_as(err, -r, &cause);
}
