/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The supervisor's rules: their invariants over every view, and the ordinary procedures. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/colo/replication.h"
#include "lib/colo/rules.h"
#include "tests/unit/wrap.h"

static unsigned int pick(unsigned long *n, unsigned int choices)
{
	const unsigned int choice = (unsigned int)(*n % choices);

	*n /= choices;
	return choice;
}

/* The Nth of all views; false after the last. */
static bool make_view(unsigned long n, struct colo_view *v)
{
	*v = (struct colo_view){ .self.session = "1", .peer.session = "1", .may_retry = true };
	v->self.phase = pick(&n, COLO_PHASES);
	v->self.disk = pick(&n, COLO_DISKS);
	v->self.goal = pick(&n, COLO_GOALS);
	v->peer.phase = pick(&n, COLO_PHASES);
	v->peer.disk = pick(&n, COLO_DISKS);
	v->peer.session[0] += (char)pick(&n, 2);
	v->peer.handed_over = pick(&n, 2);
	v->peer_present = pick(&n, 2);
	v->peer_stopped = pick(&n, 2);
	v->unconfirmed = pick(&n, 2);
	v->broken = pick(&n, 2);
	return n == 0;
}

static void check_invariants(const struct colo_view *v)
{
	const enum colo_step step = colo_decide(v).step;
	const bool same_session = v->peer.session[0] == '1';

	if (step == COLO_DETACH && v->self.phase >= COLO_PRIMARY &&
	    v->self.disk != COLO_DISK_NEWEST)
		assert_true(v->peer_stopped ||
			    (v->peer.phase == COLO_IDLE && v->peer.disk < COLO_DISK_ORIGINAL));
	if (step == COLO_TAKE_OVER && v->self.phase != COLO_TAKING_OVER) {
		assert_int_equal(v->self.phase, COLO_SECONDARY);
		assert_int_not_equal(v->peer.disk, COLO_DISK_NEWEST);
		assert_true((v->peer.handed_over && same_session) ||
			    (v->self.goal == COLO_GOAL_RUN && !v->unconfirmed));
	}
	if (step == COLO_BOOT) {
		assert_int_equal(v->self.disk, COLO_DISK_NEWEST);
		assert_int_equal(v->self.goal, COLO_GOAL_RUN);
		assert_false(v->peer_present && v->peer.phase >= COLO_SECONDARY);
	}
	if (step == COLO_RECEIVE)
		assert_int_not_equal(v->self.disk, COLO_DISK_NEWEST);
	if (step == COLO_CONFIRM)
		assert_true(v->peer.phase == COLO_PRIMARY && same_session);
	if (step == COLO_MARK_NEWEST)
		assert_true(v->self.disk == COLO_DISK_ORIGINAL && v->peer.phase == COLO_IDLE &&
			    v->peer.disk != COLO_DISK_UNKNOWN && v->peer.disk < COLO_DISK_ORIGINAL);
	if (colo_score(v) > 0 && !colo_has_guest(v->self.phase))
		assert_true(v->self.disk == COLO_DISK_NEWEST ||
			    (v->self.phase == COLO_SECONDARY && !v->unconfirmed));
	/* A guest that runs alone is only ever destroyed by its stop. */
	if (step == COLO_DESTROY && colo_has_guest(v->self.phase) && v->self.phase < COLO_PRIMARY)
		assert_int_equal(v->self.goal, COLO_GOAL_EXIT);
}

static void invariants(void **state)
{
	struct colo_view view;

	(void)state;
	for (unsigned long n = 0; make_view(n, &view); n++)
		check_invariants(&view);
}

#define MEMBER(phase, disk, goal) \
	{ COLO_##phase, COLO_DISK_##disk, COLO_GOAL_##goal, "1", false, false, false }
#define EXPECT(expected, ...) \
	assert_int_equal(colo_decide(&(struct colo_view){ __VA_ARGS__ }).step, COLO_##expected)
#define PRESENT .peer_present = true

static void the_secondary_fails(void **state)
{
	const struct colo_member primary = MEMBER(PRIMARY, ORIGINAL, RUN);
	const struct colo_member isolated = MEMBER(ISOLATED, ORIGINAL, RUN);
	const struct colo_member secondary = MEMBER(SECONDARY, REPLICA, STANDBY);

	(void)state;
	EXPECT(WAIT, .self = primary, .peer = secondary);
	EXPECT(ISOLATE, .self = primary, .peer = secondary, PRESENT, .broken = true);
	EXPECT(WAIT, .self = isolated, .peer = secondary, .broken = true);
	EXPECT(DETACH, .self = isolated, .peer = secondary, .peer_stopped = true);
	EXPECT(DESTROY, .self = secondary, .peer = isolated, PRESENT);
	EXPECT(DETACH, .self = isolated, .peer = MEMBER(IDLE, REPLICA, EXIT));
}

static void the_primary_fails(void **state)
{
	const struct colo_member primary = MEMBER(PRIMARY, ORIGINAL, RUN);
	const struct colo_member secondary = MEMBER(SECONDARY, REPLICA, STANDBY);
	const struct colo_member promoted = MEMBER(SECONDARY, REPLICA, RUN);

	(void)state;
	EXPECT(WAIT, .self = secondary, .peer = primary);
	EXPECT(TAKE_OVER, .self = promoted, .peer = primary);
	EXPECT(WAIT, .self = promoted, .peer = primary, PRESENT);
	EXPECT(REFUSE, .self = promoted, .peer = primary, .unconfirmed = true);
	EXPECT(WAIT, .self = promoted, .peer = primary, PRESENT, .unconfirmed = true);
	EXPECT(HAND_OVER, .self = primary, .peer = promoted, PRESENT);
	EXPECT(WAIT, .self = primary, .peer = secondary, PRESENT, .failed = true);
	EXPECT(DESTROY, .self = primary, .peer = secondary, PRESENT, .failed = true,
	       .peer_responded = true);
	EXPECT(WAIT, .self = primary, .peer = secondary, PRESENT, .failed = true, .broken = true);
	EXPECT(WAIT, .self = MEMBER(PRIMARY, ORIGINAL, SHUT_DOWN));
	EXPECT(DESTROY, .self = MEMBER(PRIMARY, ORIGINAL, HAND_OVER), .peer_missing = true);
	EXPECT(WAIT, .self = MEMBER(IDLE, NEWEST, RUN), .goal_served = true);
}

static void the_primary_is_not_demoted(void **state)
{
	struct colo_member requesting = MEMBER(SECONDARY, REPLICA, REQUEST);
	struct colo_member primary = MEMBER(PRIMARY, ORIGINAL, RUN);

	(void)state;
	assert_int_equal(colo_announced_goal(&requesting), COLO_GOAL_RUN);
	EXPECT(WAIT, .self = requesting, .peer = primary, PRESENT);
	EXPECT(WAIT, .self = requesting, .peer = primary, .peer_missing = true);
	primary.phase = COLO_IDLE;
	primary.handed_over = true;
	EXPECT(TAKE_OVER, .self = requesting, .peer = primary);

	/* If the handover fails, the demote that follows needs a new secondary. */
	requesting.phase = COLO_IDLE;
	primary = (struct colo_member){ .phase = COLO_OFFERING, .session = "2" };
	assert_int_equal(colo_announced_goal(&requesting), COLO_GOAL_STANDBY);
	EXPECT(RECEIVE, .self = requesting, .peer = primary, PRESENT);
}

static void the_primary_cannot_read(void **state)
{
	json_auto struct json_object *data = json_object_new_object();
	struct colo_events events = { 0 };

	(void)state;
	json_add_string(data, "node-name", "libvirt-1-format");
	json_add_string(data, "type", "read");
	json_add_string(data, "error", "Input/output error");
	colo_note_event(&events, "QUORUM_REPORT_BAD", data);
	assert_true(events.disk_failed);
}

static void both_nodes_start(void **state)
{
	const struct colo_member original = MEMBER(IDLE, ORIGINAL, STANDBY);

	(void)state;
	EXPECT(WAIT, .self = original);
	/* After a change of nodes, the records say nothing about each other. */
	for (int changed = 0; changed < 4; changed++) {
		struct colo_view view = { .self = original,
					  .peer = MEMBER(IDLE, REPLICA, STANDBY),
					  PRESENT };

		view.self.other_peer = changed & 1;
		view.peer.other_peer = changed & 2;
		assert_int_equal(colo_decide(&view).step, changed ? COLO_WAIT : COLO_MARK_NEWEST);
		assert_int_equal(colo_claim_obstacle(&view) != NULL, changed != 0);
	}
	EXPECT(MARK_NEWEST, .self = original, .peer = MEMBER(IDLE, REPLICA, STANDBY), PRESENT);
	EXPECT(MARK_REPLICA, .self = original, .peer = MEMBER(IDLE, NEWEST, STANDBY), PRESENT);
	EXPECT(WAIT, .self = original, .peer = MEMBER(IDLE, UNKNOWN, STANDBY), PRESENT);
	EXPECT(BOOT, .self = MEMBER(IDLE, NEWEST, RUN));
	EXPECT(REFUSE, .self = MEMBER(IDLE, NEWEST, RUN), .peer = MEMBER(IDLE, NEWEST, STANDBY),
	       PRESENT);
}

/* One node has died as the newest. The other was claimed, and has gone on with a third. */
static void a_former_node_returns(void **state)
{
	const struct colo_member newest = MEMBER(IDLE, NEWEST, RUN);
	const struct colo_member alone = MEMBER(UNPROTECTED, NEWEST, RUN);
	struct colo_member other = MEMBER(IDLE, REPLICA, STANDBY);

	(void)state;
	other.other_peer = true;
	for (other.disk = COLO_DISK_INCONSISTENT; other.disk <= COLO_DISK_ORIGINAL; other.disk++) {
		const bool kept = other.disk != COLO_DISK_INCONSISTENT;
		struct colo_view view = { newest, other, PRESENT, .may_retry = true };

		assert_int_equal(colo_decide(&view).step, kept ? COLO_REFUSE : COLO_BOOT);
		view.self = alone; /* it has booted while the other was absent */
		assert_int_equal(colo_decide(&view).step, kept ? COLO_WAIT : COLO_OFFER);
		view.self.goal = COLO_GOAL_HAND_OVER;
		assert_int_equal(colo_decide(&view).step, kept ? COLO_REFUSE : COLO_OFFER);

		view = (struct colo_view){ other, alone, PRESENT };
		view.peer.phase = COLO_OFFERING;
		view.peer.session[0]++;
		assert_int_equal(colo_decide(&view).step, kept ? COLO_WAIT : COLO_RECEIVE);
	}
}

static bool may_claim(enum colo_disk self, enum colo_disk peer)
{
	const struct colo_view view = { .self.disk = self, .peer.disk = peer, PRESENT };

	return !colo_claim_obstacle(&view);
}

static void a_node_is_reinstalled(void **state)
{
	(void)state;
	assert_true(may_claim(COLO_DISK_UNKNOWN, COLO_DISK_UNKNOWN));
	assert_true(may_claim(COLO_DISK_ORIGINAL, COLO_DISK_UNKNOWN));
	assert_false(may_claim(COLO_DISK_UNKNOWN, COLO_DISK_ORIGINAL));
	assert_false(may_claim(COLO_DISK_UNKNOWN, COLO_DISK_REPLICA));
	assert_false(may_claim(COLO_DISK_REPLICA, COLO_DISK_UNKNOWN));
}

static void a_handover_waits_for_a_synchronization(void **state)
{
	const struct colo_member self = MEMBER(UNPROTECTED, NEWEST, HAND_OVER);
	const struct colo_member idle = MEMBER(IDLE, REPLICA, STANDBY);

	(void)state;
	EXPECT(OFFER, .self = self, .peer = idle, PRESENT, .may_retry = true);
	EXPECT(REFUSE, .self = self, .peer = idle, PRESENT, .goal_served = true);
	EXPECT(WAIT, .self = self, .peer = idle);
	EXPECT(REFUSE, .self = self, .peer = idle, .peer_missing = true);
	EXPECT(HAND_OVER, .self = MEMBER(PRIMARY, ORIGINAL, HAND_OVER),
	       .peer = MEMBER(SECONDARY, REPLICA, STANDBY), PRESENT);
}

static char last_drive[256];
static bool renewed; /* the status, since the last command */

WRAP(void, colo_status_renew, const char *domain)
{
	renewed = true;
}

/* As QEMU 11.1 answers after a snapshot. */
WRAP(int, monitor_call, struct monitor *monitor, const char *command, const char *arguments,
     struct ferry_deadline deadline, struct json_object **ret_result, struct ferry_error *err)
{
	static const char blocks[] = "[{'qdev':'sda','inserted':{'node-name':'ferry-top0',"
				     "'children':[{'node-name':'ferry-nbd0'},"
				     "{'node-name':'libvirt-2-format'}]}}]";

	assert_true(renewed);
	renewed = false;
	if (strcmp(command, "query-block") == 0)
		*ret_result = json_tokener_parse(blocks);
	if (strcmp(command, "qom-set") == 0)
		g_strlcpy(last_drive, arguments, sizeof last_drive);
	return 0;
}

static void a_failover_follows_a_snapshot(void **state)
{
	struct colo_devices devices = { .ndisks = 1,
					.disks = {
						{ .alias = "sda", .node = "libvirt-1-format" } } };
	struct colo_qemu qemu = { .opts = &(struct colo_opts){ 0 }, .devices = &devices };

	(void)state;
	assert_int_equal(colo_primary_detach(&qemu, NULL), -EAGAIN);
	assert_string_equal(last_drive, "");
	assert_int_equal(colo_primary_detach(&qemu, NULL), 0);
	assert_non_null(strstr(last_drive, "libvirt-2-format"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(invariants),
		cmocka_unit_test(the_secondary_fails),
		cmocka_unit_test(the_primary_fails),
		cmocka_unit_test(the_primary_is_not_demoted),
		cmocka_unit_test(the_primary_cannot_read),
		cmocka_unit_test(both_nodes_start),
		cmocka_unit_test(a_failover_follows_a_snapshot),
		cmocka_unit_test(a_former_node_returns),
		cmocka_unit_test(a_node_is_reinstalled),
		cmocka_unit_test(a_handover_waits_for_a_synchronization),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
