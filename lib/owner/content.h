/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Probing of how far existing data extends on a disk. Source: libblkid(3). */
#pragma once

#include <stdint.h>

#include "lib/util/error.h"

struct content {
	uint64_t end; /* highest known offset in bytes; 0 if nothing was recognized */
	char type[32]; /* of the data that ends there, as in blkid(8) */
	char unsized[32]; /* type of any data of unknown size, such as crypto_LUKS, or "" */
};

/*
 * Probe the device or file PATH, of at least 1 MiB. May block on I/O. A read error is returned as
 * -errno, never as an empty disk.
 */
int content_probe(const char *path, struct content *ret_content, struct ferry_error *err);
