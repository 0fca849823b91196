/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The actions of ocf:ferry:vm. Each is idempotent, and returns 0 or -errno with the OCF code in
 * ERR. */
#pragma once

#include "lib/vm/vm.h"

/* Look for the guest's memory (here, then on every online peer), adopt or bring it; else create the
 * guest paused as a reservation. Behind an open gate (or without one) it is let run. */
int vm_start(const struct vm_opts *opts, struct ferry_error *err);

/* Stop the guest as stop_mode says; 0: proved gone. Held memory is saved in any mode; if that fails
 * it is given up, unless on_full=fail. */
int vm_stop(const struct vm_opts *opts, struct ferry_error *err);

/* *ret_code: 0; 7 (no QEMU of it is here, or only a copy that is still arriving); 1; or 190 with
 * the reason in ERR: the guest is paused, by its user, by a failed move or behind an open gate, its
 * file systems are frozen, it writes past DRBD, or libvirt does not answer. DEEP: always ask
 * libvirt. WORD (may be NULL) gets a static word for the state. */
int vm_monitor(const struct vm_opts *opts, bool deep, int *ret_code, const char **ret_word,
	       struct ferry_error *err);

/* Move the running (or held) guest to node TARGET. On failure the guest is here again, or ERR says
 * where its memory is. The work is done by a detached mover. */
int vm_migrate_to(const struct vm_opts *opts, const char *target, struct ferry_error *err);

/* 0 only if the guest is here: held and complete, or running. SOURCE: the node that it comes from;
 * NULL: not known. */
int vm_migrate_from(const struct vm_opts *opts, const char *source, struct ferry_error *err);

/* Add to FINDINGS all that is wrong. LEVEL 0: parameters, and the text of the domain XML if this
 * node has it; 10: the host, libvirt and DRBD as well. Skips what depends on a parameter that is
 * NULL. */
void vm_validate(const struct vm_opts *opts, int level, struct findings *findings);

/* Give up a held copy and all saved memory of the guest, by an operator's decision. Refuses a guest
 * that runs. */
int vm_discard(const struct vm_opts *opts, struct ferry_error *err);
