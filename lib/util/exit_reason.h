/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Long exit reasons. Pacemaker cuts a reason after 128 bytes (services_linux.c), which loses the
 * hint, or leaves half a command. So an agent gives it a short form that refers to ferry status,
 * and keeps the whole text on its node. It keeps short ones too, because Pacemaker 3.0 drops all
 * reasons when it rewrites a node's history.
 */
#pragma once

#include "lib/util/json.h"

#define EXIT_REASON_MAX 128

/* The short form of TEXT, or a copy if it fits. The caller frees it. */
char *exit_reason_shorten(const char *text);

/* Keep TEXT as the last reason of the resource ID's OCF ACTION. Returns 0 or -errno. */
int exit_reason_save(const char *id, const char *action, const char *text);

/* This node's reasons, as a new object with the members ID_ACTION. */
struct json_object *exit_reason_list(void);

/*
 * The text in LIST (may be NULL) of which REASON is the short form, or else REASON. OP_KEY is
 * Pacemaker's name of the operation: ID_ACTION_INTERVAL. An empty REASON matches any text.
 */
const char *exit_reason_complete(struct json_object *list, const char *op_key, const char *reason);
