/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether libvirt may start a domain on this node, or receive it. For libvirt's hook. */
#pragma once

#include <stdbool.h>

#include "lib/admin/remote/call.h"
#include "lib/util/deadline.h"
#include "lib/vm/domain/domxml.h"

/*
 * Returns 0, or -EPERM with a message that names the command to use instead. DEF is the domain that
 * libvirt is about to start or, if INCOMING, to receive by a migration. What Ferry itself does is
 * admitted without a query. Others may start a guest only if it has no gate, and is unmanaged and
 * runs on no other node, or they hold the lock in ferry-host(7). Its checkpoints are then made
 * stale.
 *
 * This never calls libvirt, which is waiting for its hook.
 */
int admit_domain(const struct domxml *def, bool incoming, struct ferry_deadline deadline,
		 struct ferry_error *err);

/* Replies "absent": whether it is proved that "domain" neither runs nor starts on this node. */
extern const struct node_op admit_op_absent;
