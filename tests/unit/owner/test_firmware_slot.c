/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The stored format of UEFI variables and TPM state. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/owner/firmware_slot.h"
#include "lib/owner/record.h"

#define UUID "a8282f87-25c0-42d0-8974-2ae778942970"

static unsigned char slots[FIRMWARE_SLOTS];

static int store(uint64_t seq, GBytes *nvram, const char *tpm)
{
	struct firmware_state state = { seq, { nvram, g_bytes_new(tpm, strlen(tpm) + 1) } };
	int r = firmware_encode(&state, UUID, slots + seq % 2 * FIRMWARE_SLOT, NULL);

	firmware_state_clear(&state);
	return r;
}

static void assert_tpm(const char *uuid, uint64_t seq, const char *expected)
{
	struct firmware_state state = firmware_decode(slots, uuid);

	assert_int_equal(state.seq, seq);
	if (expected)
		assert_string_equal(g_bytes_get_data(state.files[FIRMWARE_TPM], NULL), expected);
	else
		assert_null(state.files[FIRMWARE_TPM]);
	firmware_state_clear(&state);
}

static void test_torn_write(void **state)
{
	(void)state;
	assert_true(FIRMWARE_OFFSET + FIRMWARE_SLOTS <= OWNER_AREA);
	assert_tpm(UUID, 0, NULL);
	assert_int_equal(store(1, NULL, "first"), 4096);
	assert_int_equal(store(2, NULL, "second"), 4096);
	assert_tpm(UUID, 2, "second");
	slots[80] ^= 1;
	assert_tpm(UUID, 1, "first");
}

static void test_other_domain(void **state)
{
	(void)state;
	store(4, NULL, "secret");
	assert_tpm("b8282f87-25c0-42d0-8974-2ae778942970", 4, NULL);
}

static GBytes *random_bytes(size_t len, size_t random)
{
	unsigned char *data = memset(g_malloc(len), 0xff, len);

	for (size_t i = 0; i < random; i++)
		data[i] = (unsigned char)g_random_int();
	return g_bytes_new_take(data, len);
}

static void test_size(void **state)
{
	(void)state;
	/* As large as on ARM, and with a full variable store. */
	assert_true(store(6, random_bytes(64 << 20, 256 << 10), "large") > 0);
	assert_tpm(UUID, 6, "large");
	assert_int_equal(store(7, random_bytes(528 << 10, 528 << 10), "too large"), -EFBIG);
	assert_tpm(UUID, 6, "large");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_torn_write),
		cmocka_unit_test(test_other_domain),
		cmocka_unit_test(test_size),
	};

	return cmocka_run_group_tests_name("firmware_slot", tests, NULL, NULL);
}
