/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The pid file. ferryd and its sessions share a lock on it, which the kernel releases when the last
 * of them exits. The pid is also their process group id, so it cannot be reused while the lock is
 * held.
 */
#pragma once

#include <sys/types.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define PIDFILE "/run/ferry/ferryd.pid"

/* Lock the file and write our pid. Fails with -EBUSY if ferryd is already running. */
int pidfile_lock(int *ret_fd, struct ferry_error *err);

/* *ret_pid is 0 if neither ferryd nor a session is running, or -1 if not yet written. */
int pidfile_query(pid_t *ret_pid, struct ferry_error *err);

/* Wait for ferryd and all its sessions to exit, or fail with -ETIMEDOUT. */
int pidfile_wait(struct ferry_deadline deadline, struct ferry_error *err);
