/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What calls and sessions share. Functions return 0 or -errno unless noted. */
#pragma once

#include "lib/admin/remote/call.h"

/* The command that runs "ferry VERB" on NODE. OPTIONS, for ssh, ends with NULL. Caller frees. */
char **node_ssh_command(const char *node, const char *const *options, const char *verb);

/* Explain the exit STATUS of that command, which has sent no answer. OUTPUT is its stderr. */
int node_ssh_error(const char *node, int status, const char *output, struct ferry_error *err);

/* Log the errors and warnings in TEXT, which is NODE's stderr. */
void node_relay_log(const char *node, const char *text);

/* One line with REPLY, which is released, and with ERR if R is negative. The caller frees it. */
char *node_format_answer(int r, struct json_object *reply, const struct ferry_error *err);

/* The reverse. The caller releases *RET_REPLY. */
int node_read_answer(struct json_object *answer, struct json_object **ret_reply,
		     struct ferry_error *err);
