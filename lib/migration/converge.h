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

#include "lib/vm/migration_record.h"
#include "lib/vm/vm.h"

struct migration_worker;

/* Call for each progress report of a running migration. Non-zero: its time is up, and WHY tells the
 * facts and the cures. */
int migration_converge(struct migration_worker *worker, const struct virt_progress *p,
		       struct ferry_error *why);

/* For the monitor: recover a guest that is still paused because worker and agent were killed. 0:
 * done, or not needed, and VM is up to date; -EBUSY: a mover is at work. */
int migration_recover_pause(struct vm_ctx *vm, struct ferry_error *err);
