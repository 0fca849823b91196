/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The server side of doc/reference/wire-format.md. ferryd forks a session process for each
 * connection. I/O is blocking, and every wait for the peer has a timeout.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "lib/util/error.h"

#define TRANSFER_PORT 7480
#define TRANSFER_RUN "/run/ferry/transfer"
#define TRANSFER_FILES "/var/lib/ferry/files"
#define TRANSFER_KEY "/etc/corosync/authkey"

struct transfer_key;

/*
 * What a session is doing, in zero-initialized memory shared with ferryd. Only the session writes
 * it, without locking: a reader may see torn strings, and must bound their length.
 */
struct session_status {
	volatile uint32_t authenticated; /* without TLS, a valid HELLO suffices */
	volatile uint32_t sending; /* 1: to the peer; 0: from the peer */
	volatile uint64_t size; /* of the current file; 0: none, or unknown */
	_Atomic uint64_t done; /* bytes processed by this session, including those skipped */
	volatile int64_t start_ms; /* now_ms() at the start of the current file */
	char node[64]; /* the name in the peer's HELLO */
	char name[256]; /* the current file; "" if idle */
};

struct serve_opts {
	const char *node; /* local node name */
	const char *const *stores; /* checkpoint directories, default first; NULL-terminated */
	const char *files; /* directory for other files; NULL: refuse them */
	const char *run; /* tmpfs directory for digest tables, normally TRANSFER_RUN */
	const struct transfer_key *key; /* required unless plain */
	bool plain; /* no TLS; peers that use TLS are refused */
	int64_t handshake_timeout_ms; /* 0: 10 s */
	int64_t idle_timeout_ms; /* also the limit for one frame; 0: 60 s */
	struct session_status *status; /* optional */
};

/*
 * Serve the connection FD and close it. Returns 0 if the peer disconnected between requests. Needs
 * a process of its own, because it installs signal handlers: SIGTERM ends the session with
 * ESHUTDOWN, which the peer retries, and SIGUSR1 with ECANCELED, which it does not.
 */
int transfer_serve(int fd, const struct serve_opts *opts, struct ferry_error *err);

/*
 * Remove partial files not modified for AGE_MS, and the digest tables of killed sessions. Continues
 * after an error and returns the first one.
 */
int transfer_prune(const struct serve_opts *opts, int64_t age_ms, struct ferry_error *err);
