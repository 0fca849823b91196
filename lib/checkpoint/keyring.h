/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the key for a checkpoint's signature: corosync's authkey or, in a cluster that has none,
 * a random secret in the CIB (doc/design/checkpoints.md, "Trust model"). DEADLINE limits CIB
 * access.
 */
#pragma once

#include "lib/checkpoint/signature.h"
#include "lib/util/deadline.h"

/* Check corosync's authkey, and change nothing. -ENOKEY if it exists but cannot be used. */
int keyring_check(struct ferry_error *err);

/*
 * Without an authkey, create the secret in the CIB now: a save may come in a partition whose CIB
 * is discarded later. A failure is only logged.
 */
void keyring_prepare(struct ferry_deadline deadline);

/* Get the key for a new checkpoint, and set MANIFEST->key. May create the secret in the CIB. */
int keyring_choose(struct manifest *manifest, struct ferry_deadline deadline,
		   struct signing_key *ret_key, struct ferry_error *err);

/*
 * Check that this cluster has signed MANIFEST, and return the key for its chunks. -EBADMSG: it has
 * not. Any other error means that a key could not be read, and says nothing about MANIFEST.
 */
int keyring_verify(const struct manifest *manifest, struct ferry_deadline deadline,
		   struct signing_key *ret_key, struct ferry_error *err);

/*
 * For struct store_filter: rejects what keyring_verify() proves unauthentic. If the key cannot be
 * read, MANIFEST passes: its restore then fails, and the guest does not boot over memory that may
 * be valid. DEADLINE points to a struct ferry_deadline.
 */
int keyring_accepts(const void *deadline, const struct manifest *manifest, struct ferry_error *err);
