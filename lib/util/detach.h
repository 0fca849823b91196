/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Run a function in a child process that outlives the caller: a move that has begun must be brought
 * to a decided end even if the agent that asked for it is killed.
 */
#pragma once

#include <stdbool.h>

#include "lib/util/error.h"

struct detached; /* the child's end */

/* Fork, run FN(arg, self, e) in a new session (out of reach of terminal and group signals), and
 * wait for its answer. Returns that answer and its error; -ECHILD if the child died without one. If
 * this process is killed meanwhile, the child carries on to its end. Call it before any libvirt
 * connection is opened. */
int detach_run(int (*fn)(void *arg, struct detached *self, struct ferry_error *err), void *arg,
	       struct ferry_error *err);

/* For FN: answer "success" now, and go on with work that nobody has to wait for. False if the
 * caller has gone without this answer: then the action counts as failed. May be called again. */
bool detach_succeed(struct detached *self);
/* Likewise answer "failed with ERR" now: FN may have to tidy up for longer than the caller should
 * wait. */
void detach_fail(struct detached *self, const struct ferry_error *err);
/* True if the caller has gone without an answer, and so will never get one. */
bool detach_is_orphaned(const struct detached *self);
/* End the child after SECONDS at the latest, whatever it waits for then. */
void detach_exit_after(unsigned int seconds);
