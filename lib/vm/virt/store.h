/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Access to another node's checkpoint directory through its libvirtd, so that nodes need no
 * connection beyond the one for migration. libvirt only serves files in storage pools, so a
 * transient "dir" pool exists while the store is open; it does not modify the directory. Calls may
 * block indefinitely: make them in a bounded() child.
 */
#pragma once

#include <glib.h>

#include "lib/checkpoint/store.h"
#include "lib/vm/virt/virt.h"

struct virt_store;

/*
 * Returns -ENOENT, without setting ERR, if DIR does not exist, and -EOPNOTSUPP if the remote
 * libvirt has no storage driver. CONN must outlive *RET_STORE.
 */
int virt_store_open(struct virt_conn *conn, const char *dir, struct virt_store **ret_store,
		    struct ferry_error *err);
void virt_store_close(struct virt_store *store); /* accepts NULL */

static inline void virt_cleanup_store(struct virt_store **store)
{
	virt_store_close(*store);
}

/* Declare a store after its connection: variables are released in reverse order. */
#define virt_autostore ferry_cleanup(virt_cleanup_store)

/* As store_find(). */
int virt_store_find(struct virt_store *store, const char *domain, const char *id,
		    struct manifest *ret_manifest, struct ferry_error *err);

/* As store_find_for(). */
int virt_store_find_for(struct virt_store *store, const char *domain, const char *uuid,
			const struct store_filter *filter, struct manifest *ret_manifest,
			struct ferry_error *err);

/*
 * Reserve space in DEST and copy a checkpoint there, atomically. The copy gets a new ID, because
 * DEST may be the same directory. Each chunk is verified with MAC (see store_read()) before it is
 * written. Returns -EBADMSG if the data does not match MANIFEST, or an error from DEST
 * (lib/checkpoint/store.h).
 */
int virt_store_fetch(struct virt_store *store, const struct manifest *manifest,
		     const struct chunk_mac *mac, const char *id, const struct store *dest,
		     struct ferry_error *err);

/* As store_remove(), but only for a checkpoint that nobody is writing. */
int virt_store_remove(struct virt_store *store, const char *domain, const char *id,
		      struct ferry_error *err);

/*
 * Read the file PATH, of at most MAX bytes, in the same way. This follows symbolic links. The
 * caller releases *RET_BYTES, which is NULL if there is no such file.
 */
int virt_read_file(struct virt_conn *conn, const char *path, size_t max, GBytes **ret_bytes,
		   struct ferry_error *err);
