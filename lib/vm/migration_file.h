/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The files of an outgoing migration:
 *
 *   /var/lib/ferry/move/DOMAIN         the migration record
 *   /run/ferry/lock/DOMAIN.migration   flock(2) lock, held by the migration worker
 */
#pragma once

#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/vm/migration_record.h"

/* A missing record reads as MIGRATION_NONE. */
int migration_file_read(const char *domain, struct migration_record *ret_record,
			struct ferry_error *err);

/* Replace the record atomically and durably. */
int migration_file_write(const struct migration_record *record, struct ferry_error *err);

int migration_file_remove(const char *domain, struct ferry_error *err);

/* Take the lock; closing *RET_FD releases it. -EBUSY if a worker still holds it at DEADLINE. */
int migration_lock(const char *domain, struct ferry_deadline deadline, int *ret_fd,
		   struct ferry_error *err);
