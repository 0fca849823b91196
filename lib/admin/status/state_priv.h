/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What state.c and state_readiness.c share. */
#pragma once

#include "lib/admin/status/state.h"

#define FAIL_COUNT "fail-count-"
#define BAN_PREFIX "cli-ban-"

/* Add a message to the list of what needs the administrator's attention. */
#define attend(state, ...) problems_add((state)->attention, __VA_ARGS__)
#define advise(state, ...) problems_advise((state)->attention, __VA_ARGS__)

/* Whether a node that may have the guest is offline or unavailable. */
bool state_lacks_node(const struct view *view, const struct managed_guest *guest);

/*
 * Lower the redundancy unless another node could start the guest: an up-to-date replica alone does
 * not allow a failover.
 */
void state_judge_readiness(const struct view *view, const struct managed_guest *guest,
			   struct guest_state *state);
