/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a disk holds, and where that ends. Source: libblkid(3). */
#pragma once

#include <stdint.h>

#include "lib/util/error.h"

struct content {
	uint64_t end; /* in bytes, as far as it is known; 0 if nothing was recognised */
	char type[32]; /* what ends there, as blkid(8) names it */
	char unsized[32]; /* something whose end is unknown, such as crypto_LUKS; else "" */
};

/* Probe the device or file PATH, which has at least 1 MiB. Blocks for as long as its I/O does.
 * A read error is -errno, never an empty disk. */
int content_probe(const char *path, struct content *ret_content, struct ferry_error *err);
