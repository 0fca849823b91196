/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The stamp of a guest on shared storage, in its two places (lib/owner/reconcile.h): read as one,
 * and advanced in such a way that only one of several nodes that try at the same time succeeds. Why
 * this is weaker than a stamp on DRBD: doc/checkpoints.md.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "lib/cluster/cluster.h"
#include "lib/owner/record.h"
#include "lib/owner/run_metadata.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define OWNER_FILE_SUFFIX \
	".ferry-stamp" /* appended to the name of the first disk that the guest writes to \
			*/

/* Both places, as read together. */
struct owner_shared_records {
	bool in_cib, in_file, writable; /* writable: root may write beside the disk */
	struct owner_record cib, file;
};

struct owner_shared {
	char uuid[UUID_SIZE];
	char file[512 + sizeof OWNER_FILE_SUFFIX]; /* the stamp file beside the disk; "": the disk
					   is no file, and the stamp is in the CIB alone */
	bool keep, kept; /* keep: see owner_shared_set_caching(); kept: reads return SEEN */
	struct owner_shared_records seen;
	struct cluster_membership view; /* the partition as last seen: a write asks its nodes first;
				     no nodes: not known yet */
};

/* 0 if this partition has quorum, and so knows every claim; else an error. */
int owner_shared_check_quorum(struct ferry_error *err);

/*
 * KEEP true: the next read serves all later reads too, and a write relies on it, and fails if the
 * stamp has changed since. Each question to the cluster costs a process, and a guest is paused
 * meanwhile. KEEP false: forget what was read; every read asks again.
 */
void owner_shared_set_caching(struct owner_shared *p, bool keep);

/* The stamp by which to judge a guest with the mark META. *ret_there false: no run of the guest is
 * known. WHY: why none of its saved memory can be trusted, else "". */
int owner_shared_read(struct owner_shared *p, const struct run_meta *meta,
		      struct ferry_deadline deadline, bool *ret_there,
		      struct owner_record *ret_owner, char *why, size_t why_size,
		      struct ferry_error *err);

/* Whether the guest has a stamp in either place. */
int owner_shared_exists(const struct owner_shared *p, struct ferry_deadline deadline,
			bool *ret_known, struct ferry_error *err);

/* Write OWNER, the CIB's stamp, into the file beside the disk. Only for memory for which that run
 * was claimed: otherwise this would hide that the disk was rolled back. */
int owner_shared_sync_file(const struct owner_shared *p, const struct owner_record *owner,
			   struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Make OWNER the guest's stamp: for a new run, or to note that a run's memory was saved. 0 only if
 * this partition has quorum before and after, and every node in it that runs Pacemaker has OWNER: a
 * run whose claim is not known everywhere might be claimed again. -ESTALE: another node has claimed
 * this run or a later one; -EBUSY: another process on this node has. Sets the seq of *OWNER. May be
 * repeated.
 */
int owner_shared_write(struct owner_shared *p, struct owner_record *owner,
		       struct ferry_deadline deadline, struct ferry_error *err);
