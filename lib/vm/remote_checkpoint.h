/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Memory that a stop has saved in a directory of another node (doc/checkpoints.md). A start finds
 * it, and fetches it if it may still be the guest's latest. Whether it may be used is decided
 * later, as for a checkpoint that was saved here.
 */
#pragma once

#include "lib/vm/vm.h"
#include "lib/checkpoint/manifest.h"

#define SAVED_ASK_MS 5000 /* for the ferryds' answer */
#define SAVED_HOLDERS_MAX 16

struct saved {
	char uuid[UUID_SIZE]; /* of the guest that is started; "": not known */
	bool there;
	bool told; /* known from the ferryds alone (saved_ask()): M has only domain, uuid, id, epoch
		      and made_ms */
	bool by_ferryd; /* it can be fetched from ferryd there */
	char node[NAME_SIZE];
	char dir[STORE_NAME_SIZE];
	struct manifest m; /* without its chunks */
};

/* Look for DOMAIN's saved memory through C, NODE's libvirt, and put it into *S if it is newer. What
 * cannot be read there is only logged, so that the start goes on. May block for as long as C does.
 */
void saved_look(struct virt_conn *c, const struct vm_opts *o, const char *node, const char *domain,
		struct saved *s);

/* Ask the ferryds, which also know of nodes that cannot run the guest, for its saved memory, and
 * put the newest into *S if it is newer. If none answers, that is only logged. */
void saved_ask(const struct vm_ctx *v, struct saved *s);

/* Behind a gate: -ESTALE if this node's own replica already rules out that S may be used. On any
 * other error that is not known. */
int saved_judge(const struct vm_ctx *v, const struct saved *s, struct ferry_error *e);

/*
 * On DRBD: -ESTALE if this node's replica proves M older than the disk, else 0. An old checkpoint
 * has a valid signature, but restoring it would bring back the domain XML of its time.
 */
int saved_outdated(const struct vm_ctx *v, const struct manifest *m, struct ferry_error *e);

/*
 * Copy S to this node; *ret_here: it is here. If it came through libvirt, PLAN gets its origin. A
 * broken connection is retried until the start's time is up. If the node leaves the partition, its
 * memory cannot be had: that is logged, and 0 (-EBADMSG if only the ferryds knew of it).
 */
int saved_fetch(struct vm_ctx *v, const struct saved *s, bool *ret_here, struct start_plan *plan,
		struct ferry_error *e);

/* Fetch checkpoint ID from any node whose ferryd has it, into the first directory that this node
 * searches, replacing a damaged one there. -ENOENT: no node has it. */
int saved_by_ferryd(const struct vm_ctx *v, const char *id, struct ferry_error *e);

/* True for a permanent error: retrying on this node cannot help, because the memory does not fit
 * it, is damaged, or cannot be written here. After any other error it is better to start the guest
 * where the memory is. */
bool saved_refused(int r);

/* The memory that PLAN says was fetched has been used: delete the original on its node, too. Takes
 * a few seconds at most; an original that remains is stale. */
void saved_forget(const char *domain, const struct start_plan *plan, struct ferry_deadline d);
