/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The firmware slot's decoder, behind a valid magic and checksum; and a round trip of the input. */
#include <string.h>
#include <xxhash.h>

#include "lib/owner/firmware_slot.h"
#include "lib/util/bytes.h"
#include "tests/fuzz/fuzz.h"

#define UUID "a8282f87-25c0-42d0-8974-2ae778942970"
#define HEADER 72
#define INPUT_MAX 100000

static unsigned char slots[FIRMWARE_SLOTS];

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct firmware_state in = { .seq = 1 }, out;

	if (size < 4 || size > INPUT_MAX)
		return 0;
	in.files[FIRMWARE_TPM] = g_bytes_new(data, size);
	must(firmware_encode(&in, UUID, slots, NULL) > 0);
	out = firmware_decode(slots, UUID);
	must(firmware_state_includes(&out, &in) && !out.files[FIRMWARE_NVRAM]);
	firmware_state_clear(&out);
	firmware_state_clear(&in);

	/* The input is now two lengths, and the payload. */
	bytes_put32(slots + 24, (uint32_t)size - 4);
	bytes_put32(slots + 28, data[0] << 8 | data[1]);
	bytes_put32(slots + 32, data[2] << 8 | data[3]);
	memcpy(slots + HEADER, data + 4, size - 4);
	bytes_put64(slots + 8, XXH3_64bits(slots + 16, HEADER - 16 + size - 4));
	out = firmware_decode(slots, UUID);
	must(out.seq == 1);
	firmware_state_clear(&out);
	return 0;
}
