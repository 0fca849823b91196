/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry node: the end of an ssh connection from another node's ferry (lib/admin/remote/call.h). */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "helpers/ferry/colo.h"
#include "helpers/ferry/ferry.h"
#include "lib/admin/adopt/ops.h"
#include "lib/admin/definition/definition.h"
#include "lib/admin/diagnostics/collect.h"
#include "lib/admin/disk/ops.h"
#include "lib/admin/disk/purge.h"
#include "lib/admin/edit/edit.h"
#include "lib/admin/hook/admit.h"
#include "lib/admin/job/lock.h"
#include "lib/admin/preflight/facts.h"
#include "lib/admin/preflight/shared_disks.h"
#include "lib/admin/remote/call.h"
#include "lib/admin/repair/ops.h"
#include "lib/admin/setup/drbd_secret.h"
#include "lib/admin/setup/setup.h"
#include "lib/admin/status/readiness.h"
#include "lib/admin/status/report.h"
#include "lib/admin/verify/slice.h"
#include "lib/admin/verify/survey.h"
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
	&admit_op_absent,
	&colo_op_check,
	&colo_op_release,
	&replica_op_create,
	&replica_op_inspect,
	&definition_op_release,
	&replica_op_remove,

	&convert_op_absent,
	&definition_op_create,

	&cross_op_retire,
	&cross_op_saved,
	&cross_op_started,
	&definition_op_file,
	&definition_op_origin,
	&definition_op_read,
	&definition_op_write,

	&preflight_op_facts,
	&adopt_op_configure,
	&adopt_op_extend,
	&adopt_op_inspect,
	&adopt_op_reserve,
	&adopt_op_resize,
	&adopt_op_survey,
	&adopt_op_switch,
	&disk_op_inspect,
	&disk_op_step,
	&disk_op_recover,
	&purge_op,
	&edit_op_apply,
	&move_op_discard,
	&move_op_start_replica,
	&readiness_op_try_start,
	&repair_op_connect,
	&repair_op_declare_current,
	&repair_op_disconnect,
	&repair_op_forget,
	&repair_op_inspect,
	&repair_op_invalidate,
	&repair_op_network,
	&repair_op_restart_resync,
	&repair_op_save,
	&repair_op_state,
	&repair_op_stop_tiebreaker,
	&repair_op_volumes,
	&repair_op_write,
	&report_op,
	&report_op_cancel,
	&settle_op,
	&setup_connect_op,
	&setup_credentials_op,
	&setup_host_op,
	&sharing_op_begin,
	&sharing_op_check,
	&sharing_op_end,
	&drbd_secret_op_apply,
	&drbd_secret_op_inspect,
	&drbd_secret_op_write,
	&job_op_state,
	&diagnostics_op,
	&slice_op_list,
	&slice_op_verify,
	&survey_op,
	NULL,
};

int cmd_node(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	g_autofree char *request = NULL, *reply = NULL;
	size_t len;
	int r;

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
