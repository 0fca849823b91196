/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the nodes' reports and the CIB say about a guest's checkpoints. */
#pragma once

#include "lib/admin/status/state.h"

/* Set checkpoint_ms, checkpoint_node and checkpoint_stale in STATE. */
void checkpoints_find(const struct view *view, const struct managed_guest *guest,
		      struct guest_state *state);

/* Whether GUEST has a checkpoint that is not stale, or a store that could not be read. */
bool checkpoints_may_resume(const struct view *view, const struct managed_guest *guest,
			    const struct guest_state *state);

/*
 * Returns a warning not to change the disks of a stopped guest, which the caller frees; or NULL if
 * none is needed. Call checkpoints_find() first.
 */
char *checkpoints_warning(const struct view *view, const struct managed_guest *guest,
			  const struct guest_state *state);
