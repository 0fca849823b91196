/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A container's checkpoints. The dump is the checkpoint NAME@container. A pre-dump is stored and
 * replicated before it, while the container runs, as NAME@pre-dump; the dump has its signature.
 */
#pragma once

#include "lib/container/container.h"

/*
 * Dump the running container, or take the held one, and commit a checkpoint. With a local store it
 * is replicated to checkpoint_peers, or else to TARGET, which must succeed. TARGET is NULL for a
 * stop.
 *
 * Afterwards the container is held. After an error it may also be running, or lost. -ESTALE: see
 * container_check_current(); or a shared file system has been mounted over one of its volumes.
 */
int container_save(struct container *ct, const char *target, struct ferry_error *err);

/* Add a valid checkpoint to the owner record, if a migration or an interruption has left one. */
void container_record_checkpoint(struct container *ct);

/*
 * Verify the current checkpoint and extract it, so that the container is held. FINGERPRINT is from
 * container_prepare(). -ENOENT: there is none. container_is_unusable() tells the errors to which
 * on_stale applies.
 */
int container_load(struct container *ct, const char *fingerprint, struct ferry_error *err);

bool container_is_unusable(int r);

/* Whether a dump of the present epoch is known, even if the owner record does not mention it. */
bool container_has_checkpoint(struct container *ct);

/* Whether FINISHED_MS, by the wall clock or 0 if unknown, was long before the checkpoint. */
bool container_predates_checkpoint(struct container *ct, int64_t finished_ms);

/* Delete the running container's old checkpoints, here and on the nodes that run ferryd. */
int container_expire(struct container *ct, struct ferry_error *err);

/* Delete the stopped container's checkpoints likewise, and here also unreadable ones. */
int container_delete_checkpoints(const struct container *ct, struct ferry_error *err);
