/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether libvirt may start a domain on this node, or receive it. For libvirt's hook. */
#pragma once

#include <stdbool.h>

#include "lib/admin/remote/call.h"
#include "lib/util/deadline.h"
#include "lib/vm/domain/domxml.h"

/*
 * Decide whether libvirt may start DEF or, if INCOMING, receive it by a migration. Returns 0,
 * -EPERM with a message that names the command to use instead, or another -errno.
 *
 * Ferry's own starts and migrations are admitted without asking the cluster. Anybody else may start
 * one of the cluster's guests only if it has no gate, and either it is unmanaged and runs on no
 * other node, or they hold the lock in ferry-host(7). The guest's checkpoints are then made stale.
 *
 * This never calls libvirt, which is waiting for its hook.
 */
int admit_domain(const struct domxml *def, bool incoming, struct ferry_deadline deadline,
		 struct ferry_error *err);

/* Replies "absent": whether it is proved that "domain" neither runs nor starts on this node. */
extern const struct node_op admit_op_absent;
