/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a conversion does on each of its two nodes (lib/admin/remote/call.h). All can be repeated. */
#pragma once

#include "lib/admin/remote/call.h"

#define CONVERT_PORT_FIRST 7789
#define CONVERT_PORT_LAST 8788

/*
 * "vg" (or "" for the only one) and "network" (ADDRESS/PREFIX, or ""). Replies with "host",
 * "drbd_major"; "address" in that network, or both ends of the ssh connection as "address" and
 * "caller"; "vg", "free", "extent" and "block_size" in bytes; and "used", an object whose members
 * are the names and numbers in use, such as "minor:0", "port:7789", "resource:r0" or "lv:vg0/a".
 */
extern const struct node_op replica_op_inspect;

/*
 * Whether this node can run the domain "xml" behind "gate", and reach libvirt on "peer" by
 * "transport" and "address_attribute". Unless "is_source", it must not have that domain already.
 * "live_xml" describes the guest as it runs now, or is "".
 */
extern const struct node_op convert_op_validate;

/* Fails if libvirt has the "domain"; or, given its "xml", one with the same firmware files. */
extern const struct node_op convert_op_absent;

/* Create the logical volumes and the DRBD resource of a struct replica, and bring it up. */
extern const struct node_op replica_op_create;

/*
 * Write "xml" to CONFIG_DIR/"domain".xml. A different file there is set aside. Unless the domain
 * runs here, copies are kept of the files at the paths of its firmware state.
 */
extern const struct node_op definition_op_create;

/*
 * Make the vm agent forget "domain": its file "config", and the state of "instance".
 * With "disk", only if the file names that.
 */
extern const struct node_op definition_op_release;

/* Take "resource" down and disable its file. With "id", delete that and its tagged volumes. */
extern const struct node_op replica_op_remove;
