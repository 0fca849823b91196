/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * dual_primary=during_migration: two Primaries are allowed while a move is under way, and at no
 * other time. The decisions are in lib/drbd/dual.h; doc/architecture.md, "Two Primaries during a
 * move", explains them.
 */
#pragma once

#include "lib/disk/disk.h"

/* Allow two Primaries before a promotion that makes a second one; forbid them after a demotion or a
 * stop, and before a peer's start. TYPE_OP as in disk_notify(). */
int disk_dual_notify(const struct disk_opts *opts, const char *type_op,
		     const struct drbd_state *state, struct ferry_error *err);
/* Clear a left-over permission for two Primaries, and set the score. True, with the reason in ERR:
 * there were two Primaries at two monitors in a row although the cluster was idle. QUALITY: the
 * score without during_migration. */
bool disk_dual_monitor(const struct disk_opts *opts, const struct drbd_state *state, int quality,
		       struct ferry_error *err);
/* Set the score without checking whether the guest is here, so a Primary never loses it. TYPE_OP:
 * "" for no notification. */
void disk_dual_update_score(const struct disk_opts *opts, const struct drbd_state *state,
			    int quality, const char *type_op);
/* The resource has just come up or gone down: a permission for two Primaries has ended with its
 * connections. */
void disk_dual_reset(const struct disk_opts *opts);
