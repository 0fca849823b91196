/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What daemon.c (the main loop) and daemon_answer.c (the answers to requests) share; nobody else
 * includes it. */
#pragma once

#include <qb/qbloop.h>
#include <stdbool.h>
#include <stdint.h>

#include "helpers/ferryd/daemon.h"
#include "helpers/ferryd/sessions.h"
#include "helpers/ferryd/stores.h"
#include "lib/catalog/catalog.h"
#include "lib/catalog/ipc.h"
#include "lib/cluster/cpg.h"
#include "lib/transfer/key.h"
#include "lib/transfer/serve.h"

struct daemon {
	const struct daemon_opts *opts;
	struct serve_opts serve;
	struct transfer_key key;
	int lock, listening;
	int64_t begun_ms;
	bool ending;
	qb_loop_t *loop;
	qb_loop_timer_handle telling;
	struct sessions sessions;
	struct stores *stores;
	struct ferryd_ipc *ipc;
	struct group *group;
	struct catalog table; /* member 0 is this process, as node 0, with or without a group */
	struct catalog_message self; /* what is the same in all its messages */
};

/* Handle message M of a member (node 0: this process). */
void daemon_heard(struct daemon *d, uint32_t nodeid, uint32_t pid, const struct catalog_message *m);
/* The callback for lib/catalog/ipc.h. */
struct json_object *daemon_answer(void *arg, const char *ask, struct json_object *question);
