/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The server side of ferryd's IPC. */
#include "lib/catalog/ipc.h"

#include <errno.h>
#include <glib.h>
#include <qb/qbipcs.h>
#include <string.h>
#include <sys/uio.h>

#include "lib/util/json.h"
#include "lib/util/log.h"

#define CLIENTS_MAX 16 /* each client costs buffers */

static struct {
	qb_loop_t *loop;
	qb_ipcs_service_t *service;
	ferryd_request_fn fn;
	void *arg;
	int clients;
} server;

static int32_t add_job(enum qb_loop_priority priority, void *data, qb_loop_job_dispatch_fn fn)
{
	return qb_loop_job_add(server.loop, priority, data, fn);
}

static int32_t add_fd(enum qb_loop_priority priority, int32_t fd, int32_t events, void *data,
		      qb_ipcs_dispatch_fn_t fn)
{
	return qb_loop_poll_add(server.loop, priority, fd, events, data, fn);
}

static int32_t mod_fd(enum qb_loop_priority priority, int32_t fd, int32_t events, void *data,
		      qb_ipcs_dispatch_fn_t fn)
{
	return qb_loop_poll_mod(server.loop, priority, fd, events, data, fn);
}

static int32_t del_fd(int32_t fd)
{
	return qb_loop_poll_del(server.loop, fd);
}

static int32_t on_accept(qb_ipcs_connection_t *conn, uid_t uid, gid_t gid)
{
	if (uid != 0 && uid != geteuid())
		return -EACCES;
	return server.clients < CLIENTS_MAX ? 0 : -EAGAIN;
}

static void on_created(qb_ipcs_connection_t *conn)
{
	server.clients++;
}

static int32_t on_closed(qb_ipcs_connection_t *conn)
{
	server.clients--;
	return 0;
}

static void on_destroyed(qb_ipcs_connection_t *conn)
{
}

static struct json_object *dispatch(const char *text, size_t len)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	json_auto struct json_object *request = json_read_object(text, len, &err);
	struct json_object *reply = json_object_new_object();
	char op[16];

	if (!request || json_read_string(request, "op", NULL, op, sizeof op, &err) < 0 ||
	    server.fn(server.arg, op, request, reply, &err) < 0)
		json_add_string(reply, "error", err.text);
	return reply;
}

static void send_reply(qb_ipcs_connection_t *conn, struct json_object *reply)
{
	const int flags = JSON_C_TO_STRING_PLAIN | JSON_C_TO_STRING_NOSLASHESCAPE;
	struct qb_ipc_response_header header = { .id = 0 };
	struct iovec iov[2] = { { &header, sizeof header } };
	size_t len = 0;
	const char *text = json_object_to_json_string_length(reply, flags, &len);

	if (!reply || !text || len + sizeof header > FERRYD_IPC_MAX) {
		text = "{\"error\":\"reply too large\"}";
		len = strlen(text);
	}
	header.size = (int32_t)(sizeof header + len);
	iov[1] = (struct iovec){ (void *)text, len };
	if (qb_ipcs_response_sendv(conn, iov, 2) < 0)
		log_warning("cannot send IPC reply: client disconnected");
}

static int32_t on_request(qb_ipcs_connection_t *conn, void *data, size_t size)
{
	const struct qb_ipc_request_header *header = data;
	json_auto struct json_object *reply = NULL;

	if (size < sizeof *header || header->size < (int32_t)sizeof *header ||
	    (size_t)header->size > size)
		return -EINVAL;
	reply = dispatch((const char *)(header + 1), (size_t)header->size - sizeof *header);
	send_reply(conn, reply);
	return 0;
}

int ferryd_ipc_open(qb_loop_t *loop, ferryd_request_fn fn, void *arg, struct ferry_error *err)
{
	static struct qb_ipcs_service_handlers handlers = { on_accept, on_created, on_request,
							    on_closed, on_destroyed };
	static struct qb_ipcs_poll_handlers poll_handlers = { add_job, add_fd, mod_fd, del_fd };
	int r;

	server.fn = fn;
	server.arg = arg;
	server.loop = loop;
	server.service = qb_ipcs_create(FERRYD_IPC_NAME, 0, QB_IPC_NATIVE, &handlers);
	if (!server.service)
		return error_fail(err, ENOMEM, "cannot allocate IPC service");
	qb_ipcs_poll_handlers_set(server.service, &poll_handlers);
	qb_ipcs_enforce_buffer_size(server.service, FERRYD_IPC_MAX);
	r = qb_ipcs_run(server.service); /* frees the service if it fails */
	if (r < 0) {
		server.service = NULL;
		return error_errno(err, -r, "cannot start IPC service \"" FERRYD_IPC_NAME "\"");
	}
	return 0;
}

void ferryd_ipc_close(void)
{
	g_clear_pointer(&server.service, qb_ipcs_destroy);
}
