/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The record of what an early hand-off has done on this node ahead of Pacemaker:
 * /run/ferry/drbd/RESOURCE.{disk,gate}-handoff. Like DRBD's roles and the gate's tables, it does
 * not survive a reboot.
 *
 * While a record exists, Pacemaker still believes in the state before the hand-off: its own action
 * has yet to confirm the change. Until then a recurring monitor reports what Pacemaker believes,
 * because the real state would count as a failure. If HANDOFF_FRESH_MS have passed, the cluster is
 * idle, and the change is still not confirmed, the monitor reports "degraded". A busy cluster may
 * take long to confirm: a new transition waits for all actions in progress, such as another guest's
 * move. A probe reports the real state, and Pacemaker accepts that.
 *
 * A move that is turned back undoes the change before Pacemaker has learned of it. Then Pacemaker's
 * belief is true again, and the record is removed, never replaced by its opposite.
 */
#pragma once

#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

#define HANDOFF_FRESH_MS \
	60000 /* Pacemaker usually confirms a hand-off within a second: until this age of the \
		 record the cluster is not asked */

enum handoff_object { HANDOFF_DISK, HANDOFF_GATE };
enum handoff {
	HANDOFF_NONE, /* Pacemaker's belief is true */
	HANDOFF_RELEASED, /* demoted or closed, while Pacemaker believes it promoted or open */
	HANDOFF_ACQUIRED, /* promoted or opened, while Pacemaker believes it is not */
};

/* *ret_fresh (may be NULL): Pacemaker may still confirm the change, so a monitor need not report
 * it. An unreadable record counts as none. */
enum handoff handoff_file_read(enum handoff_object of, const char *resource, bool *ret_fresh);
/* Call this before doing H ahead of Pacemaker: it records H, unless the opposite is recorded. */
int handoff_file_begin(enum handoff_object of, const char *resource, enum handoff h,
		       struct ferry_error *err);
/* Call this after H was done: if H has undone the recorded opposite, Pacemaker's belief is true
 * again, and the record is removed. */
void handoff_file_done(enum handoff_object of, const char *resource, enum handoff h);
/* Remove the record: Pacemaker has confirmed the change, or knows the real state. */
void handoff_file_end(enum handoff_object of, const char *resource);

/* Pacemaker may promote a disk at the very moment in which the guest's own action promotes or
 * demotes it. The second of them must see what the first has done, or a record would outlive its
 * time. The lock is held while the returned descriptor is open; -errno if it cannot be had by
 * DEADLINE. */
int handoff_file_lock(const char *resource, struct ferry_deadline deadline);
