/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferryd's main process: it accepts connections, forks sessions and maintains the catalog. */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "helpers/ferryd/listen.h"
#include "lib/util/error.h"

#define DAEMON_STORES_MAX 16
#define DAEMON_SESSIONS_MAX 256

struct daemon_opts {
	struct listen_spec listen;
	uint16_t port;
	const char *stores[DAEMON_STORES_MAX + 1]; /* NULL-terminated */
	const char *files, *key, *node;
	bool plain;
	int64_t max_sessions;
};

/*
 * Run until SIGTERM. READY is called once the port and IPC are available. The caller must report
 * earlier failures, such as -EBUSY if ferryd is already running.
 */
int daemon_run(const struct daemon_opts *opts, void (*ready)(void *arg), void *arg,
	       struct ferry_error *err);
