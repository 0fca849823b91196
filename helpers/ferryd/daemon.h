/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferryd's main process: a loop that accepts connections, starts sessions, and knows which node
 * holds which checkpoint. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "helpers/ferryd/listen.h"
#include "lib/util/error.h"

#define DAEMON_STORES_MAX 16
#define DAEMON_SESSIONS_MAX 256

struct daemon_opts {
	struct listen_where where;
	uint16_t port;
	const char *stores[DAEMON_STORES_MAX + 1]; /* ends with NULL */
	const char *files, *key, *node;
	bool plain;
	int64_t max_sessions;
};

/* Run until SIGTERM. READY is called as soon as the port and the IPC answer; the caller must report
 * a failure before that. -EBUSY if a ferryd runs already. */
int daemon_run(const struct daemon_opts *opts, void (*ready)(void *arg), void *arg,
	       struct ferry_error *err);
