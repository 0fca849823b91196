/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The actions of disk and gate during an early handoff, also while its record is changing. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <sys/types.h>

#include <cmocka.h>

#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd_agent/actions.h"
#include "lib/drbd_agent/handoff_file.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/fence/file.h"
#include "lib/gate/device.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/vm/agent/gate.h"
#include "lib/vm/resource/migration_file.h"
#include "tests/unit/wrap.h"

/* The simulated node. */
static struct node {
	enum handoff record[2];
	bool fresh, down, guest;
	enum drbd_role role;
	enum gate_state gate;
} node;

/* Runs once, in the middle of the action under test. */
static void (*interleaved)(void);
static void become_secondary(void);

static void run_interleaved(void)
{
	void (*what)(void) = interleaved;

	interleaved = NULL;
	if (what)
		what();
}

enum handoff __wrap_handoff_file_read(enum handoff_object of, const char *resource,
				      bool *ret_fresh);
void __wrap_handoff_file_end(enum handoff_object of, const char *resource);
int __wrap_drbd_get_state(const char *resource, struct ferry_deadline d,
			  struct drbd_state *ret_state, struct ferry_error *err);
int __wrap_drbd_down(const char *resource, struct ferry_deadline d, struct ferry_error *err);
int __wrap_drbd_secondary(const struct drbd_state *s, struct ferry_deadline d,
			  struct ferry_error *err);
int __wrap_gate_list(const char *resource, struct gate_set *ret_gates, struct ferry_error *err);
int __wrap_gate_get_info(const struct gate_device *g, struct gate_info *ret_seen,
			 struct ferry_error *err);
int __wrap_gate_set_state(const struct gate_device *g, enum gate_goal goal, struct ferry_deadline d,
			  struct ferry_error *err);
int __wrap_handoff_file_lock(const char *resource, struct ferry_deadline d);
int __wrap_handoff_file_begin(enum handoff_object of, const char *resource, enum handoff h,
			      struct ferry_error *err);
int __wrap_drbd_watch_open(const char *resource, struct drbd_watch **ret_w,
			   struct ferry_error *err);
pid_t __wrap_virt_find_instance(const char *domain, const char *uuid);
int __wrap_drbd_watch_until(struct drbd_watch *w,
			    bool (*done)(const struct drbd_state *s, void *arg), void *arg,
			    struct ferry_deadline d, struct drbd_state *ret_state,
			    struct ferry_error *err);

enum handoff __wrap_handoff_file_read(enum handoff_object of, const char *resource, bool *ret_fresh)
{
	(void)resource;
	if (ret_fresh)
		*ret_fresh = node.record[of] != HANDOFF_NONE && node.fresh;
	return node.record[of];
}

void __wrap_handoff_file_end(enum handoff_object of, const char *resource)
{
	(void)resource;
	node.record[of] = HANDOFF_NONE;
}

int __wrap_drbd_get_state(const char *resource, struct ferry_deadline d,
			  struct drbd_state *ret_state, struct ferry_error *err)
{
	(void)d;
	(void)err;
	drbd_state_init(ret_state, resource);
	ret_state->exists = !node.down;
	ret_state->initial_done = true;
	ret_state->role = node.role;
	ret_state->nvolumes = ret_state->npeers = 1;
	ret_state->volumes[0].disk = DRBD_UPTODATE;
	ret_state->peers[0] =
		(struct drbd_peer){ .connected = true, .nvolumes = 1, .role = DRBD_SECONDARY };
	ret_state->peers[0].volumes[0] =
		(struct drbd_peer_volume){ .disk = DRBD_UPTODATE, .replication = "Established" };
	run_interleaved();
	return 0;
}

int __wrap_drbd_down(const char *resource, struct ferry_deadline d, struct ferry_error *err)
{
	(void)resource;
	(void)d;
	(void)err;
	node.down = true;
	return 0;
}

int __wrap_drbd_secondary(const struct drbd_state *s, struct ferry_deadline d,
			  struct ferry_error *err)
{
	(void)s;
	(void)d;
	(void)err;
	node.role = DRBD_SECONDARY;
	return 0;
}

int __wrap_gate_list(const char *resource, struct gate_set *ret_gates, struct ferry_error *err)
{
	(void)err;
	memset(ret_gates, 0, sizeof *ret_gates);
	ret_gates->count = node.gate != GATE_ABSENT;
	return gate_device_name(resource, 0, ret_gates->devices[0].name,
				sizeof ret_gates->devices[0].name);
}

int __wrap_gate_get_info(const struct gate_device *g, struct gate_info *ret_seen,
			 struct ferry_error *err)
{
	(void)g;
	(void)err;
	*ret_seen = (struct gate_info){ .state = node.gate,
					.major = node.gate == GATE_OPEN ? DRBD_BLOCK_MAJOR : 0 };
	ret_seen->open_count = node.gate == GATE_OPEN;
	run_interleaved();
	return 0;
}

int __wrap_gate_set_state(const struct gate_device *g, enum gate_goal goal, struct ferry_deadline d,
			  struct ferry_error *err)
{
	(void)g;
	(void)d;
	(void)err;
	node.gate = goal == GATE_WANT_OPEN     ? GATE_OPEN
		    : goal == GATE_WANT_CLOSED ? GATE_CLOSED
					       : GATE_ABSENT;
	return 0;
}

int __wrap_handoff_file_lock(const char *resource, struct ferry_deadline d)
{
	(void)resource;
	(void)d;
	run_interleaved();
	return -ENOENT;
}

int __wrap_handoff_file_begin(enum handoff_object of, const char *resource, enum handoff h,
			      struct ferry_error *err)
{
	(void)resource;
	(void)err;
	node.record[of] = h;
	return 0;
}

int __wrap_drbd_watch_open(const char *resource, struct drbd_watch **ret_w, struct ferry_error *err)
{
	(void)resource;
	(void)err;
	*ret_w = NULL;
	return 0;
}

int __wrap_drbd_watch_until(struct drbd_watch *w,
			    bool (*done)(const struct drbd_state *s, void *arg), void *arg,
			    struct ferry_deadline d, struct drbd_state *ret_state,
			    struct ferry_error *err)
{
	(void)w;
	__wrap_drbd_get_state("r0", d, ret_state, err);
	return !done || done(ret_state, arg) ? 0 : -ETIMEDOUT;
}

pid_t __wrap_virt_find_instance(const char *domain, const char *uuid)
{
	(void)domain;
	(void)uuid;
	return node.guest;
}

/* Only ferry-gate close is run. */
WRAP(int, run_checked, const char *const argv[], struct ferry_deadline deadline, char **ret_out,
     struct ferry_error *err)
{
	assert_string_equal(argv[1], "close");
	assert_string_equal(argv[3], "r0");
	become_secondary();
	return 0;
}

WRAP(int, takeover_exclude, const char *resource, struct ferry_deadline deadline)
{
	return -ENOENT;
}

WRAP(const struct drbd_state *, drbd_watch_all_peers, const struct drbd_watch *watch)
{
	static struct drbd_state state;

	__wrap_drbd_get_state("r0", deadline_never(), &state, NULL);
	return &state;
}

WRAP(int, drbd_watch_poll, struct drbd_watch *watch, const struct drbd_state **ret_state,
     struct ferry_error *err)
{
	static struct drbd_state state;

	*ret_state = &state;
	run_interleaved();
	return __wrap_drbd_get_state("r0", deadline_never(), &state, err);
}

/* RECORD applies to both disk and gate. */
static void given_node(enum handoff record, enum drbd_role role, enum gate_state gate, bool fresh)
{
	node = (struct node){ .record = { record, record },
			      .fresh = fresh,
			      .role = role,
			      .gate = gate };
}

static void release_disk(void)
{
	given_node(HANDOFF_RELEASED, DRBD_SECONDARY, GATE_CLOSED, true);
}
static void acquire_disk(void)
{
	given_node(HANDOFF_ACQUIRED, DRBD_PRIMARY, GATE_OPEN, true);
}
static void become_primary(void)
{
	given_node(HANDOFF_NONE, DRBD_PRIMARY, GATE_OPEN, true);
}
static void become_secondary(void)
{
	given_node(HANDOFF_NONE, DRBD_SECONDARY, GATE_CLOSED, true);
}

static int disk_monitor_code(bool probe)
{
	const struct drbd_agent_opts o = { .resource = "r0",
					   .probe = probe,
					   .deadline = deadline_in(1000) };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct drbd_state s;
	int code = -1;

	assert_int_equal(drbd_agent_monitor(&o, &code, &s, &err), 0);
	return code;
}

static struct ferry_deadline score_deadline;

WRAP(int, cluster_set_promotion, const char *rsc, int score, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	score_deadline = deadline;
	return error_fail(err, ETIMEDOUT, "simulated");
}

WRAP(int, cluster_set_attribute, const char *name, const char *value, bool force,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	return 0;
}

WRAP(bool, fence_file_reconcile_due, const struct drbd_state *state)
{
	return false;
}

static void test_monitor_outlasts_a_silent_cib(void **state)
{
	const struct drbd_agent_opts o = { .resource = "r0",
					   .instance = "disk-vm1",
					   .deadline = deadline_in(400000) };
	struct drbd_state s;
	int code = -1;

	become_secondary();
	assert_int_equal(drbd_agent_monitor(&o, &code, &s, NULL), 0);
	assert_int_equal(code, OCF_SUCCESS);
	assert_in_range(score_deadline.at, 1, o.deadline.at - 200000);
}

static enum migration_phase migration_phase;

WRAP(int, migration_file_read, const char *domain, struct migration_record *ret_record,
     struct ferry_error *err)
{
	*ret_record = (struct migration_record){ .phase = migration_phase, .target = "node2" };
	return 0;
}

WRAP(int, pacemaker_is_idle, struct ferry_deadline deadline, struct ferry_error *err)
{
	return 1;
}

static int gate_status_code(bool probe)
{
	const struct gate_opts o = { .resource = "r0",
				     .domain = "no-such-guest",
				     .probe = probe,
				     .deadline = deadline_in(1000) };
	struct ferry_error err = FERRY_ERROR_INIT;
	int code = -1;

	assert_int_equal(gate_monitor(&o, &code, &err), 0);
	return code;
}

/* Before, after, and in between: as Pacemaker believes. */
static void test_monitors_during_handoff(void **state)
{
	static void (*const from[])(void) = { become_primary, release_disk, become_secondary,
					      acquire_disk };
	static void (*const to[])(void) = { release_disk, become_primary, acquire_disk,
					    become_secondary };

	(void)state;
	for (int i = 0; i < 4; i++) {
		bool believed = i < 2;

		for (int changes = 0; changes < 2; changes++) {
			from[i]();
			interleaved = changes ? to[i] : NULL;
			assert_int_equal(disk_monitor_code(false),
					 believed ? OCF_RUNNING_PROMOTED : OCF_SUCCESS);
			if (!believed) /* Pacemaker has no monitor for a gate that does not run */
				continue;
			from[i]();
			interleaved = changes ? to[i] : NULL;
			assert_int_equal(gate_status_code(false), OCF_SUCCESS);
		}
	}
}

static void test_pacemaker_does_not_confirm(void **state)
{
	(void)state;
	given_node(HANDOFF_RELEASED, DRBD_SECONDARY, GATE_CLOSED, false);
	assert_int_equal(disk_monitor_code(false), OCF_DEGRADED_PROMOTED);
	assert_int_equal(gate_status_code(false), OCF_DEGRADED);
	given_node(HANDOFF_RELEASED, DRBD_PRIMARY, GATE_OPEN, false);
	assert_int_equal(gate_status_code(false), OCF_SUCCESS);
}

static void test_blocked_after_the_release(void **state)
{
	static const struct {
		enum migration_phase phase;
		const char *reason;
	} rows[] = {
		{ MIGRATION_SENT, "failed after switchover" },
		{ MIGRATION_COMMITTED, "has not confirmed" },
		{ MIGRATION_NONE, "has not confirmed" },
	};
	const struct gate_opts opts = { .resource = "r0",
					.domain = "no-such-guest",
					.deadline = deadline_never() };

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct ferry_error err = FERRY_ERROR_INIT;
		int code;

		given_node(HANDOFF_RELEASED, DRBD_SECONDARY, GATE_CLOSED, false);
		migration_phase = rows[i].phase;
		assert_int_equal(gate_monitor(&opts, &code, &err), 0);
		assert_int_equal(code, OCF_DEGRADED);
		assert_non_null(strstr(err.text, rows[i].reason));
	}
}

/* Only the disk was probed and promoted again. Pacemaker believes the closed gate open. */
static void test_closed_gate_believed_open(void **state)
{
	(void)state;
	given_node(HANDOFF_RELEASED, DRBD_SECONDARY, GATE_CLOSED, true);
	assert_int_equal(disk_monitor_code(true), OCF_SUCCESS);
	node.role = DRBD_PRIMARY;
	assert_int_equal(gate_status_code(false),
			 OCF_SUCCESS); /* the guest's start may be about to */
	node.fresh = false;
	assert_int_equal(gate_status_code(false), OCF_NOT_RUNNING);
}

static void test_probe_deletes_record(void **state)
{
	(void)state;
	acquire_disk();
	assert_int_equal(disk_monitor_code(true), OCF_RUNNING_PROMOTED);
	assert_int_equal(gate_status_code(true), OCF_SUCCESS);
	assert_int_equal(node.record[HANDOFF_DISK], HANDOFF_NONE);
	assert_int_equal(node.record[HANDOFF_GATE], HANDOFF_NONE);
	acquire_disk();
	node.guest = true; /* it may still wait for the gate's start */
	assert_int_equal(gate_status_code(true), OCF_NOT_RUNNING);
	assert_int_equal(node.record[HANDOFF_GATE], HANDOFF_ACQUIRED);
	release_disk();
	node.down = true;
	assert_int_equal(disk_monitor_code(false), OCF_NOT_RUNNING);
	assert_int_equal(node.record[HANDOFF_DISK], HANDOFF_NONE);
}

static void test_a_stop_closes_an_unconfirmed_gate(void **state)
{
	const struct drbd_agent_opts o = { .resource = "r0", .deadline = deadline_in(60000) };
	struct ferry_error err = FERRY_ERROR_INIT;

	(void)state;
	acquire_disk();
	assert_int_equal(drbd_agent_stop(&o, &err), 0);
	assert_true(node.down);
	/* A disk that Pacemaker promoted cannot be stopped under an open gate. */
	become_primary();
	assert_int_equal(drbd_agent_stop(&o, &err), -EBUSY);
	assert_false(node.down);
}

static void test_gate_probed_open(void **state)
{
	const struct gate_opts o = { .resource = "r0",
				     .domain = "no-such-guest",
				     .deadline = deadline_in(1000) };
	struct ferry_error err = FERRY_ERROR_INIT;

	(void)state;
	acquire_disk();
	assert_int_equal(gate_status_code(true), OCF_SUCCESS);
	assert_int_equal(gate_stop(&o, &err), 0);
	assert_int_equal(node.role, DRBD_SECONDARY);
	assert_int_equal(node.record[HANDOFF_DISK], HANDOFF_NONE);
	/* The usual one leaves the role to Pacemaker. */
	become_primary();
	assert_int_equal(gate_stop(&o, &err), 0);
	assert_int_equal(node.role, DRBD_PRIMARY);
}

/* A reversed migration: Pacemaker promotes just before the takeover does, or a stop demotes. */
static void test_pacemaker_comes_first(void **state)
{
	const struct drbd_agent_opts o = { .resource = "r0", .deadline = deadline_in(1000) };
	struct ferry_error err = FERRY_ERROR_INIT;
	struct drbd_state s;

	(void)state;
	become_secondary();
	interleaved = become_primary;
	assert_int_equal(drbd_agent_promote_early(&o, NULL, &s, &err), 0);
	assert_int_equal(node.record[HANDOFF_DISK], HANDOFF_NONE);
	acquire_disk();
	interleaved = become_primary;
	assert_int_equal(drbd_agent_demote_unconfirmed(&o, &err), 0);
	assert_int_equal(node.role, DRBD_PRIMARY);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_monitor_outlasts_a_silent_cib),
		cmocka_unit_test(test_monitors_during_handoff),
		cmocka_unit_test(test_pacemaker_does_not_confirm),
		cmocka_unit_test(test_blocked_after_the_release),
		cmocka_unit_test(test_closed_gate_believed_open),
		cmocka_unit_test(test_probe_deletes_record),
		cmocka_unit_test(test_a_stop_closes_an_unconfirmed_gate),
		cmocka_unit_test(test_gate_probed_open),
		cmocka_unit_test(test_pacemaker_comes_first),
	};

	return cmocka_run_group_tests_name("handoff", tests, NULL, NULL);
}
