/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A container's checkpoints. The dump is stored as the checkpoint NAME@container. A pre-dump is
 * stored and replicated as NAME@pre-dump while the container still runs. The dump refers to its
 * pre-dump by the signature.
 */
#pragma once

#include "lib/container/container.h"

/*
 * Dump the container unless it is held already, and commit a checkpoint. TARGET is the target of a
 * migration, or NULL for a stop. With a local store, the checkpoint must reach TARGET; a stop tries
 * to replicate it to checkpoint_peers.
 *
 * Afterwards the container is held. After an error it may also be running, or lost. -ESTALE means
 * that no start could use the checkpoint: container_check_current() has found a change, or a shared
 * file system has been mounted over a volume.
 */
int container_save(struct container *ct, const char *target, struct ferry_error *err);

/* Add a valid checkpoint to the owner record, if a migration or an interruption has left one. */
void container_record_checkpoint(struct container *ct);

/*
 * Verify the current checkpoint and extract it, so that the container is held. FINGERPRINT is from
 * container_prepare(). Returns -ENOENT if there is no checkpoint. on_stale applies to the errors
 * of checkpoint_is_unusable().
 */
int container_load(struct container *ct, const char *fingerprint, struct ferry_error *err);

/* Whether a dump of the present epoch is known, even if the owner record does not mention it. */
bool container_has_checkpoint(struct container *ct);

/*
 * Whether the wall clock time FINISHED_MS is more than a day before the checkpoint was made. False
 * if FINISHED_MS is 0, or no checkpoint is known.
 */
bool container_predates_checkpoint(struct container *ct, int64_t finished_ms);

/* Delete the running container's old checkpoints, here and on the nodes that run ferryd. */
int container_expire(struct container *ct, struct ferry_error *err);

/*
 * Whether checkpoint_store or ferryd's catalog has a dump of the container, even a stale or
 * unreadable one. Also true if the store cannot be read.
 */
bool container_has_any_dump(struct container *ct);

/* Delete all checkpoints of the stopped container; on this node also unreadable ones. */
int container_delete_checkpoints(const struct container *ct, struct ferry_error *err);
