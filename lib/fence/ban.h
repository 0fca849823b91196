/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The check of an existing ban, which is quick enough for a migration's downtime. */
#pragma once

#include "lib/drbd/events.h"
#include "lib/util/deadline.h"

/*
 * Whether the ban exempts this node, and none of the peers that STATE knows as Outdated. That is so
 * soon after a node has left. Only this Primary could relax the ban, so it need not wait for those
 * nodes to answer or to be fenced. False if the CIB does not answer by DEADLINE.
 */
bool fence_ban_covers_outdated(const struct drbd_state *state, struct ferry_deadline deadline);

/* Make the next call of that function faster, for a caller that holds no lock yet. */
void fence_ban_prepare(void);
