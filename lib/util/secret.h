/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Nonces, and a secret that all nodes share, such as corosync's authkey (corosync-keygen(8)). */
#pragma once

#include <stddef.h>

#include "lib/util/error.h"
#include "lib/util/ids.h"

struct secret {
	unsigned char *bytes;
	size_t len;
};

/*
 * Read PATH: a regular file of 32 to 65536 bytes that only root or this user can access (else
 * -EINVAL or -EPERM). -ENOENT, with ERR untouched, if it is missing. The caller clears *ret_secret.
 */
int secret_read(const char *path, struct secret *ret_secret, struct ferry_error *err);

/* Wipe and free the bytes. Accepts a zeroed struct. */
void secret_clear(struct secret *secret);

/* 128 bits from getrandom(2), as NONCE_LEN hex digits. */
int nonce_generate(char ret_nonce[NONCE_SIZE], struct ferry_error *err);
