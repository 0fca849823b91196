/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The client side of ferryd's IPC. libqb waits for ever for a ferryd that is stopped, so a child
 * does the waiting. */
#include <errno.h>
#include <qb/qbipcc.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "lib/catalog/ipc.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/json.h"
#include "lib/util/ocf.h"

/* A response as libqb lays it out: the header, then the text. */
struct said {
	struct qb_ipc_response_header head;
	char text[FERRYD_IPC_MAX - sizeof(struct qb_ipc_response_header)];
};

static int ask_now(void *arg, void *reply, struct ferry_error *err)
{
	char *text = arg;
	struct said *said = reply;
	struct qb_ipc_request_header head = { .id = 0,
					      .size = (int32_t)(sizeof head + strlen(text)) };
	struct iovec io[] = { { &head, sizeof head }, { text, strlen(text) } };
	qb_ipcc_connection_t *c = qb_ipcc_connect(FERRYD_IPC_NAME, FERRYD_IPC_MAX);
	pid_t pid = 0;
	uid_t uid = (uid_t)-1;
	gid_t gid;
	ssize_t n;

	if (!c && (errno == EACCES || errno == EPERM))
		return error_set(err, OCF_ERR_PERM, EPERM, "ferryd answers root alone");
	if (!c && errno == EAGAIN)
		return error_set(err, OCF_ERR_GENERIC, EAGAIN,
				 "ferryd is asked by too many at the same time: try again");
	if (!c)
		return error_set(err, OCF_ERR_GENERIC, ENOTCONN,
				 "no ferryd answers on this node: start it, as a rule by its "
				 "resource ocf:ferry:receiver");
	/* While ferryd is down, any user can take its IPC name, and could then have a guest's
	 * memory sent to himself. */
	if (qb_ipcc_auth_get(c, &pid, &uid, &gid) != 0 || (uid != 0 && uid != geteuid())) {
		qb_ipcc_disconnect(c);
		return error_set(err, OCF_ERR_PERM, EPERM,
				 "what answers as ferryd on this node is not root's: process %d of "
				 "user %d",
				 (int)pid, (int)uid);
	}
	n = qb_ipcc_sendv_recv(c, io, 2, said, sizeof *said, -1);
	qb_ipcc_disconnect(c);
	if (n < (ssize_t)sizeof said->head || said->head.size != n)
		return error_set(err, OCF_ERR_GENERIC, ENOTCONN,
				 "ferryd has ended without an answer");
	return 0;
}

int ferryd_request(struct json_object *question, struct ferry_deadline deadline,
		   struct json_object **ret_answer, struct ferry_error *err)
{
	ferry_autofree char *text = question ? json_write_line(question) : NULL;
	ferry_autofree struct said *said = calloc(1, sizeof *said);
	struct json_object *o, *why;
	int r;

	if (!text || !said)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory to ask ferryd");
	r = bounded("ferryd's answer", ask_now, text, said, sizeof *said, deadline, err);
	if (r < 0)
		return r;
	o = json_read_object(said->text, (size_t)said->head.size - sizeof said->head, err);
	if (!o)
		return -EINVAL;
	if (json_object_object_get_ex(o, "error", &why)) {
		r = error_set(err, OCF_ERR_GENERIC, EIO, "ferryd: %s", json_object_get_string(why));
		json_object_put(o);
		return r;
	}
	*ret_answer = o;
	return 0;
}

static struct json_object *question_of(const char *ask, const char *domain)
{
	struct json_object *o = json_object_new_object();

	if (o && json_add(o, "ask", json_object_new_string(ask)) &&
	    json_add(o, "domain", json_object_new_string(domain)))
		return o;
	json_object_put(o);
	return NULL;
}

int ferryd_locate(const char *domain, struct ferry_deadline deadline, struct catalog_location *ret,
		  size_t max, size_t *ret_n, struct ferry_error *err)
{
	json_auto struct json_object *o = NULL;
	int r = ferryd_request(question_of("who", domain), deadline, &o, err);

	if (r < 0)
		return r;
	return catalog_locations_read(o, ret, max, ret_n, err);
}

int ferryd_expire(const char *domain, uint64_t epoch, struct ferry_deadline deadline,
		  uint64_t *ret_told, struct ferry_error *err)
{
	struct json_object *question = question_of("forget", domain);
	json_auto struct json_object *o = NULL;
	uint64_t told;
	int r;

	if (question && !json_add(question, "epoch", json_object_new_uint64(epoch))) {
		json_object_put(question);
		question = NULL;
	}
	r = ferryd_request(question, deadline, &o, err);
	if (r == 0)
		r = json_read_u64(o, "members", UINT32_MAX, &told, err);
	if (r == 0 && ret_told)
		*ret_told = told;
	return r;
}
