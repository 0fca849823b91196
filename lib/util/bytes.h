/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Little-endian numbers of an on-disk format, at any alignment; and a test for all zeros. */
#pragma once

#include <endian.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

static inline uint32_t bytes_get32(const unsigned char *p)
{
	uint32_t v;

	memcpy(&v, p, sizeof v);
	return le32toh(v);
}

static inline uint64_t bytes_get64(const unsigned char *p)
{
	uint64_t v;

	memcpy(&v, p, sizeof v);
	return le64toh(v);
}

static inline void bytes_put32(unsigned char *p, uint32_t v)
{
	v = htole32(v);
	memcpy(p, &v, sizeof v);
}

static inline void bytes_put64(unsigned char *p, uint64_t v)
{
	v = htole64(v);
	memcpy(p, &v, sizeof v);
}

/* Most non-zero pages differ in their first bytes; for the rest, comparing the buffer with itself,
 * shifted, runs at memory speed. */
static inline bool bytes_are_zero(const unsigned char *p, size_t len)
{
	static const unsigned char none[16];

	if (len <= sizeof none)
		return memcmp(p, none, len) == 0;
	return memcmp(p, none, sizeof none) == 0 &&
	       memcmp(p, p + sizeof none, len - sizeof none) == 0;
}
