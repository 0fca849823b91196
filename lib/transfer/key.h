/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The key that both ends of a transfer have: HKDF-SHA256 (RFC 5869) of the cluster's own secret,
 * without salt, for "ferry transfer 1". So a leaked transfer key does not admit anybody to the
 * cluster, and transfers need no key of their own to be distributed.
 */
#pragma once

#include "lib/util/error.h"

#define KEY_BYTES 32
#define KEY_INFO "ferry transfer 1"

struct transfer_key {
	unsigned char bytes[KEY_BYTES];
};

/* Derive the key from the file PATH: a regular file of at least 32 bytes, owned by root or this
 * user, that others can neither read nor write. Else an error with the cure. */
int key_load(const char *path, struct transfer_key *ret_k, struct ferry_error *err);
