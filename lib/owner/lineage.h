/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks that the local CIB is current: that no absent node's CIB has a claim which this one lacks.
 * An owner record without a sidecar file can be trusted only then. The CIB is current once a
 * majority of the nodes has joined, and stays so for as long as the cluster runs.
 *
 * Functions return 0 or -errno. See doc/design/checkpoints.md, "Shared storage".
 */
#pragma once

#include "lib/cluster/cluster.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

/*
 * If the CIB is current, note that in a node attribute, so that it stays known when nodes leave.
 * Call this from probes, because they follow every join. Errors are only logged.
 */
void lineage_note_join(struct ferry_deadline deadline);

/* -EAGAIN unless the CIB is current. This may wait for a member whose Pacemaker is starting. */
int lineage_check_current(struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Call this before a claim. It is like lineage_check_current(), but also returns -EAGAIN if most
 * nodes are absent and the administrator has not consented. NEW_UUID is the guest's UUID if it has
 * no record yet, and otherwise NULL.
 */
int lineage_prepare_claim(const char *new_uuid, struct ferry_deadline deadline,
			  struct ferry_error *err);

/*
 * Call this when MEMBERS have confirmed a claim. If any node has missed the claim, this raises
 * admin_epoch, so that its CIB cannot replace this one when it joins.
 */
int lineage_finish_claim(const char *new_uuid, const struct cluster_membership *members,
			 struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Returns -EAGAIN if an absent node may never have seen the guest's record. The guest must not be
 * saved then, because a node whose CIB has no record may boot it without a claim.
 */
int lineage_check_seen(const char *uuid, struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Declare the CIB current. Unless it is current already, this makes the memory of every guest stale
 * whose record has no sidecar file. Only the administrator may decide this, because the absent
 * nodes' changes will be discarded.
 */
int lineage_make_current(struct ferry_deadline deadline, struct ferry_error *err);
