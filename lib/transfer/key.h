/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The pre-shared key, derived from the cluster secret with HKDF-SHA256 (RFC 5869, no salt). No
 * separate key needs distributing, and a leaked transfer key does not grant cluster membership.
 */
#pragma once

#include "lib/util/error.h"

#define KEY_BYTES 32
#define KEY_INFO "ferry transfer 1"

struct transfer_key {
	unsigned char bytes[KEY_BYTES];
};

/*
 * Derive the key from PATH, which must be a regular file of at least 32 bytes, owned by root or the
 * current user, and neither readable nor writable by others.
 */
int key_load(const char *path, struct transfer_key *ret_key, struct ferry_error *err);
