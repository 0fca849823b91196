/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Copying a disk under an active domain. TARGET is a disk's <target dev=>. Functions return 0 or
 * -errno unless noted. Source: virDomainBlockCopy() in libvirt's API reference.
 */
#pragma once

#include "lib/vm/virt/virt.h"

/* The size that the guest sees, in bytes. The domain may be inactive. */
int virt_block_capacity(struct virt_dom *dom, const struct domxml_disk *disk, uint64_t *ret_bytes,
			struct ferry_error *err);

struct virt_block_copy {
	const char *path;
	bool is_device; /* an existing raw device of the same size; else a new qcow2 file */
	unsigned int bandwidth_mib; /* MiB/s; 0: unlimited */
};

/* Begin to mirror the whole backing chain. The job outlives the caller, but not the QEMU. */
int virt_block_copy(struct virt_dom *dom, const char *target, const struct virt_block_copy *copy,
		    struct ferry_error *err);

/* Returns 1 with the job's progress in bytes, or 0 if there is no job: a failed one vanishes. */
int virt_block_progress(struct virt_dom *dom, const char *target, uint64_t *ret_done,
			uint64_t *ret_total, struct ferry_error *err);

/* Make a paused domain's QEMU write its cached image metadata, also to the copies. */
int virt_block_flush(struct virt_dom *dom, struct ferry_error *err);

/*
 * End the block job, and wait until it has ended. With PIVOT the domain switches to the copy, which
 * must be ready.
 */
int virt_block_end(struct virt_dom *dom, const char *target, bool pivot, struct ferry_error *err);

/* Begin the job that XML, a <domainbackup>, describes. In pull mode, only an abort ends it. */
int virt_backup_begin(struct virt_dom *dom, const char *xml, struct ferry_error *err);

struct virt_pool {
	bool is_vg; /* LOCATION is an LVM volume group, not a directory */
	char location[256];
};

/* Where the storage pool NAME has its volumes. -EINVAL if it is inactive, or of another kind. */
int virt_get_pool(struct virt_conn *conn, const char *name, struct virt_pool *ret_pool,
		  struct ferry_error *err);

/* The file or device of the volume NAME in POOL. The caller frees *RET_PATH. */
int virt_get_volume_path(struct virt_conn *conn, const char *pool, const char *name,
			 char **ret_path, struct ferry_error *err);
