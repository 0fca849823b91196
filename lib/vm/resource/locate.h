/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Locating a guest on the DRBD peers before it is started. */
#pragma once

#include "lib/vm/resource/endpoint.h"
#include "lib/vm/resource/remote_checkpoint.h"

/*
 * Query each peer of the DRBD resource.
 * - If the guest is held there, migrate it to this node, still held, and set *RET_FETCHED.
 * - If it is active there, and not just reserved, fail with -EBUSY.
 * - Otherwise REMOTE gets the peers' newest checkpoint, if any.
 *
 * Peers outside the partition are ignored: Pacemaker starts nothing until they are fenced. A member
 * that has not answered by the deadline may have the guest, so that is an error (-EAGAIN).
 */
int vm_locate(struct vm_ctx *vm, bool *ret_fetched, struct remote_checkpoint *remote,
	      struct ferry_error *err);

/* Migrate a held or reserved domain that never ran on its current node. Keeps its run metadata. */
int vm_migrate_held(struct virt_dom *dom, const struct endpoint *endpoint,
		    struct ferry_deadline deadline, struct ferry_error *err);
