/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Memory that a stop has saved in a directory of another node (doc/checkpoints.md). A start finds
 * it, and fetches it if it may still be the guest's latest. Whether it may be used is decided
 * later, as for a checkpoint that was saved here.
 */
#pragma once

#include "lib/checkpoint/manifest.h"
#include "lib/vm/vm.h"

#define LOCATE_TIMEOUT_MS 5000 /* for the ferryds' answer */
#define LOCATIONS_MAX 16

struct remote_checkpoint {
	char uuid[UUID_SIZE]; /* of the guest that is started; "": not known */
	bool there;
	bool told; /* known from the ferryds alone (remote_checkpoint_locate()): M has only domain,
		      uuid, id, epoch and made_ms */
	bool by_ferryd; /* it can be fetched from ferryd there */
	char node[NAME_SIZE];
	char dir[STORE_NAME_SIZE];
	struct manifest m; /* without its chunks */
};

/* Look for DOMAIN's saved memory through CONN, NODE's libvirt, and put it into *REMOTE if it is
 * newer. What cannot be read there is only logged, so that the start goes on. May block for as long
 * as CONN does.
 */
void remote_checkpoint_scan(struct virt_conn *conn, const struct vm_opts *opts, const char *node,
			    const char *domain, struct remote_checkpoint *remote);

/* Ask the ferryds, which also know of nodes that cannot run the guest, for its saved memory, and
 * put the newest into *REMOTE if it is newer. If none answers, that is only logged. */
void remote_checkpoint_locate(const struct vm_ctx *vm, struct remote_checkpoint *remote);

/* Behind a gate: -ESTALE if this node's own replica already rules out that REMOTE may be used. On
 * any other error that is not known. */
int remote_checkpoint_check(const struct vm_ctx *vm, const struct remote_checkpoint *remote,
			    struct ferry_error *err);

/*
 * On DRBD: -ESTALE if this node's replica proves MANIFEST older than the disk, else 0. An old
 * checkpoint has a valid signature, but restoring it would bring back the domain XML of its time.
 */
int vm_checkpoint_check_epoch(const struct vm_ctx *vm, const struct manifest *manifest,
			      struct ferry_error *err);

/*
 * Copy REMOTE to this node; *ret_here: it is here. If it came through libvirt, PLAN gets its
 * origin. A broken connection is retried until the start's time is up. If the node leaves the
 * partition, its memory cannot be had: that is logged, and 0 (-EBADMSG if only the ferryds knew of
 * it).
 */
int remote_checkpoint_fetch(struct vm_ctx *vm, const struct remote_checkpoint *remote,
			    bool *ret_here, struct resume_policy *plan, struct ferry_error *err);

/* Fetch checkpoint ID from any node whose ferryd has it, into the first directory that this node
 * searches, replacing a damaged one there. -ENOENT: no node has it. */
int remote_checkpoint_fetch_id(const struct vm_ctx *vm, const char *id, struct ferry_error *err);

/* True for a permanent error: retrying on this node cannot help, because the memory does not fit
 * it, is damaged, or cannot be written here. After any other error it is better to start the guest
 * where the memory is. */
bool remote_checkpoint_is_unusable(int r);
