/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calling a function in a worker process that outlives its caller. A migration must be completed
 * or rolled back even if the agent that started it is killed.
 */
#pragma once

#include <stdbool.h>

#include "lib/util/error.h"

/*
 * The worker's connection to its caller. NULL stands for a caller that waits until the function
 * returns, and takes no early reply.
 */
struct detached;

typedef int (*detach_fn)(void *arg, struct detached *self, struct ferry_error *err);

/*
 * Run FN in a new session, which terminal and process group signals do not reach. Returns the
 * worker's reply and error, or -ECHILD if it died without replying. Call this before opening any
 * libvirt connection.
 */
int detach_run(detach_fn fn, void *arg, struct ferry_error *err);

/* In the worker: reply with success now, unless it has replied, and continue in the background. */
void detach_succeed(struct detached *self);

/* In the worker: reply with -EIO and ERR now, so that the caller need not wait for cleanup. */
void detach_fail(struct detached *self, const struct ferry_error *err);

/* In the worker: whether the caller has died before getting a reply. */
bool detach_is_orphaned(const struct detached *self);

/* In the worker: whether the caller is alive, and has had no reply yet. */
bool detach_is_awaited(const struct detached *self);

/* In the worker: terminate after SECONDS, even if blocked. */
void detach_exit_after(unsigned int seconds);
