/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The node operations (lib/admin/remote/call.h) of ferry disk. Sizes are in bytes. */
#pragma once

#include "lib/admin/remote/call.h"

/*
 * Only reads, about the domain "name" and its DRBD "resource". Replies with:
 *
 *   host      uname -n
 *   hosts     an array of all hosts of the resource, with the tiebreakers last
 *   journal   a struct disk_change, if one is unfinished
 *   drbd      the major version of the module
 *   primary   true if the resource is Primary here
 *   problem   why it is not fully redundant, or ""; a volume that is being added or removed does
 *             not count
 *   volumes   by number, an object with the "bytes" of the DRBD device and its backing "path";
 *             for a logical volume also "vg", "pool" and "is_ours"; and "sparse" if discarded
 *             blocks read as zeros
 */
extern const struct node_op disk_op_inspect;

/*
 * Do this node's part of "step" for a struct disk_change. The files ops*.c have tables of them.
 * Each can be repeated, and leaves the resource in a state that the agents accept. A long one
 * replies with "more" and how much is "done", and is called again with that.
 */
extern const struct node_op disk_op_step;

/* Clean up after an atomic step that has died. An agent calls it, with that step's change. */
extern const struct node_op disk_op_recover;
