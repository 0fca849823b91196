/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The UEFI guest: an application that keeps one number in a UEFI variable and in a TPM NV index.
 * At boot and after each key on its console it prints
 *
 *   state: keys K variable V tpm T
 *
 * where K counts the keys since the boot. The key "w" first adds 1 to both numbers.
 * Sources: the UEFI specification; TCG EFI Protocol; TPM 2.0 Library, part 3.
 */
#include <stddef.h>
#include <stdint.h>

#define EFIAPI __attribute__((ms_abi))
typedef uint64_t(EFIAPI *efi_fn)();

/* The tables are arrays of 8-byte members. */
enum { CON_IN = 6, CON_OUT = 8, RUNTIME = 11, BOOT = 12 };
enum { READ_KEY = 1, WAIT_FOR_KEY = 2, OUTPUT_STRING = 1, SUBMIT_COMMAND = 3 };
enum { GET_VARIABLE = 9, SET_VARIABLE = 11 };
enum { WAIT_FOR_EVENT = 12, SET_WATCHDOG_TIMER = 32, LOCATE_PROTOCOL = 40 };
#define NON_VOLATILE_AT_RUNTIME 7

#define CALL(table, member, ...) ((efi_fn)((void **)(table))[member])(__VA_ARGS__)

static const uint32_t vendor_guid[] = { 0x46455252, 0x59205445, 0x53542047, 0x55455354 };
static const uint32_t tcg2_guid[] = { 0x607f766c, 0x42be7455, 0xd7e40b93, 0x0f72b26d };

#define BE16(n) (uint8_t)((n) >> 8), (uint8_t)(n)
#define BE32(n) BE16((n) >> 16), BE16(n)
#define NV_INDEX BE32(0x01000f00)
#define HEADER(size, code) BE16(0x8002), BE32(size), BE32(code), BE32(0x40000001) /* as owner */
#define PASSWORD BE32(9), BE32(0x40000009), BE16(0), 0, BE16(0)

/* Returns the one byte that NV_Read has read, or 0 after an error. */
static uint8_t tpm_submit(void *tpm, const uint8_t *command, size_t size)
{
	uint8_t reply[64];

	if (!tpm || CALL(tpm, SUBMIT_COMMAND, tpm, size, command, sizeof reply, reply) != 0)
		return 0;
	return reply[8] || reply[9] ? 0 : reply[16];
}

static uint8_t tpm_read(void *tpm)
{
	static const uint8_t read[] = { HEADER(35, 0x14e), NV_INDEX, PASSWORD, BE16(1), BE16(0) };

	return tpm_submit(tpm, read, sizeof read);
}

static void tpm_write(void *tpm, uint8_t value)
{
	/* SHA-256; the owner may read and write; no policy; one byte */
	static const uint8_t define[] = {
		HEADER(45, 0x12a), PASSWORD,	     BE16(0), BE16(14), NV_INDEX,
		BE16(0xb),	   BE32(0x00020002), BE16(0), BE16(1),
	};
	const uint8_t write[] = { HEADER(36, 0x137), NV_INDEX, PASSWORD, BE16(1), value, BE16(0) };

	tpm_submit(tpm, define, sizeof define);
	tpm_submit(tpm, write, sizeof write);
}

static uint8_t variable_read(void *runtime)
{
	uint8_t value = 0;
	size_t size = sizeof value;

	CALL(runtime, GET_VARIABLE, u"Ferry", vendor_guid, NULL, &size, &value);
	return value;
}

static void print(void *out, const uint16_t *label, unsigned int number)
{
	const uint16_t digits[] = { '0' + number / 10 % 10, '0' + number % 10, 0 };

	CALL(out, OUTPUT_STRING, out, label);
	CALL(out, OUTPUT_STRING, out, digits);
}

EFIAPI uint64_t efi_main(void *image, void **system)
{
	void *runtime = system[RUNTIME], *out = system[CON_OUT], *tpm = NULL;
	void **in = system[CON_IN];

	(void)image;
	CALL(system[BOOT], SET_WATCHDOG_TIMER, 0L, 0L, 0L, NULL);
	CALL(system[BOOT], LOCATE_PROTOCOL, tcg2_guid, NULL, &tpm);
	for (unsigned int keys = 0;; keys++) {
		uint16_t key[2];
		size_t index;
		uint8_t next;

		print(out, u"state: keys ", keys);
		print(out, u" variable ", variable_read(runtime));
		print(out, u" tpm ", tpm_read(tpm));
		CALL(out, OUTPUT_STRING, out, u"\r\n");
		do
			CALL(system[BOOT], WAIT_FOR_EVENT, 1L, &in[WAIT_FOR_KEY], &index);
		while (CALL(in, READ_KEY, in, key) != 0);
		if (key[1] != 'w')
			continue;
		next = variable_read(runtime) + 1;
		CALL(runtime, SET_VARIABLE, u"Ferry", vendor_guid, NON_VOLATILE_AT_RUNTIME, 1L,
		     &next);
		tpm_write(tpm, tpm_read(tpm) + 1);
	}
}
