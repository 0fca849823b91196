/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * After an external snapshot, a guest's latest writes are in an overlay that its XML does not name.
 * A boot from the disk below would change that disk, and the two could never be merged.
 * Any other image to which a block job has pivoted counts as an overlay too.
 *
 * libvirt's status file names the overlay, but disappears with QEMU. So a watcher process follows
 * that file, and keeps a note in the CIB for as long as there is an overlay (cluster.h). A note
 * that outlasts the guest becomes a ban, however the guest has ended.
 */
#pragma once

#include "lib/vm/domain/domxml.h"
#include "lib/vm/resource/vm.h"

/* Start the watcher of the local guest, unless it has one. Failures are logged. */
void vm_overlay_watch(const struct vm_ctx *vm);

/*
 * For "ferry-vm watch": fork the watcher. XML is what the guest boots from; "" if that is unknown.
 * The watcher calls REDIRECT to give up the caller's standard streams. Returns 0 or -errno.
 */
int vm_overlay_fork_watcher(const struct vm_opts *opts, const char *xml,
			    int (*redirect)(struct ferry_error *err), struct ferry_error *err);

/* Let the watcher of OPTS->instance bring the note up to date, and end it. */
void vm_overlay_unwatch(const struct vm_opts *opts, const char *domain);

/* After a stop has ended the guest and its watcher: set the ban now, so that no start fails. */
void vm_overlay_after_stop(const struct vm_ctx *vm);

/*
 * Before a boot or a restore, when the guest is known to be on no node: if it would lose the writes
 * in an overlay, set the ban and return -EXDEV. Otherwise returns 0, or -errno if that is unknown.
 */
int vm_overlay_check_start(const struct vm_ctx *vm, struct ferry_error *err);

/* -EXDEV unless each file in NOTE, which may be "", is a disk of DEF, which may be NULL. */
int vm_overlay_check_note(const struct domxml *def, const char *note, struct ferry_error *err);

/* Before an earlier start's paused domain is resumed: -EXDEV unless it uses the noted files. */
int vm_overlay_check_leftover(const struct vm_ctx *vm, struct ferry_error *err);

/* After a restore, which uses the saved XML: -EXDEV if a boot would use another disk. */
int vm_overlay_check_restored(const struct vm_ctx *vm, struct ferry_error *err);

/* The files that NOTE names. The caller frees the result. */
char **vm_overlay_get_files(const char *note);
