/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether this CIB has every claim, which a record without a sidecar file depends on. It is current
 * once a majority of the nodes has joined, and for as long as the cluster runs from then on.
 * See doc/design/checkpoints.md, "Shared storage".
 */
#pragma once

#include "lib/util/deadline.h"
#include "lib/util/error.h"

/* For probes, which follow every join: let the nodes remember that their CIB is current. */
void lineage_note_join(struct ferry_deadline deadline);

/* -EAGAIN unless the CIB is current. This may wait for a member whose Pacemaker is starting. */
int lineage_check_current(struct ferry_deadline deadline, struct ferry_error *err);

/*
 * The same, and keep the CIB of an absent node, which will lack the claim, from winning. So it also
 * fails if the absent nodes are a majority.
 */
int lineage_prepare_claim(struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Unless the CIB is current, make it so by revoking the memory that only it vouches for. Only the
 * administrator may decide that, because the absent nodes' changes will be discarded.
 */
int lineage_make_current(struct ferry_deadline deadline, struct ferry_error *err);
