/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Saving a domain to a checkpoint store, and restoring it. A restored domain is paused and has the
 * run metadata that it was saved with; guest_resume() decides whether it may run.
 *
 * doc/design/checkpoints.md explains why a checkpoint is resumed at most once, and only on its own
 * disk.
 */
#pragma once

#include "lib/checkpoint/keyring.h"
#include "lib/checkpoint/store.h"
#include "lib/util/store_name.h"
#include "lib/vm/guest/guest.h"

/* Bytes of a save image besides the RAM: device state, domain XML and framing. */
#define CHECKPOINT_OVERHEAD (32 * 1024 * 1024)

struct checkpoint_opts {
	bool compress;
	unsigned int bandwidth_mib; /* per second; 0 for no limit */
	const char *reason; /* recorded in the manifest */

	/* Optional. Called after the commit, while libvirt is still destroying the domain. */
	void (*committed)(void *arg, const struct manifest *manifest);
	/* Optional. Called once the image is complete. After an error it is not committed. */
	int (*written)(void *arg, struct ferry_error *err);
	void *arg;
};

struct checkpoint_writer {
	struct store store; /* the caller owns its path */
	struct store_writer *data;
	struct manifest manifest;
	struct signing_key key;
};

/*
 * Resolve NAME to a local store, looking a volume up in DRBD's configuration. *RET_STORE refers to
 * PATH, a buffer of STORE_NAME_SIZE bytes.
 */
int checkpoint_store(const struct store_name *name, struct ferry_deadline deadline, char *path,
		     struct store *ret_store, struct ferry_error *err);

/* The checkpoints of DOMAIN whose disk is the DRBD RESOURCE */
struct checkpoint_filter {
	const char *domain, *resource;
	const char *uuid, *saved_by; /* NULL: any */
};

/*
 * Delete the checkpoints that match FILTER from the store of that name, or with DRY_RUN only count
 * them. A store on a volume that is not Primary here has none. Returns their number, or -errno.
 */
int checkpoint_delete_matching(const char *store_name, const struct checkpoint_filter *filter,
			       bool dry_run, struct ferry_deadline deadline,
			       struct ferry_error *err);

/*
 * Prepare a checkpoint of DOM, which may keep running. On success, pass WRITER to checkpoint_save()
 * or checkpoint_abort(); on error nothing is left behind.
 *
 * RESERVE: allocate space for all of the RAM, or fail with -ENOSPC. The image may be much smaller.
 */
int checkpoint_begin(struct virt_conn *conn, struct virt_dom *dom, const struct store *store,
		     const char *node, bool reserve, struct ferry_deadline deadline,
		     struct checkpoint_writer *writer, struct ferry_error *err);

void checkpoint_abort(struct checkpoint_writer *writer);

/*
 * Save DOM, which must be held. On success the checkpoint is committed, the domain's process has
 * exited unless the deadline has passed, and the caller clears WRITER->manifest. On error there is
 * no checkpoint, WRITER is cleared, and the domain is unchanged unless ERR says otherwise.
 */
int checkpoint_save(struct virt_dom *dom, const struct guest_ctx *ctx,
		    const struct checkpoint_opts *opts, struct checkpoint_writer *writer,
		    struct ferry_error *err);

/*
 * Get the domain as it was saved, with any hot-plugged disks. The caller frees *RET_DEF. -EBADMSG:
 * bad signature or damaged data.
 */
int checkpoint_read_domain(const struct store *store, const struct manifest *manifest,
			   struct ferry_deadline deadline, struct domxml **ret_def,
			   struct ferry_error *err);

/*
 * Create a paused domain from a checkpoint. Only data that this cluster has signed reaches libvirt.
 * On error there is no domain. -EINVAL: incompatible with DOMAIN, UUID or this node. -EBADMSG: bad
 * signature or damaged data.
 */
int checkpoint_restore(struct virt_conn *conn, const struct store *store,
		       const struct manifest *manifest, const char *domain, const char *uuid,
		       struct ferry_deadline deadline, struct ferry_error *err);
