/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The server side of ferryd's IPC. */
#include "lib/catalog/ipc.h"

#include <errno.h>
#include <qb/qbipcs.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>

#include "lib/util/cleanup.h"
#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

#define ASKERS_MAX 16 /* at a time: each has buffers */

struct ferryd_ipc {
	qb_ipcs_service_t *service;
	ferryd_request_fn fn;
	void *arg;
	int askers;
};

static qb_loop_t *loop_of_ipc;

static int32_t add_job(enum qb_loop_priority p, void *data, qb_loop_job_dispatch_fn fn)
{
	return qb_loop_job_add(loop_of_ipc, p, data, fn);
}

static int32_t add_fd(enum qb_loop_priority p, int32_t fd, int32_t events, void *data,
		      qb_ipcs_dispatch_fn_t fn)
{
	return qb_loop_poll_add(loop_of_ipc, p, fd, events, data, fn);
}

static int32_t mod_fd(enum qb_loop_priority p, int32_t fd, int32_t events, void *data,
		      qb_ipcs_dispatch_fn_t fn)
{
	return qb_loop_poll_mod(loop_of_ipc, p, fd, events, data, fn);
}

static int32_t del_fd(int32_t fd)
{
	return qb_loop_poll_del(loop_of_ipc, fd);
}

static int32_t on_accept(qb_ipcs_connection_t *c, uid_t uid, gid_t gid)
{
	const struct ferryd_ipc *s = qb_ipcs_connection_service_context_get(c);

	(void)gid;
	if (uid != 0 && uid != geteuid())
		return -EACCES;
	return s->askers < ASKERS_MAX ? 0 : -EAGAIN;
}

static void on_created(qb_ipcs_connection_t *c)
{
	struct ferryd_ipc *s = qb_ipcs_connection_service_context_get(c);

	s->askers++;
}

static int32_t on_closed(qb_ipcs_connection_t *c)
{
	struct ferryd_ipc *s = qb_ipcs_connection_service_context_get(c);

	s->askers--;
	return 0;
}

static void on_destroyed(qb_ipcs_connection_t *c)
{
	(void)c;
}

static bool any_word(const char *s)
{
	return strlen(s) < 16;
}

static struct json_object *refusal(const char *why)
{
	struct json_object *o = json_object_new_object();

	json_add(o, "error", json_object_new_string(why));
	return o;
}

static struct json_object *answer(const struct ferryd_ipc *s, const char *text, size_t len)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	json_auto struct json_object *question = json_read_object(text, len, &err);
	char ask[16];

	if (!question || json_read_string(question, "ask", any_word, ask, sizeof ask, &err) < 0)
		return refusal(err.text);
	return s->fn(s->arg, ask, question);
}

static int32_t on_question(qb_ipcs_connection_t *c, void *data, size_t size)
{
	const struct ferryd_ipc *s = qb_ipcs_connection_service_context_get(c);
	const struct qb_ipc_request_header *q = data;
	struct qb_ipc_response_header head = { .id = 0 };
	json_auto struct json_object *o = NULL;
	const char *text = NULL;
	size_t len = 0;

	if (size < sizeof *q || q->size < (int32_t)sizeof *q || (size_t)q->size > size)
		return -EINVAL;
	o = answer(s, (const char *)data + sizeof *q, (size_t)q->size - sizeof *q);
	text = json_object_to_json_string_length(o,
						 JSON_C_TO_STRING_PLAIN |
							 JSON_C_TO_STRING_NOSLASHESCAPE,
						 &len);
	if (!o || !text || len + sizeof head > FERRYD_IPC_MAX) {
		text = "{\"error\":\"the answer does not fit\"}";
		len = strlen(text);
	}
	head.size = (int32_t)(sizeof head + len);
	{
		const struct iovec io[] = { { &head, sizeof head }, { (void *)text, len } };

		if (qb_ipcs_response_sendv(c, io, 2) < 0)
			log_warning("an answer could not be given: who asked has gone");
	}
	return 0;
}

int ferryd_ipc_open(qb_loop_t *loop, ferryd_request_fn fn, void *arg, struct ferryd_ipc **ret_s,
		    struct ferry_error *err)
{
	static struct qb_ipcs_service_handlers handlers = { on_accept, on_created, on_question,
							    on_closed, on_destroyed };
	static struct qb_ipcs_poll_handlers poll_handlers = { add_job, add_fd, mod_fd, del_fd };
	struct ferryd_ipc *s = calloc(1, sizeof *s);
	int r;

	if (!s)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for IPC");
	s->fn = fn;
	s->arg = arg;
	loop_of_ipc = loop;
	s->service = qb_ipcs_create(FERRYD_IPC_NAME, 0, QB_IPC_NATIVE, &handlers);
	if (!s->service) {
		free(s);
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for IPC");
	}
	qb_ipcs_service_context_set(s->service, s);
	qb_ipcs_poll_handlers_set(s->service, &poll_handlers);
	qb_ipcs_enforce_buffer_size(s->service, FERRYD_IPC_MAX);
	r = qb_ipcs_run(s->service); /* frees the service if it fails */
	if (r < 0) {
		free(s);
		return error_set(err, OCF_ERR_GENERIC, -r,
				 "the IPC \"" FERRYD_IPC_NAME "\" cannot be offered: %s",
				 strerror(-r));
	}
	*ret_s = s;
	return 0;
}

void ferryd_ipc_close(struct ferryd_ipc *s)
{
	if (!s)
		return;
	qb_ipcs_destroy(s->service);
	free(s);
}
