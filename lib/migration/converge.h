/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves that do not converge, because the guest changes its memory faster than it is sent: does
 * what migration_convergence says.
 *
 * With "pause" the guest is paused while the rest is sent. libvirt resumes it where the migration
 * ends: on the target or, if it fails, here. But a pause that comes a moment after that end looks
 * like a user's, and nobody would end it. So the move's record notes beforehand that the pause is
 * Ferry's.
 */
#pragma once

#include "lib/vm/vm.h"
#include "lib/migration/record.h"

struct mover;

/* Call for each progress report of a running migration. Non-zero: its time is up, and WHY tells the
 * facts and the cures. */
int move_converge(struct mover *m, const struct virt_progress *p, struct ferry_error *why);

/* Call when the migration of M has failed, its job has ended, and V was refreshed since. If the
 * guest is behind a gate and still paused by the mover, mark it "held", so that it is resumed when
 * it is confirmed here or its gate opens. */
int move_own_pause(struct vm_ctx *v, const struct move *m, struct ferry_error *e);

/* For the monitor: do the same if mover and agent were killed before they could. 0: done, or not
 * needed, and V is up to date; -EBUSY: a mover is at work. */
int vm_pause_settle(struct vm_ctx *v, struct ferry_error *e);
