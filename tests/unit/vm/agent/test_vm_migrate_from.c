/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vm_migrate_from() with a gate: which guests it accepts, and when it must resume one itself. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd_agent/handoff_file.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/util/ocf.h"
#include "lib/vm/agent/vm.h"
#include "lib/vm/guest/activate.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/resource/config.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/storage/gate_start.h"
#include "lib/vm/storage/storage.h"
#include "tests/unit/wrap.h"

static struct node {
	enum virt_state state;
	enum run_meta_state meta;
	enum gate_state gate;
	enum handoff record[2];
	int resume_result;
	bool awaited, excluded; /* the takeover */
	bool resume_tried, arrival_recorded;
} node;

static int resume(struct ferry_error *err)
{
	node.resume_tried = true;
	return node.resume_result < 0
		       ? error_set(err, OCF_ERR_GENERIC, -node.resume_result, "simulated")
		       : 0;
}

/* The lock would keep out the takeover that the action is waiting for. */
WRAP(void, takeover_wait, const char *resource, struct ferry_deadline deadline)
{
	assert_false(node.excluded);
	node.awaited = true;
}

WRAP(int, takeover_exclude, const char *resource, struct ferry_deadline deadline)
{
	node.excluded = true;
	return -ENOENT;
}

WRAP(int, vm_identify, struct vm_ctx *vm, const struct vm_opts *opts, struct ferry_error *err)
{
	return vm_ctx_init(vm, opts, err);
}

WRAP(int, vm_ctx_connect, struct vm_ctx *vm, struct ferry_error *err)
{
	assert_true(node.awaited && node.excluded);
	vm->info = (struct virt_info){ .state = node.state, .meta.state = node.meta };
	return 0;
}

WRAP(int, migration_recover, const char *domain, const struct vm_opts *opts,
     struct ferry_error *err)
{
	return 0;
}

WRAP(int, migration_file_read, const char *domain, struct migration_record *ret_record,
     struct ferry_error *err)
{
	ret_record->phase = MIGRATION_NONE;
	return 0;
}

WRAP(enum handoff, handoff_file_read, enum handoff_object object, const char *resource,
     bool *ret_fresh)
{
	return node.record[object];
}

WRAP(int, drbd_get_state, const char *resource, struct ferry_deadline deadline,
     struct drbd_state *ret_state, struct ferry_error *err)
{
	drbd_state_init(ret_state, resource);
	ret_state->role = DRBD_SECONDARY;
	return 0;
}

WRAP(int, gate_resource_state, const char *resource)
{
	return node.gate;
}

WRAP(int, gate_start, const struct gate_opts *opts, struct ferry_error *err)
{
	node.gate = GATE_OPEN;
	return resume(err);
}

WRAP(int, storage_load, struct vm_ctx *vm, struct ferry_error *err)
{
	return 0;
}

WRAP(int, storage_resume_guest, struct vm_ctx *vm, struct ferry_error *err)
{
	assert_int_equal(node.gate, GATE_OPEN);
	return resume(err);
}

WRAP(void, vm_identity_record, const struct vm_ctx *vm)
{
	node.arrival_recorded = true;
}

WRAP(void, vm_write_resume_policy, const struct vm_ctx *vm)
{
	assert_false(node.resume_tried);
}

WRAP(void, vm_config_recreate, struct vm_ctx *vm)
{
}

WRAP(void, guest_log_downtime, struct virt_dom *dom, unsigned int limit_ms)
{
}

static int migrate_from(void)
{
	const struct vm_opts opts = { .domain = "vm1",
				      .gate = "r0",
				      .early_handoff = true,
				      .deadline = deadline_in(60000) };
	struct ferry_error err = FERRY_ERROR_INIT;
	int r = vm_migrate_from(&opts, "node1", &err);

	assert_int_equal(err.err, -r);
	assert_int_equal(node.arrival_recorded, r == 0);
	return r;
}

/* No takeover has resumed the guest. A failed resume matters only if no gate start will follow. */
static void test_held_guest(void **state)
{
	static const struct {
		enum gate_state gate;
		enum handoff disk_record, gate_record;
		bool must_resume;
	} rows[] = {
		/* Pacemaker is going to start the gate. */
		{ GATE_CLOSED, HANDOFF_NONE, HANDOFF_NONE, false },
		{ GATE_CLOSED, HANDOFF_ACQUIRED, HANDOFF_NONE, false },
		{ GATE_OPEN, HANDOFF_ACQUIRED, HANDOFF_ACQUIRED, false },
		{ GATE_OPEN, HANDOFF_NONE, HANDOFF_ACQUIRED, false },
		{ GATE_CLOSED, HANDOFF_RELEASED, HANDOFF_NONE, false },
		{ GATE_CLOSED, HANDOFF_NONE, HANDOFF_RELEASED, false }, /* after it promotes */
		/* A reversed migration: it believes the gate open. */
		{ GATE_OPEN, HANDOFF_NONE, HANDOFF_NONE, true },
		{ GATE_CLOSED, HANDOFF_RELEASED, HANDOFF_RELEASED, true },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		for (int fails = 0; fails < 2; fails++) {
			node = (struct node){ .state = VIRT_PAUSED_USER,
					      .meta = RUN_META_HELD,
					      .gate = rows[i].gate,
					      .record = { rows[i].disk_record,
							  rows[i].gate_record },
					      .resume_result = fails ? -EIO : 0 };
			assert_int_equal(migrate_from(), fails && rows[i].must_resume ? -EIO : 0);
			assert_int_equal(node.resume_tried, rows[i].must_resume);
		}
	}
}

/* In a busy cluster, the action may run long after the takeover has resumed the guest. */
static void test_guest_states(void **state)
{
	static const struct {
		enum virt_state state;
		enum run_meta_state meta;
		enum gate_state gate;
		int result;
	} rows[] = {
		{ VIRT_RUNNING, RUN_META_RUNNING, GATE_OPEN, 0 },
		{ VIRT_PAUSED_USER, RUN_META_RUNNING, GATE_OPEN, 0 },
		{ VIRT_PAUSED_JOB, RUN_META_RUNNING, GATE_OPEN, 0 },
		{ VIRT_PMSUSPENDED, RUN_META_RUNNING, GATE_OPEN, 0 },
		{ VIRT_PAUSED_IOERROR, RUN_META_RUNNING, GATE_OPEN, -EIO },
		{ VIRT_OFF, RUN_META_NONE, GATE_OPEN, -ENOENT },
		/* These have not been taken over. */
		{ VIRT_PAUSED_USER, RUN_META_RUNNING, GATE_CLOSED, -EINVAL },
		{ VIRT_PAUSED_JOB, RUN_META_RUNNING, GATE_CLOSED, -EIO },
		{ VIRT_PAUSED_USER, RUN_META_NONE, GATE_OPEN, -EINVAL },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		for (int confirmed = 0; confirmed < 2; confirmed++) {
			const enum handoff record = confirmed ? HANDOFF_NONE : HANDOFF_ACQUIRED;

			node = (struct node){ .state = rows[i].state,
					      .meta = rows[i].meta,
					      .gate = rows[i].gate,
					      .record = { record, record } };
			assert_int_equal(migrate_from(), rows[i].result);
			assert_false(node.resume_tried);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_held_guest),
		cmocka_unit_test(test_guest_states),
	};

	return cmocka_run_group_tests_name("vm_migrate_from", tests, NULL, NULL);
}
