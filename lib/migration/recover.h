/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A move's end on its source: the certificate, and what becomes of a record whose mover died.
 */
#pragma once

#include <stdbool.h>

#include "lib/vm/migration_record.h"
#include "lib/vm/vm.h"

#define GONE_MS 10000 /* how long QEMU may take to exit after libvirt has reported success */

/*
 * Bring an unfinished move of DOMAIN on this node to a known end; nothing to do without a record.
 * A live mover is waited for. After a dead one:
 * - its QEMU is still here: the job is cancelled and the epoch advanced (the guest runs on here);
 * - QEMU gone and known to have been sent: the certificate is written (this node is still Primary);
 * - nobody saw the end, but libvirt has written that the migration succeeded: the same;
 * - QEMU gone and nothing proves that: never certified; the record says so.
 * Called before the gate closes, before a stop and a start, when the guest comes back, and by a
 * monitor that finds it gone. OPTS's gate, hypervisor, node, transport and deadline are used.
 */
int migration_recover(const char *domain, const struct vm_opts *opts, struct ferry_error *err);

/* True if libvirt's own files prove that this migration succeeded and that QEMU here has not run
 * since, even if nobody was told, or libvirtd is down. Waits for QEMU to end, and kills it if
 * libvirtd does not. False proves nothing. */
bool migration_has_completed(const struct migration_record *record, struct ferry_deadline deadline);

/* Step the record by EV and make it durable; MIGRATION_NONE removes it. */
int migration_advance(struct migration_record *record, enum migration_event ev,
		      struct ferry_error *err);
/* Call after migration_recover(), when nothing of the guest is left here or it is started again:
 * remove the record of how it left, which nobody needs any more. */
int migration_delete_record(const char *domain, struct ferry_error *err);
