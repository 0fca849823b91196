/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checkpoints in directories of other nodes (doc/design/checkpoints.md).
 *
 * A start locates the newest one, and fetches it unless it is known to be stale. Whether it may be
 * resumed is decided later, as for a local checkpoint.
 */
#pragma once

#include "lib/checkpoint/manifest.h"
#include "lib/vm/resource/vm.h"

/* The best candidate so far. */
struct remote_checkpoint {
	char uuid[UUID_SIZE]; /* input: of the guest being started; "" if unknown */
	bool found;
	/* Known only from the catalog: MANIFEST has just domain, uuid, id, epoch and made_ms. */
	bool catalog_only;
	bool via_ferryd; /* NODE's ferryd offers it */
	char node[NAME_SIZE];
	char dir[STORE_NAME_SIZE];
	struct manifest manifest; /* without chunks, so there is nothing to free */
	/* A bit for each of vm_checkpoint_dirs() that a peer could not list. */
	unsigned int unsearched;
	char unsearched_node[NAME_SIZE]; /* the last such peer */
	char silent_node[NAME_SIZE]; /* one whose ferryd has not answered, or "" */
};

/*
 * Search NODE through its libvirt, CONN, and update REMOTE if it has a newer checkpoint. Errors
 * are logged, and noted in REMOTE->unsearched. Has no timeout.
 */
void remote_checkpoint_scan(struct virt_conn *conn, const struct vm_opts *opts, const char *node,
			    const char *domain, struct remote_checkpoint *remote);

/*
 * Update REMOTE if the catalog has a newer checkpoint. This also covers nodes that cannot run the
 * guest. An error is logged, and noted in REMOTE->silent_node.
 */
void remote_checkpoint_locate(const struct vm_ctx *vm, struct remote_checkpoint *remote);

/* On DRBD: -ESTALE if the local disk already rules REMOTE out. Other errors mean "unknown". */
int remote_checkpoint_check(const struct vm_ctx *vm, const struct remote_checkpoint *remote,
			    struct ferry_error *err);

/*
 * On DRBD: -ESTALE if the local disk proves MANIFEST stale, else 0. A stale checkpoint has a valid
 * signature, but restoring it would bring back an old domain XML.
 */
int vm_checkpoint_check_epoch(const struct vm_ctx *vm, const struct manifest *manifest,
			      struct ferry_error *err);

/* Call owner_disk_peek_unused() for the gate's local disk. A grown disk counts as used. */
int vm_disk_is_unused(const struct vm_ctx *vm, struct ferry_error *err);

/* Whether the owner record expects memory that may be in DIR. True if it cannot be read. */
bool vm_checkpoint_is_expected(const struct vm_ctx *vm, const char *dir);

/*
 * Copy REMOTE to this node, retrying broken connections until the action's deadline. If it came
 * through libvirt, POLICY gets its source. If the source leaves the partition, log that and return
 * 0 with *RET_FETCHED false, or -EBADMSG if REMOTE is catalog_only.
 */
int remote_checkpoint_fetch(struct vm_ctx *vm, const struct remote_checkpoint *remote,
			    bool *ret_fetched, struct resume_policy *policy,
			    struct ferry_error *err);

/*
 * Fetch checkpoint ID from any ferryd into the first of vm_checkpoint_dirs(), replacing a damaged
 * local copy. -ENOENT if no other node has it.
 */
int remote_checkpoint_fetch_id(const struct vm_ctx *vm, const char *id, struct ferry_error *err);

/*
 * Whether the fetch error R is permanent: the checkpoint is incompatible, damaged, or cannot be
 * written on this node. After any other error the guest should start where the checkpoint is.
 */
bool remote_checkpoint_is_unusable(int r);
