/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Resumes a guest that nothing blocks any more, after deciding whether it continues from memory or
 * boots from its disk. */
#pragma once

#include "lib/guest/guest.h"

/*
 * Let the guest *DOM run. If it is only reserved, or stale, first replace it with the checkpoint
 * that the stamp names, if that is available here (*DOM is then a new handle). W->plan comes from
 * vm's start. Afterwards thaw the guest and set its clock through its agent (guest_agent.h), and
 * remove the checkpoint that was used.
 */
int guest_release(struct virt_conn *c, struct virt_dom **dom, struct guest_where *w,
		  struct ferry_error *e);

/* True if libvirt's status file and the stamp prove that QEMU process PID is DOMAIN and was already
 * let run here: then there is nothing to release, and libvirtd need not answer. False: not known.
 */
bool guest_runs_by_files(const char *domain, pid_t pid, const struct guest_where *w);

/* After a live migration, once the guest runs: log how long it was paused until all of its memory
 * was here, compared with migration_downtime (LIMIT_MS). (guest_arrived.c) */
void guest_tell_arrival(struct virt_dom *dom, unsigned int limit_ms);
