/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Removing a guest from the live cluster. Functions return 0 or -errno. */
#pragma once

#include <stdbool.h>

#include "lib/admin/cib/plan.h"
#include "lib/util/deadline.h"

/*
 * Check that the guest can be removed, and set *RET_ACTIVE if it is active. Returns -EBUSY if
 * Pacemaker would not stop one of its resources, or if a constraint still guards an outdated
 * replica or an overlay.
 */
int removal_check(const struct removal *removal, struct ferry_deadline deadline, bool *ret_active,
		  struct ferry_error *err);

/*
 * Stop the resources one after the other, then delete them and their constraints in one
 * transaction. Pacemaker would stop deleted resources without regard to their order, and so fence a
 * node whose disk is still in use. After an error nothing is deleted, and this can be repeated.
 *
 * Constraints that were added meanwhile are deleted too. If one guards an outdated replica or an
 * overlay, this returns -EBUSY, unless DATA_HAS_LEFT says that the guest no longer uses its
 * replicas.
 */
int removal_run(const struct removal *removal, bool data_has_left, struct ferry_deadline deadline,
		struct ferry_error *err);
