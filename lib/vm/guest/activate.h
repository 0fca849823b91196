/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Activation of a domain whose disk has become usable: restore, resume and clean up. */
#pragma once

#include "lib/vm/guest/guest.h"

/*
 * Resume *DOM with guest_resume(). If it is reserved or stale and the epoch's checkpoint is
 * available locally, restore that first, which replaces *DOM and updates CTX->policy. Afterwards
 * thaw the guest, set its clock (qemu_ga.h), and delete the checkpoint. Returns 0 or -errno: -EXDEV
 * if the checkpoint has other disks than the reserved domain.
 */
int guest_activate(struct virt_conn *conn, struct virt_dom **dom, struct guest_ctx *ctx,
		   struct ferry_error *err);

/*
 * Whether the status file and the owner record prove that DOMAIN, with process PID, has been
 * activated on this node. Works without libvirtd. False means unknown.
 */
bool guest_is_activated(const char *domain, pid_t pid, const struct guest_ctx *ctx);

/* Once a migrated guest runs, log the downtime that libvirt measured, and its limit. */
void guest_log_downtime(struct virt_dom *dom, unsigned int limit_ms);

/*
 * Restore an inactive domain, paused, if its owner record is readable already and names a
 * checkpoint on a volume. Note the checkpoint in POLICY. This saves creating a domain that
 * guest_activate() would only replace. Returns false if nothing was restored; guest_activate() then
 * reports any error.
 */
bool guest_restore_current(struct virt_conn *conn, const char *domain, const char *uuid,
			   const struct guest_ctx *ctx, struct resume_policy *policy);
