/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Operations on any node of the cluster, for the administrator's command.
 *
 * Another node is reached as crmsh reaches it: by ssh as root, without a password. The remote
 * command is always "ferry node". It reads one JSON request from stdin, and prints one JSON reply,
 * so no value ever passes through a shell.
 */
#pragma once

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/util/json.h"

#define NODE_REQUEST_MAX (4 * 1024 * 1024) /* bytes */

struct node_op {
	const char *name;
	/* Validates ARGS, and adds its results to the object REPLY. Returns 0 or -errno. */
	int (*run)(struct json_object *args, struct json_object *reply,
		   struct ferry_deadline deadline, struct ferry_error *err);
};

/* NODE as node_call() takes it: NULL if it is SELF, the local node. */
static inline const char *node_if_remote(const char *node, const char *self)
{
	return strcmp(node, self) == 0 ? NULL : node;
}

/*
 * Run OP on NODE, or in this process if that is NULL. ARGS is borrowed. The caller releases
 * *RET_REPLY, and must validate it; RET_REPLY may be NULL.
 *
 * Returns OP's result and error, which is prefixed with "NODE: "; -ENOPKG if NODE lacks Ferry; or
 * -EHOSTUNREACH if ssh fails, in which case OP may have run. Each call takes at most ten minutes.
 */
int node_call(const char *node, const struct node_op *op, struct json_object *args,
	      struct ferry_deadline deadline, struct json_object **ret_reply,
	      struct ferry_error *err);

/*
 * For a command that polls: from now on, log in to each node only once. The connection ends five
 * seconds after its last call.
 */
void node_keep_connections(void);

struct node_result {
	const char *node; /* set by the caller, as for node_call() */
	struct json_object *reply; /* the caller releases it; NULL after an error */
	struct ferry_error error;
};

/* node_call() on COUNT nodes at once. */
void node_call_all(struct node_result *results, size_t count, const struct node_op *op,
		   struct json_object *args, struct ferry_deadline deadline);

/*
 * The other end: run the operation that REQUEST (LEN bytes) names. OPS ends with NULL. CONNECTION
 * is the value of SSH_CONNECTION, or NULL; the operation gets it as the argument "ssh_connection".
 * Returns the reply, which the caller frees. It includes any error.
 */
char *node_serve(const struct node_op *const *ops, const char *request, size_t len,
		 const char *connection);

/* Returns the line that makes "ferry node" run OP with ARGS. The caller frees it. */
char *node_format_request(const struct node_op *op, struct json_object *args);
