/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Encoding of a checkpoint volume's header. */
/* Pure: no I/O, no clock. */
#include "lib/checkpoint/volume_header.h"

#include <stdio.h>
#include <string.h>
#include <xxhash.h>

#include "lib/util/bytes.h"

#define MAGIC "FERRYCKV"
#define VERSION 1

enum {
	OFFSET_VERSION = 8,
	OFFSET_OCCUPIED = 12,
	OFFSET_SEQ = 16,
	OFFSET_ID = 24,
	OFFSET_MANIFEST = 56,
	OFFSET_MANIFEST_LEN = 64,
	OFFSET_MANIFEST_XXH3 = 72,
	OFFSET_CHECKSUM = 80,
	OFFSET_PADDING = 88,
};

/* Returns NULL if the slot is valid, otherwise the problem. */
static const char *decode_slot(const unsigned char *slot, unsigned int index,
			       struct volume_header *header)
{
	uint32_t occupied = bytes_get32(slot + OFFSET_OCCUPIED);

	memset(header, 0, sizeof *header);
	if (bytes_are_zero(slot, STORE_BLOCK))
		return "zeros";
	if (memcmp(slot, MAGIC, 8) != 0)
		return "bad magic";
	if (bytes_get32(slot + OFFSET_VERSION) != VERSION)
		return "unsupported version";
	if (XXH3_64bits(slot, OFFSET_CHECKSUM) != bytes_get64(slot + OFFSET_CHECKSUM))
		return "checksum mismatch";
	if (!bytes_are_zero(slot + OFFSET_PADDING, STORE_BLOCK - OFFSET_PADDING))
		return "nonzero padding";
	header->seq = bytes_get64(slot + OFFSET_SEQ);
	if (header->seq % 2 != index || header->seq == 0 || header->seq == UINT64_MAX)
		return "invalid sequence number";
	if (occupied == 0 && !bytes_are_zero(slot + OFFSET_ID, OFFSET_CHECKSUM - OFFSET_ID))
		return "nonzero fields in empty header";
	if (occupied == 0)
		return NULL;
	memcpy(header->id, slot + OFFSET_ID, NONCE_LEN);
	header->manifest_offset = bytes_get64(slot + OFFSET_MANIFEST);
	header->manifest_len = bytes_get64(slot + OFFSET_MANIFEST_LEN);
	header->manifest_xxh3 = bytes_get64(slot + OFFSET_MANIFEST_XXH3);
	if (occupied != 1 || !nonce_valid(header->id))
		return "invalid id";
	if (header->manifest_offset < VOLUME_DATA || header->manifest_offset % STORE_BLOCK != 0 ||
	    header->manifest_offset > INT64_MAX - MANIFEST_TEXT_MAX || header->manifest_len == 0 ||
	    header->manifest_len > MANIFEST_TEXT_MAX)
		return "manifest out of range";
	header->occupied = true;
	return NULL;
}

/* If a newer version wrote one slot, the other is outdated even if it is readable. */
static bool has_newer_layout(const unsigned char *slot)
{
	return memcmp(slot, MAGIC, 8) == 0 && bytes_get32(slot + OFFSET_VERSION) > VERSION;
}

static bool is_own_or_blank(const unsigned char *slot)
{
	return memcmp(slot, MAGIC, 8) == 0 || bytes_are_zero(slot, STORE_BLOCK);
}

enum volume_state volume_header_decode(const void *buf, struct volume_header *ret_header,
				       char *detail, size_t detail_size)
{
	const unsigned char *slot[2] = { buf, (const unsigned char *)buf + STORE_BLOCK };
	struct volume_header header[2];
	const char *problem[2];

	for (unsigned int i = 0; i < 2; i++)
		problem[i] = decode_slot(slot[i], i, &header[i]);
	if (detail && detail_size > 0)
		snprintf(detail, detail_size, "slot 0: %s; slot 1: %s",
			 problem[0] ? problem[0] : "valid", problem[1] ? problem[1] : "valid");
	memset(ret_header, 0, sizeof *ret_header);
	if (has_newer_layout(slot[0]) || has_newer_layout(slot[1]))
		return VOLUME_NEWER;
	if (!problem[0] || !problem[1]) {
		const bool use_second =
			problem[0] || (!problem[1] && header[1].seq > header[0].seq);

		*ret_header = header[use_second];
		return VOLUME_VALID;
	}
	if (bytes_are_zero(buf, VOLUME_HEADERS))
		return VOLUME_ABSENT;
	return is_own_or_blank(slot[0]) && is_own_or_blank(slot[1]) ? VOLUME_DAMAGED
								    : VOLUME_FOREIGN;
}

size_t volume_header_encode(const struct volume_header *header, void *slot)
{
	unsigned char *p = slot;

	memset(p, 0, STORE_BLOCK);
	memcpy(p, MAGIC, 8);
	bytes_put32(p + OFFSET_VERSION, VERSION);
	bytes_put64(p + OFFSET_SEQ, header->seq);
	if (header->occupied) {
		bytes_put32(p + OFFSET_OCCUPIED, 1);
		memcpy(p + OFFSET_ID, header->id, NONCE_LEN);
		bytes_put64(p + OFFSET_MANIFEST, header->manifest_offset);
		bytes_put64(p + OFFSET_MANIFEST_LEN, header->manifest_len);
		bytes_put64(p + OFFSET_MANIFEST_XXH3, header->manifest_xxh3);
	}
	bytes_put64(p + OFFSET_CHECKSUM, XXH3_64bits(p, OFFSET_CHECKSUM));
	return header->seq % 2 * STORE_BLOCK;
}
