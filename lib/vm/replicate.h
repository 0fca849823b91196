/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replicating a checkpoint to other nodes (checkpoint_peers), so that a start need not fetch it.
 *
 * One ferry-xfer(8) per node follows the file while it is written, so a failing network or peer
 * cannot harm the save. Failures are only logged.
 */
#pragma once

#include "lib/checkpoint/store.h"
#include "lib/vm/vm.h"

#define REPLICATE_ALL "all" /* as checkpoint_peers: every node that may run the guest */

struct replication;

/*
 * Start replicating checkpoint ID, after store_begin(). A replica may need up to MAX_SIZE bytes.
 * Returns NULL if there is no replication.
 */
struct replication *replicate_begin(const struct vm_ctx *vm, const struct store *store,
				    const char *id, uint64_t max_size);

/* Callback for store_watch(); ARG is the replication. */
void replicate_append(void *arg, const void *buf, size_t len, uint64_t bytes);

/* Announce the checkpoint's final size, without waiting for the senders. Accepts NULL. */
void replicate_complete(struct replication *repl, uint64_t bytes);

/*
 * If the guest was SAVED and is gone, wait for the senders until DEADLINE; replicas that are still
 * incomplete are unusable. Otherwise stop them at once. Frees REPL, which may be NULL.
 */
void replicate_end(struct replication *repl, bool saved, struct ferry_deadline deadline);
