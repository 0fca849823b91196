/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The owner record. The input is used as raw slots and, to get past the checksum, as the payload of
 * a well-formed slot. Whatever decodes must survive a round trip.
 */
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

#include "lib/owner/record.h"
#include "tests/fuzz/fuzz.h"

static unsigned char area[OWNER_SLOTS];

static void put_le(unsigned char *p, uint64_t value, unsigned int bytes)
{
	for (unsigned int i = 0; i < bytes; i++)
		p[i] = (unsigned char)(value >> (8 * i));
}

static void make_slot(const uint8_t *payload, size_t len, uint64_t seq)
{
	unsigned char *slot = area + (seq % 2) * OWNER_SLOT;
	unsigned char hashed[OWNER_SLOT];

	if (len > OWNER_SLOT - 32)
		len = OWNER_SLOT - 32;
	memset(area, 0, sizeof area);
	memcpy(slot, "FERRYSTP", 8);
	put_le(slot + 8, 1, 4);
	put_le(slot + 12, len, 4);
	put_le(slot + 16, seq, 8);
	memcpy(slot + 32, payload, len);
	memcpy(hashed, slot, 24);
	memcpy(hashed + 24, payload, len);
	put_le(slot + 24, XXH3_64bits(hashed, 24 + len), 8);
}

static void round_trip(void)
{
	static unsigned char encoded[OWNER_SLOTS];
	struct owner_record owner, decoded;
	struct ferry_error err = FERRY_ERROR_INIT;
	size_t offset;
	char reason[256];

	if (owner_decode(area, &owner, reason, sizeof reason) != OWNER_VALID)
		return;
	memset(encoded, 0, sizeof encoded);
	unsigned char slot[OWNER_SLOT];
	must(owner_encode(&owner, slot, &offset, &err) == 0);
	must(offset == (owner.seq % 2) * OWNER_SLOT);
	memcpy(encoded + offset, slot, sizeof slot);
	must(owner_decode(encoded, &decoded, NULL, 0) == OWNER_VALID);
	must(decoded.seq == owner.seq && decoded.epoch == owner.epoch &&
	     strcmp(decoded.nonce, owner.nonce) == 0 && decoded.has_token == owner.has_token &&
	     decoded.saved == owner.saved);
	must(decoded.token.provisional == owner.token.provisional);
	must(owner.has_token || !owner.token.provisional);
	free(owner_to_json(&owner));
}

/* The JSON form, as stored in the CIB. */
static void round_trip_text(const uint8_t *data, size_t size)
{
	struct owner_record owner, decoded;
	char *text;

	if (owner_from_json((const char *)data, size, &owner, NULL) < 0)
		return;
	text = owner_to_json(&owner);
	must(text && owner_from_json(text, strlen(text), &decoded, NULL) == 0);
	must(decoded.seq == owner.seq && decoded.epoch == owner.epoch &&
	     decoded.has_sidecar == owner.has_sidecar &&
	     decoded.token.provisional == owner.token.provisional);
	free(text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	round_trip_text(data, size);
	memset(area, 0, sizeof area);
	memcpy(area, data, size < sizeof area ? size : sizeof area);
	round_trip();
	make_slot(data, size, 6);
	round_trip();
	make_slot(data, size, 7);
	round_trip();
	return 0;
}
