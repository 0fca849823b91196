/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether to compress a chunk. That pays when the network is the bottleneck: when sending
 * the saved bytes would take longer than compressing does. Pure: the caller measures, this
 * remembers and decides. One for each connection.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum compress_mode { COMPRESS_AUTO, COMPRESS_NONE, COMPRESS_ZSTD };

struct compressor {
	enum compress_mode mode;
	double wire; /* ns a byte, as the last sends took; 0: nothing was sent yet */
	double cost; /* ns a byte, of compressing */
	double left; /* compressed size divided by the original size */
	unsigned int vain, skip; /* chunks in a row that did not shrink; chunks still to skip
				    because of that */
};

#define COMPRESS_INIT(mode_) ((struct compressor){ .mode = (mode_), .cost = 2.0, .left = 0.5 })
#define COMPRESS_LEAVE \
	0.9 /* a chunk that keeps more than this share of its size is sent as it is \
	     */

/* Should the caller try to compress the next chunk? */
bool compress_wants(struct compressor *s);
/* LEN bytes were sent, and the call took NS. */
void compress_sent(struct compressor *s, size_t len, int64_t ns);
/* A chunk of LEN bytes became OUT bytes in NS of processor time. Returns whether to send it
 * compressed. */
bool compress_tried(struct compressor *s, size_t len, size_t out, int64_t ns);
