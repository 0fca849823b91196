/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The takeover: the target's half of the early handoff (gate_handoff.h). libvirt's hook starts it
 * when a migration begins, and it waits until the source has demoted and has confirmed the
 * migration. Then it promotes, verifies the handoff token, opens the gate and resumes the guest,
 * whatever Pacemaker is doing. It never boots or destroys a guest, and what it leaves undone,
 * Pacemaker's actions do.
 *
 * tests/model/handoff.pml models it; doc/design/handoff.md explains it.
 */
#pragma once

#include "lib/vm/resource/vm.h"

/*
 * XML is the domain XML of an incoming migration. If it requests a takeover on this node, start a
 * background process that does it, and return at once. OPTS has the hypervisor and the host name.
 * That process first calls REDIRECT, which must close the standard streams. Returns 0 or -errno.
 */
int takeover_start(const struct vm_opts *opts, const char *xml, size_t len,
		   int (*redirect)(struct ferry_error *err), struct ferry_error *err);

/*
 * Run the takeover for the instance of OPTS->domain that the migration with the ID MIGRATION
 * creates. PROVISIONAL is from the request. Returns 0 once the instance runs or is gone, or
 * Pacemaker promotes; otherwise -errno.
 */
int takeover_run(const struct vm_opts *opts, const char *migration, const char *source,
		 bool provisional, struct ferry_error *err);
