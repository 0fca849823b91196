/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The record of a move on this node, and the lock that its mover holds.
 * /var/lib/ferry/move/DOMAIN (record), /run/ferry/move/DOMAIN.lock (flock(2), held by the mover).
 */
#pragma once

#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/migration/record.h"

/* phase MOVE_NONE when there is no record. */
int move_file_read(const char *domain, struct move *ret_move, struct ferry_error *e);
/* Write M in its present phase, durable when this returns. */
int move_file_write(const struct move *m, struct ferry_error *e);
int move_file_remove(const char *domain, struct ferry_error *e);

/* Take the lock: *ret_fd >= 0 (caller closes); -EBUSY if a mover still holds it at D. */
int move_lock(const char *domain, struct ferry_deadline d, int *ret_fd, struct ferry_error *e);
