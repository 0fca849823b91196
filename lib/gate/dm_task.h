/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Single device-mapper calls with Ferry's errors, on which the other dm files are built. Source:
 * libdevmapper.h. */
#pragma once

#include <libdevmapper.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/util/error.h"

/* One target over the whole device. */
struct dm_table {
	const char *target; /* "error", "linear" */
	const char *params;
	uint64_t sectors;
};

static inline void cleanup_dm_task(struct dm_task **t)
{
	if (*t)
		dm_task_destroy(*t);
}
#define auto_dm_task __attribute__((cleanup(cleanup_dm_task))) struct dm_task

/* Query (TABLE, LIST): the caller reads *ret_task and destroys it. NAME is NULL for LIST. -ENXIO
 * if there is no such device. */
int dm_query(int type, const char *name, struct dm_task **ret_task, struct ferry_error *err);

/* Change (CREATE, RELOAD, CLEAR, SUSPEND, RESUME, REMOVE). UUID for CREATE alone, TABLE for CREATE
 * and RELOAD. Returns once the nodes in /dev reflect the change. */
int dm_change(int type, const char *name, const char *uuid, const struct dm_table *table,
	      struct ferry_error *err);
