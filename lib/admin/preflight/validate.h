/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a conversion checks on each node (lib/admin/remote/call.h). */
#pragma once

#include "lib/admin/remote/call.h"

/*
 * Whether this node can run the domain "xml" behind "gate", and reach libvirt on "peer" by
 * "transport" and "address_attribute". Unless "is_source", it must not have that domain already.
 * "live_xml" describes the guest as it runs now, or is "".
 */
extern const struct node_op convert_op_validate;

/* Fails if libvirt has the "domain"; or, given its "xml", one with the same firmware files. */
extern const struct node_op convert_op_absent;
