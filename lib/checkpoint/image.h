/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes a memory image stream to a store. Reading, packing and writing run in parallel, so only
 * the slowest stage limits the throughput.
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "lib/checkpoint/store.h"

struct image_source {
	/*
	 * Return 1..LEN bytes, 0 at the end, or -errno with ERR set. Runs in a separate thread, and
	 * must not block indefinitely: image_pack() joins it.
	 */
	ssize_t (*read)(void *arg, void *buf, size_t len, struct ferry_error *err);
	void *arg;
};

struct image_opts {
	bool compress; /* zstd */
	unsigned int bandwidth_mib; /* read limit in MiB/s; 0: unlimited */
	unsigned int threads; /* for hashing and compression; 0: one per processor, at most 8 */
	const struct chunk_mac *mac; /* NULL: for a manifest that will not be signed */
};

/*
 * Store all of SRC, and set chunks, image_bytes, stored_bytes, chunk_bytes and whole in MANIFEST.
 * The caller keeps WRITER, even on failure. Returns -ENODATA for an empty source, and -ENOSPC as
 * soon as the store is full.
 */
int image_pack(const struct image_source *src, const struct image_opts *opts,
	       struct store_writer *writer, struct manifest *manifest, struct ferry_error *err);
