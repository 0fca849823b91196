/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The stamp of a guest on shared storage, in its two places (lib/owner/reconcile.h): read as one,
 * and advanced in such a way that only one of several nodes that try at the same time succeeds. Why
 * this is weaker than a stamp on DRBD: doc/checkpoints.md.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/cluster/cluster.h"
#include "lib/owner/run_metadata.h"
#include "lib/owner/record.h"

#define BESIDE ".ferry-stamp" /* appended to the name of the first disk that the guest writes to \
			       */

/* Both places, as read together. */
struct shared_seen {
	bool in_cib, in_file, writable; /* writable: root may write beside the disk */
	struct stamp cib, file;
};

struct shared_place {
	char uuid[UUID_SIZE];
	char file[512 + sizeof BESIDE]; /* the stamp file beside the disk; "": the disk is no file,
					   and the stamp is in the CIB alone */
	bool keep, kept; /* keep: see shared_stamp_keep(); kept: reads return SEEN */
	struct shared_seen seen;
	struct cluster_view view; /* the partition as last seen: a write asks its nodes first; no
				     nodes: not known yet */
};

/* 0 if this partition has quorum, and so knows every claim; else an error. */
int shared_stamp_quorum(struct ferry_error *e);

/*
 * KEEP true: the next read serves all later reads too, and a write relies on it, and fails if the
 * stamp has changed since. Each question to the cluster costs a process, and a guest is paused
 * meanwhile. KEEP false: forget what was read; every read asks again.
 */
void shared_stamp_keep(struct shared_place *p, bool keep);

/* The stamp by which to judge a guest with the mark M. *ret_there false: no run of the guest is
 * known. WHY: why none of its saved memory can be trusted, else "". */
int shared_stamp_read(struct shared_place *p, const struct mark *m, struct ferry_deadline d,
		      bool *ret_there, struct stamp *ret_stamp, char *why, size_t why_size,
		      struct ferry_error *e);

/* Whether the guest has a stamp in either place. */
int shared_stamp_known(const struct shared_place *p, struct ferry_deadline d, bool *ret_known,
		       struct ferry_error *e);

/* Write S, the CIB's stamp, into the file beside the disk. Only for memory for which that run was
 * claimed: otherwise this would hide that the disk was rolled back. */
int shared_stamp_catch_up(const struct shared_place *p, const struct stamp *s,
			  struct ferry_deadline d, struct ferry_error *e);

/*
 * Make S the guest's stamp: for a new run, or to note that a run's memory was saved. 0 only if this
 * partition has quorum before and after, and every node in it that runs Pacemaker has S: a run
 * whose claim is not known everywhere might be claimed again. -ESTALE: another node has claimed
 * this run or a later one; -EBUSY: another process on this node has. Sets the seq of *S. May be
 * repeated.
 */
int shared_stamp_write(struct shared_place *p, struct stamp *s, struct ferry_deadline d,
		       struct ferry_error *e);
