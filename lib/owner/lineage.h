/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether this CIB has every claim, which a record without a sidecar file depends on. It is current
 * once a majority of the nodes has joined, and for as long as the cluster runs from then on.
 * See doc/design/checkpoints.md, "Shared storage".
 */
#pragma once

#include "lib/cluster/cluster.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

/* For probes, which follow every join: let the nodes remember that their CIB is current. */
void lineage_note_join(struct ferry_deadline deadline);

/* -EAGAIN unless the CIB is current. This may wait for a member whose Pacemaker is starting. */
int lineage_check_current(struct ferry_deadline deadline, struct ferry_error *err);

/*
 * The same before a claim, which also fails if the absent nodes are a majority. NEW_UUID is the
 * guest's if it has no record yet, and otherwise NULL.
 */
int lineage_prepare_claim(const char *new_uuid, struct ferry_deadline deadline,
			  struct ferry_error *err);

/* MEMBERS have confirmed the claim. Keep the CIB of any other node from winning. */
int lineage_finish_claim(const char *new_uuid, const struct cluster_membership *members,
			 struct ferry_deadline deadline, struct ferry_error *err);

/*
 * -EAGAIN if an absent node may not have seen the guest's record. A node whose CIB has none may
 * boot a domain without a claim, so that must not be saved.
 */
int lineage_check_seen(const char *uuid, struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Unless the CIB is current, make it so by revoking the memory that only it vouches for. Only the
 * administrator may decide that, because the absent nodes' changes will be discarded.
 */
int lineage_make_current(struct ferry_deadline deadline, struct ferry_error *err);
