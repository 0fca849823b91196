/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checkpoints as the actions of vm use them (stop_mode=checkpoint, checkpoint_store, on_stale,
 * on_full). */
#pragma once

#include "lib/vm/remote_checkpoint.h"
#include "lib/vm/vm.h"

/* The mark in the image of MANIFEST, if MANIFEST has a nonce. */
struct run_meta vm_checkpoint_run_meta(const struct manifest *manifest);

/*
 * Create the guest, paused, from its newest checkpoint in a directory of this node, or of the node
 * that SAVED names, from which it is fetched first. *ret_there: it was created. A checkpoint on a
 * volume, which may not be readable yet, is left to guest_activate(), for which PLAN is filled. A
 * checkpoint that cannot be used is an error with on_stale=fail; otherwise it is logged and stays
 * where it is.
 */
int vm_checkpoint_start(struct vm_ctx *vm, const struct remote_checkpoint *saved, bool *ret_there,
			struct resume_policy *plan, struct ferry_error *err);

/* Does a directory of this node hold anything that claims to be a checkpoint of the guest? */
bool vm_checkpoint_exists(const struct vm_ctx *vm);

/* ---- vm_checkpoint_check.c ---- */
int vm_checkpoint_name(const struct vm_opts *opts, struct store_name *ret_name,
		       struct ferry_error *err);
/* The directories in which a guest's memory may have been saved, the best first: checkpoint_store
 * if that is a directory, STORE_DEFAULT, STORE_FALLBACK. Returns their number, or -errno. */
#define CHECKPOINT_DIRS 3
int vm_checkpoint_dirs(const struct vm_opts *opts, struct store_name ret_names[CHECKPOINT_DIRS],
		       struct ferry_error *err);
/* Check that checkpoint_store fits checkpoint_peers: OCF_ERR_CONFIGURED. */
void vm_checkpoint_check(const struct vm_opts *opts, struct findings *findings);
/* Check that checkpoint_store fits this node's XML of the domain: OCF_ERR_INSTALLED.
 */
int vm_checkpoint_check_domain(const struct vm_opts *opts, const struct domxml *d,
			       struct ferry_error *err);
/* Check that this node has the volume of checkpoint_store, or can write to the directory. */
int vm_checkpoint_check_host(const struct vm_opts *opts, struct ferry_error *err);
