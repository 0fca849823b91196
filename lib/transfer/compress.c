/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The policy for adaptive compression. */
/* Pure: no I/O, no clock. */
#include "lib/transfer/compress.h"

#define SAMPLE_WEIGHT 0.125 /* average over about eight chunks */
#define DECAY 0.01
#define MAX_RATIO 0.9 /* a chunk that shrinks less is sent uncompressed */
#define SKIP_MAX 8 /* guest memory mixes compressible and random data, so retry soon */
#define COST_FACTOR 1.3 /* allows for decompression by the receiver */

static void update_average(double *average, double sample)
{
	*average += (sample - *average) * SAMPLE_WEIGHT;
}

bool compress_should_try(struct compressor *comp)
{
	if (comp->mode != COMPRESS_AUTO)
		return comp->mode == COMPRESS_ZSTD;
	if (comp->send_cost * (1 - comp->ratio) <= comp->cpu_cost * COST_FACTOR) {
		/* No samples are taken while compression is off: decay to the initial values. */
		comp->cpu_cost += (COMPRESS_INITIAL_COST - comp->cpu_cost) * DECAY;
		comp->ratio += (COMPRESS_INITIAL_RATIO - comp->ratio) * DECAY;
		return false;
	}
	if (comp->skip == 0)
		return true;
	comp->skip--;
	return false;
}

void compress_record_send(struct compressor *comp, size_t len, int64_t ns)
{
	if (len == 0)
		return;
	if (comp->send_cost <= 0)
		comp->send_cost = (double)ns / (double)len;
	else
		update_average(&comp->send_cost, (double)ns / (double)len);
}

bool compress_record_result(struct compressor *comp, size_t len, size_t out_len, int64_t ns)
{
	bool shrunk = out_len > 0 && (double)out_len < (double)len * MAX_RATIO;

	if (shrunk) {
		/* Incompressible chunks are not averaged: they predict nothing about others. */
		update_average(&comp->cpu_cost, (double)ns / (double)len);
		update_average(&comp->ratio, (double)out_len / (double)len);
		comp->misses = 0;
		return true;
	}
	comp->misses++;
	comp->skip = comp->misses >= 4 ? SKIP_MAX : comp->misses / 2;
	return false;
}
