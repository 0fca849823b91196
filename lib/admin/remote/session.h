/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A lasting conversation with ferry on another host, by ssh as in call.h. Messages are JSON
 * objects. Each end sends a heartbeat every second, from a thread. The process must ignore SIGPIPE.
 * Functions return 0 or -errno unless noted.
 */
#pragma once

#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/util/json.h"

/* The session fails if the other end sends no heartbeat for this long. */
#define SESSION_SILENCE_MS 30000

struct session;

/*
 * Run "ferry VERB" on HOST. SOCKETS ends with NULL; a UNIX socket is created at each of these
 * paths, and forwarded to the same path on HOST. They exist once a message has been received.
 * If HOST is NULL, the verb runs on this one, and nothing is forwarded.
 */
int session_open(const char *host, const char *verb, const char *const *sockets,
		 struct session **ret_session, struct ferry_error *err);

/* Begin the called end of a session, on stdin and stdout. -ENOTTY if stdin is a terminal. */
int session_accept(struct session **ret_session, struct ferry_error *err);

/* Send MESSAGE, and release it. A failure is reported by the next session_receive(). */
void session_send(struct session *session, struct json_object *message);

/* Make the other end's session_receive() fail with R, which is negative, and ERR. */
void session_send_error(struct session *session, int r, const struct ferry_error *err);

/*
 * Returns 1 with a message, which the caller validates and releases; or 0 at DEADLINE, or as soon
 * as WAKE_FD (-1 for none) is readable. An error, such as -ETIMEDOUT for silence, is final.
 */
int session_receive(struct session *session, int wake_fd, struct ferry_deadline deadline,
		    struct json_object **ret_message, struct ferry_error *err);

/* End the connection and all that it forwards, and set *SESSION, which may be NULL, to NULL. */
void session_close(struct session **session);
#define session_auto ferry_cleanup(session_close)
