/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Adaptive compression, per connection. Compressing a chunk pays off if it takes less time than
 * sending the bytes that it saves. The caller measures; this module averages and decides.
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum compress_mode { COMPRESS_AUTO, COMPRESS_NONE, COMPRESS_ZSTD };

struct compressor {
	enum compress_mode mode;
	double send_cost; /* ns per byte; 0: nothing sent yet */
	double cpu_cost; /* ns per byte compressed */
	double ratio; /* compressed size / original size */
	unsigned int misses; /* consecutive chunks that did not shrink */
	unsigned int skip; /* chunks to skip before the next attempt */
};

#define COMPRESS_INITIAL_COST 2.0
#define COMPRESS_INITIAL_RATIO 0.5
#define COMPRESS_INIT(mode_) \
	((struct compressor){ .mode = (mode_), \
			      .cpu_cost = COMPRESS_INITIAL_COST, \
			      .ratio = COMPRESS_INITIAL_RATIO })

/* Whether to try compressing the next chunk. */
bool compress_should_try(struct compressor *comp);

/* Record that sending LEN bytes took NS nanoseconds. */
void compress_record_send(struct compressor *comp, size_t len, int64_t ns);

/*
 * Record that LEN bytes were compressed to OUT_LEN (0: failed) in NS nanoseconds of CPU time.
 * Returns whether to send the compressed form.
 */
bool compress_record_result(struct compressor *comp, size_t len, size_t out_len, int64_t ns);
