/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Whether two hosts see the same disk. Equal paths, contents or LVM UUIDs prove nothing, because
 * one host may be a clone of the other. A wrong "no" only costs a copy.
 */
#pragma once

#include <stdbool.h>

/*
 * A proof, for another host, that it has this host's PATH: the WWIDs under a block device, or the
 * name of a new file beside any other PATH, which need not exist. "" if there is none. ID is
 * nonce_valid(). The caller frees the result, after sharing_end().
 */
char *sharing_begin(const char *path, const char *id);

/* On the other host. */
bool sharing_check(const char *path, const char *proof);

void sharing_end(const char *path, const char *proof);

/* The proof for the block device whose directory in sysfs is DIR. The caller frees it. */
char *sharing_identify_device(const char *dir);
