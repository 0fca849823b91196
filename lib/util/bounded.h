/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Run a function in a forked child under a deadline: for system calls that can block for ever in
 * the kernel (I/O on a DRBD device whose I/O is frozen, a device-mapper suspend that waits for
 * it). The parent comes back at the deadline; a child in uninterruptible sleep is killed and left
 * to the kernel.
 */
#pragma once

#include <stddef.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

/* FN runs in the child and may fill REPLY (SIZE bytes, in and out). Returns FN's return value and
 * error; -ETIMEDOUT if DEADLINE passed, -EIO if the child died. WHAT names the call in error
 * messages. */
int bounded(const char *what, int (*fn)(void *arg, void *reply, struct ferry_error *err), void *arg,
	    void *reply, size_t size, struct ferry_deadline deadline, struct ferry_error *err);

/* For FN: after SECONDS the child exits as if FN had returned 0, with whatever REPLY holds by then.
 * So an answer is not lost if the next question hangs. 0 cancels this. */
void bounded_exit_after(unsigned int seconds);

/* For FN, if its parent's deadline covers all that it does: from here on bounded() runs its own FN
 * directly in this process, under that deadline. This saves a process for each call while a guest
 * is paused. No such FN may use bounded_exit_after(). */
void bounded_inline_nested(void);

/* bounded() in two steps, for a parent with other work to do meanwhile. REPLY holds the initial
 * SIZE bytes. Each bounded_begin() needs its bounded_end(), which ends the child. */
struct bounded;
int bounded_begin(const char *what, int (*fn)(void *arg, void *reply, struct ferry_error *err),
		  void *arg, const void *reply, size_t size, struct bounded **ret_b,
		  struct ferry_error *err);
int bounded_end(struct bounded *b, void *reply, struct ferry_deadline deadline,
		struct ferry_error *err);
