/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The header of a checkpoint volume (store.h). Two slots of STORE_BLOCK bytes at the start of the
 * volume are written alternately (slot = seq % 2), so a torn write leaves the older one intact.
 * Offset and size of a slot's fields, all little endian:
 *
 *   0   8  magic "FERRYCKV"
 *   8   4  layout version, 1
 *   12  4  1: it holds a checkpoint; 0: it is empty, and bytes 24..79 are zero
 *   16  8  seq
 *   24  32 the checkpoint's id, hex digits
 *   56  8  offset of the manifest in the volume
 *   64  8  its length
 *   72  8  its XXH3-64
 *   80  8  XXH3-64 of bytes 0..79
 *   88  .. zeros to STORE_BLOCK
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/checkpoint/manifest.h"
#include "lib/util/ids.h"

#define VOLUME_HEADERS (2 * STORE_BLOCK) /* size of both slots */
#define VOLUME_DATA (1024 * 1024) /* offset of the chunks; the manifest follows them */

struct volume_header {
	uint64_t seq;
	bool occupied;
	char id[NONCE_SIZE];
	uint64_t manifest_offset, manifest_len, manifest_xxh3;
};

enum volume_state {
	VOLUME_ABSENT, /* both slots are all zero */
	VOLUME_VALID,
	/* ours, but neither slot is valid; may be overwritten */
	VOLUME_DAMAGED,
	VOLUME_FOREIGN, /* unknown data; never overwritten */
	VOLUME_NEWER, /* the layout of a newer release; never overwritten */
};

/*
 * Decode VOLUME_HEADERS bytes. *ret_header is the valid slot with the higher seq, or all zeros.
 * DETAIL, which may be NULL, receives the status of each slot.
 */
enum volume_state volume_header_decode(const void *buf, struct volume_header *ret_header,
				       char *detail, size_t detail_size);

/* Fill SLOT (STORE_BLOCK bytes) and return its offset in the volume. */
size_t volume_header_encode(const struct volume_header *header, void *slot);
