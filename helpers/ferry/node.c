/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry node: the end of an ssh connection from another node's ferry (lib/node/call.h). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "helpers/ferry/colo.h"
#include "helpers/ferry/ferry.h"
#include "lib/convert/in_place.h"
#include "lib/node/call.h"
#include "lib/node/drbd_secret.h"
#include "lib/node/setup.h"
#include "lib/node/sharing.h"
#include "lib/operate/admit.h"
#include "lib/operate/definition.h"
#include "lib/operate/host.h"
#include "lib/operate/readiness.h"
#include "lib/operate/report.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"

static const struct cli *node_cli;

static int settle(struct json_object *args, struct json_object *reply,
		  struct ferry_deadline deadline, struct ferry_error *err)
{
	struct cross_opts opts = cross_opts_for(node_cli);

	opts.deadline = deadline;
	return cross_serve(args, reply, &opts, err);
}

static const struct node_op settle_op = { CROSS_OPERATION, settle };

static const struct node_op *const operations[] = {
	&admit_op_absent,	 &colo_op_check,
	&colo_op_release,	 &convert_op_create,
	&convert_op_inspect,	 &convert_op_release,
	&convert_op_remove,	 &convert_op_validate,
	&convert_op_absent,	 &convert_op_write_xml,
	&cross_op_check_node,	 &cross_op_retire,
	&cross_op_started,	 &definition_op_read,
	&definition_op_write,	 &host_op_check_source,
	&host_op_check_target,	 &host_op_connect,
	&in_place_op_configure,	 &in_place_op_extend,
	&in_place_op_inspect,	 &in_place_op_reserve,
	&in_place_op_survey,	 &in_place_op_switch,
	&move_op_discard,	 &move_op_start_replica,
	&readiness_op_try_start, &report_op,
	&report_op_cancel,	 &settle_op,
	&setup_connect_op,	 &setup_credentials_op,
	&setup_host_op,		 &sharing_op_begin,
	&sharing_op_check,	 &sharing_op_end,
	&drbd_secret_op_apply,	 &drbd_secret_op_inspect,
	&drbd_secret_op_write,	 NULL,
};

int cmd_node(const struct cli *cli, int *ret_code, struct ferry_error *err)
{
	g_autofree char *request = NULL, *reply = NULL;
	size_t len;
	int r;

	(void)ret_code;
	node_cli = cli;
	if (isatty(STDIN_FILENO))
		return error_set(err, OCF_ERR_ARGS, ENOTTY, "this verb is only for ferry itself");
	r = io_read_fd(STDIN_FILENO, NODE_REQUEST_MAX, &request, &len);
	if (r < 0)
		return error_set(err, OCF_ERR_ARGS, -r, "cannot read stdin: %s", strerror(-r));
	reply = node_serve(operations, request, len, getenv("SSH_CONNECTION"));
	puts(reply);
	return 0;
}
