/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Putting a gate between a guest and the DRBD devices that it uses already, without copying them.
 * These are operations on a node (lib/node/call.h), in the order of their use. All take "drbd", the
 * resource, and can be repeated. See doc/design/conversion.md.
 */
#pragma once

#include "lib/node/call.h"

/*
 * Takes "config". Replies with that file as "xml", or an error. With "drbd", also with
 * "gated_xml" if a gate fits, any "obstacle" to one, and "has_image" if memory is saved. If the
 * domain is active, its UUID and its disks count. "firmware_time" is when its UEFI variables or
 * TPM state last changed on this node, in seconds since 1970, or 0.
 */
extern const struct node_op in_place_op_inspect;

/* On both nodes: remove any gates, and enlarge the logical volume of volume 0. */
extern const struct node_op in_place_op_extend;

/* On the guest's node: resize DRBD, and write an owner record for "gated_xml" into the new space.
 */
extern const struct node_op in_place_op_reserve;

/* On both nodes, the guest's last: adapt DRBD's configuration. Demotes unless "primary". */
extern const struct node_op in_place_op_configure;

/*
 * On the guest's node, after an interruption: promote. Replies with "needs_space" if the guest of
 * "gated_xml" may have booted on the enlarged device, and so may use the space of the owner record.
 * Then the three operations above are due again.
 */
extern const struct node_op in_place_op_recheck;

/*
 * On the guest's "node": open the gate. Save the domain "name", and restore it behind the gate.
 * That undefines it, but its file "config" is kept.
 */
extern const struct node_op in_place_op_switch;
