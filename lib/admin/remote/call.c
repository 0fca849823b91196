/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Operations on other nodes, by ssh. */
#include "lib/admin/remote/call.h"

#include <errno.h>
#include <glib.h>
#include <string.h>

#include "lib/admin/remote/call_priv.h"
#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/ids.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"

#define CALL_TIMEOUT_MS 600000
#define REPORT_MS 1000
#define SSH_FAILED 255
#define SHELL_NOT_FOUND 127
#define ERRNO_MAX 4095

static char control_option[sizeof STATEFILE_RUN + 64]; /* if "", root's ssh_config applies */

/*
 * The path of the control socket contains our process ID, so that no command reuses a connection
 * that was made before a node rebooted.
 */
void node_keep_connections(void)
{
	if (io_make_dirs(STATEFILE_RUN, 0700) == 0)
		snprintf(control_option, sizeof control_option,
			 "-oControlPath=" STATEFILE_RUN "/ssh.%d.%%C", (int)getpid());
}

/* Fill ERR from the "error" member of an answer, and return its -errno. */
static int read_error(struct json_object *error, struct ferry_error *err)
{
	uint64_t code = OCF_ERR_GENERIC, errnum = EIO;

	json_read_u64(error, "code", OCF_ERR_CONFIGURED, &code, NULL);
	json_read_u64(error, "errno", ERRNO_MAX, &errnum, NULL);
	return error_set(err, code ? (int)code : OCF_ERR_GENERIC, errnum ? (int)errnum : EIO, "%s",
			 json_get_string(error, "text"));
}

/* An answer holds only one error, but a validation logs all of its findings. */
void node_relay_log(const char *node, const char *text)
{
	g_auto(GStrv) lines = g_strsplit(text, "\n", 0);

	for (char **line = lines; *line; line++)
		if (g_str_has_prefix(*line, "error: "))
			log_error("%s: %s", node, *line + strlen("error: "));
		else if (g_str_has_prefix(*line, "warning: "))
			log_warning("%s: %s", node, *line + strlen("warning: "));
}

int node_read_answer(struct json_object *answer, struct json_object **ret_reply,
		     struct ferry_error *err)
{
	struct json_object *member;

	if (json_object_object_get_ex(answer, "error", &member))
		return read_error(member, err);
	if (!json_object_object_get_ex(answer, "reply", &member) ||
	    !json_object_is_type(member, json_type_object))
		return error_fail(err, EPROTO, "ferry has sent no reply");
	*ret_reply = json_object_get(member);
	return 0;
}

int node_ssh_error(const char *node, int status, const char *output, struct ferry_error *err)
{
	if (status == SSH_FAILED)
		return error_fail(err, EHOSTUNREACH,
				  "%s; root must be able to run: ssh -o BatchMode=yes %s true",
				  output[0] ? output : "the connection has ended", node);
	if (status == SHELL_NOT_FOUND)
		return error_set(err, OCF_ERR_INSTALLED, ENOPKG,
				 "Ferry is not installed; install the same version on every node");
	return error_fail(err, EPROTO, "ferry has failed (%d): %s", status, output);
}

static int read_reply(const char *node, const struct run_result *result,
		      struct json_object **ret_reply, struct ferry_error *err)
{
	/* Root's shell may print a greeting first. */
	const char *line = g_strrstr_len(result->out, (gssize)result->out_len, "\n{");
	json_auto struct json_object *answer = NULL;

	line = line ? line + 1 : result->out;
	answer = json_read_object(line, strcspn(line, "\n"), NULL);
	if (!answer)
		return node_ssh_error(node, result->status, result->err, err);
	node_relay_log(node, result->err_lines);
	return node_read_answer(answer, ret_reply, err);
}

char **node_ssh_command(const char *node, const char *const *options, const char *verb)
{
	g_autoptr(GStrvBuilder) builder = g_strv_builder_new();

	run_add_arguments(builder, ARGV("ssh", "-T", "-oBatchMode=yes", "-oConnectTimeout=30",
					"-oServerAliveInterval=10", "-lroot"));
	run_add_arguments(builder, (const char *const *)options);
	run_add_arguments(builder, ARGV(node, FERRY_SBINDIR "/ferry", verb));
	return g_strv_builder_end(builder);
}

char *node_format_request(const struct node_op *op, struct json_object *args)
{
	struct json_object *request =
		JSON_STRINGS({ "version", PACKAGE_VERSION }, { "operation", op->name });

	json_add(request, "arguments", json_object_get(args));
	return json_write_line(request);
}

static int call_remote(const char *node, const struct node_op *op, struct json_object *args,
		       struct ferry_deadline deadline, struct json_object **ret_reply,
		       struct ferry_error *err)
{
	const char *const options[] = { "-oControlMaster=auto", "-oControlPersist=5",
					control_option, NULL };
	g_auto(GStrv) argv =
		node_ssh_command(node, control_option[0] ? options : (const char *const[]){ NULL },
				 "node");
	ferry_cleanup(run_result_clear) struct run_result result = { 0 };
	g_autofree char *text = node_format_request(op, args);
	int r;

	if (!name_valid(node))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL, "not a valid node name");
	r = run_with_input((const char *const *)argv, text, deadline, &result, err);
	if (r < 0)
		return r;
	return read_reply(node, &result, ret_reply, err);
}

int node_call(const char *node, const struct node_op *op, struct json_object *args,
	      struct ferry_deadline deadline, struct json_object **ret_reply,
	      struct ferry_error *err)
{
	json_auto struct json_object *reply = node ? NULL : json_object_new_object();
	int r;

	deadline = deadline_min(deadline, CALL_TIMEOUT_MS);
	if (node)
		r = call_remote(node, op, args, deadline, &reply, err);
	else
		r = op->run(args, reply, deadline, err);
	if (r < 0 && node)
		error_context(err, "%s", node);
	if (r >= 0 && ret_reply)
		*ret_reply = take_ptr(reply);
	return r;
}

struct parallel_call {
	struct bounded_output output;
	const char *node;
	const struct node_op *op;
	struct json_object *args;
	struct ferry_deadline deadline;
};

static int call_in_child(void *arg, int fd, struct ferry_error *err)
{
	const struct parallel_call *call = arg;
	struct json_object *reply = NULL;
	g_autofree char *text = NULL;
	int r = node_call(call->node, call->op, call->args, call->deadline, &reply, err);

	if (r < 0)
		return r;
	text = json_write_line(reply);
	return io_write_all(fd, text, strlen(text));
}

void node_call_all(struct node_result *results, size_t count, const struct node_op *op,
		   struct json_object *args, struct ferry_deadline deadline)
{
	g_autofree struct parallel_call *calls = g_new0(struct parallel_call, count);

	for (size_t i = 0; i < count; i++) {
		calls[i] = (struct parallel_call){ { .fn = call_in_child, .arg = &calls[i] },
						   results[i].node,
						   op,
						   args,
						   deadline };
		bounded_output_begin(op->name, &calls[i].output);
	}
	/* Wait a little longer than the children, so that they can report their own timeouts. */
	deadline = deadline_in(deadline_poll_ms(deadline) + REPORT_MS);
	for (size_t i = 0; i < count; i++) {
		g_autofree char *text = NULL;

		if (bounded_output_end(&calls[i].output, NODE_REQUEST_MAX, deadline, &text,
				       &results[i].error) == 0)
			results[i].reply = json_read_object(text, strlen(text), &results[i].error);
	}
}

static int serve(const struct node_op *const *ops, const char *text, size_t len,
		 const char *connection, struct json_object *reply, struct ferry_error *err)
{
	json_auto struct json_object *request = json_read_object(text, len, err);
	struct json_object *args;

	if (!request)
		return -EINVAL;
	if (strcmp(json_get_string(request, "version"), PACKAGE_VERSION) != 0)
		return error_set(err, OCF_ERR_INSTALLED, EPROTO,
				 "Ferry's version is %s; install the same one on every node",
				 PACKAGE_VERSION);
	while (*ops && strcmp((*ops)->name, json_get_string(request, "operation")) != 0)
		ops++;
	args = json_object_object_get(request, "arguments");
	if (!*ops || !json_object_is_type(args, json_type_object))
		return error_set(err, OCF_ERR_ARGS, EINVAL, "invalid request");
	json_add_string(args, "ssh_connection", connection);
	return (*ops)->run(args, reply, deadline_in(CALL_TIMEOUT_MS), err);
}

char *node_format_answer(int r, struct json_object *reply, const struct ferry_error *err)
{
	struct json_object *answer = json_object_new_object();

	json_add(answer, "reply", reply);
	if (r < 0) {
		struct json_object *error = json_add_object(answer, "error");

		json_add_int(error, "code", err->code);
		json_add_int(error, "errno", -r);
		json_add_string(error, "text", err->code ? err->text : strerror(-r));
	}
	return json_write_line(answer);
}

char *node_serve(const struct node_op *const *ops, const char *request, size_t len,
		 const char *connection)
{
	struct json_object *reply = json_object_new_object();
	struct ferry_error err = FERRY_ERROR_INIT;

	return node_format_answer(serve(ops, request, len, connection, reply, &err), reply, &err);
}
