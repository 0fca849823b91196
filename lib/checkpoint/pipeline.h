/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Passes chunks through three stages in parallel: one thread fills them in order, several threads
 * work on one chunk each, and the calling thread drains them in order. The first failure of any
 * stage stops all three.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "lib/checkpoint/chunk.h"
#include "lib/util/error.h"

#define PIPELINE_MAX_WORKERS 8

struct pipeline_slot {
	unsigned char *in, *out; /* CHUNK_BYTES each, aligned to STORE_BLOCK */
	size_t index; /* of the chunk in the image, set for fill() */
	size_t len; /* unpacked length */
	uint64_t offset; /* set by fill() for work(): where the chunk is stored */
	struct manifest_chunk chunk;
	const void *data; /* result of work(): in, out or NULL */
};

struct pipeline {
	unsigned int workers; /* threads; 0: one per processor */
	/* Returns 1 if it filled SLOT, 0 at the end of the input, or -errno. */
	int (*fill)(void *arg, struct pipeline_slot *slot, struct ferry_error *err);
	int (*work)(void *arg, struct chunk_codec *codec, struct pipeline_slot *slot,
		    struct ferry_error *err);
	int (*drain)(void *arg, struct pipeline_slot *slot, struct ferry_error *err);
	void *arg;
	const struct chunk_mac *mac; /* for chunk_codec_new() */
};

/*
 * Run until all input is drained. Joins its threads, so fill() must not block indefinitely. Returns
 * 0, the first error of any stage, -ENOMEM, or -EAGAIN if threads cannot be created.
 */
int pipeline_run(const struct pipeline *pipeline, struct ferry_error *err);
