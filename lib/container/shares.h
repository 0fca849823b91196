/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps a container from running on the directory that a shared file system should hide, and its
 * memory from passing between the two. Functions return 0 or -errno. They hang if a share does.
 * -E2BIG means that not all volumes or shares can be listed, so that nothing is proved.
 */
#pragma once

#include "lib/container/container.h"

/* Add the running container's shares to those that the CIB lists for it. A failure is logged. */
void shares_remember(struct container *ct);

/* -ENOMEDIUM if the container, which is created, lacks one of those or of fstab(5). */
int shares_check_mounted(const struct container *ct, struct ferry_error *err);

/* -ENOMEDIUM if checkpoint_store has been on a share, and is on none now. */
int shares_check_store(const struct container *ct, struct ferry_error *err);

/*
 * A writable directory in a -v of RUN_OPTS that is on no share, nor on the mount point MOVED, which
 * may be NULL. NULL if there is none. The caller frees it.
 */
char *shares_find_local_volume(const char *run_opts, const char *moved);

/* Fill FORMAT's lists of paths from the mounts that the running container has. */
int shares_note(const struct container *ct, struct dump_format *format, struct ferry_error *err);

/* -ENOMEDIUM if a restore on this node would lack a share that the container has had. */
int shares_check_kept(const struct dump_format *format, struct ferry_error *err);

/* -ESTALE if it would get one that it has not had. */
int shares_check_added(const struct dump_format *format, struct ferry_error *err);

/*
 * Before a claim: have the owner record name the DRBD devices of its volumes. By those,
 * "ferry-fence outdate-peer" finds a checkpoint that may be newer than the remaining replica.
 * If they cannot be found in time, the record gets OWNER_UNKNOWN_DISK.
 */
void shares_note_drbd(struct container *ct);
