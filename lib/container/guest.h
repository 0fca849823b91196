/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A container as a guest of the ownership protocol: dumping, restoring and adopting it. */
#pragma once

#include "lib/container/container.h"

/* The owner record, which is in the CIB and, unless the store is local, in a sidecar file there. */
struct owner_store container_owner_store(struct container *ct);

/* Record the running container's process, and start a new epoch unless it owns the present one. */
int container_adopt(struct container *ct, struct ferry_error *err);

/*
 * Make the saved memory stale, because the container in CT->info has run outside Ferry's control
 * and may have changed the data. If STOPPED, the resource runs nowhere, and checkpoints that the
 * owner record does not mention become stale too.
 */
int container_note_namesake(struct container *ct, bool stopped, struct ferry_error *err);

/*
 * Returns since when container_note_namesake() is unfinished, in ms of the wall clock, or 0. It
 * must then be called again, even if the other container is gone.
 */
int64_t container_revocation_due(const struct container *ct);

/*
 * Make all saved or held memory of the stopped container stale, wherever it is. Returns 1, or 0 if
 * it has no owner record. Changes nothing if container_check_not_elsewhere() fails, and returns
 * its error.
 */
int container_revoke_memory(struct container *ct, struct ferry_error *err);

/* After a failed restore, end CRIU. The dump is held again if provably nothing has run from it. */
int container_settle_restore(struct container *ct, struct ferry_error *err);

/* Dump the memory of the running container to CT->pre_dump_dir. It keeps running. */
int container_pre_dump(struct container *ct, struct ferry_error *err);

/* Dump or restore without an owner record. Only the trial container uses these directly. */
int container_dump(struct container *ct, struct ferry_error *err);
int container_restore(struct container *ct, struct ferry_error *err);

/*
 * Dump the running container and destroy it. Set INCREMENTAL if container_pre_dump() has succeeded.
 * After an error, CT->state.dumped and CT->info say what is left.
 */
int container_hold(struct container *ct, bool incremental, struct ferry_error *err);

/*
 * Claim an epoch, and restore the held container or else create a new one, by owner_resume(). With
 * NO_BOOT, fail where on_stale=fail would.
 *
 * Returns -ENOEXEC if CRIU cannot restore the dump, but not if the runtime has failed before it ran
 * CRIU. A failed restore leaves the container held if it is certain not to have run.
 */
int container_resume(struct container *ct, bool no_boot, struct ferry_error *err);

/* Discard the held container's dump, so that container_resume() creates a new one. */
int container_discard_dump(struct container *ct, struct ferry_error *err);
