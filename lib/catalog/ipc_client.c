/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The client side of ferryd's IPC. libqb blocks indefinitely if ferryd hangs, so the exchange runs
 * in a child process.
 */
#include <errno.h>
#include <qb/qbipcc.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "lib/catalog/ipc.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/json.h"
#include "lib/util/ocf.h"

/* A response as libqb lays it out: the header, then the text. */
struct response {
	struct qb_ipc_response_header header;
	char text[FERRYD_IPC_MAX - sizeof(struct qb_ipc_response_header)];
};

static int exchange(void *arg, void *result, struct ferry_error *err)
{
	char *text = arg;
	struct response *response = result;
	struct qb_ipc_request_header header = { .id = 0,
						.size = (int32_t)(sizeof header + strlen(text)) };
	struct iovec iov[] = { { &header, sizeof header }, { text, strlen(text) } };
	qb_ipcc_connection_t *conn = qb_ipcc_connect(FERRYD_IPC_NAME, FERRYD_IPC_MAX);
	pid_t pid = 0;
	uid_t uid = (uid_t)-1;
	gid_t gid;
	ssize_t n;

	if (!conn && (errno == EACCES || errno == EPERM))
		return error_set(err, OCF_ERR_PERM, EPERM,
				 "ferryd only accepts requests from root");
	if (!conn && errno == EAGAIN)
		return error_fail(err, EAGAIN, "ferryd has too many clients; try again");
	if (!conn)
		return error_fail(err, ENOTCONN,
				  "ferryd is not running on this node; start it (normally as "
				  "ocf:ferry:receiver)");
	/*
	 * While ferryd is down, any user could bind its IPC name and redirect a checkpoint to an
	 * address of their choice.
	 */
	if (qb_ipcc_auth_get(conn, &pid, &uid, &gid) != 0 || (uid != 0 && uid != geteuid())) {
		qb_ipcc_disconnect(conn);
		return error_set(err, OCF_ERR_PERM, EPERM,
				 "ferryd's IPC socket is not owned by root (pid %d, uid %d)",
				 (int)pid, (int)uid);
	}
	n = qb_ipcc_sendv_recv(conn, iov, 2, response, sizeof *response, -1);
	qb_ipcc_disconnect(conn);
	if (n < (ssize_t)sizeof response->header || response->header.size != n)
		return error_fail(err, ENOTCONN, "ferryd disconnected without a reply");
	return 0;
}

int ferryd_request(struct json_object *request, struct ferry_deadline deadline,
		   struct json_object **ret_reply, struct ferry_error *err)
{
	ferry_autofree char *text = json_write_line(request);
	ferry_autofree struct response *response = g_new0(struct response, 1);
	json_auto struct json_object *reply = NULL;
	struct json_object *message;
	int r;

	r = bounded("request to ferryd", exchange, text, response, sizeof *response, deadline, err);
	if (r < 0)
		return r;
	reply = json_read_object(response->text,
				 (size_t)response->header.size - sizeof response->header, err);
	if (!reply)
		return -EINVAL;
	if (json_object_object_get_ex(reply, "error", &message))
		return error_fail(err, EIO, "ferryd: %s", json_object_get_string(message));
	*ret_reply = take_ptr(reply);
	return 0;
}
