/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Unaligned little-endian integers, and zero detection. */
#pragma once

#include <endian.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

static inline uint32_t bytes_get32(const unsigned char *p)
{
	uint32_t value;

	memcpy(&value, p, sizeof value);
	return le32toh(value);
}

static inline uint64_t bytes_get64(const unsigned char *p)
{
	uint64_t value;

	memcpy(&value, p, sizeof value);
	return le64toh(value);
}

static inline void bytes_put32(unsigned char *p, uint32_t value)
{
	value = htole32(value);
	memcpy(p, &value, sizeof value);
}

static inline void bytes_put64(unsigned char *p, uint64_t value)
{
	value = htole64(value);
	memcpy(p, &value, sizeof value);
}

/*
 * Most non-zero pages are detected in their first bytes. For the others, comparing the buffer with
 * itself at an offset runs at memory speed.
 */
static inline bool bytes_are_zero(const unsigned char *p, size_t len)
{
	static const unsigned char zeros[16];

	if (len <= sizeof zeros)
		return memcmp(p, zeros, len) == 0;
	return memcmp(p, zeros, sizeof zeros) == 0 &&
	       memcmp(p, p + sizeof zeros, len - sizeof zeros) == 0;
}
