/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A directory of checkpoints (store.h) on another node, read through the libvirt there, over the
 * connection that the guest's moves use: so nodes need no other access to each other's checkpoints.
 * libvirt only reads files of a storage pool, so a pool of type "dir" exists while the directory is
 * open here; it changes nothing in the directory. Calls block for as long as libvirt does: use them
 * in a bounded() child.
 */
#pragma once

#include "lib/checkpoint/store.h"
#include "lib/virt/virt.h"

struct virt_store;

/* -ENOENT, ERR untouched, if there is no such directory. -EOPNOTSUPP: the libvirt there has no
 * storage driver. CONN must outlive *ret_s. */
int virt_store_open(struct virt_conn *conn, const char *dir, struct virt_store **ret_s,
		    struct ferry_error *err);
void virt_store_close(struct virt_store *s); /* accepts NULL */

/* As store_find(). */
int virt_store_find(struct virt_store *s, const char *domain, const char *id,
		    struct manifest *ret_m, struct ferry_error *err);
/* As store_find_for(). */
int virt_store_find_for(struct virt_store *s, const char *domain, const char *uuid,
			const struct store_filter *filter, struct manifest *ret_m,
			struct ferry_error *err);
/* Copy MANIFEST into the store TO, after reserving room: either the whole checkpoint exists there,
 * or nothing is left. The copy gets a new ID, because TO may turn out to be the same directory.
 * Each chunk is verified with MAC (see store_read()) before it is written. -EBADMSG: the data is
 * not what MANIFEST says. Errors of TO: see store.h. */
int virt_store_fetch(struct virt_store *s, const struct manifest *manifest,
		     const struct chunk_mac *mac, const char *id, const struct store *to,
		     struct ferry_error *err);
/* As store_remove(), but only for a checkpoint that nobody is writing. */
int virt_store_remove(struct virt_store *s, const char *domain, const char *id,
		      struct ferry_error *err);
