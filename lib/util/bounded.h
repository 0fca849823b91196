/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Calling a function in a child process, with a deadline.
 *
 * For calls that can block indefinitely, such as I/O on a frozen DRBD device. The parent returns
 * at the deadline even if the killed child remains in uninterruptible sleep.
 */
#pragma once

#include <stddef.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

/* Runs in the child. Only REPLY, ERR and the return value reach the parent. */
typedef int (*bounded_fn)(void *arg, void *reply, struct ferry_error *err);

/*
 * Call FN. REPLY (SIZE bytes) is copied to the child and back. WHAT names the call in messages.
 * Returns FN's result and error, -ETIMEDOUT, or -EIO if the child died.
 */
int bounded(const char *what, bounded_fn fn, void *arg, void *reply, size_t size,
	    struct ferry_deadline deadline, struct ferry_error *err);

/* bounded() in two halves, to do other work in between. bounded_end() always frees CALL. */
struct bounded;

int bounded_begin(const char *what, bounded_fn fn, void *arg, const void *reply, size_t size,
		  struct bounded **ret_call, struct ferry_error *err);

int bounded_end(struct bounded *call, void *reply, struct ferry_deadline deadline,
		struct ferry_error *err);

/* A call whose reply has no fixed size, because FN writes it to FD. Start with a zeroed struct. */
struct bounded_output {
	struct bounded *call;
	int fd;
	int (*fn)(void *arg, int fd, struct ferry_error *err);
	void *arg;
};

/* Begin the call, whose FN and ARG are set. Any error is returned by bounded_output_end(). */
void bounded_output_begin(const char *what, struct bounded_output *output);

/* As bounded_end(). The caller frees *RET_TEXT, which has at most MAX bytes and a NUL. */
int bounded_output_end(struct bounded_output *output, size_t max, struct ferry_deadline deadline,
		       char **ret_text, struct ferry_error *err);

/*
 * In the child: after SECONDS, exit as if FN had returned 0, so that a partial reply survives a
 * later call that hangs. 0 cancels the timer.
 */
void bounded_exit_after(unsigned int seconds);

/*
 * In the child: make nested bounded() calls run in this process, limited only by the parent's
 * deadline. This saves forks during downtime. They must not use bounded_exit_after().
 */
void bounded_inline_nested(void);
