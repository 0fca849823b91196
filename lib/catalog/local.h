/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The checkpoints in the local stores. These calls block if the disk hangs, so ferryd runs them in
 * a child process. STORES is NULL-terminated.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "lib/catalog/catalog.h"
#include "lib/util/error.h"

/*
 * List up to MAX checkpoints, skipping damaged ones. An error means that there may be more;
 * RET and *ret_n are valid even then.
 */
int catalog_list_local(const char *const *stores, struct catalog_entry *ret, size_t max,
		       size_t *ret_n, struct ferry_error *err);

/*
 * Delete DOMAIN's checkpoints up to and including EPOCH. UUID is as for store_expire(). Continues
 * after an error, such as a checkpoint that is being written, and leaves the first in ERR.
 */
void catalog_expire_local(const char *const *stores, const char *domain, const char *uuid,
			  uint64_t epoch, struct ferry_error *err);
