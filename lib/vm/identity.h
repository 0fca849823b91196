/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which domain on this node is the resource's guest. Parameters and XML can be edited while it
 * runs, so they are only clues. In this order:
 *
 * 1. The UUID that was recorded for the resource when the guest started, arrived or was found.
 * 2. The active domain that best matches the XML's path (origin.h), the UUID and the name. But a
 *    copied XML must not get the original stopped. So a domain is left alone if it belongs to
 * another file and another resource; and, if only one clue matches, if it belongs to either or has
 * none of the XML's disks.
 *
 * Only files are read; libvirtd is not needed.
 */
#pragma once

#include "lib/vm/vm.h"

/*
 * vm_ctx_init(), and if the guest is here, VM gets its real name, UUID and gate. An error implies
 * that it is not here: that of vm_ctx_init(), or -EEXIST if another guest has its name or UUID. The
 * caller clears VM in any case.
 */
int vm_identify(struct vm_ctx *vm, const struct vm_opts *opts, struct ferry_error *err);
/* -ESTALE if the XML now gives the guest another name or UUID than it runs with. */
int vm_identity_check_unchanged(const struct vm_ctx *vm, struct ferry_error *err);
/* virt_find_process() for VM's guest. */
pid_t vm_find_process(const struct vm_ctx *vm);
/* True only if no QEMU on this node can be the guest of OPTS. */
bool vm_is_absent(const struct vm_opts *opts);

/* Record VM's guest as that of its resource, or remove the record. Failures are logged. */
void vm_identity_record(const struct vm_ctx *vm);
void vm_identity_delete(const struct vm_opts *opts);
bool vm_identity_recorded(const struct vm_opts *opts);
/* Before a migration: give a guest that was started outside Ferry an origin, for the target. */
void vm_identity_label(const struct vm_ctx *vm);
