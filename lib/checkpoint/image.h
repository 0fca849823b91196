/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Packs a guest's memory, as it streams out of libvirt, into a store. Reading, hashing with
 * compression, and writing run in parallel, so the slowest of the three sets the pace, not their
 * sum.
 */
#pragma once

#include <stdbool.h>
#include <sys/types.h>

#include "lib/checkpoint/store.h"

struct image_source {
	/* Read at least one byte and at most LEN into BUF; 0 at the end, -errno with E filled.
	 * Called in a separate thread. It must return within a reasonable time even if no data
	 * comes, because image_pack() waits for it. */
	ssize_t (*read)(void *arg, void *buf, size_t len, struct ferry_error *e);
	void *arg;
};

struct image_opts {
	bool compress; /* zstd */
	unsigned int bandwidth_mib; /* MiB/s read from the source at most; 0: no limit */
	unsigned int threads; /* for hashing and compression; 0: one per processor, at most 8 */
	const struct chunk_mac *mac; /* NULL: for a manifest that will not be signed */
};

/* Store everything up to the source's end. Fills chunks, image_bytes, stored_bytes, chunk_bytes and
 * whole of MANIFEST; WRITER is still the caller's, also on failure. A full store (-ENOSPC) is
 * reported at once, without reading the source to its end. -ENODATA for an empty source. */
int image_pack(const struct image_source *src, const struct image_opts *how,
	       struct store_writer *writer, struct manifest *manifest, struct ferry_error *err);
