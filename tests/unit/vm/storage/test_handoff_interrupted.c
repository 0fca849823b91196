/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * When the disk is promoted and its gate opened, above all after an early handoff that was
 * interrupted or reversed.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd_agent/actions.h"
#include "lib/drbd_agent/handoff_file.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/gate/gate.h"
#include "lib/vm/storage/gate_handoff.h"
#include "lib/vm/storage/gate_start.h"
#include "lib/vm/virt/hypervisor.h"
#include "tests/unit/wrap.h"

static struct drbd_state drbd;
static enum handoff unconfirmed;
static unsigned int promotions, waits, gate_opens;
static bool peer_stays_primary;

WRAP(enum handoff, handoff_file_read, enum handoff_object object, const char *resource,
     bool *ret_fresh)
{
	return unconfirmed;
}

WRAP(int, handoff_file_begin, enum handoff_object object, const char *resource, enum handoff change,
     struct ferry_error *err)
{
	return 0;
}

WRAP(void, handoff_file_done, enum handoff_object object, const char *resource, enum handoff change)
{
}

WRAP(void, handoff_file_end, enum handoff_object object, const char *resource)
{
}

WRAP(int, handoff_file_lock, const char *resource, struct ferry_deadline deadline)
{
	return -ENOENT;
}

WRAP(void, takeover_cancel, const char *resource)
{
}

WRAP(int, takeover_exclude, const char *resource, struct ferry_deadline deadline)
{
	return -ENOENT;
}

WRAP(int, drbd_module_major, void)
{
	return 8;
}

WRAP(int, drbd_get_state, const char *resource, struct ferry_deadline deadline,
     struct drbd_state *ret_state, struct ferry_error *err)
{
	*ret_state = drbd;
	return 0;
}

WRAP(int, drbd_watch_open, const char *resource, struct drbd_watch **ret_watch,
     struct ferry_error *err)
{
	*ret_watch = NULL;
	return 0;
}

WRAP(const struct drbd_state *, drbd_watch_all_peers, const struct drbd_watch *watch)
{
	return &drbd;
}

WRAP(int, drbd_watch_poll, struct drbd_watch *watch, const struct drbd_state **ret_state,
     struct ferry_error *err)
{
	*ret_state = &drbd;
	return 0;
}

/* The peer demotes during a wait. */
WRAP(int, drbd_watch_until, struct drbd_watch *watch,
     bool (*done)(const struct drbd_state *, void *), void *arg, struct ferry_deadline deadline,
     struct drbd_state *ret_state, struct ferry_error *err)
{
	if (done && !done(&drbd, arg)) {
		waits++;
		if (!peer_stays_primary)
			drbd.peers[0].role = DRBD_SECONDARY;
	}
	*ret_state = drbd;
	return !done || done(&drbd, arg) ? 0 : -ETIMEDOUT;
}

WRAP(int, drbd_primary, const struct drbd_state *state, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	assert_false(drbd_any_peer_primary(&drbd));
	promotions++;
	drbd.role = DRBD_PRIMARY;
	return 0;
}

WRAP(int, drbd_secondary, const struct drbd_state *state, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	drbd.role = DRBD_SECONDARY;
	return 0;
}

WRAP(int, gate_check_space, const struct drbd_conf *conf, bool reserve,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	return 0;
}

WRAP(int, gate_open, const struct drbd_conf *conf, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	gate_opens++;
	return 0;
}

WRAP(pid_t, virt_find_instance, const char *domain, const char *uuid)
{
	return 0;
}

static void given_disk(enum drbd_role role, unsigned int volumes)
{
	peer_stays_primary = false;
	drbd_state_init(&drbd, "r0");
	drbd.exists = drbd.initial_done = true;
	drbd.role = role;
	drbd.npeers = 1;
	drbd.peers[0] = (struct drbd_peer){ .connected = true, .role = DRBD_SECONDARY };
	drbd.nvolumes = volumes;
	for (unsigned int i = 0; i < volumes; i++)
		drbd.volumes[i] = (struct drbd_volume){ .volume = (int)i, .disk = DRBD_UPTODATE };
	unconfirmed = HANDOFF_RELEASED;
	promotions = waits = gate_opens = 0;
}

/* DRBD 8.4 reports Primary if any volume is. */
static void test_a_promotion_of_some_volumes(void **state)
{
	const struct drbd_agent_opts opts = { .resource = "r0", .deadline = deadline_in(1000) };

	given_disk(DRBD_PRIMARY, 2);
	assert_int_equal(drbd_agent_promote(&opts, NULL), 0);
	assert_int_equal(promotions, 1);
	given_disk(DRBD_PRIMARY, 1);
	assert_int_equal(drbd_agent_promote(&opts, NULL), 0);
	assert_int_equal(promotions, 0);
}

/* A returning guest waits for its disk only while a peer could still release it. */
static void test_returning_guest(void **state)
{
	static const struct {
		struct drbd_peer peer;
		unsigned int waits;
	} rows[] = {
		{ { .connected = true, .role = DRBD_PRIMARY }, 1 },
		{ { .connected = false }, 0 },
		/* The peer has demoted, but its disk has failed. Ours has all writes. */
		{ { .connected = true,
		    .role = DRBD_SECONDARY,
		    .nvolumes = 1,
		    .volumes[0].disk = DRBD_DISKLESS },
		  0 },
	};
	const struct vm_opts opts = { .gate = "r0", .deadline = deadline_in(60000) };
	const struct vm_ctx vm = { .opts = &opts, .domain = "vm1" };

	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		given_disk(DRBD_SECONDARY, 1);
		drbd.peers[0] = rows[i].peer;
		assert_int_equal(handoff_reacquire(&vm, NULL), 0);
		assert_int_equal(waits, rows[i].waits);
		assert_int_equal(promotions, 1);
		assert_int_equal(gate_opens, 1);
	}
}

/* The kernel would promote such a disk while it is connected to a good one. */
static void test_promotion_needs_data(void **state)
{
	static const int disks[] = { DRBD_DISKLESS, DRBD_INCONSISTENT, DRBD_OUTDATED };
	const struct drbd_agent_opts opts = { .resource = "r0", .deadline = deadline_in(60000) };

	for (size_t i = 0; i < G_N_ELEMENTS(disks); i++) {
		given_disk(DRBD_SECONDARY, 2);
		drbd.volumes[1].disk = disks[i];
		assert_true(drbd_agent_promote(&opts, NULL) < 0);
		assert_int_equal(promotions, 0);
	}

	/* Only the fence-peer handler can make this one UpToDate, and here it does not. */
	given_disk(DRBD_SECONDARY, 1);
	drbd.volumes[0].disk = DRBD_CONSISTENT;
	drbd.peers[0].connected = false;
	assert_int_equal(drbd_agent_promote(&opts, NULL), -EIO);
	assert_int_equal(drbd.role, DRBD_SECONDARY);
}

/* With allow-two-primaries left on, the kernel would agree. */
static void test_no_promotion_beside_a_primary(void **state)
{
	const struct drbd_agent_opts opts = { .resource = "r0", .deadline = deadline_in(60000) };

	given_disk(DRBD_SECONDARY, 1);
	drbd.peers[0].role = DRBD_PRIMARY;
	peer_stays_primary = true;
	assert_int_equal(drbd_agent_promote(&opts, NULL), -EBUSY);
	assert_int_equal(promotions, 0);
}

static void test_early_promotion_needs_release(void **state)
{
	const struct drbd_agent_opts opts = { .resource = "r0", .deadline = deadline_in(60000) };
	struct drbd_state before;

	given_disk(DRBD_SECONDARY, 1);
	drbd.peers[0].nvolumes = 1;
	drbd.peers[0].volumes[0] =
		(struct drbd_peer_volume){ .disk = DRBD_UPTODATE, .replication = "Established" };
	drbd.peers[0].role = DRBD_PRIMARY;
	assert_int_equal(drbd_agent_promote_early(&opts, NULL, &before, NULL), -EBUSY);
	drbd.peers[0].role = DRBD_SECONDARY;
	drbd.peers[0].connected = false;
	assert_int_equal(drbd_agent_promote_early(&opts, NULL, &before, NULL), -EBUSY);
	assert_int_equal(promotions, 0);
	drbd.peers[0].connected = true;
	assert_int_equal(drbd_agent_promote_early(&opts, NULL, &before, NULL), 0);
	assert_int_equal(promotions, 1);
}

/* DRBD 8.4 would refuse the open on a Secondary, but DRBD 9 may promote itself. */
static void test_gate_needs_primary(void **state)
{
	static const struct {
		enum drbd_role role;
		int disk, r;
	} rows[] = {
		{ DRBD_PRIMARY, DRBD_UPTODATE, 0 },
		{ DRBD_PRIMARY, DRBD_INCONSISTENT, -EROFS },
		{ DRBD_SECONDARY, DRBD_UPTODATE, -EROFS },
	};
	const struct gate_opts opts = { .resource = "r0", .deadline = deadline_in(60000) };

	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		given_disk(rows[i].role, 1);
		drbd.volumes[0].disk = rows[i].disk;
		unconfirmed = HANDOFF_NONE;
		assert_int_equal(gate_start(&opts, NULL), rows[i].r);
		assert_int_equal(gate_opens, rows[i].r == 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_promotion_of_some_volumes),
		cmocka_unit_test(test_returning_guest),
		cmocka_unit_test(test_promotion_needs_data),
		cmocka_unit_test(test_no_promotion_beside_a_primary),
		cmocka_unit_test(test_early_promotion_needs_release),
		cmocka_unit_test(test_gate_needs_primary),
	};

	return cmocka_run_group_tests_name("handoff_cut", tests, NULL, NULL);
}
