/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks of a container's shares: the network or cluster file systems that its volumes are on. If a
 * share is not mounted, the container would run on the bare mount point, without its data. Memory
 * that was saved with a share must not be restored without it, nor the other way round.
 *
 * Functions return 0 or -errno, and hang if a share does. -E2BIG means that not all volumes or
 * shares can be listed, so that nothing is proved.
 */
#pragma once

#include "lib/container/container.h"

/* Add the running container's shares to those that the CIB lists for it. A failure is logged. */
void shares_remember(struct container *ct);

/*
 * Returns -ENOMEDIUM if a volume needs a share that the CIB or fstab(5) lists, and that is not
 * mounted. The container must have been created.
 */
int shares_check_mounted(const struct container *ct, struct ferry_error *err);

/* Returns -ENOMEDIUM if checkpoint_store has been on a share, and is on none now. */
int shares_check_store(const struct container *ct, struct ferry_error *err);

/*
 * Find a writable directory in a -v of RUN_OPTS that is neither on a share nor on the mount point
 * MOVED, which may be NULL. Returns its path, which the caller frees, or NULL.
 */
char *shares_find_local_volume(const char *run_opts, const char *moved);

/* Fill FORMAT's lists of paths from the mounts that the running container has. */
int shares_note(const struct container *ct, struct dump_format *format, struct ferry_error *err);

/* Returns -ENOMEDIUM if a restore on this node would lack a share that the container has had. */
int shares_check_kept(const struct dump_format *format, struct ferry_error *err);

/* Returns -ESTALE if a restore on this node would add a share that the container has not had. */
int shares_check_added(const struct dump_format *format, struct ferry_error *err);

/*
 * Find the DRBD devices below the container's volumes, for the next claim to put into the owner
 * record. By those, "ferry-fence outdate-peer" finds a checkpoint that may be newer than the
 * remaining replica. If they cannot be found in time, the record gets OWNER_UNKNOWN_DISK.
 */
void shares_note_drbd(struct container *ct);
