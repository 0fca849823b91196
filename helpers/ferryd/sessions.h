/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferryd's sessions: a process for each connection, how many there may be, and what they are doing.
 */
#pragma once

#include <json-c/json.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "helpers/ferryd/admit.h"
#include "lib/transfer/serve.h"
#include "lib/util/error.h"

struct sessions {
	size_t max, places, n; /* there are more places than sessions: a killed session keeps its
				  place until it is reaped */
	pid_t *pids; /* one for each place; 0: free */
	struct admit_session *who; /* the same; not "there" if it was killed */
	struct serve_note *notes; /* the same, in memory shared with the sessions */
	uint64_t served, refused; /* since the start */
	int lock; /* ferryd's: its sessions keep it, so that a stop waits for them, too */
};

int sessions_open(struct sessions *s, size_t max, int lock, struct ferry_error *err);
void sessions_close(struct sessions *s);
/* Accept the next connection at LISTENING, if helpers/ferryd/admit.h admits it; OWN tells whether
 * an address is a cluster node's. False: none is waiting, or none can be accepted now. */
bool sessions_accept(struct sessions *s, int listening, const struct serve_opts *opts,
		     bool (*own)(void *arg, const char *address), void *arg);
/* PID has ended. False if it was no session. */
bool sessions_ended(struct sessions *s, pid_t pid, int status);
void sessions_signal(const struct sessions *s, int sig);
/* Cancel the transfer of NAME from this node: the peer is told, and does not try again. Returns how
 * many connections it had. */
size_t sessions_cancel(const struct sessions *s, const char *name);
/* The list that `status` prints. */
struct json_object *sessions_json(const struct sessions *s);
