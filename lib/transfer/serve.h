/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One session of ferryd: a process of its own serves each accepted connection, until the peer
 * disconnects. It sends and receives files and checkpoints as doc/wire-format.md says. Blocking;
 * every wait is bounded.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

#include "lib/util/error.h"

#define TRANSFER_PORT 7480
#define TRANSFER_RUN "/run/ferry/transfer"
#define TRANSFER_FILES "/var/lib/ferry/files"
#define TRANSFER_KEY "/etc/corosync/authkey"

struct transfer_key; /* lib/transfer/key.h: made once by ferryd, before it forks */

/*
 * What a session is doing, for ferryd's status. It is in memory that ferryd and the session share
 * (mmap, MAP_SHARED | MAP_ANONYMOUS, made before the fork; all zeros at first). Only the session
 * writes it, without a lock: a reader may see a half-changed text, and must bound its length.
 */
struct serve_note {
	volatile uint32_t proved; /* 1: the peer has proved that it has the key (plain: it has sent
				     a valid hello) */
	volatile uint32_t sending; /* 1: the file is sent to the peer; 0: it is received */
	volatile uint64_t size; /* of the file that is under way; 0: none, or not known yet */
	_Atomic uint64_t done; /* bytes of it that this connection has handled, including zeros and
				  what the receiver already had */
	volatile int64_t begun_ms; /* now_ms() as it began */
	char node[64]; /* the peer, as it calls itself */
	char name[256]; /* the file that is under way; "" if none */
};

struct serve_opts {
	const char *node; /* this node's name */
	const char *const
		*stores; /* directories of checkpoints, ends with NULL; the first is the default */
	const char *files; /* the directory for other files; NULL: such files are neither received
			      nor sent */
	const char *run; /* a directory on tmpfs that the sessions of one transfer share:
			    TRANSFER_RUN */
	const struct transfer_key *key; /* NULL only if plain */
	bool plain; /* no TLS, and peers that want it are refused */
	int64_t hello_ms; /* how long a peer may take to prove who it is; 0: 10 s */
	int64_t idle_timeout_ms; /* how long it may be silent, or take for one frame; 0: 60 s */
	struct serve_note *note; /* may be NULL */
};

/*
 * 0 if the peer ended the session in order; else -errno, with the text to log. Closes FD. Two
 * signals end a session and tell the peer why: SIGTERM, that ferryd is being stopped, so the peer
 * tries again later; SIGUSR1, that the transfer was cancelled on this node, so it does not. The
 * handlers are set here, because the process belongs to this session alone.
 */
int transfer_serve(int fd, const struct serve_opts *opts, struct ferry_error *err);

/* Remove partial files that nobody has written to for AGE_MS, and what killed sessions left in
 * o->run. Called when ferryd starts and every hour; continues after a failure, and returns the
 * first one. */
int transfer_prune(const struct serve_opts *opts, int64_t age_ms, struct ferry_error *err);
