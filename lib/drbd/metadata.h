/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * DRBD 9's metadata, in the text form of "drbdmeta dump-md" and "restore-md". Source: drbdmeta(8),
 * and "DRBD metadata" in the User's Guide.
 *
 * restore-md silently drops all but the first 32 MiB of the bitmaps (drbd-utils 9.22). So the
 * edited dumps have empty ones, for which it writes only the superblock.
 */
#pragma once

#include <stdbool.h>
#include <stdint.h>

/* Slots in new metadata: for three replicas, and a fourth while one is being replaced. */
#define DRBD_PEER_SLOTS 3

struct drbd_metadata {
	unsigned int max_peers;
	int node_id; /* -1 until the first attach */
	bool is_clean; /* with one slot: neither its bitmap nor the activity log marks a block */
	uint64_t current_uuid;
	uint64_t data_bytes; /* 0 if unknown */
	uint64_t bytes_per_bit;
	uint64_t fixed_bytes; /* of the superblock and the activity log */
};

/* Parse the output of dump-md. Returns 0 or -EINVAL. */
int drbd_metadata_parse(const char *dump, struct drbd_metadata *ret_metadata);

/* Whether UUID is the current or an earlier generation in DUMP, after drbd_metadata_strip(). */
bool drbd_metadata_has_generation(const char *dump, uint64_t uuid);

/* Returns the size of METADATA with DRBD_PEER_SLOTS bitmaps that cover COVERED_BYTES each. */
uint64_t drbd_metadata_bytes(const struct drbd_metadata *metadata, uint64_t covered_bytes);

/*
 * Returns DUMP with DRBD_PEER_SLOTS empty bitmaps, or NULL if it is invalid. The caller frees it.
 */
char *drbd_metadata_add_slots(const char *dump);

/* Cut DUMP, of either version, off before its bitmap. */
void drbd_metadata_strip(char *dump);

/*
 * Repair DUMP after drbdmeta has converted it from DRBD 8.4. The conversion forgets since which
 * generation the bitmap counts, and gives the peer's flags to node 0. In drbd-utils 9.28 to 9.32 it
 * forgets the size too.
 *
 * OLD is the dump from before the conversion, and PEER_ID gets the bitmap and the flags. Returns
 * the new text, which the caller frees, or NULL if the dumps are invalid or of different
 * generations.
 */
char *drbd_metadata_complete(const char *dump, const char *old, int node_id, int peer_id);
