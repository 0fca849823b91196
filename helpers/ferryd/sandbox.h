/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Confines a session, which has root's uid, before it reads from an unauthenticated peer.
 * doc/design/transfer.md lists the restrictions.
 */
#pragma once

#include "lib/transfer/serve.h"

/*
 * Confine this process, which must have one thread, to an allow list of system calls (others fail
 * with ENOSYS) and, if the kernel has Landlock, to the directories of OPTS, which are created if
 * they are missing. Open files stay open; CONNECTION is the TCP socket, or -1. On an error
 * (OCF_ERR_INSTALLED) the caller must exit.
 */
int sandbox_enter(const struct serve_opts *opts, int connection, struct ferry_error *err);

/* Try sandbox_enter() in a child and return its result. Logs a warning if Landlock is missing. */
int sandbox_check(struct ferry_error *err);

/* The kernel's Landlock ABI version (landlock(7)), or -errno if Landlock is not available. */
int sandbox_landlock_abi(void);
