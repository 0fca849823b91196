/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The owner record: after any corruption, either the newest intact slot is read or none. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/owner/record.h"

#define NONCE "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define ID "11111111111111111111111111111111"
#define ZERO "00000000000000000000000000000000"

static const struct owner_record plain = {
	.seq = 4,
	.resource = "r0",
	.domain = "vm1",
	.uuid = "11111111-2222-3333-4444-555555555555",
	.epoch = 5,
	.nonce = NONCE,
	.node = "node1",
};
static const struct owner_record with_token = {
	.seq = 5,
	.resource = "r0",
	.domain = "vm1",
	.uuid = "11111111-2222-3333-4444-555555555555",
	.epoch = 5,
	.nonce = NONCE,
	.node = "node1",
	.has_token = true,
	.token = { .migration = ID,
		   .epoch = 5,
		   .from = "node1",
		   .to = "node2",
		   .volumes = 2,
		   .volume_bytes = { 66019328, INT64_MAX } },
};
static const struct owner_record saved = {
	.seq = 6,
	.resource = "r0",
	.domain = "vm1",
	.uuid = "11111111-2222-3333-4444-555555555555",
	.epoch = 5,
	.nonce = NONCE,
	.node = "node1",
	.saved = true,
	.checkpoint = { .id = ID, .store = "volume:r0/1" },
};

static unsigned char area[OWNER_SLOTS];

static void write_slot(const struct owner_record *owner)
{
	unsigned char slot[OWNER_SLOT];
	size_t offset;

	assert_int_equal(owner_encode(owner, slot, &offset, NULL), 0);
	assert_int_equal(offset, owner->seq % 2 * OWNER_SLOT);
	memcpy(area + offset, slot, sizeof slot);
}

static void assert_records_equal(const struct owner_record *a, const struct owner_record *b)
{
	assert_true(a->seq == b->seq && a->epoch == b->epoch && a->has_token == b->has_token);
	assert_string_equal(a->resource, b->resource);
	assert_string_equal(a->domain, b->domain);
	assert_string_equal(a->uuid, b->uuid);
	assert_string_equal(a->nonce, b->nonce);
	assert_string_equal(a->node, b->node);
	assert_true(a->saved == b->saved && a->has_sidecar == b->has_sidecar);
	if (a->saved) {
		assert_string_equal(a->checkpoint.id, b->checkpoint.id);
		assert_string_equal(a->checkpoint.store, b->checkpoint.store);
	}
	if (!a->has_token)
		return;
	assert_string_equal(a->token.migration, b->token.migration);
	assert_string_equal(a->token.from, b->token.from);
	assert_string_equal(a->token.to, b->token.to);
	assert_int_equal(a->token.provisional, b->token.provisional);
	assert_true(a->token.epoch == b->token.epoch);
	assert_int_equal(a->token.volumes, b->token.volumes);
	for (unsigned int i = 0; i < a->token.volumes; i++)
		assert_true(a->token.volume_bytes[i] == b->token.volume_bytes[i]);
}

static void test_newest_wins(void **state)
{
	struct owner_record owner, third = plain;

	(void)state;
	memset(area, 0, sizeof area);
	assert_int_equal(owner_decode(area, &owner, NULL, 0), OWNER_ABSENT);
	write_slot(&plain);
	assert_int_equal(owner_decode(area, &owner, NULL, 0), OWNER_VALID);
	assert_records_equal(&owner, &plain);
	write_slot(&with_token);
	assert_int_equal(owner_decode(area, &owner, NULL, 0), OWNER_VALID);
	assert_records_equal(&owner, &with_token);
	third.seq = 6;
	third.epoch = 6;
	write_slot(&third);
	assert_int_equal(owner_decode(area, &owner, NULL, 0), OWNER_VALID);
	assert_records_equal(&owner, &third);
	write_slot(&saved);
	assert_int_equal(owner_decode(area, &owner, NULL, 0), OWNER_VALID);
	assert_records_equal(&owner, &saved);
}

/*
 * Corrupt each byte of the newer slot: the older one is read, never a mixture. The exception is a
 * higher layout version, which means that the readable slot is out of date.
 */
static void test_torn(void **state)
{
	struct owner_record owner;
	char reason[160];

	(void)state;
	memset(area, 0, sizeof area);
	write_slot(&plain);
	write_slot(&with_token);
	for (size_t i = OWNER_SLOT; i < OWNER_SLOTS; i++) {
		bool in_version = i >= OWNER_SLOT + 8 && i < OWNER_SLOT + 12;

		area[i] ^= 0x40;
		assert_int_equal(owner_decode(area, &owner, NULL, 0),
				 in_version ? OWNER_NEWER : OWNER_VALID);
		if (!in_version)
			assert_records_equal(&owner, &plain);
		area[i] ^= 0x40;
	}
	/* A write that is torn at each sector boundary. */
	for (size_t written = 0; written < OWNER_SLOT; written += 512) {
		unsigned char backup[OWNER_SLOT];

		memcpy(backup, area + OWNER_SLOT, sizeof backup);
		memset(area + OWNER_SLOT + written, 0xee, OWNER_SLOT - written);
		assert_int_equal(owner_decode(area, &owner, NULL, 0), OWNER_VALID);
		assert_records_equal(&owner, &plain);
		memcpy(area + OWNER_SLOT, backup, sizeof backup);
	}
	area[100] ^= 1;
	area[OWNER_SLOT + 100] ^= 1;
	assert_int_equal(owner_decode(area, &owner, reason, sizeof reason), OWNER_FOREIGN);
	assert_non_null(strstr(reason, "checksum"));
}

static void test_foreign_data(void **state)
{
	struct owner_record owner;
	char reason[160];

	(void)state;
	memset(area, 0, sizeof area);
	area[OWNER_SLOTS - 1] = 1; /* a single byte of foreign data */
	assert_int_equal(owner_decode(area, &owner, reason, sizeof reason), OWNER_FOREIGN);
	memset(area, 0xff, sizeof area);
	assert_int_equal(owner_decode(area, &owner, reason, sizeof reason), OWNER_FOREIGN);
	assert_non_null(strstr(reason, "no magic"));
	memset(area, 0, sizeof area);
	write_slot(&plain);
	area[8] = 2;
	assert_int_equal(owner_decode(area, &owner, reason, sizeof reason), OWNER_NEWER);
	assert_non_null(strstr(reason, "version 2"));
	/* A valid slot at the wrong offset, as after a shifted copy of the disk. */
	memset(area, 0, sizeof area);
	write_slot(&plain);
	memmove(area + OWNER_SLOT, area, OWNER_SLOT);
	memset(area, 0, OWNER_SLOT);
	assert_int_equal(owner_decode(area, &owner, reason, sizeof reason), OWNER_FOREIGN);
	assert_non_null(strstr(reason, "wrong slot"));
}

static void assert_rejected(const struct owner_record *owner, const char *text)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	unsigned char slot[OWNER_SLOT];
	size_t offset;

	assert_true(owner_encode(owner, slot, &offset, &err) < 0);
	if (!strstr(err.text, text))
		fail_msg("'%s' does not contain '%s'", err.text, text);
}

static void test_invalid_is_not_encoded(void **state)
{
	struct owner_record owner;

	(void)state;
#define REJECTS(base, change, text) \
	do { \
		owner = base; \
		change; \
		assert_rejected(&owner, text); \
	} while (0)
	REJECTS(plain, owner.seq = UINT64_MAX, "would overflow");
	REJECTS(plain, owner.epoch = UINT64_MAX - 1, "would overflow");
	REJECTS(plain, strcpy(owner.resource, "a/b"), "malformed");
	REJECTS(plain, strcpy(owner.domain, ""), "malformed");
	REJECTS(plain, strcpy(owner.node, "-n"), "malformed");
	REJECTS(plain, owner.uuid[8] = '_', "malformed");
	REJECTS(plain, owner.nonce[31] = 'g', "malformed");
	REJECTS(plain, strcpy(owner.nonce, ZERO), "disagree");
	REJECTS(plain, owner.epoch = 0, "disagree");
	REJECTS(saved, owner.checkpoint.id[0] = 'g', "checkpoint is malformed");
	REJECTS(saved, strcpy(owner.checkpoint.store, "srv"), "checkpoint is malformed");
	REJECTS(saved, (owner.epoch = 0, strcpy(owner.nonce, ZERO)), "in epoch 0");
	REJECTS(with_token, owner.token.epoch = 4, "another epoch");
	REJECTS(with_token, owner.token.migration[0] = '\0', "malformed");
	REJECTS(with_token, owner.token.volumes = 0, "no volume");
	REJECTS(with_token, owner.token.volumes = OWNER_MAX_VOLUMES + 1, "too many");
	REJECTS(with_token, owner.token.volume_bytes[1] = 0, "invalid volume size");
#undef REJECTS
}

/* The largest possible record fits into a slot. */
static void test_largest(void **state)
{
	struct owner_record owner = with_token, decoded;

	(void)state;
	memset(owner.resource, 'r', NAME_SIZE - 1);
	memset(owner.domain, 'd', NAME_SIZE - 1);
	memset(owner.node, 'n', NAME_SIZE - 1);
	memset(owner.token.from, 'f', NAME_SIZE - 1);
	memset(owner.token.to, 't', NAME_SIZE - 1);
	owner.seq = UINT64_MAX - 1;
	owner.epoch = owner.token.epoch = UINT64_MAX - 2;
	owner.token.volumes = OWNER_MAX_VOLUMES;
	for (unsigned int i = 0; i < OWNER_MAX_VOLUMES; i++)
		owner.token.volume_bytes[i] = INT64_MAX;
	owner.saved = true;
	strcpy(owner.checkpoint.id, ID);
	memset(owner.checkpoint.store, '/', STORE_NAME_SIZE - 1);
	owner.checkpoint.store[STORE_NAME_SIZE - 2] = 's';
	memset(area, 0, sizeof area);
	write_slot(&owner);
	assert_int_equal(owner_decode(area, &decoded, NULL, 0), OWNER_VALID);
	assert_records_equal(&decoded, &owner);
}

static void test_to_json(void **state)
{
	char *json = owner_to_json(&with_token);

	(void)state;
	assert_non_null(json);
	assert_non_null(strstr(json, "\"epoch\":5"));
	assert_non_null(strstr(json, "\"seq\":5"));
	assert_non_null(strstr(json, ID));
	assert_null(strchr(json, '\n'));
	free(json);
}

static void test_json_round_trip(void **state)
{
	const struct owner_record *all[] = { &plain, &with_token, &saved };
	struct owner_record owner, with_sidecar = saved;
	char *text;

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		text = owner_to_json(all[i]);
		assert_int_equal(owner_from_json(text, strlen(text), &owner, NULL), 0);
		assert_records_equal(&owner, all[i]);
		assert_int_equal(owner_from_json(text, strlen(text) - 1, &owner, NULL), -EINVAL);
		free(text);
	}
	with_sidecar.has_sidecar = true;
	text = owner_to_json(&with_sidecar);
	assert_int_equal(owner_from_json(text, strlen(text), &owner, NULL), 0);
	assert_records_equal(&owner, &with_sidecar);
	*strchr(strstr(text, "nonce"), 'a') = 'z';
	assert_int_equal(owner_from_json(text, strlen(text), &owner, NULL), -EINVAL);
	free(text);
	assert_int_equal(owner_from_json("{}", 2, &owner, NULL), -EINVAL);
}

/* Earlier releases must not take a provisional token for a final one. */
static void test_provisional_token(void **state)
{
	struct owner_record owner = with_token, decoded;

	for (int provisional = 1; provisional >= 0; provisional--) {
		char *text;

		owner.token.provisional = provisional;
		memset(area, 0, sizeof area);
		write_slot(&owner);
		assert_int_equal(owner_decode(area, &decoded, NULL, 0), OWNER_VALID);
		assert_records_equal(&decoded, &owner);
		assert_int_equal(owner_has_final_token(&decoded), !provisional);

		text = owner_to_json(&owner);
		assert_int_equal(strstr(text, "\"switchover\":") != NULL, provisional);
		assert_int_equal(strstr(text, "\"certificate\":") != NULL, !provisional);
		assert_int_equal(owner_from_json(text, strlen(text), &decoded, NULL), 0);
		assert_records_equal(&decoded, &owner);
		/* An invalid token does not pass for an absent one. */
		*strstr(text, ID) = 'z';
		assert_int_equal(owner_from_json(text, strlen(text), &decoded, NULL), -EINVAL);
		free(text);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_newest_wins),
		cmocka_unit_test(test_torn),
		cmocka_unit_test(test_foreign_data),
		cmocka_unit_test(test_invalid_is_not_encoded),
		cmocka_unit_test(test_largest),
		cmocka_unit_test(test_to_json),
		cmocka_unit_test(test_json_round_trip),
		cmocka_unit_test(test_provisional_token),
	};

	return cmocka_run_group_tests_name("owner_record", tests, NULL, NULL);
}
