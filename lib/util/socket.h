/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ending TCP connections whose peer has fallen silent, also those of another process. The latter
 * needs Linux 5.6 and the right to trace it.
 *
 * Sources: tcp(7) and pidfd_getfd(2).
 */
#pragma once

#include <stdint.h>
#include <sys/types.h>

#include "lib/util/error.h"

/* Make the connection FD fail if its peer is silent, or accepts no data, for TIMEOUT_MS. */
void socket_set_timeout(int fd, int64_t timeout_ms);

/* FD is a duplicate, which is closed after the call. */
typedef void (*socket_fn)(int fd, void *arg);

/* Call FN for each socket that the process PID has open. Returns 0 or -errno. */
int socket_for_each(pid_t pid, socket_fn fn, void *arg, struct ferry_error *err);

struct socket_guard;

/*
 * Start a thread that applies socket_set_timeout() to each connection to HOST, a name or an
 * address, that the process PID opens or is given from now on. That takes up to a second. The
 * caller stops *RET_GUARD. Returns 0 or -errno. The thread logs a failure, and ends.
 */
int socket_guard_start(pid_t pid, const char *host, int64_t timeout_ms,
		       struct socket_guard **ret_guard, struct ferry_error *err);

/* End the thread and free GUARD, which may be NULL. The sockets keep their timeouts. */
void socket_guard_stop(struct socket_guard *guard);
