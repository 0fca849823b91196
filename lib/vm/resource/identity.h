/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Which local domain is the resource's guest.
 *
 * Parameters and XML can be edited while the guest runs, so they are not authoritative. The guest
 * is, in this order:
 *
 * 1. The UUID recorded for the resource when the guest started, arrived or was found.
 * 2. The active domain that best matches the XML's path (metadata.h), UUID and name. A copied XML
 *    must not get the original stopped, so a domain is skipped if it belongs to both another file
 *    and another resource. If only one criterion matches, it is skipped if it belongs to either,
 *    or uses none of the XML's disks.
 *
 * Identification reads only files and works without libvirtd.
 */
#pragma once

#include "lib/vm/resource/vm.h"

/*
 * Like vm_ctx_init(), but if the guest is on this node, VM gets its actual name, UUID and gate.
 * Any error implies that it is not: one from vm_ctx_init(), or -EEXIST if another guest has its
 * name or UUID. The caller clears VM in any case.
 */
int vm_identify(struct vm_ctx *vm, const struct vm_opts *opts, struct ferry_error *err);

/*
 * Likewise, and replace OPTS->gate with the gate that the guest really uses, which VM owns. Stop
 * and monitor must work after the parameter was edited.
 */
int vm_identify_effective(struct vm_ctx *vm, struct vm_opts *opts, struct ferry_error *err);

/* -ESTALE if the name or UUID in the XML differs from that of the running guest. */
int vm_identity_check_unchanged(const struct vm_ctx *vm, struct ferry_error *err);

/*
 * The pid of the guest's QEMU, 0 if there is none, or -errno. One that is only freeing its memory
 * after a migration does not count: the guest may be running on the target already.
 */
pid_t vm_find_instance(const struct vm_ctx *vm);

/* True only if no QEMU on this node can be the guest of OPTS. */
bool vm_is_absent(const struct vm_opts *opts);

/* Write, delete or test the record of the resource's guest. Failures to change it are logged. */
void vm_identity_record(const struct vm_ctx *vm);
void vm_identity_delete(const struct vm_opts *opts);
bool vm_identity_recorded(const struct vm_opts *opts);

/* True only if that record does not exist, and not if it is unreadable. */
bool vm_identity_missing(const char *instance);

/*
 * Whether the instance on this node is the one that was recorded. The record outlasts a guest that
 * has left without a stop, and then says nothing about a domain that arrives later.
 */
bool vm_identity_proved(const struct vm_opts *opts);

/* The domain's name in that record, or NULL. The caller frees it. */
char *vm_identity_name(const char *instance);

/* Whether a migration has left DOMAIN paused here, and nothing has confirmed its arrival. */
bool vm_is_unproved(const char *instance, const char *domain);

/* Add origin metadata to a guest started outside Ferry, so a migration target can identify it. */
void vm_identity_label(const struct vm_ctx *vm);
