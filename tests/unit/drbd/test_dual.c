/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Dual-primary migration: the state table, promotion scores and drbdsetup's output. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "lib/drbd/dual.h"
#include "lib/drbd/find.h"
#include "lib/util/ocf.h"
#include "tests/unit/fixture.h"

#define C DUAL_CLOSED
#define A DUAL_ALLOWED
#define O DUAL_OPEN
#define L DUAL_LINGERING

static void test_transitions(void **state)
{
	/* Transposed, so that a slip in the real table is not repeated. */
	static const struct {
		enum dual_event event;
		struct dual_transition to[DUAL_STATES]; /* from closed, allowed, open, lingers */
	} expected[] = {
		{ DUAL_EV_PRE_PROMOTE,
		  { { A, DUAL_ALLOW }, { A, DUAL_ALLOW }, { O, DUAL_ALLOW }, { O, DUAL_ALLOW } } },
		{ DUAL_EV_TWO_BUSY,
		  { { C, DUAL_NOTHING },
		    { O, DUAL_NOTHING },
		    { O, DUAL_NOTHING },
		    { O, DUAL_NOTHING } } },
		{ DUAL_EV_TWO_IDLE,
		  { { C, DUAL_NOTHING },
		    { L, DUAL_NOTHING },
		    { L, DUAL_NOTHING },
		    { L, DUAL_REPORT } } },
		{ DUAL_EV_ONE_BUSY,
		  { { C, DUAL_NOTHING },
		    { A, DUAL_NOTHING },
		    { C, DUAL_CLEAR },
		    { C, DUAL_CLEAR } } },
		{ DUAL_EV_ONE_IDLE,
		  { { C, DUAL_NOTHING },
		    { C, DUAL_CLEAR },
		    { C, DUAL_CLEAR },
		    { C, DUAL_CLEAR } } },
		{ DUAL_EV_DISCONNECTED,
		  { { C, DUAL_NOTHING },
		    { A, DUAL_NOTHING },
		    { O, DUAL_NOTHING },
		    { L, DUAL_NOTHING } } },
		{ DUAL_EV_PEER_LOST,
		  { { C, DUAL_NOTHING },
		    { C, DUAL_CLEAR },
		    { C, DUAL_CLEAR },
		    { C, DUAL_CLEAR } } },
		{ DUAL_EV_ENDED,
		  { { C, DUAL_NOTHING },
		    { C, DUAL_CLEAR },
		    { C, DUAL_CLEAR },
		    { C, DUAL_CLEAR } } },
	};

	(void)state;
	assert_int_equal(sizeof expected / sizeof expected[0], DUAL_EVENTS);
	for (size_t i = 0; i < sizeof expected / sizeof expected[0]; i++)
		for (enum dual_state s = DUAL_CLOSED; s < DUAL_STATES; s++) {
			struct dual_transition got = dual_next(s, expected[i].event);

			assert_int_equal(got.next, expected[i].to[s].next);
			assert_int_equal(got.action, expected[i].to[s].action);
		}
	assert_int_equal(dual_next(DUAL_STATES, DUAL_EV_TWO_BUSY).action, DUAL_CLEAR);
	assert_int_equal(dual_next(DUAL_ALLOWED, DUAL_EVENTS).next, DUAL_CLOSED);
}

/* Only a pre-promote notification sets the option; it is cleared exactly on closing. */
static void test_invariants(void **state)
{
	(void)state;
	for (enum dual_state s = DUAL_CLOSED; s < DUAL_STATES; s++)
		for (enum dual_event event = 0; event < DUAL_EVENTS; event++) {
			struct dual_transition got = dual_next(s, event);

			assert_int_equal(got.action == DUAL_ALLOW, event == DUAL_EV_PRE_PROMOTE);
			if (s == DUAL_CLOSED)
				assert_true(got.next == DUAL_CLOSED || got.action == DUAL_ALLOW);
			else
				assert_int_equal(got.next == DUAL_CLOSED, got.action == DUAL_CLEAR);
			if (event == DUAL_EV_TWO_BUSY || event == DUAL_EV_TWO_IDLE)
				assert_int_not_equal(got.action, DUAL_CLEAR);
		}
}

/* These events close the window from any state. */
static void test_window_always_closes(void **state)
{
	static const enum dual_event ends[] = { DUAL_EV_ONE_IDLE, DUAL_EV_PEER_LOST,
						DUAL_EV_ENDED };

	(void)state;
	for (enum dual_state s = DUAL_CLOSED; s < DUAL_STATES; s++)
		for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++)
			assert_int_equal(dual_next(s, ends[i]).next, DUAL_CLOSED);
}

static void test_record_round_trip(void **state)
{
	static const char *const bad[] = {
		"",	     "open",	   "open\n",   "open 12",    "open x\n",
		"open -1\n", "closed 3\n", "shut 3\n", "open 3 4\n", "lingeringlylingering 3\n"
	};
	struct dual_window window, parsed;
	struct ferry_error err;
	char text[64];

	(void)state;
	for (enum dual_state s = DUAL_ALLOWED; s < DUAL_STATES; s++) {
		window = (struct dual_window){ s, 1234567890123 };
		assert_int_equal(dual_window_print(&window, text, sizeof text), 0);
		assert_int_equal(dual_window_parse(text, &parsed, NULL), 0);
		assert_int_equal(parsed.state, s);
		assert_int_equal(parsed.since, window.since);
	}
	assert_int_equal(dual_window_print(&window, text, 10), -ENOSPC);
	for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
		error_clear(&err);
		assert_int_equal(dual_window_parse(bad[i], &parsed, &err), -EINVAL);
		assert_non_null(strstr(err.text, "invalid dual-primary record"));
	}
}

static void test_parse_drbdsetup_show(void **state)
{
	char *no = fixture_read("drbd/show-8.4-no.txt", NULL),
	     *yes = fixture_read("drbd/show-8.4-yes.txt", NULL);
	char *standalone = fixture_read("drbd/show-8.4-standalone.txt", NULL);

	(void)state;
	assert_false(dual_allowed_in(no));
	assert_true(dual_allowed_in(yes));
	assert_false(dual_allowed_in(standalone));
	/* 9 has a net section for each connection: one of them is enough. */
	assert_true(dual_allowed_in("net {\n allow-two-primaries no; # default\n}\nnet {\n "
				    "allow-two-primaries\tyes;\n}\n"));
	assert_false(dual_allowed_in(""));
	assert_false(dual_allowed_in("allow-two-primaries"));
	free(no);
	free(yes);
	free(standalone);
}

static void test_find_minor(void **state)
{
	static const char events[] = "exists resource name:r0 role:Primary suspended:no\n"
				     "exists connection name:r0 peer-node-id:0 conn-name:peer "
				     "connection:Connected role:Secondary\n"
				     "exists device name:r0 volume:0 minor:0 disk:UpToDate\n"
				     "exists device name:r10 volume:0 minor:10 disk:UpToDate\n"
				     "exists device name:a-name volume:1 minor:1\n"
				     "exists -\n";
	char name[8] = "x";

	(void)state;
	assert_int_equal(drbd_find_minor(events, 0, name, sizeof name), 0);
	assert_string_equal(name, "r0");
	assert_int_equal(drbd_find_minor(events, 1, name, sizeof name), 0);
	assert_string_equal(name, "a-name");
	assert_int_equal(drbd_find_minor(events, 10, name, sizeof name), 0);
	assert_string_equal(name, "r10");
	assert_int_equal(drbd_find_minor(events, 2, name, sizeof name), -ENOENT);
	assert_int_equal(drbd_find_minor("", 0, name, sizeof name), -ENOENT);
	assert_int_equal(drbd_find_minor("exists device name:r0 volume:0 minor:7", 7, name,
					 sizeof name),
			 0);
	assert_int_equal(drbd_find_minor(events, 1, name, 6), -ENAMETOOLONG);
}

static struct drbd_state two_node_state(enum drbd_role local, enum drbd_role remote, bool connected,
					enum drbd_disk peer_disk)
{
	struct drbd_state s;

	drbd_state_init(&s, "r0");
	s.exists = s.initial_done = true;
	s.role = local;
	s.nvolumes = 1;
	s.volumes[0] = (struct drbd_volume){ .disk = DRBD_UPTODATE };
	s.npeers = 1;
	s.peers[0].connected = connected;
	s.peers[0].role = connected ? remote : DRBD_ROLE_UNKNOWN;
	s.peers[0].nvolumes = 1;
	s.peers[0].volumes[0] =
		(struct drbd_peer_volume){ .disk = connected ? peer_disk : DRBD_DISK_UNKNOWN };
	return s;
}

static void test_second_primary(void **state)
{
	struct drbd_state none =
		two_node_state(DRBD_SECONDARY, DRBD_SECONDARY, true, DRBD_UPTODATE);
	struct drbd_state local = two_node_state(DRBD_PRIMARY, DRBD_SECONDARY, true, DRBD_UPTODATE);
	struct drbd_state remote =
		two_node_state(DRBD_SECONDARY, DRBD_PRIMARY, true, DRBD_UPTODATE);

	(void)state;
	assert_false(dual_second_primary(&none, "node1"));
	assert_false(dual_second_primary(&none, NULL));
	assert_false(dual_second_primary(&none, " "));
	assert_true(dual_second_primary(&none, "node1 node2"));
	assert_true(dual_second_primary(&local, "node2"));
	assert_true(dual_second_primary(&local, ""));
	assert_true(dual_second_primary(&remote, "node1"));
	assert_true(dual_second_primary(&remote, "  node1 "));
}

static void test_primary_score(void **state)
{
	struct drbd_state two = two_node_state(DRBD_PRIMARY, DRBD_PRIMARY, true, DRBD_UPTODATE);
	struct drbd_state one = two_node_state(DRBD_PRIMARY, DRBD_SECONDARY, true, DRBD_UPTODATE);
	struct drbd_state disconnected =
		two_node_state(DRBD_PRIMARY, DRBD_PRIMARY, false, DRBD_UPTODATE);

	(void)state;
	for (int n = 0; n < 8; n++) {
		bool in_use = n & 1, idle = n & 2, peer_stopped = n & 4;

		/* A sole Primary keeps its role whether or not the guest runs. */
		assert_int_equal(dual_score(&one, 10000, in_use, idle, peer_stopped),
				 DUAL_SCORE_PRIMARY);
		assert_int_equal(dual_score(&disconnected, 10000, in_use, idle, peer_stopped),
				 DUAL_SCORE_PRIMARY);
		assert_int_equal(dual_score(&two, 10000, in_use, idle, peer_stopped),
				 in_use ? DUAL_SCORE_PRIMARY
				 : idle ? DUAL_SCORE_NONE
					: DUAL_SCORE_KEEP);
	}
}

static void test_secondary_score(void **state)
{
	struct drbd_state disconnected =
		two_node_state(DRBD_SECONDARY, DRBD_SECONDARY, false, DRBD_UPTODATE);

	(void)state;
	for (int n = 0; n < 8; n++) {
		bool in_use = n & 1, idle = n & 2, peer_stopped = n & 4;

		for (enum drbd_role remote = DRBD_SECONDARY; remote <= DRBD_PRIMARY; remote++)
			for (enum drbd_disk disk = DRBD_DISKLESS; disk <= DRBD_UPTODATE; disk++) {
				struct drbd_state s =
					two_node_state(DRBD_SECONDARY, remote, true, disk);

				assert_int_equal(dual_score(&s, -1, in_use, idle, peer_stopped),
						 DUAL_SCORE_INELIGIBLE);
				assert_int_equal(dual_score(&s, 10000, in_use, idle, peer_stopped),
						 remote == DRBD_PRIMARY || disk == DRBD_UPTODATE
							 ? DUAL_SCORE_NONE
							 : DUAL_SCORE_FALLBACK);
				s.exists = false;
				assert_int_equal(dual_score(&s, 10000, in_use, idle, peer_stopped),
						 DUAL_SCORE_NONE);
			}
		/* A disconnected peer may be Primary, unless Pacemaker reports it stopped. */
		assert_int_equal(dual_score(&disconnected, 10000, in_use, idle, peer_stopped),
				 peer_stopped ? DUAL_SCORE_FALLBACK : DUAL_SCORE_KEEP);
		assert_int_equal(dual_score(&disconnected, -1, in_use, idle, peer_stopped),
				 DUAL_SCORE_INELIGIBLE);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_transitions),
		cmocka_unit_test(test_invariants),
		cmocka_unit_test(test_window_always_closes),
		cmocka_unit_test(test_record_round_trip),
		cmocka_unit_test(test_parse_drbdsetup_show),
		cmocka_unit_test(test_find_minor),
		cmocka_unit_test(test_second_primary),
		cmocka_unit_test(test_primary_score),
		cmocka_unit_test(test_secondary_score),
	};

	return cmocka_run_group_tests_name("dual", tests, NULL, NULL);
}
