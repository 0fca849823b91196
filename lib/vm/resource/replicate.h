/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Replicating a guest's checkpoints (checkpoint_peers), so that a start need not fetch them. */
#pragma once

#include "lib/catalog/replicate.h"
#include "lib/checkpoint/store.h"
#include "lib/vm/resource/vm.h"

/* replicate_begin() for the guest's checkpoint_peers. Returns NULL if there is no replication. */
struct replication *vm_replicate_begin(const struct vm_ctx *vm, const struct store *store,
				       const char *id, uint64_t max_size);

/*
 * Another node in AMONG that may have a checkpoint of the guest, or NULL. SKIP_HOSTS leaves out
 * those that may run it.
 */
const char *vm_find_replica_node(const struct vm_ctx *vm, const struct cluster_membership *among,
				 bool skip_hosts);
