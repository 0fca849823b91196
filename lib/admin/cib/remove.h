/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Removing a guest from the live cluster. Functions return 0 or -errno. */
#pragma once

#include <stdbool.h>

#include "lib/admin/cib/plan.h"
#include "lib/util/deadline.h"

/* Whether the guest is active. -EBUSY if a part of it is active, and Pacemaker would not stop it.
 */
int removal_check(const struct removal *removal, struct ferry_deadline deadline, bool *ret_active,
		  struct ferry_error *err);

/*
 * Stop the resources one after the other, then delete them and their constraints in one
 * transaction. Pacemaker would stop deleted resources without regard to their order, and so fence a
 * node whose disk is still in use. After an error nothing is deleted, and this can be repeated.
 */
int removal_run(const struct removal *removal, struct ferry_deadline deadline,
		struct ferry_error *err);
