/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Admission control when connections exceed the session limit. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "helpers/ferryd/admit.h"

#define MAX_SESSIONS 32
#define SLOTS (2 * MAX_SESSIONS)

static struct admit_session sessions[SLOTS];
static int64_t now;

/* A peer at 10.0.0.HOST. */
static struct admit_session peer_at(unsigned char host, bool cluster)
{
	return (struct admit_session){ .active = true,
				       .cluster = cluster,
				       .address = { [10] = 0xff, 0xff, 10, 0, 0, host },
				       .start_ms = now };
}

/* Apply the verdict as ferryd does. Returns the slot, or -1. */
static int connect_peer(struct admit_session peer)
{
	int slot = 0, verdict = admit(sessions, SLOTS, MAX_SESSIONS, &peer);

	if (verdict == ADMIT_NO)
		return -1;
	if (verdict != ADMIT_YES) {
		assert_true(verdict >= 0 && verdict < SLOTS && sessions[verdict].active &&
			    !sessions[verdict].authenticated);
		sessions[verdict].active = false;
	}
	while (sessions[slot].active)
		slot++;
	assert_true(slot < MAX_SESSIONS);
	sessions[slot] = peer;
	return slot;
}

static int count(bool cluster, bool authenticated)
{
	int n = 0;

	for (int i = 0; i < SLOTS; i++)
		n += sessions[i].active && sessions[i].cluster == cluster &&
		     sessions[i].authenticated == authenticated;
	return n;
}

static int reset(void **state)
{
	(void)state;
	memset(sessions, 0, sizeof sessions);
	now = 1000000;
	return 0;
}

/* A flood gets a quarter of the slots, and replaces them only after the grace period. */
static void test_single_source_flood(void **state)
{
	int served = 0, slot;

	(void)state;
	for (int i = 0; i < 10000; i++, now++)
		served += connect_peer(peer_at(66, false)) >= 0;
	assert_int_equal(count(false, false), MAX_SESSIONS / 4);
	assert_in_range(served, MAX_SESSIONS / 4,
			10000 / ADMIT_GRACE_MS * MAX_SESSIONS / 4 + MAX_SESSIONS / 4);
	/* Another source is admitted immediately, and is not evicted by the flood. */
	slot = connect_peer(peer_at(7, false));
	assert_true(slot >= 0);
	for (int i = 0; i < 10000; i++, now++)
		connect_peer(peer_at(66, false));
	assert_true(sessions[slot].active && sessions[slot].address[15] == 7);
}

/* A flood from many addresses does not affect cluster nodes. */
static void test_distributed_flood(void **state)
{
	int slot;

	(void)state;
	for (int i = 0; i < 5000; i++, now++)
		connect_peer(peer_at((unsigned char)(i % 251), false));
	slot = connect_peer(peer_at(1, true));
	assert_true(slot >= 0);
	for (int i = 0; i < 5000; i++, now++)
		connect_peer(peer_at((unsigned char)(i % 251), false));
	assert_true(sessions[slot].active && sessions[slot].cluster);
	for (int i = 1; i < MAX_SESSIONS / 2; i++)
		assert_true(connect_peer(peer_at((unsigned char)(i % 3), true)) >= 0);
	assert_int_equal(count(false, false), MAX_SESSIONS / 4);
}

/* Authenticated sessions are never evicted, and may occupy all slots. */
static void test_full(void **state)
{
	(void)state;
	for (int i = 0; i < MAX_SESSIONS; i++) {
		int slot = connect_peer(peer_at((unsigned char)(i % 3), true));

		assert_true(slot >= 0);
		sessions[slot].authenticated = true;
	}
	assert_int_equal(connect_peer(peer_at(1, true)), -1);
	assert_int_equal(connect_peer(peer_at(66, false)), -1);
	now += 60000;
	assert_int_equal(connect_peer(peer_at(1, true)), -1);
	assert_int_equal(count(true, true), MAX_SESSIONS);
	/* Cluster nodes evict unauthenticated outsiders, but not vice versa. */
	for (int i = 0; i < MAX_SESSIONS / 4; i++)
		sessions[i].active = false;
	for (int i = 0; i < MAX_SESSIONS; i++)
		connect_peer(peer_at(66, false));
	assert_int_equal(count(false, false), MAX_SESSIONS / 4);
	for (int i = 0; i < MAX_SESSIONS / 4; i++)
		assert_true(connect_peer(peer_at(1, true)) >= 0);
	assert_int_equal(count(false, false), 0);
	now += 60000;
	assert_int_equal(connect_peer(peer_at(66, false)), -1);
	assert_int_equal(count(true, false), MAX_SESSIONS / 4);
}

/* With a limit of one, the quotas must not round down to zero. */
static void test_single_slot(void **state)
{
	struct admit_session slots[2] = { peer_at(66, false) }, peer = peer_at(66, false);

	(void)state;
	assert_int_equal(admit(slots, 2, 1, &peer), ADMIT_NO);
	peer.start_ms += ADMIT_GRACE_MS;
	assert_int_equal(admit(slots, 2, 1, &peer), 0);
	peer = peer_at(1, true);
	assert_int_equal(admit(slots, 2, 1, &peer), 0);
	slots[0].authenticated = true;
	assert_int_equal(admit(slots, 2, 1, &peer), ADMIT_NO);
	slots[0].active = false;
	assert_int_equal(admit(slots, 2, 1, &peer), ADMIT_YES);
}

/* An IPv6 /64 counts as one source. */
static void test_ipv6(void **state)
{
	struct admit_session peer = { .active = true,
				      .address = { 0x20, 1, 0xd, 0xb8, 0, 0, 0, 1 } },
			     other = peer;
	int slot;

	(void)state;
	other.address[7] = 2;
	for (int i = 0; i < 1000; i++, now++) {
		peer.address[15] = (unsigned char)i;
		peer.address[14] = (unsigned char)(i >> 8);
		peer.start_ms = now;
		connect_peer(peer);
	}
	other.start_ms = now;
	slot = connect_peer(other);
	assert_true(slot >= 0);
	for (int i = 0; i < 1000; i++, now++) {
		peer.address[13] = (unsigned char)i;
		peer.start_ms = now;
		connect_peer(peer);
	}
	assert_true(sessions[slot].active && sessions[slot].address[7] == 2);
}

/* Cluster nodes in one /64 are separate sources, so one cannot lock out another. */
static void test_ipv6_nodes(void **state)
{
	struct admit_session one = { .active = true,
				     .cluster = true,
				     .address = { 0xfd, [15] = 1 } },
			     other = one;

	(void)state;
	one.start_ms = other.start_ms = now;
	other.address[15] = 2;
	for (int i = 0; i < MAX_SESSIONS; i++)
		connect_peer(one);
	assert_int_equal(count(true, false), MAX_SESSIONS / 2);
	assert_int_equal(connect_peer(one), -1);
	assert_true(connect_peer(other) >= 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_single_source_flood, reset),
		cmocka_unit_test_setup(test_distributed_flood, reset),
		cmocka_unit_test_setup(test_full, reset),
		cmocka_unit_test_setup(test_single_slot, reset),
		cmocka_unit_test_setup(test_ipv6, reset),
		cmocka_unit_test_setup(test_ipv6_nodes, reset),
	};

	return cmocka_run_group_tests_name("admit", tests, NULL, NULL);
}
