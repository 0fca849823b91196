/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The end of an export on the guest's node. */
#include <errno.h>

#include "lib/admin/backup/server_priv.h"
#include "lib/util/detach.h"
#include "lib/vm/virt/hypervisor.h"

static int serve_request(struct session *session, struct json_object *message,
			 struct ferry_error *err)
{
	struct export_request request = { session, message,
					  .resource = json_get_string(message, "resource"),
					  .xml = json_get_string(message, "xml") };
	g_autofree struct domxml *def = NULL;
	g_autofree char *socket = NULL;
	char nonce[NONCE_SIZE];
	int r;

	if (json_read_string(message, "name", domain_name_valid, request.name, NAME_SIZE, err) <
		    0 ||
	    json_read_string(message, "nonce", nonce_valid, nonce, sizeof nonce, err) < 0 ||
	    domxml_new(request.xml, strlen(request.xml), &def, err) < 0)
		return -EINVAL;
	if (request.resource[0] && !name_valid(request.resource))
		return error_fail(err, EINVAL, "invalid name of a DRBD resource");
	request.def = def;
	request.socket = socket = export_socket(nonce);
	if (json_object_object_get(message, "restore") ||
	    virt_find_instance(request.name, NULL) == 0)
		r = export_stopped(&request, err);
	else
		r = export_running(&request, err);
	unlink(socket);
	return r;
}

static int serve(void *arg, struct detached *self, struct ferry_error *err)
{
	session_auto struct session *session = NULL;
	json_auto struct json_object *message = NULL;
	int r = session_accept(&session, err);

	if (r < 0)
		return r;
	r = session_receive(session, -1, deadline_never(), &message, err);
	if (r >= 0)
		r = serve_request(session, message, err);
	if (r < 0)
		session_send_error(session, r, err);
	else
		session_send(session, json_object_new_object());
	return error_ignore(err);
}

/* A worker does it, so that it thaws the guest and ends libvirt's job if the client is killed. */
int export_serve(struct ferry_error *err)
{
	const int r = detach_run(serve, NULL, err);

	if (r != -ECHILD)
		return r;
	error_clear(err);
	return error_fail(err, ECANCELED,
			  "the export was killed, as it is when the cluster starts the guest or "
			  "demotes its disk");
}
