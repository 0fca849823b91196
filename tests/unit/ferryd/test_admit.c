/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Who is served when more come than there are places. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "helpers/ferryd/admit.h"

#define MAX 32
#define PLACES (2 * MAX)

static struct admit_session house[PLACES];
static int64_t now;

/* 10.0.0.HOST, an address of the cluster if OWN. */
static struct admit_session from(unsigned char host, bool own)
{
	return (struct admit_session){ .there = true,
				       .own = own,
				       .from = { [10] = 0xff, 0xff, 10, 0, 0, host },
				       .since_ms = now };
}

/* As ferryd does with the answer. Returns the place, or -1. */
static int comes(struct admit_session who)
{
	int place = 0, said = admit(house, PLACES, MAX, &who);

	if (said == ADMIT_NO)
		return -1;
	if (said != ADMIT_YES) {
		assert_true(said >= 0 && said < PLACES && house[said].there && !house[said].proved);
		house[said].there = false;
	}
	while (house[place].there)
		place++;
	assert_true(place < MAX);
	house[place] = who;
	return place;
}

static int count(bool own, bool proved)
{
	int n = 0;

	for (int i = 0; i < PLACES; i++)
		n += house[i].there && house[i].own == own && house[i].proved == proved;
	return n;
}

static int empty(void **state)
{
	(void)state;
	memset(house, 0, sizeof house);
	now = 1000000;
	return 0;
}

/* One address, as fast as it can: a quarter of the places, and no more new ones than are old enough
 * to go. */
static void test_one_floods(void **state)
{
	int served = 0, place;

	(void)state;
	for (int i = 0; i < 10000; i++, now++)
		served += comes(from(66, false)) >= 0;
	assert_int_equal(count(false, false), MAX / 4);
	assert_in_range(served, MAX / 4, 10000 / ADMIT_YOUNG_MS * MAX / 4 + MAX / 4);
	/* Another one comes in at once, and is not driven out by what follows. */
	place = comes(from(7, false));
	assert_true(place >= 0);
	for (int i = 0; i < 10000; i++, now++)
		comes(from(66, false));
	assert_true(house[place].there && house[place].from[15] == 7);
}

/* From very many addresses: it does not touch the cluster's own. */
static void test_many_flood(void **state)
{
	int place;

	(void)state;
	for (int i = 0; i < 5000; i++, now++)
		comes(from((unsigned char)(i % 251), false));
	place = comes(from(1, true));
	assert_true(place >= 0);
	for (int i = 0; i < 5000; i++, now++)
		comes(from((unsigned char)(i % 251), false));
	assert_true(house[place].there && house[place].own);
	for (int i = 1; i < MAX / 2; i++)
		assert_true(comes(from((unsigned char)(i % 3), true)) >= 0);
	assert_int_equal(count(false, false), MAX / 4);
}

/* Who has proved himself never goes, and all places may be taken by such. */
static void test_full(void **state)
{
	(void)state;
	for (int i = 0; i < MAX; i++) {
		int place = comes(from((unsigned char)(i % 3), true));

		assert_true(place >= 0);
		house[place].proved = true;
	}
	assert_int_equal(comes(from(1, true)), -1);
	assert_int_equal(comes(from(66, false)), -1);
	now += 60000;
	assert_int_equal(comes(from(1, true)), -1);
	assert_int_equal(count(true, true), MAX);
	/* Strangers from elsewhere have to go for the cluster's, not the other way round. */
	for (int i = 0; i < MAX / 4; i++)
		house[i].there = false;
	for (int i = 0; i < MAX; i++)
		comes(from(66, false));
	assert_int_equal(count(false, false), MAX / 4);
	for (int i = 0; i < MAX / 4; i++)
		assert_true(comes(from(1, true)) >= 0);
	assert_int_equal(count(false, false), 0);
	now += 60000;
	assert_int_equal(comes(from(66, false)), -1);
	assert_int_equal(count(true, false), MAX / 4);
}

/* One place alone is still one for everybody. */
static void test_one_place(void **state)
{
	struct admit_session v[2] = { from(66, false) }, who = from(66, false);

	(void)state;
	assert_int_equal(admit(v, 2, 1, &who), ADMIT_NO);
	who.since_ms += ADMIT_YOUNG_MS;
	assert_int_equal(admit(v, 2, 1, &who), 0);
	who = from(1, true);
	assert_int_equal(admit(v, 2, 1, &who), 0);
	v[0].proved = true;
	assert_int_equal(admit(v, 2, 1, &who), ADMIT_NO);
	v[0].there = false;
	assert_int_equal(admit(v, 2, 1, &who), ADMIT_YES);
}

/* A network of IPv6 is one source. */
static void test_ipv6(void **state)
{
	struct admit_session who = { .there = true, .from = { 0x20, 1, 0xd, 0xb8, 0, 0, 0, 1 } },
			     other = who;
	int place;

	(void)state;
	other.from[7] = 2;
	for (int i = 0; i < 1000; i++, now++) {
		who.from[15] = (unsigned char)i;
		who.from[14] = (unsigned char)(i >> 8);
		who.since_ms = now;
		comes(who);
	}
	other.since_ms = now;
	place = comes(other);
	assert_true(place >= 0);
	for (int i = 0; i < 1000; i++, now++) {
		who.from[13] = (unsigned char)i;
		who.since_ms = now;
		comes(who);
	}
	assert_true(house[place].there && house[place].from[7] == 2);
}

/* But not that of the cluster: a node that comes too often is in nobody's way but its own. */
static void test_ipv6_nodes(void **state)
{
	struct admit_session one = { .there = true, .own = true, .from = { 0xfd, [15] = 1 } },
			     other = one;

	(void)state;
	one.since_ms = other.since_ms = now;
	other.from[15] = 2;
	for (int i = 0; i < MAX; i++)
		comes(one);
	assert_int_equal(count(true, false), MAX / 2);
	assert_int_equal(comes(one), -1);
	assert_true(comes(other) >= 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_one_floods, empty),
		cmocka_unit_test_setup(test_many_flood, empty),
		cmocka_unit_test_setup(test_full, empty),
		cmocka_unit_test_setup(test_one_place, empty),
		cmocka_unit_test_setup(test_ipv6, empty),
		cmocka_unit_test_setup(test_ipv6_nodes, empty),
	};

	return cmocka_run_group_tests_name("admit", tests, NULL, NULL);
}
