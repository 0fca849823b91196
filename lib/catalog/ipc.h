/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Requests to the ferryd of the same node, over libqb's IPC, for root alone. A question is a JSON
 * object with the member "ask", the answer another JSON object; if the request failed, it has the
 * member "error".
 *
 *   "ping"                           {}
 *   "who", "domain"                  "held": [{"node", "address", "port", "domain", "uuid", "id",
 * "epoch", "made_ms", "bytes", "store"}], the one to fetch first comes first "forget", "domain",
 * "epoch"      "members": how many were told; each removes its checkpoints of that guest up to that
 * epoch "cancel", "name"                 "sessions": how many connections the transfer of that name
 * had; they are ended "status"                         what `ferry-xfer status` prints
 */
#pragma once

#include <json-c/json.h>
#include <qb/qbloop.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/catalog/location.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define FERRYD_IPC_NAME "ferryd"
#define FERRYD_IPC_MAX (256 * 1024) /* bytes of a question or an answer */

/* ---- ferryd ---- */

/* Returns the answer, which the IPC frees; NULL if out of memory. Must not block. */
typedef struct json_object *(*ferryd_request_fn)(void *arg, const char *ask,
						 struct json_object *question);

struct ferryd_ipc;
/* Only one per process: libqb's handlers take no argument. */
int ferryd_ipc_open(qb_loop_t *loop, ferryd_request_fn fn, void *arg, struct ferryd_ipc **ret_s,
		    struct ferry_error *err);
void ferryd_ipc_close(struct ferryd_ipc *s); /* accepts NULL */

/* ---- clients ---- */

/* Frees QUESTION; the caller frees *ret_answer. -ENOTCONN if no ferryd answers, -ETIMEDOUT if it
 * does not answer in time, -EIO with ferryd's own message if the request failed. */
int ferryd_request(struct json_object *question, struct ferry_deadline deadline,
		   struct json_object **ret_answer, struct ferry_error *err);

/* Who has checkpoints of DOMAIN, at most MAX; the one to fetch first comes first. */
int ferryd_locate(const char *domain, struct ferry_deadline deadline, struct catalog_location *ret,
		  size_t max, size_t *ret_n, struct ferry_error *err);
/* DOMAIN runs again: tell all members to remove their checkpoints of it up to EPOCH. *ret_told (may
 * be NULL): how many were told. */
int ferryd_expire(const char *domain, uint64_t epoch, struct ferry_deadline deadline,
		  uint64_t *ret_told, struct ferry_error *err);
