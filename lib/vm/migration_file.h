/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The record of a move on this node, and the lock that its mover holds.
 * /var/lib/ferry/move/DOMAIN (record), /run/ferry/lock/DOMAIN.migration (flock(2), held by the
 * mover).
 */
#pragma once

#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/vm/migration_record.h"

/* phase MIGRATION_NONE when there is no record. */
int migration_file_read(const char *domain, struct migration_record *ret_migration,
			struct ferry_error *err);
/* Write RECORD in its present phase, durable when this returns. */
int migration_file_write(const struct migration_record *record, struct ferry_error *err);
int migration_file_remove(const char *domain, struct ferry_error *err);

/* Take the lock: *ret_fd >= 0 (caller closes); -EBUSY if a mover still holds it at DEADLINE. */
int migration_lock(const char *domain, struct ferry_deadline deadline, int *ret_fd,
		   struct ferry_error *err);
