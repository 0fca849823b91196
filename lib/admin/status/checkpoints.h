/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the nodes' reports and the CIB say about a guest's checkpoints. */
#pragma once

#include "lib/admin/status/state.h"

/* Set the members of STATE from checkpoint_ms to store_error. */
void checkpoints_find(const struct view *view, const struct managed_guest *guest,
		      struct guest_state *state);

/* Returns a clause on where the memory of a guest without a domain is. The caller frees it. */
char *checkpoints_describe(const struct guest_state *state);

/*
 * Returns a warning not to change the disks of a stopped guest, which the caller frees; or NULL if
 * none is needed. Call checkpoints_find() first.
 */
char *checkpoints_warning(const struct managed_guest *guest, const struct guest_state *state);
