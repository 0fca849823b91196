/* SPDX-License-Identifier: GPL-2.0-or-later */
/* New DRBD metadata for a backing device. Source: drbdmeta(8). */
#pragma once

#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

/*
 * Write empty metadata for the DRBD device MINOR, in the loaded module's format and with SLOTS for
 * peers. PATH is the backing device, or the separate one if the metadata is EXTERNAL. Its content
 * is lost, and it must not be in use. Returns 0 or -errno.
 */
int replica_create_metadata(const char *path, bool external, int minor, int slots,
			    struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Declare that new internal metadata belongs to a replica of BYTES that is UpToDate in GENERATION,
 * which has 16 hex digits. Replicas of the same generation connect without a resync, so the caller
 * must have zeroed all of them. Returns 0 or -errno.
 */
int replica_declare_zeroed(const char *path, int minor, uint64_t bytes, const char *generation,
			   struct ferry_deadline deadline, struct ferry_error *err);

struct replica_layout {
	uint64_t data_bytes; /* what is left before the metadata */
	unsigned int slots;
};

/* Read the internal metadata at the end of PATH. Returns 0, -ENODATA without any, or -errno. */
int replica_read_layout(const char *path, struct replica_layout *ret_layout,
			struct ferry_error *err);
