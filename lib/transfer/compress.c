/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/transfer/compress.h"

#define MEMORY \
	0.125 /* the newest value's weight in an average: about the last eight chunks count */
#define FADE 0.01
#define FIRST_COST 2.0 /* as COMPRESS_INIT has them */
#define FIRST_LEFT 0.5
#define SKIP_MAX \
	8 /* compressible and random data lie side by side in a guest's memory, so try again soon \
	   */
#define WORTH 1.3 /* the receiver has to unpack it, too */

static void blend(double *what, double now)
{
	*what += (now - *what) * MEMORY;
}

bool compress_wants(struct compressor *s)
{
	if (s->mode != COMPRESS_AUTO)
		return s->mode == COMPRESS_ZSTD;
	if (s->wire * (1 - s->left) <= s->cost * WORTH) {
		/* Nothing is measured while nothing is tried, so let the old values fade to their
		 * defaults. */
		s->cost += (FIRST_COST - s->cost) * FADE;
		s->left += (FIRST_LEFT - s->left) * FADE;
		return false;
	}
	if (s->skip == 0)
		return true;
	s->skip--;
	return false;
}

void compress_sent(struct compressor *s, size_t len, int64_t ns)
{
	if (len == 0)
		return;
	if (s->wire <= 0)
		s->wire = (double)ns / (double)len;
	else
		blend(&s->wire, (double)ns / (double)len);
}

bool compress_tried(struct compressor *s, size_t len, size_t out, int64_t ns)
{
	bool good = out > 0 && (double)out < (double)len * COMPRESS_LEAVE;

	if (good) {
		/* Only chunks that shrink are averaged: the others get skipped, and say nothing
		 * about the rest. */
		blend(&s->cost, (double)ns / (double)len);
		blend(&s->left, (double)out / (double)len);
		s->vain = 0;
		return true;
	}
	s->vain++;
	s->skip = s->vain >= 4 ? SKIP_MAX : s->vain / 2;
	return false;
}
