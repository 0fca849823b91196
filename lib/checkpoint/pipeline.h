/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Passes chunks through three stages in parallel: one thread fills them in order, several threads
 * work on one chunk each, and the calling thread drains them in order. The first failure of any
 * stage ends all three.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

#include "lib/checkpoint/chunk.h"
#include "lib/util/error.h"

#define PIPELINE_WORKERS 8 /* at most */

struct pipeline_slot {
	unsigned char *in, *out; /* CHUNK_BYTES each, aligned to STORE_BLOCK */
	size_t index; /* of the chunk in the image, set for fill() */
	size_t len; /* its length there */
	uint64_t off; /* set by fill() for work(): where the chunk is stored */
	struct manifest_chunk chunk;
	const void *data; /* what work() made: IN, OUT or NULL */
};

struct pipeline {
	unsigned int workers; /* threads; 0: as many as there are processors */
	int (*fill)(void *arg, struct pipeline_slot *s,
		    struct ferry_error *e); /* 1 with a slot filled, 0 at the end, or -errno */
	int (*work)(void *arg, struct chunk_codec *k, struct pipeline_slot *s,
		    struct ferry_error *e);
	int (*drain)(void *arg, struct pipeline_slot *s, struct ferry_error *e);
	void *arg;
	const struct chunk_mac *mac; /* for chunk_codec_new() */
};

/*
 * Run until fill() has ended and everything is drained. Waits for all of its threads before it
 * returns, so a fill() that blocks must return some time. If a stage fails, its -errno and error
 * are returned; -EAGAIN if no thread can be created, -ENOMEM.
 */
int pipeline_run(const struct pipeline *p, struct ferry_error *err);
