/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Node operations that create and remove a DRBD resource. All of them can be repeated. */
#pragma once

#include "lib/admin/remote/call.h"

/*
 * "vg" (or "" for the only one) and "network" (ADDRESS/PREFIX, or ""). Replies with "host",
 * "drbd_major"; "address" in that network, or both ends of the ssh connection as "address" and
 * "caller"; "vg", "free", "extent" and "block_size" in bytes; and "used", an object whose members
 * are the names and numbers in use, such as "minor:0", "port:7789", "resource:r0" or "lv:vg0/a".
 * "link:a" is an entry of /dev/VG. With "diskless", LVM is not inspected. With "pool", "free"
 * is that of this thin pool. "has_resync_option" says whether DRBD_RESYNC_OPTION can be set.
 */
extern const struct node_op replica_op_inspect;

/*
 * Create the logical volumes and the DRBD resource of a struct replica, and bring it up. With
 * "existing", the volumes may have data, so nothing is created or formatted.
 * With "in_use", a lost replica is created again, but volumes that may have data are refused.
 */
extern const struct node_op replica_op_create;

/*
 * Take "resource" down, and set its file aside. Given the "id" of a struct replica, delete the file
 * and the volumes instead, but only those that have this ID, and none with "keep_volumes".
 */
extern const struct node_op replica_op_remove;

/* On this node: -EEXIST if a DRBD resource has MINOR. Otherwise 0 or -errno. */
int replica_check_minor_free(unsigned int minor, struct ferry_deadline deadline,
			     struct ferry_error *err);

/* Whether ferry convert has made the file PATH, and that still defines nothing but RESOURCE. */
bool replica_owns_file(const char *path, const char *resource);
