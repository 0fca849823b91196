/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Zero page elimination and chunk digests. */
/* Pure: no I/O, no clock. */
#include "lib/transfer/sparse.h"

#include <glib.h>
#include <string.h>

#include "lib/util/bytes.h"
#include "lib/util/xxh3.h"

static int page_count(size_t len)
{
	return (int)((len + SPARSE_PAGE - 1) / SPARSE_PAGE);
}

static bool page_is_present(const unsigned char mask[SPARSE_MASK], int page)
{
	return mask[page / 8] & (0x80 >> page % 8);
}

static size_t page_length(size_t len, int page)
{
	return MIN(len - (size_t)page * SPARSE_PAGE, SPARSE_PAGE);
}

size_t sparse_pack(unsigned char *buf, size_t len, unsigned char ret_mask[SPARSE_MASK])
{
	size_t packed_len = 0;

	memset(ret_mask, 0, SPARSE_MASK);
	for (int i = 0; i < page_count(len); i++)
		if (!bytes_are_zero(buf + (size_t)i * SPARSE_PAGE, page_length(len, i)))
			ret_mask[i / 8] |= (unsigned char)(0x80 >> i % 8);
	for (int first, next = 0; (first = sparse_next_range(ret_mask, len, true, &next)) >= 0;) {
		size_t from = (size_t)first * SPARSE_PAGE,
		       to = MIN((size_t)next * SPARSE_PAGE, len);

		if (from != packed_len)
			memmove(buf + packed_len, buf + from, to - from);
		packed_len += to - from;
	}
	return packed_len;
}

size_t sparse_length(const unsigned char mask[SPARSE_MASK], size_t len)
{
	size_t sum = 0;

	for (int i = 0; i < SPARSE_MASK * 8; i++) {
		if (!page_is_present(mask, i))
			continue;
		if (i >= page_count(len))
			return SIZE_MAX;
		sum += page_length(len, i);
	}
	return sum;
}

int sparse_next_range(const unsigned char mask[SPARSE_MASK], size_t len, bool present, int *cursor)
{
	int end = page_count(len), first = *cursor;

	while (first < end && page_is_present(mask, first) != present)
		first++;
	if (first >= end)
		return -1;
	for (*cursor = first + 1; *cursor < end && page_is_present(mask, *cursor) == present;)
		++*cursor;
	return first;
}

uint64_t sparse_digest(unsigned char *buf, size_t packed_len, const unsigned char mask[SPARSE_MASK])
{
	uint64_t digest;

	if (packed_len == 0)
		return DIGEST_ZEROS;
	memcpy(buf + packed_len, mask, SPARSE_MASK);
	digest = XXH3_64bits(buf, packed_len + SPARSE_MASK);
	return digest <= DIGEST_ZEROS ? digest + 2 : digest;
}
