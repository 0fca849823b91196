/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What run.c, run_stream.c and run_feed.c share; nobody else includes it. */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "lib/util/error.h"
#include "lib/util/run.h"

struct run_child {
	pid_t pid;
	int pidfd; /* -1: reaped */
	int out, err; /* our ends of the pipes, non-blocking; err -1: goes to /dev/null */
};

/* IN becomes the program's stdin, and stays the caller's; -1: /dev/null. */
int run_spawn(const char *const argv[], const char *const extra_env[], int in, bool want_err,
	      struct run_child *ret_child, struct ferry_error *err);
/* Read the program's output until it ends by itself, and reap it; see run(). Clears C in any case.
 */
int run_finish(struct run_child *c, const char *name, struct ferry_deadline deadline,
	       struct run_result *ret_result, struct ferry_error *err);
/* Kill the process group unless the child was reaped, and close what is open. */
void run_child_clear(struct run_child *c);
