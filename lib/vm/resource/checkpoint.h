/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest's checkpoints: where they are stored, and how a start restores one. */
#pragma once

#include "lib/vm/resource/remote_checkpoint.h"
#include "lib/vm/resource/vm.h"

#define CHECKPOINT_DIRS 3

/* Parse checkpoint_store, or its default. */
int vm_checkpoint_name(const struct vm_opts *opts, struct store_name *ret_name,
		       struct ferry_error *err);

/*
 * The directories that may contain a checkpoint, in order of preference: checkpoint_store unless it
 * is a volume, STORE_DEFAULT, STORE_FALLBACK. Returns their number, or -errno.
 */
int vm_checkpoint_dirs(const struct vm_opts *opts, struct store_name ret_names[CHECKPOINT_DIRS],
		       struct ferry_error *err);

/* Validate checkpoint_store against checkpoint_peers (OCF_ERR_CONFIGURED). */
void vm_checkpoint_check(const struct vm_opts *opts, struct findings *findings);

/* Validate checkpoint_store against this node's domain XML (OCF_ERR_INSTALLED). */
int vm_checkpoint_check_domain(const struct vm_opts *opts, const struct domxml *def,
			       struct ferry_error *err);

/*
 * -EINVAL if the guest writes to a disk that other guests use too. They would take a saved guest
 * for fenced, and it would later resume with its old locks and caches.
 */
int vm_checkpoint_check_exclusive(const struct domxml *def, struct ferry_error *err);

/* Check that this node has the volume of checkpoint_store, or can write to the directory. */
int vm_checkpoint_check_host(const struct vm_opts *opts, struct ferry_error *err);

/* restore.c */

/*
 * Restore the guest, paused, from the newest checkpoint in a local directory. REMOTE is fetched
 * first if it is newer. A volume may not be readable yet, so its checkpoint is left to
 * guest_activate(), for which POLICY is filled.
 *
 * An unusable checkpoint is an error with on_stale=fail; otherwise it is logged and kept.
 */
int vm_checkpoint_start(struct vm_ctx *vm, const struct remote_checkpoint *remote,
			bool *ret_restored, struct resume_policy *policy, struct ferry_error *err);

/* Whether a local directory has a checkpoint of the guest. True also if the search fails. */
bool vm_checkpoint_exists(const struct vm_ctx *vm);

/* Whether MANIFEST is of OWNER's guest, and not of an earlier epoch. */
bool vm_checkpoint_may_be_current(const struct manifest *manifest,
				  const struct owner_record *owner);

/* Returns 1 if a local directory has such a checkpoint, else 0, or -EIO if that is unknown. */
int vm_checkpoint_find_current(const struct vm_ctx *vm, const struct owner_record *owner);
