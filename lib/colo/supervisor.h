/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The supervisor: one process for each COLO guest on each of its two nodes. It watches QEMU, tells
 * its peer its state through a corosync process group, takes the steps that rules.h decides on,
 * and keeps the promotion score. A successor continues from its status file.
 */
#pragma once

#include "lib/colo/colo.h"
#include "lib/util/detach.h"

/*
 * Supervise until the goal is COLO_GOAL_EXIT. Replies to SELF's caller once it runs. Returns 0 or
 * -errno.
 */
int colo_supervise(const struct colo_opts *opts, struct detached *self, struct ferry_error *err);
