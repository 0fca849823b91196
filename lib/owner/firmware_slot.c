/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The stored format of a guest's firmware state. */
/* Pure: no I/O, no clock. */
#include "lib/owner/firmware_slot.h"

#include <errno.h>
#include <string.h>
#include <xxhash.h>
#include <zstd.h>

#include "lib/util/bytes.h"
#include "lib/util/ids.h"

#define MAGIC "FERRYFW1"
#define BLOCK 4096

enum { AT_HASH = 8, AT_SEQ = 16, AT_PACKED = 24, AT_LENGTHS = 28, AT_UUID = 36, AT_PAYLOAD = 72 };

void firmware_state_clear(struct firmware_state *state)
{
	for (int i = 0; i < FIRMWARE_FILES; i++)
		g_clear_pointer(&state->files[i], g_bytes_unref);
}

bool firmware_state_includes(const struct firmware_state *base,
			     const struct firmware_state *changes)
{
	for (int i = 0; i < FIRMWARE_FILES; i++)
		if (changes->files[i] &&
		    (!base->files[i] || !g_bytes_equal(base->files[i], changes->files[i])))
			return false;
	return true;
}

static uint64_t slot_hash(const unsigned char *slot)
{
	return XXH3_64bits(slot + AT_SEQ, AT_PAYLOAD - AT_SEQ + bytes_get32(slot + AT_PACKED));
}

/* Returns the slot's seq, or 0 if the slot is invalid. */
static uint64_t slot_seq(const unsigned char *slot)
{
	if (memcmp(slot, MAGIC, AT_HASH) != 0 ||
	    bytes_get32(slot + AT_PACKED) > FIRMWARE_SLOT - AT_PAYLOAD ||
	    bytes_get64(slot + AT_HASH) != slot_hash(slot))
		return 0;
	return bytes_get64(slot + AT_SEQ);
}

int firmware_current_slot(const void *slots)
{
	const uint64_t first = slot_seq(slots);
	const uint64_t second = slot_seq((const unsigned char *)slots + FIRMWARE_SLOT);

	if (first == 0 && second == 0)
		return -ENOENT;
	return second > first;
}

static void unpack(const unsigned char *slot, struct firmware_state *state)
{
	size_t lengths[FIRMWARE_FILES], total = 0, offset = 0;
	g_autofree unsigned char *data = NULL;

	for (int i = 0; i < FIRMWARE_FILES; i++) {
		lengths[i] = bytes_get32(slot + AT_LENGTHS + 4 * i);
		if (lengths[i] > FIRMWARE_FILE_MAX)
			return;
		total += lengths[i];
	}
	data = g_malloc(total + 1);
	if (ZSTD_decompress(data, total, slot + AT_PAYLOAD, bytes_get32(slot + AT_PACKED)) != total)
		return;
	for (int i = 0; i < FIRMWARE_FILES; offset += lengths[i++])
		if (lengths[i] > 0)
			state->files[i] = g_bytes_new(data + offset, lengths[i]);
}

struct firmware_state firmware_decode(const void *slots, const char *uuid)
{
	const unsigned char *first = slots, *second = first + FIRMWARE_SLOT;
	const unsigned char *slot = slot_seq(second) > slot_seq(first) ? second : first;
	struct firmware_state state = { .seq = slot_seq(slot) };

	if (state.seq > 0 && strncmp((const char *)slot + AT_UUID, uuid, UUID_SIZE - 1) == 0)
		unpack(slot, &state);
	return state;
}

int firmware_encode(const struct firmware_state *state, const char *uuid, void *slot,
		    struct ferry_error *err)
{
	g_autoptr(GByteArray) data = g_byte_array_new();
	unsigned char *out = memset(slot, 0, FIRMWARE_SLOT);
	size_t packed;

	for (int i = 0; i < FIRMWARE_FILES; i++) {
		size_t len = 0;
		const void *file = state->files[i] ? g_bytes_get_data(state->files[i], &len) : NULL;

		bytes_put32(out + AT_LENGTHS + 4 * i, (uint32_t)len);
		g_byte_array_append(data, file, (unsigned int)len);
	}
	packed = ZSTD_compress(out + AT_PAYLOAD, FIRMWARE_SLOT - AT_PAYLOAD, data->data, data->len,
			       ZSTD_CLEVEL_DEFAULT);
	if (ZSTD_isError(packed))
		return error_fail(err, EFBIG,
				  "the UEFI variables and the TPM state exceed %d KiB even when "
				  "compressed; delete variables in the guest",
				  FIRMWARE_SLOT / 1024);
	memcpy(out, MAGIC, AT_HASH);
	bytes_put64(out + AT_SEQ, state->seq);
	bytes_put32(out + AT_PACKED, (uint32_t)packed);
	memcpy(out + AT_UUID, uuid, strnlen(uuid, UUID_SIZE - 1));
	bytes_put64(out + AT_HASH, slot_hash(out));
	return (int)((AT_PAYLOAD + packed + BLOCK - 1) / BLOCK * BLOCK);
}
