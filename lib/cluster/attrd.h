/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Transient attributes as pacemaker-attrd has them, which is ahead of the CIB.
 *
 * A flag is a private attribute: all nodes see it, but it is not in the CIB, and so aborts no
 * transition. It is set for every member, because a node's attributes go when that node leaves.
 * Source: attrd_updater(8).
 */
#pragma once

#include <glib.h>
#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

/* Get a table from the nodes that have the attribute NAME to its values. Returns 0 or -errno. */
int attrd_query(const char *name, struct ferry_deadline deadline, GHashTable **ret_values,
		struct ferry_error *err);

/* Returns 1 if any node has the flag NAME, 0 if none has, or -errno. */
int attrd_get_flag(const char *name, struct ferry_deadline deadline, struct ferry_error *err);

/* Set or clear the flag, and wait until attrd_get_flag() says so. Returns 0 or -errno. */
int attrd_set_flag(const char *name, bool set, struct ferry_deadline deadline,
		   struct ferry_error *err);
