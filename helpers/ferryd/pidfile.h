/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tells whether ferryd runs: ferryd and its sessions share a lock on a file, which the kernel
 * releases when the last of them has ended, for whatever reason. The file holds ferryd's process
 * id, which is also its process group's: no other process can get that number while the lock is
 * held.
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define DAEMON_LOCK "/run/ferry/ferryd.pid"

/* Take the lock, for ferryd: -EBUSY if another ferryd has it. */
int daemon_lock_take(int *ret_fd, struct ferry_error *err);
/* *ret_pid is 0 if neither ferryd nor a session runs; -1 if ferryd has not written its process id
 * yet. */
int daemon_lock_look(pid_t *ret_pid, struct ferry_error *err);
/* Wait until ferryd and all its sessions have ended. -ETIMEDOUT. */
int daemon_lock_wait(struct ferry_deadline deadline, struct ferry_error *err);
