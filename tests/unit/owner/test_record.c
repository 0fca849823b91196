/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The stamp: whatever tears or rots, the newest whole slot is read, or nothing is taken for a
 * stamp. */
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

#define A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define M "11111111111111111111111111111111"
#define ZERO "00000000000000000000000000000000"

static const struct owner_record plain = {
	.seq = 4,
	.resource = "r0",
	.domain = "vm1",
	.uuid = "11111111-2222-3333-4444-555555555555",
	.epoch = 5,
	.nonce = A,
	.node = "node1",
};
static const struct owner_record has_token = {
	.seq = 5,
	.resource = "r0",
	.domain = "vm1",
	.uuid = "11111111-2222-3333-4444-555555555555",
	.epoch = 5,
	.nonce = A,
	.node = "node1",
	.has_token = true,
	.token = { .move = M,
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
	.nonce = A,
	.node = "node1",
	.saved = true,
	.checkpoint = { .id = M, .store = "volume:r0/1" },
};

static unsigned char area[OWNER_READ];

static void put(const struct owner_record *s)
{
	unsigned char slot[OWNER_SLOT];
	size_t offset;

	assert_int_equal(owner_encode(s, slot, &offset, NULL), 0);
	assert_int_equal(offset, s->seq % 2 * OWNER_SLOT);
	memcpy(area + offset, slot, sizeof slot);
}

static void assert_same(const struct owner_record *a, const struct owner_record *b)
{
	assert_true(a->seq == b->seq && a->epoch == b->epoch && a->has_token == b->has_token);
	assert_string_equal(a->resource, b->resource);
	assert_string_equal(a->domain, b->domain);
	assert_string_equal(a->uuid, b->uuid);
	assert_string_equal(a->nonce, b->nonce);
	assert_string_equal(a->node, b->node);
	assert_true(a->saved == b->saved && a->beside == b->beside);
	if (a->saved) {
		assert_string_equal(a->checkpoint.id, b->checkpoint.id);
		assert_string_equal(a->checkpoint.store, b->checkpoint.store);
	}
	if (!a->has_token)
		return;
	assert_string_equal(a->token.move, b->token.move);
	assert_string_equal(a->token.from, b->token.from);
	assert_string_equal(a->token.to, b->token.to);
	assert_true(a->token.epoch == b->token.epoch);
	assert_int_equal(a->token.volumes, b->token.volumes);
	for (unsigned int i = 0; i < a->token.volumes; i++)
		assert_true(a->token.volume_bytes[i] == b->token.volume_bytes[i]);
}

static void test_newest_wins(void **state)
{
	struct owner_record s, third = plain;

	(void)state;
	memset(area, 0, sizeof area);
	assert_int_equal(owner_decode(area, &s, NULL, 0), OWNER_ABSENT);
	put(&plain);
	assert_int_equal(owner_decode(area, &s, NULL, 0), OWNER_VALID);
	assert_same(&s, &plain);
	put(&has_token);
	assert_int_equal(owner_decode(area, &s, NULL, 0), OWNER_VALID);
	assert_same(&s, &has_token);
	third.seq = 6;
	third.epoch = 6;
	put(&third);
	assert_int_equal(owner_decode(area, &s, NULL, 0), OWNER_VALID);
	assert_same(&s, &third);
	put(&saved);
	assert_int_equal(owner_decode(area, &s, NULL, 0), OWNER_VALID);
	assert_same(&s, &saved);
}

/* Every byte of the newer slot flipped in turn: the older one is read, never a mixture. Only a
 * version that a later Ferry may have written is refused: what we could read is then out of date.
 */
static void test_torn(void **state)
{
	struct owner_record s;
	char why[160];

	(void)state;
	memset(area, 0, sizeof area);
	put(&plain);
	put(&has_token);
	for (size_t i = OWNER_SLOT; i < OWNER_READ; i++) {
		bool later = i >= OWNER_SLOT + 8 && i < OWNER_SLOT + 12;

		area[i] ^= 0x40;
		assert_int_equal(owner_decode(area, &s, NULL, 0),
				 later ? OWNER_FOREIGN : OWNER_VALID);
		if (!later)
			assert_same(&s, &plain);
		area[i] ^= 0x40;
	}
	/* Torn at each sector: the rest is what was there before. */
	for (size_t whole = 0; whole < OWNER_SLOT; whole += 512) {
		unsigned char keep[OWNER_SLOT];

		memcpy(keep, area + OWNER_SLOT, sizeof keep);
		memset(area + OWNER_SLOT + whole, 0xee, OWNER_SLOT - whole);
		assert_int_equal(owner_decode(area, &s, NULL, 0), OWNER_VALID);
		assert_same(&s, &plain);
		memcpy(area + OWNER_SLOT, keep, sizeof keep);
	}
	area[100] ^= 1;
	area[OWNER_SLOT + 100] ^= 1;
	assert_int_equal(owner_decode(area, &s, why, sizeof why), OWNER_FOREIGN);
	assert_non_null(strstr(why, "checksum"));
}

static void test_not_a_stamp(void **state)
{
	struct owner_record s;
	char why[160];

	(void)state;
	memset(area, 0, sizeof area);
	area[OWNER_READ - 1] = 1; /* one byte of somebody's data */
	assert_int_equal(owner_decode(area, &s, why, sizeof why), OWNER_FOREIGN);
	memset(area, 0xff, sizeof area);
	assert_int_equal(owner_decode(area, &s, why, sizeof why), OWNER_FOREIGN);
	assert_non_null(strstr(why, "no magic"));
	memset(area, 0, sizeof area);
	put(&plain);
	area[8] = 2;
	assert_int_equal(owner_decode(area, &s, why, sizeof why), OWNER_FOREIGN);
	assert_non_null(strstr(why, "version 2"));
	/* The right bytes in the other slot, as a copy with an offset would put them. */
	memset(area, 0, sizeof area);
	put(&plain);
	memmove(area + OWNER_SLOT, area, OWNER_SLOT);
	memset(area, 0, OWNER_SLOT);
	assert_int_equal(owner_decode(area, &s, why, sizeof why), OWNER_FOREIGN);
	assert_non_null(strstr(why, "wrong slot"));
}

static void refuse(const struct owner_record *s, const char *text)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	unsigned char slot[OWNER_SLOT];
	size_t offset;

	assert_true(owner_encode(s, slot, &offset, &e) < 0);
	if (!strstr(e.text, text))
		fail_msg("'%s' does not say '%s'", e.text, text);
}

static void test_what_is_never_written(void **state)
{
	struct owner_record s;

	(void)state;
#define WITH(of, change, text) \
	do { \
		s = of; \
		change; \
		refuse(&s, text); \
	} while (0)
	WITH(plain, s.seq = UINT64_MAX, "at its end");
	WITH(plain, s.epoch = UINT64_MAX - 1, "at its end");
	WITH(plain, strcpy(s.resource, "a/b"), "malformed");
	WITH(plain, strcpy(s.domain, ""), "malformed");
	WITH(plain, strcpy(s.node, "-n"), "malformed");
	WITH(plain, s.uuid[8] = '_', "malformed");
	WITH(plain, s.nonce[31] = 'g', "malformed");
	WITH(plain, strcpy(s.nonce, ZERO), "disagree");
	WITH(plain, s.epoch = 0, "disagree");
	WITH(saved, s.checkpoint.id[0] = 'g', "checkpoint is malformed");
	WITH(saved, strcpy(s.checkpoint.store, "srv"), "checkpoint is malformed");
	WITH(saved, (s.epoch = 0, strcpy(s.nonce, ZERO)), "of no run");
	WITH(has_token, s.token.epoch = 4, "another run");
	WITH(has_token, s.token.move[0] = '\0', "malformed");
	WITH(has_token, s.token.volumes = 0, "no volume");
	WITH(has_token, s.token.volumes = OWNER_MAX_VOLUMES + 1, "too many");
	WITH(has_token, s.token.volume_bytes[1] = 0, "impossible size");
#undef WITH
}

/* The longest names and the most volumes still fit into a slot, and come back. */
static void test_largest(void **state)
{
	struct owner_record s = has_token, back;

	(void)state;
	memset(s.resource, 'r', NAME_SIZE - 1);
	memset(s.domain, 'd', NAME_SIZE - 1);
	memset(s.node, 'n', NAME_SIZE - 1);
	memset(s.token.from, 'f', NAME_SIZE - 1);
	memset(s.token.to, 't', NAME_SIZE - 1);
	s.seq = UINT64_MAX - 1;
	s.epoch = s.token.epoch = UINT64_MAX - 2;
	s.token.volumes = OWNER_MAX_VOLUMES;
	for (unsigned int i = 0; i < OWNER_MAX_VOLUMES; i++)
		s.token.volume_bytes[i] = INT64_MAX;
	s.saved = true;
	strcpy(s.checkpoint.id, M);
	memset(s.checkpoint.store, '/', STORE_NAME_SIZE - 1);
	s.checkpoint.store[STORE_NAME_SIZE - 2] = 's';
	memset(area, 0, sizeof area);
	put(&s);
	assert_int_equal(owner_decode(area, &back, NULL, 0), OWNER_VALID);
	assert_same(&back, &s);
}

static void test_for_people(void **state)
{
	char *json = owner_to_json(&has_token);

	(void)state;
	assert_non_null(json);
	assert_non_null(strstr(json, "\"epoch\":5"));
	assert_non_null(strstr(json, "\"seq\":5"));
	assert_non_null(strstr(json, M));
	assert_null(strchr(json, '\n'));
	free(json);
}

static void test_as_text(void **state)
{
	const struct owner_record *all[] = { &plain, &has_token, &saved };
	struct owner_record s, beside = saved;
	char *text;

	(void)state;
	for (size_t i = 0; i < 3; i++) {
		text = owner_to_json(all[i]);
		assert_int_equal(owner_from_json(text, strlen(text), &s, NULL), 0);
		assert_same(&s, all[i]);
		assert_int_equal(owner_from_json(text, strlen(text) - 1, &s, NULL), -EINVAL);
		free(text);
	}
	beside.beside = true;
	text = owner_to_json(&beside);
	assert_int_equal(owner_from_json(text, strlen(text), &s, NULL), 0);
	assert_same(&s, &beside);
	*strchr(strstr(text, "nonce"), 'a') = 'z';
	assert_int_equal(owner_from_json(text, strlen(text), &s, NULL), -EINVAL);
	free(text);
	assert_int_equal(owner_from_json("{}", 2, &s, NULL), -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_newest_wins), cmocka_unit_test(test_torn),
		cmocka_unit_test(test_not_a_stamp), cmocka_unit_test(test_what_is_never_written),
		cmocka_unit_test(test_largest),	    cmocka_unit_test(test_for_people),
		cmocka_unit_test(test_as_text),
	};

	return cmocka_run_group_tests_name("stamp", tests, NULL, NULL);
}
