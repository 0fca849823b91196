/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Putting a gate between a guest and the DRBD devices that it uses already, without copying them.
 * These are operations on a node (lib/admin/remote/call.h), in the order of their use. All take
 * "drbd", the resource, and can be repeated. See doc/design/conversion.md.
 */
#pragma once

#include "lib/admin/remote/call.h"

/*
 * Read the domain XML in the file "config", and reply with it as "xml". Given "drbd", also reply
 * with "gated_xml" if the disks can be gates, and with any "obstacle" to that. For an active
 * domain, its live UUID and disks are taken into account. "hosts" lists DRBD's hosts, of which the
 * first "replicas" have a disk.
 */
extern const struct node_op adopt_op_inspect;

/*
 * On all nodes, for the stopped guest of "config". Replies with "has_image" if its memory is here,
 * "is_saved" if that matches the disks, and the digests "nvram" and "tpm" of any such files.
 */
extern const struct node_op adopt_op_survey;

/*
 * Choose the node of a stopped guest from SURVEYS, an array of such replies, and return its index.
 * If the nodes have conflicting firmware files, return NAMED, which is the administrator's choice
 * or -1: neither DRBD's roles nor the files' times show where a guest has last run.
 */
int adopt_choose_node(struct json_object *surveys, int named);

/* On all nodes: remove any gates, and enlarge the logical volume of volume 0. */
extern const struct node_op adopt_op_extend;

/*
 * On the guest's node: resize DRBD, and write an owner record for "gated_xml" into the new space.
 * Replies with a "stamp" for the switch. "peer" is another node of the DRBD resource.
 */
extern const struct node_op adopt_op_reserve;

/* For adopt_op_reserve: resize DRBD. Replies with the "limit" of drbd_get_size_option(). */
extern const struct node_op adopt_op_resize;

/* On all nodes, the guest's last: adapt DRBD's configuration. Demotes unless "primary". */
extern const struct node_op adopt_op_configure;

/*
 * On the guest's "node": open the gate. Save the domain "name", and restore it behind the gate.
 * That undefines it, but its file "config" is kept. "locked" says that the calling process has the
 * guest's lock on this node already.
 *
 * Replies with "needs_space" instead if the guest may have booted on the enlarged device, and so
 * may use the space of the owner record. Then the three operations above are due again. The "stamp"
 * of the last reservation, which is "" after an interruption, can prove that it has not.
 */
extern const struct node_op adopt_op_switch;
