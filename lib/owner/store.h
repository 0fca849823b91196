/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Access to a guest's owner record, wherever it is stored: on its DRBD volume (disk.h) or, for
 * shared storage, in the CIB and a sidecar file (shared.h).
 */
#pragma once

#include <stdbool.h>

#include "lib/owner/record.h"
#include "lib/owner/run_metadata.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

struct owner_shared;

struct owner_store {
	const struct owner_backend *backend;
	const char *resource; /* the DRBD resource; on shared storage, the guest's name */
	const char *node; /* the local node */
	struct ferry_deadline deadline;
	uint64_t epoch_base; /* the first epoch of a new record follows this one */

	/* For owner_backend_drbd */
	int minor; /* of volume 0, which must be Primary */
	const struct owner_record *prefetched; /* read after the promotion, or NULL */

	/* For owner_backend_shared */
	struct owner_shared *shared;
};

struct owner_backend {
	/*
	 * Read the record against which META is to be checked. *RET_FOUND is false if none was ever
	 * written. An unreadable or unrecognized record is an error.
	 */
	int (*read)(const struct owner_store *store, const struct run_meta *meta, bool *ret_found,
		    struct owner_record *ret_owner, struct ferry_error *err);

	/*
	 * Store OWNER durably, and set its seq. -ESTALE: another node has claimed the epoch. After
	 * other errors the record may or may not have been written.
	 */
	int (*write)(const struct owner_store *store, struct owner_record *owner,
		     struct ferry_error *err);

	/* Complete a write of OWNER that may have been interrupted. NULL if writes are atomic. */
	int (*complete_write)(const struct owner_store *store, const struct owner_record *owner,
			      struct ferry_error *err);

	/* The guest may run only on the node that claimed the epoch. */
	bool binds_node;
};

extern const struct owner_backend owner_backend_drbd;
extern const struct owner_backend owner_backend_shared;
