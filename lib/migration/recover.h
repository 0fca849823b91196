/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A move's end on its source: the certificate, and what becomes of a record whose mover died.
 */
#pragma once

#include <stdbool.h>

#include "lib/vm/vm.h"
#include "lib/migration/record.h"

#define GONE_MS 10000 /* how long QEMU may take to exit after libvirt has reported success */

/*
 * Bring an unfinished move of DOMAIN on this node to a known end; nothing to do without a record.
 * A live mover is waited for. After a dead one:
 * - its QEMU is still here: the job is cancelled and the epoch advanced (the guest runs on here);
 * - QEMU gone and known to have been sent: the certificate is written (this node is still Primary);
 * - nobody saw the end, but libvirt has written that the migration succeeded: the same;
 * - QEMU gone and nothing proves that: never certified; the record says so.
 * Called before the gate closes, before a stop and a start, when the guest comes back, and by a
 * monitor that finds it gone. O's gate, hypervisor, node, transport and deadline are used.
 */
int vm_settle(const char *domain, const struct vm_opts *o, struct ferry_error *e);

/* True if libvirt's own files prove that this migration succeeded and that QEMU here has not run
 * since, even if nobody was told, or libvirtd is down. Waits for QEMU to end, and kills it if
 * libvirtd does not. False proves nothing. */
bool move_went(const struct move *m, struct ferry_deadline d);

/* The guest, behind a gate, is still here after the failed move M: begin a new epoch, so that any
 * copy on the target is provably stale. A guest that never ran here and was only passed on stays
 * held. Behind a closed gate the guest is held, even if it was the mover that paused it, and is
 * resumed when the gate opens. */
int move_confirm_here(struct vm_ctx *v, const struct move *m, struct ferry_error *e);

/* Write M's certificate into the stamp, with a flush. Refuses unless the stamp still names the copy
 * that was moved. M->phase must be MOVE_SENT. */
int move_certify(const struct move *m, const struct drbd_conf *conf, const struct vm_opts *o,
		 struct ferry_error *e);

/* Step the record by EV and make it durable; MOVE_NONE removes it. */
int move_advance(struct move *m, enum move_event ev, struct ferry_error *e);
/* Call after vm_settle(), when nothing of the guest is left here or it is started again: remove the
 * record of how it left, which nobody needs any more. */
int move_forget(const char *domain, struct ferry_error *e);
