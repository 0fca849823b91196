/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Promoting the disk again after an early handoff that was interrupted or reversed. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "lib/disk/disk.h"
#include "lib/disk/handoff_file.h"
#include "lib/disk/takeover_lock.h"
#include "lib/drbd/drbd.h"
#include "lib/gate/gate.h"
#include "lib/storage/gate_handoff.h"
#include "lib/virt/hypervisor.h"
#include "tests/unit/wrap.h"

static struct drbd_state drbd;
static unsigned int promotions, waits, gate_opens;

WRAP(enum handoff, handoff_file_read, enum handoff_object object, const char *resource,
     bool *ret_fresh)
{
	return HANDOFF_RELEASED;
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

/* The peer demotes during a wait. */
WRAP(int, drbd_watch_until, struct drbd_watch *watch,
     bool (*done)(const struct drbd_state *, void *), void *arg, struct ferry_deadline deadline,
     struct drbd_state *ret_state, struct ferry_error *err)
{
	if (done && !done(&drbd, arg)) {
		waits++;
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
	drbd_state_init(&drbd, "r0");
	drbd.exists = drbd.initial_done = true;
	drbd.role = role;
	drbd.npeers = 1;
	drbd.peers[0] = (struct drbd_peer){ .connected = true, .role = DRBD_SECONDARY };
	drbd.nvolumes = volumes;
	for (unsigned int i = 0; i < volumes; i++)
		drbd.volumes[i] = (struct drbd_volume){ .volume = (int)i, .disk = DRBD_UPTODATE };
	promotions = waits = gate_opens = 0;
}

/* DRBD 8.4 reports Primary if any volume is. */
static void test_a_promotion_of_some_volumes(void **state)
{
	const struct disk_opts opts = { .resource = "r0", .deadline = deadline_in(1000) };

	given_disk(DRBD_PRIMARY, 2);
	assert_int_equal(disk_promote(&opts, NULL), 0);
	assert_int_equal(promotions, 1);
	given_disk(DRBD_PRIMARY, 1);
	assert_int_equal(disk_promote(&opts, NULL), 0);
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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_promotion_of_some_volumes),
		cmocka_unit_test(test_returning_guest),
	};

	return cmocka_run_group_tests_name("handoff_cut", tests, NULL, NULL);
}
