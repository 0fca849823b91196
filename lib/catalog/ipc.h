/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Requests to the local ferryd over libqb IPC, restricted to root. Requests and replies are JSON
 * objects. The key "op" selects the operation; the reply to a failed request has the key "error".
 *
 *   "op"      Arguments          Reply
 *   "ping"                       {}
 *   "who"     "domain"           "held": locations (lib/catalog/location.h), newest first
 *                                "members": the ferryds that this covers, as in "status"
 *   "expire"  "domain", "epoch"  "members": number of nodes notified of the expiry
 *             optional "uuid"
 *   "cancel"  "name"             "sessions": number of sessions cancelled
 *   "status"                     as printed by `ferry-xfer status --json`
 */
#pragma once

#include <json-c/json.h>
#include <qb/qbloop.h>

#include "lib/catalog/location.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define FERRYD_IPC_NAME "ferryd"
#define FERRYD_IPC_MAX (256 * 1024) /* bytes per request or reply */

/* Server */

/* Add the result to the empty object REPLY, or fill ERR and return -errno. Must not block. */
typedef int (*ferryd_request_fn)(void *arg, const char *op, struct json_object *request,
				 struct json_object *reply, struct ferry_error *err);

/* There is one server per process, because libqb's poll handlers have no context argument. */
int ferryd_ipc_open(qb_loop_t *loop, ferryd_request_fn fn, void *arg, struct ferry_error *err);

/* Stop the server, if it runs. */
void ferryd_ipc_close(void);

/* Client */

/*
 * REQUEST names its operation in the member "op".
 * Send and free REQUEST. The caller frees *ret_reply. Fails with -ENOTCONN if ferryd is not
 * running, -ETIMEDOUT if it hangs, or -EIO with ferryd's message if the request failed.
 */
int ferryd_request(struct json_object *request, struct ferry_deadline deadline,
		   struct json_object **ret_reply, struct ferry_error *err);
