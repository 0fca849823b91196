/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The checkpoints in this node's directories, as ferryd reports them to its group. Blocks for as
 * long as the disk does, so ferryd calls this in a separate process. */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "lib/catalog/catalog.h"
#include "lib/util/error.h"

/* Put at most MAX checkpoints of STORES (ends with NULL) into RET, and their number into *ret_n. A
 * directory that cannot be read is skipped, and the first such failure is returned after the others
 * were read. Damaged checkpoints are left out. */
int catalog_list_local(const char *const *stores, struct catalog_entry *ret, size_t max,
		       size_t *ret_n, struct ferry_error *err);

/* Remove the checkpoints of DOMAIN whose epoch is at most EPOCH, and add their number to *ret_gone.
 * Continues after a failure, and returns the first: -EBUSY for a checkpoint that is being written.
 */
int catalog_expire_local(const char *const *stores, const char *domain, uint64_t epoch,
			 size_t *ret_gone, struct ferry_error *err);
