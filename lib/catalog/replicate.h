/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replicating a checkpoint to other nodes (checkpoint_peers), so that a start need not fetch it.
 *
 * One ferry-xfer(8) per node follows the file while it is written, so a failing network or peer
 * cannot harm the save. Failures are only logged.
 */
#pragma once

#include <stdint.h>

#include "lib/cluster/cluster.h"

#define REPLICATE_ALL "all" /* as checkpoint_peers: every node that may run the guest */

struct replication;

struct replicate_opts {
	const char *dir, *domain, *id; /* the checkpoint; each receiver must have a store DIR too */
	uint64_t max_size; /* bytes that a replica may need */
	const char *local_node;
	char *const *nodes; /* ends with NULL; "", LOCAL_NODE and non-members are skipped */
	const struct cluster_membership *members;
	struct ferry_deadline deadline;
};

/* Start replicating, after store_begin(). Release the result with replicate_end(). */
struct replication *replicate_begin(const struct replicate_opts *opts);

/* Callback for store_watch(); ARG is the replication. */
void replicate_append(void *arg, const void *buf, size_t len, uint64_t bytes);

/* Announce the checkpoint's final size, without waiting for the senders. Accepts NULL. */
void replicate_complete(struct replication *repl, uint64_t bytes);

/*
 * If the guest was SAVED and is gone, wait for the senders until DEADLINE; replicas that are still
 * incomplete are unusable. Otherwise stop them at once. Frees REPL, which may be NULL.
 * Returns the number of complete replicas.
 */
unsigned int replicate_end(struct replication *repl, bool saved, struct ferry_deadline deadline);
