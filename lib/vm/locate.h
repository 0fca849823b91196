/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Look for a guest's memory on the peers before anything boots, and bring it here if it waits
 * there.
 */
#pragma once

#include "lib/vm/endpoint.h"
#include "lib/vm/remote_checkpoint.h"

/*
 * Ask every peer of the DRBD resource that is in this partition. A peer outside the partition is
 * ignored: Pacemaker starts nothing before it is fenced. A peer inside that does not answer by the
 * deadline is an error: silence is never "not there".
 * - the guest runs there: an error that names the node.
 * - a held copy waits there: it is brought here, still held; *ret_brought is true.
 * - nothing: *ret_brought is false, and *SAVED tells where a stop has saved it, if one has.
 */
int vm_locate(struct vm_ctx *vm, bool *ret_brought, struct remote_checkpoint *saved,
	      struct ferry_error *err);

/* Migrate the held (or reserved) domain DOM, which never ran on its present node, to the node of
 * WAY. Its mark stays as it is. */
int vm_migrate_held(struct virt_dom *dom, const struct endpoint *endpoint,
		    struct ferry_deadline deadline, struct ferry_error *err);
