/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fuzz the volume header decoder, with the raw input and with valid magic, version and checksum
 * around it. Accepted input must be in range and survive a round trip.
 */
#include <string.h>
#include <xxhash.h>

#include "lib/checkpoint/volume_header.h"
#include "tests/fuzz/fuzz.h"

#define OFFSET_FIELDS 12 /* after magic and version */
#define OFFSET_CHECKSUM 80

static unsigned char area[VOLUME_HEADERS];

static void round_trip(void)
{
	static unsigned char encoded[VOLUME_HEADERS];
	unsigned char slot[STORE_BLOCK];
	struct volume_header header, decoded;
	char detail[160];
	enum volume_state state = volume_header_decode(area, &header, detail, sizeof detail);
	size_t off;

	must(detail[0] && (state == VOLUME_VALID || (header.seq == 0 && !header.occupied)));
	if (state != VOLUME_VALID)
		return;
	must(header.seq > 0 && header.seq < UINT64_MAX);
	if (header.occupied)
		must(nonce_valid(header.id) && header.manifest_len > 0 &&
		     header.manifest_len <= MANIFEST_TEXT_MAX &&
		     header.manifest_offset >= VOLUME_DATA &&
		     header.manifest_offset + header.manifest_len < INT64_MAX);
	memset(encoded, 0, sizeof encoded);
	off = volume_header_encode(&header, slot);
	must(off == header.seq % 2 * STORE_BLOCK);
	memcpy(encoded + off, slot, sizeof slot);
	must(volume_header_decode(encoded, &decoded, NULL, 0) == VOLUME_VALID);
	must(decoded.seq == header.seq && decoded.occupied == header.occupied &&
	     strcmp(decoded.id, header.id) == 0 &&
	     decoded.manifest_offset == header.manifest_offset &&
	     decoded.manifest_len == header.manifest_len &&
	     decoded.manifest_xxh3 == header.manifest_xxh3);
}

/* Fill slot I, taking its fields from DATA. */
static void build_slot(unsigned int i, const uint8_t *data, size_t size)
{
	unsigned char *slot = area + i * STORE_BLOCK;
	uint64_t sum;

	memset(slot, 0, STORE_BLOCK);
	memcpy(slot, "FERRYCKV\1\0\0\0", OFFSET_FIELDS);
	memcpy(slot + OFFSET_FIELDS, data,
	       size < OFFSET_CHECKSUM - OFFSET_FIELDS ? size : OFFSET_CHECKSUM - OFFSET_FIELDS);
	sum = XXH3_64bits(slot, OFFSET_CHECKSUM);
	for (unsigned int b = 0; b < 8; b++)
		slot[OFFSET_CHECKSUM + b] = (unsigned char)(sum >> (8 * b));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	memset(area, 0, sizeof area);
	memcpy(area, data, size < sizeof area ? size : sizeof area);
	round_trip();
	for (unsigned int i = 0; i < 2; i++) {
		memset(area, 0, sizeof area);
		build_slot(i, data, size);
		round_trip();
	}
	if (size > OFFSET_CHECKSUM - OFFSET_FIELDS) {
		build_slot(0, data + OFFSET_CHECKSUM - OFFSET_FIELDS,
			   size - (OFFSET_CHECKSUM - OFFSET_FIELDS));
		round_trip();
	}
	return 0;
}
