/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The check of an existing ban, which is quick enough for a migration's downtime. */
#pragma once

#include "lib/drbd/events.h"
#include "lib/util/deadline.h"

/*
 * Whether the ban exempts this node, and none of the peers that STATE knows as Outdated. This is
 * the usual state soon after a node has left. Only this Primary could relax the ban, so it need not
 * wait for those peers to answer or to be fenced. False if the CIB does not answer by DEADLINE.
 */
bool fence_ban_covers_outdated(const struct drbd_state *state, struct ferry_deadline deadline);

/*
 * Connect to the CIB ahead of fence_ban_covers_outdated(), to make that faster. The caller must
 * hold no lock yet: see pacemaker_prepare_query().
 */
void fence_ban_prepare(void);
