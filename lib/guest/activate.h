/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Resumes a guest that nothing blocks any more, after deciding whether it continues from memory or
 * boots from its disk. */
#pragma once

#include "lib/guest/guest.h"

/*
 * Let the guest *DOM run. If it is only reserved, or stale, first replace it with the checkpoint
 * that the stamp names, if that is available here (*DOM is then a new handle). CTX->plan comes from
 * vm's start. Afterwards thaw the guest and set its clock through its agent (guest_agent.h), and
 * remove the checkpoint that was used.
 */
int guest_activate(struct virt_conn *conn, struct virt_dom **dom, struct guest_ctx *ctx,
		   struct ferry_error *err);

/* True if libvirt's status file and the stamp prove that QEMU process PID is DOMAIN and was already
 * let run here: then there is nothing to release, and libvirtd need not answer. False: not known.
 */
bool guest_is_activated(const char *domain, pid_t pid, const struct guest_ctx *ctx);

/* After a live migration, once the guest runs: log how long it was paused until all of its memory
 * was here, compared with migration_downtime (LIMIT_MS). (guest_arrived.c) */
void guest_log_downtime(struct virt_dom *dom, unsigned int limit_ms);
