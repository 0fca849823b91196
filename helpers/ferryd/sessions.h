/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The session processes, one per connection. */
#pragma once

#include <json-c/json.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "helpers/ferryd/admit.h"
#include "lib/catalog/catalog.h"
#include "lib/transfer/serve.h"
#include "lib/util/error.h"

struct sessions {
	size_t n, max;
	size_t slots; /* more than max: an evicted session keeps its slot until it is reaped */

	/* Indexed by slot */
	pid_t *pids; /* 0: free */
	struct admit_session *peers; /* inactive once evicted */
	struct session_status *status; /* shared with the sessions */

	uint64_t served, refused; /* connections since startup */
	int pidfile_fd; /* inherited by sessions, so that a stop waits for them too */
};

int sessions_open(struct sessions *sessions, size_t max, int pidfile_fd, struct ferry_error *err);
void sessions_close(struct sessions *sessions);

/*
 * Accept one connection, and fork a session for it if admit() allows. Returns false if no
 * connection could be accepted. CATALOG has the addresses of the cluster's nodes.
 */
bool sessions_accept(struct sessions *sessions, int listen_fd, const struct serve_opts *opts,
		     const struct catalog *catalog);

/* Release the slot of a reaped child. Returns false if PID was not a session. */
bool sessions_child_exited(struct sessions *sessions, pid_t pid, int status);

void sessions_signal(const struct sessions *sessions, int sig);

/* Cancel the transfer of NAME; the peer will not retry. Returns the number of its sessions. */
size_t sessions_cancel(const struct sessions *sessions, const char *name);

/* Fill LIST, the "sessions" array of the status reply. */
void sessions_describe(struct json_object *list, const struct sessions *sessions);
