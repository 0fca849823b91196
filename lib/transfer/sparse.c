/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Pure: no I/O, no clock. */
#include "lib/transfer/sparse.h"

#include <stdbool.h>
#include <string.h>

#include "lib/util/bytes.h"
#include "lib/util/xxh3.h"

static int pages_of(size_t len)
{
	return (int)((len + SPARSE_PAGE - 1) / SPARSE_PAGE);
}

static bool has(const unsigned char mask[SPARSE_MASK], int page)
{
	return mask[page / 8] & (0x80 >> page % 8);
}

static size_t page_length(size_t len, int page)
{
	size_t left = len - (size_t)page * SPARSE_PAGE;

	return left < SPARSE_PAGE ? left : SPARSE_PAGE;
}

size_t sparse_pack(unsigned char *buf, size_t len, unsigned char ret_mask[SPARSE_MASK])
{
	size_t out = 0;

	memset(ret_mask, 0, SPARSE_MASK);
	for (int i = 0; i < pages_of(len); i++)
		if (!bytes_are_zero(buf + (size_t)i * SPARSE_PAGE, page_length(len, i)))
			ret_mask[i / 8] |= (unsigned char)(0x80 >> i % 8);
	for (int at, next = 0; (at = sparse_run(ret_mask, len, 1, &next)) >= 0;) {
		size_t from = (size_t)at * SPARSE_PAGE, to = (size_t)next * SPARSE_PAGE;

		if (to > len)
			to = len;
		if (from != out)
			memmove(buf + out, buf + from, to - from);
		out += to - from;
	}
	return out;
}

size_t sparse_length(const unsigned char mask[SPARSE_MASK], size_t len)
{
	size_t sum = 0;

	for (int i = 0; i < SPARSE_MASK * 8; i++) {
		if (!has(mask, i))
			continue;
		if (i >= pages_of(len))
			return SIZE_MAX;
		sum += page_length(len, i);
	}
	return sum;
}

int sparse_run(const unsigned char mask[SPARSE_MASK], size_t len, int there, int *from)
{
	int end = pages_of(len), at = *from;

	while (at < end && has(mask, at) != (there != 0))
		at++;
	if (at >= end)
		return -1;
	for (*from = at + 1; *from < end && has(mask, *from) == (there != 0);)
		++*from;
	return at;
}

uint64_t sparse_digest(unsigned char *buf, size_t folded, const unsigned char mask[SPARSE_MASK])
{
	uint64_t digest;

	if (folded == 0)
		return DIGEST_ZEROS;
	memcpy(buf + folded, mask, SPARSE_MASK);
	digest = XXH3_64bits(buf, folded + SPARSE_MASK);
	return digest <= DIGEST_ZEROS ? digest + 2 : digest;
}
