/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What calls and sessions share. Functions return 0 or -errno unless noted. */
#pragma once

#include "lib/admin/remote/call.h"

/* The command that runs "ferry VERB" on NODE. OPTIONS, for ssh, ends with NULL. Caller frees. */
char **node_ssh_command(const char *node, const char *const *options, const char *verb);

/*
 * Fill ERR for an ssh that has exited with STATUS and without an answer. OUTPUT is its stderr.
 * Returns -EHOSTUNREACH if ssh itself failed, -ENOPKG if Ferry is missing, or else -EPROTO.
 */
int node_ssh_error(const char *node, int status, const char *output, struct ferry_error *err);

/* Log the errors and warnings in TEXT, which is NODE's stderr. */
void node_relay_log(const char *node, const char *text);

/*
 * Format an answer as one line, which the caller frees. It contains REPLY, which is released, and
 * ERR if R is negative.
 */
char *node_format_answer(int r, struct json_object *reply, const struct ferry_error *err);

/* Return the error in ANSWER, or else 0 and its reply, which the caller releases. */
int node_read_answer(struct json_object *answer, struct json_object **ret_reply,
		     struct ferry_error *err);
