/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Records of what an early handoff has changed on this node before Pacemaker's own action:
 * /run/ferry/drbd/RESOURCE.{disk,gate}-handoff. Like DRBD roles and gates, they are lost at reboot.
 *
 * While a record exists, a recurring monitor reports the state that Pacemaker expects, because the
 * actual state would count as a failure. A probe reports the actual state.
 *
 * The monitor reports "degraded" if the record is older than HANDOFF_FRESH_MS and the cluster is
 * idle. A busy cluster may take much longer to confirm the change, since a new transition waits for
 * all pending actions, such as another guest's migration.
 *
 * A reversed migration restores the state that Pacemaker expects. It therefore deletes the record
 * instead of recording the opposite change.
 */
#pragma once

#include <stdbool.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"

/* Pacemaker usually confirms a handoff within a second. */
#define HANDOFF_FRESH_MS 60000

enum handoff_object { HANDOFF_DISK, HANDOFF_GATE };

enum handoff {
	HANDOFF_NONE,
	HANDOFF_RELEASED, /* demoted or closed */
	HANDOFF_ACQUIRED, /* promoted or opened */
};

/*
 * Returns the unconfirmed change; an unreadable record counts as none. *RET_FRESH (optional) is
 * true if Pacemaker can still be expected to confirm it. Finding that out may take seconds.
 */
enum handoff handoff_file_read(enum handoff_object object, const char *resource, bool *ret_fresh);

/* Call before making CHANGE. Records it, unless its opposite is recorded. Returns 0 or -errno. */
int handoff_file_begin(enum handoff_object object, const char *resource, enum handoff change,
		       struct ferry_error *err);

/* Call after making CHANGE. Deletes a record of its opposite. */
void handoff_file_done(enum handoff_object object, const char *resource, enum handoff change);

/* Delete the record, because Pacemaker knows the actual state now. */
void handoff_file_end(enum handoff_object object, const char *resource);

/*
 * Serialize Pacemaker's promote action with role changes by the guest's actions; a race would leave
 * a stale record. Returns a descriptor that holds the lock, -ETIMEDOUT, or another -errno.
 */
int handoff_file_lock(const char *resource, struct ferry_deadline deadline);
