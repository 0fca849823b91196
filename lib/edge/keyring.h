/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the key for a checkpoint's signature: corosync's authkey or, in a cluster that has none,
 * a random secret in the CIB (doc/checkpoints.md, "Trust model"). D limits calls of cibadmin(8).
 */
#ifndef FERRY_KEYRING_H
#define FERRY_KEYRING_H

#include "lib/base/deadline.h"
#include "lib/edge/signature.h"

/* The key for the new checkpoint M; sets M->key. Creates the secret in the CIB if necessary. */
int keyring_choose(struct manifest *m, struct ferry_deadline d, struct signing_key *ret_key,
		   struct ferry_error *e);

/*
 * Check that this cluster has signed M, and return the key for its chunks. -EBADMSG: it has not.
 * Any other error means that a key could not be read, and says nothing about M.
 */
int keyring_verify(const struct manifest *m, struct ferry_deadline d, struct signing_key *ret_key,
		   struct ferry_error *e);

/* keyring_verify() for struct store_filter. DEADLINE points to a struct ferry_deadline. */
int keyring_accepts(const void *deadline, const struct manifest *m, struct ferry_error *e);

#endif
