/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The owner record of a guest on shared storage: an entry in the CIB and a sidecar file
 * (reconcile.h). Of several nodes that claim an epoch concurrently, only one succeeds.
 * doc/design/checkpoints.md explains why this is weaker than a record on DRBD.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "lib/cluster/cluster.h"
#include "lib/owner/record.h"
#include "lib/owner/run_metadata.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

/* The sidecar file is named after the guest's first writable disk, with this suffix. */
#define OWNER_FILE_SUFFIX ".ferry-stamp"

struct owner_shared_records {
	bool in_cib, in_file;
	bool writable; /* root can create the sidecar file */
	struct owner_record cib, file;
};

struct owner_shared {
	char uuid[UUID_SIZE];
	char file[512 + sizeof OWNER_FILE_SUFFIX]; /* the sidecar; "" if the disk is not a file */
	char disks[OWNER_DISKS_SIZE], store[STORE_NAME_SIZE]; /* for the record */
	struct cluster_membership members; /* as last seen; empty if not queried yet */

	/* Private */
	bool caching, cache_valid;
	struct owner_shared_records cache;
};

/* -ENOLINK if the local partition has no quorum, and so may have missed a claim. */
int owner_shared_check_quorum(struct ferry_error *err);

/*
 * Like owner_shared_check_quorum(). Also returns -EAGAIN if the record has no sidecar file, and an
 * absent node may have a newer CIB (lineage.h).
 */
int owner_shared_check_current(struct owner_shared *shared, struct ferry_deadline deadline,
			       struct ferry_error *err);

/*
 * Enable or disable the cache, and empty it. Cluster queries add to the downtime, so with caching
 * one read serves later reads and writes; a write fails if the record has changed since.
 */
void owner_shared_set_caching(struct owner_shared *shared, bool enable);

/* Read both records and combine them with owner_reconcile(). */
int owner_shared_read(struct owner_shared *shared, const struct run_meta *meta,
		      struct ferry_deadline deadline, bool *ret_found,
		      struct owner_record *ret_owner, char *conflict, size_t conflict_size,
		      struct ferry_error *err);

/* Returns 1 if the CIB or the sidecar file has a record, 0 if neither has, or -errno. */
int owner_shared_exists(const struct owner_shared *shared, struct ferry_deadline deadline,
			struct ferry_error *err);

/*
 * Copy OWNER, which owner_shared_read() has just returned, to the sidecar file if that is behind.
 * Only for the instance that claimed its epoch: otherwise this would conceal a disk's rollback.
 */
int owner_shared_sync_file(struct owner_shared *shared, const struct owner_record *owner,
			   struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Make all memory stale without the CIB, by advancing the sidecar file alone. Returns false if
 * there is none, or it cannot be written.
 */
bool owner_shared_advance_file(const struct owner_shared *shared, struct ferry_deadline deadline);

/*
 * Write OWNER, to claim an epoch or to record its checkpoint, and set its seq. May be retried.
 *
 * Succeeds only if the partition has quorum before and after, and each of its nodes that runs
 * Pacemaker has OWNER: a node that missed the claim could claim the epoch again. -ESTALE: another
 * node has claimed this epoch or a later one. -EBUSY: another local process has.
 */
int owner_shared_write(struct owner_shared *shared, struct owner_record *owner,
		       struct ferry_deadline deadline, struct ferry_error *err);

/* Make all of a guest's memory stale. OWNER is its record in the CIB; NODE is the local node. */
int owner_shared_revoke(const struct owner_record *owner, const char *node,
			struct ferry_deadline deadline, struct ferry_error *err);
