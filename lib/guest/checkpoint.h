/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Saves a guest's memory from QEMU to a store, and restores it. A restored guest is paused and has
 * the mark that it was saved with; guest_resume() decides by the disk's stamp whether it may run,
 * as for any other copy.
 *
 * Why a checkpoint is restored at most once, and only with its own disk: doc/checkpoints.md.
 */
#pragma once

#include "lib/checkpoint/keyring.h"
#include "lib/checkpoint/store.h"
#include "lib/guest/guest.h"
#include "lib/util/store_name.h"

#define CHECKPOINT_OVERHEAD \
	(32 * 1024 * \
	 1024) /* the rest of an image: device state, the domain's XML, QEMU's framing */

struct checkpoint_opts {
	bool compress;
	unsigned int bandwidth_mib; /* 0: no limit */
	const char *why; /* the manifest's "how" */
	/* Called once the checkpoint exists, while libvirt ends the guest, which takes a while; may
	 * be NULL. */
	void (*exists)(void *arg, const struct manifest *manifest);
	void *arg;
};

/* Resolve NAME to a store on this node. Its path is written to PATH (STORE_NAME_SIZE bytes), which
 * *ret_store refers to. A volume is looked up in its DRBD resource's configuration. */
int checkpoint_store(const struct store_name *name, struct ferry_deadline deadline, char *path,
		     struct store *ret_store, struct ferry_error *err);

/*
 * Begin a checkpoint of DOM in S, while the guest may keep running. *ret_new goes to
 * checkpoint_save() or checkpoint_abort(). RESERVE: reserve space for all of the guest's RAM;
 * -ENOSPC if it is not there, and nothing is left behind. Without RESERVE the save is tried anyway,
 * because the image may be much smaller.
 */
struct checkpoint_writer {
	struct store s; /* its path belongs to the caller */
	struct store_writer *n;
	struct manifest m;
	struct signing_key key;
};
int checkpoint_begin(struct virt_conn *conn, struct virt_dom *dom, const struct store *store,
		     const char *node, bool reserve, struct ferry_deadline deadline,
		     struct checkpoint_writer *ret_new, struct ferry_error *err);
void checkpoint_abort(struct checkpoint_writer *k);

/*
 * Save DOM, which must be paused and marked "held". 0: the checkpoint is in the store and QEMU is
 * proved gone; the caller clears K->m. On an error there is no checkpoint, the guest is unchanged
 * unless ERR says otherwise, and K is cleared.
 */
int checkpoint_save(struct virt_dom *dom, const struct guest_ctx *ctx,
		    const struct checkpoint_opts *how, struct checkpoint_writer *k,
		    struct ferry_error *err);

/*
 * Create the guest, paused, from checkpoint MANIFEST in STORE, if it fits DOMAIN, UUID and this
 * node. Only data that this cluster has signed reaches libvirt. -EINVAL: it does not fit; -EBADMSG:
 * its signature is bad, or its data does not match the manifest; other errors come from libvirt or
 * the node. On an error there is no guest.
 */
int checkpoint_restore(struct virt_conn *conn, const struct store *store,
		       const struct manifest *manifest, const char *domain, const char *uuid,
		       struct ferry_deadline deadline, struct ferry_error *err);

/* True if R means that the checkpoint itself is unusable, so that a retry would fail as well:
 * -EINVAL or -EBADMSG of checkpoint_restore(), or -ESTALE (older than its disk), or
 * -EPROTONOSUPPORT (a newer format). libvirt's errors do not count, because they may be temporary:
 * no memory, a restart. */
bool checkpoint_is_unusable(int r);
