/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What checkpoint.c provides for save.c and load.c. */
#pragma once

#include "lib/container/checkpoint.h"

/* A file in the dump, with its struct dump_format and the signature of its pre-dump */
#define FORMAT_FILE "ferry.json"

#define CATALOG_TIMEOUT_MS 10000
#define EXPIRE_TIMEOUT_MS 30000

const char *container_part_dir(const struct container *ct, enum part part);

/*
 * Filter the result R of reading the CIB or the owner record. A start takes some codes to mean that
 * the checkpoint is missing or unusable, and would then give up memory that may be valid.
 */
int container_record_result(int r);

/*
 * Find the dump that the owner record names, or else the latest. The two can differ after a
 * rollback of the CIB. The caller clears *RET_MANIFEST, even after an error.
 */
int container_find_dump(struct container *ct, struct manifest *ret_manifest,
			struct ferry_error *err);

/* Delete this node's checkpoints up to and including EPOCH. */
int container_expire_local(const struct container *ct, uint64_t epoch, struct ferry_error *err);

/* Name the checkpoint ID in the owner record. A failure is only logged. */
void container_add_to_record(struct container *ct, const char *id);

/*
 * Check that the store has the sidecar file that the owner record expects. A migration does not
 * record its checkpoint, so only the right store can show that there is none. Returns -ESTALE if
 * the file is missing, or -ENOMEDIUM if a recorded checkpoint is on a share that is not mounted.
 */
int container_check_store(struct container *ct, struct ferry_error *err);
