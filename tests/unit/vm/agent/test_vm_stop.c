/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * vm_stop(). A failed stop gets the node fenced, so a dead worker's migration may fail it only if
 * the guest or a handoff token is at stake. A stop caused by a cleanup must save the guest.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "lib/cluster/cluster.h"
#include "lib/cluster/history.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/util/bounded.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/vm/agent/vm.h"
#include "lib/vm/agent/vm_checkpoint.h"
#include "lib/vm/agent/vm_standby.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/resource/checkpoint.h"
#include "lib/vm/virt/hypervisor.h"
#include "tests/unit/wrap.h"

static enum virt_state run;
static bool qemu_exists, held;
static int find_error; /* the result of a search that finds no QEMU */
/* The result of migration_recover() before and after QEMU has exited. */
static int recover_before, recover_after;
static char calls[100];
static enum history history;
static enum { NO_STANDBY, STANDBY_MIGRATES, STANDBY_FAILS, STANDBY_ENDS } standby;
static int still_wanted; /* the result of cluster_resource_wanted() */
static int wanted; /* the result of cluster_resource_wanted_in() */
static bool unfinished; /* the result of history_end_restarts() */
static bool dangling, shutting_down, rescued;
static int query_error;
static int owner_ms; /* the time that the stop has allowed for the owner record */
static unsigned int queries; /* of the whole CIB */

pid_t __wrap_virt_find_instance(const char *name, const char *uuid);
int __wrap_proc_terminate(pid_t pid, struct ferry_deadline deadline, struct ferry_error *err);
int __wrap_migration_recover(const char *domain, const struct vm_opts *opts,
			     struct ferry_error *err);
int __wrap_vm_ctx_connect(struct vm_ctx *vm, struct ferry_error *err);
void __wrap_virt_dom_free(struct virt_dom *dom);
int __wrap_vm_ctx_load_shared_owner(struct vm_ctx *vm, struct ferry_error *err);
int __wrap_vm_checkpoint_stop(struct vm_ctx *vm, struct ferry_error *err);
int __wrap_guest_destroy(struct virt_dom *dom, const struct virt_info *info,
			 struct ferry_deadline deadline, struct ferry_error *err);
int __wrap_migration_delete_record(const char *domain, struct ferry_error *err);
enum history __wrap_history_get(const char *instance);

static void record_call(const char *name)
{
	size_t len = strlen(calls);

	snprintf(calls + len, sizeof calls - len, "%s%s", len ? " " : "", name);
}

pid_t __wrap_virt_find_instance(const char *name, const char *uuid)
{
	(void)name;
	(void)uuid;
	return qemu_exists ? INT32_MAX : find_error; /* no real process */
}

int __wrap_migration_recover(const char *domain, const struct vm_opts *opts,
			     struct ferry_error *err)
{
	int r = qemu_exists ? recover_before : recover_after;

	(void)domain;
	(void)opts;
	record_call("recover");
	return r < 0 ? error_set(err, OCF_ERR_GENERIC, -r, "mock") : 0;
}

int __wrap_vm_ctx_connect(struct vm_ctx *vm, struct ferry_error *err)
{
	static char dom;

	(void)err;
	vm->dom = (struct virt_dom *)&dom;
	vm->info = (struct virt_info){ .state = run,
				       .meta = { .state = held ? RUN_META_HELD : RUN_META_RUNNING,
						 .user_paused = run == VIRT_PAUSED_USER } };
	return 0;
}

int __wrap_proc_terminate(pid_t pid, struct ferry_deadline deadline, struct ferry_error *err)
{
	(void)pid;
	(void)deadline;
	(void)err;
	record_call("signalled");
	qemu_exists = false;
	return 0;
}

void __wrap_virt_dom_free(struct virt_dom *dom)
{
	(void)dom;
}

int __wrap_vm_ctx_load_shared_owner(struct vm_ctx *vm, struct ferry_error *err)
{
	owner_ms = deadline_poll_ms(vm->guest.deadline);
	(void)vm;
	(void)err;
	return 0;
}

int __wrap_vm_checkpoint_stop(struct vm_ctx *vm, struct ferry_error *err)
{
	(void)err;
	rescued = vm->opts->rescue;
	record_call("saved");
	qemu_exists = false;
	return 0;
}

int __wrap_guest_destroy(struct virt_dom *dom, const struct virt_info *info,
			 struct ferry_deadline deadline, struct ferry_error *err)
{
	(void)dom;
	(void)info;
	(void)deadline;
	(void)err;
	record_call("destroyed");
	qemu_exists = false;
	return 0;
}

int __wrap_migration_delete_record(const char *domain, struct ferry_error *err)
{
	(void)domain;
	(void)err;
	return 0;
}

enum history __wrap_history_get(const char *instance)
{
	(void)instance;
	return history;
}

WRAP(enum standby_result, vm_standby_migrate, const struct vm_opts *opts, const char *domain,
     xmlDoc *cib)
{
	if (standby != NO_STANDBY)
		record_call("migrate");
	if (standby == STANDBY_MIGRATES)
		qemu_exists = false;
	if (standby == STANDBY_ENDS)
		return STANDBY_ENDED;
	return standby == NO_STANDBY ? STANDBY_NOT_TRIED : STANDBY_TRIED;
}

WRAP(int, cluster_resource_wanted, const char *rsc, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	return still_wanted;
}

WRAP(void, vm_standby_announce, const struct vm_opts *opts, const char *domain)
{
	record_call("announce");
}

WRAP(bool, virt_status_active, const char *domain, struct domstatus *ret_status)
{
	*ret_status = (struct domstatus){ .state = run,
					  .meta.state = held ? RUN_META_HELD : RUN_META_RUNNING };
	return standby != NO_STANDBY && qemu_exists;
}

WRAP(int, pacemaker_query, const char *node, const char *xpath, struct ferry_deadline deadline,
     xmlDoc **ret_doc, struct ferry_error *err)
{
	queries += !xpath;
	*ret_doc = NULL;
	return query_error;
}

WRAP(bool, history_end_restarts, const xmlNode *cib, const char *instance,
     struct ferry_deadline deadline)
{
	return unfinished;
}

WRAP(int, cluster_resource_wanted_in, const xmlNode *configuration, const char *rsc,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	return wanted;
}

WRAP(bool, history_is_dangling, const xmlNode *cib, const char *instance, const char *node)
{
	return dangling;
}

WRAP(bool, vm_standby_is_shutdown, const xmlNode *cib, const char *name)
{
	return shutting_down;
}

WRAP(int, takeover_exclude, const char *resource, struct ferry_deadline deadline)
{
	return -ENOENT;
}

WRAP(int, vm_checkpoint_held, struct vm_ctx *vm, struct ferry_error *err)
{
	record_call("saved-held");
	qemu_exists = false;
	return 0;
}

static int stop(int before, int after, enum virt_state domain_state, bool must_save)
{
	const struct vm_opts opts = { .domain = "vm1",
				      .node = "node1",
				      .stop_mode = VM_STOP_CHECKPOINT,
				      .must_save = must_save,
				      .deadline = { INT64_MAX } };
	struct ferry_error err = FERRY_ERROR_INIT;
	int r;

	qemu_exists = true;
	recover_before = before;
	recover_after = after;
	run = domain_state;
	calls[0] = '\0';
	r = vm_stop(&opts, &err);
	assert_int_equal(err.err, -r);
	return r;
}

static void test_recovered(void **state)
{
	(void)state;
	assert_int_equal(stop(0, 0, VIRT_RUNNING, false), 0);
	assert_string_equal(calls, "recover saved");
	assert_int_equal(stop(0, 0, VIRT_PAUSED_USER, false), 0);
	assert_string_equal(calls, "recover saved");
}

static void test_recovery_deferred(void **state)
{
	(void)state;
	assert_int_equal(stop(-EAGAIN, 0, VIRT_RUNNING, false), 0);
	assert_string_equal(calls, "recover saved recover");
	/* It may have run on the target. */
	assert_int_equal(stop(-EAGAIN, 0, VIRT_PAUSED_USER, false), 0);
	assert_string_equal(calls, "recover destroyed recover");
}

static void test_recovery_fails(void **state)
{
	(void)state;
	/* A hung worker may exit with its QEMU; if not, a token may be missing. */
	assert_int_equal(stop(-EBUSY, 0, VIRT_RUNNING, false), 0);
	assert_string_equal(calls, "recover signalled recover");
	assert_int_equal(stop(-EBUSY, -EBUSY, VIRT_RUNNING, false), -EBUSY);
	/* An explicit save. */
	assert_int_equal(stop(-EAGAIN, 0, VIRT_RUNNING, true), -EAGAIN);
	assert_string_equal(calls, "recover");
	/* The token cannot be written. */
	assert_int_equal(stop(-EIO, -EIO, VIRT_RUNNING, false), -EIO);
	assert_string_equal(calls, "recover saved recover");
}

static void test_unintended_stop_saves(void **state)
{
	static const struct {
		enum history history;
		int wanted;
		bool unfinished;
		const char *calls;
	} cases[] = {
		{ HISTORY_CLEAN, 1, false, "recover destroyed" },
		{ HISTORY_LEAVING, 1, false, "recover destroyed" },
		{ HISTORY_DUE, 1, false, "recover destroyed" },
		{ HISTORY_DUE, 1, true, "recover saved" },
		{ HISTORY_CLEAN, 1, true, "recover saved" },
		{ HISTORY_DUE, -ETIMEDOUT, false, "recover destroyed" },
		{ HISTORY_DUE, 0, true, "recover destroyed" },
		{ HISTORY_PROBED, 1, false, "recover saved" },
		{ HISTORY_PROBED, -ETIMEDOUT, false, "recover destroyed" },
		{ HISTORY_PROBED, 0, false, "recover destroyed" }, /* crm resource stop */
	};
	const struct vm_opts opts = { .domain = "vm1",
				      .node = "node1",
				      .instance = "test-vm-stop",
				      .gate = "test-vm-stop",
				      .stop_mode = VM_STOP_DESTROY,
				      .deadline = { INT64_MAX } };

	(void)state;
	recover_before = recover_after = 0;
	run = VIRT_RUNNING;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		history = cases[i].history;
		wanted = cases[i].wanted;
		unfinished = cases[i].unfinished;
		qemu_exists = true;
		calls[0] = '\0';
		queries = 0;
		assert_int_equal(vm_stop(&opts, NULL), 0);
		assert_string_equal(calls, cases[i].calls);
		assert_int_equal(queries, 1);
	}
}

/* Return the calls that a stop with OPTS makes for an active guest. */
static const char *stop_active(const struct vm_opts *opts)
{
	qemu_exists = true;
	calls[0] = '\0';
	assert_int_equal(vm_stop(opts, NULL), 0);
	return calls;
}

static void test_early_standby_migrates(void **state)
{
	struct vm_opts opts = { .domain = "vm1",
				.node = "node1",
				.instance = "test-vm-stop",
				.gate = "test-vm-stop",
				.stop_mode = VM_STOP_DESTROY,
				.deadline = { INT64_MAX } };

	standby = STANDBY_MIGRATES;
	assert_string_equal(stop_active(&opts), "migrate recover announce");
	standby = STANDBY_ENDS;
	still_wanted = 1;
	assert_string_equal(stop_active(&opts), "migrate recover saved");
	still_wanted = 0;
	assert_string_equal(stop_active(&opts), "migrate recover destroyed");
	standby = STANDBY_FAILS;
	assert_string_equal(stop_active(&opts), "migrate recover destroyed announce");

	history = HISTORY_LEAVING;
	assert_string_equal(stop_active(&opts), "recover destroyed");
	history = HISTORY_PROBED;
	/* A guest that was disabled during the wait is not saved. */
	assert_string_equal(stop_active(&opts), "migrate recover destroyed announce");
	still_wanted = 1;
	assert_string_equal(stop_active(&opts), "migrate recover saved announce");
	still_wanted = -ETIMEDOUT;
	assert_string_equal(stop_active(&opts), "migrate recover saved announce");
	history = HISTORY_CLEAN;
	wanted = 0;
	assert_string_equal(stop_active(&opts), "recover destroyed");
	wanted = 1;
	query_error = -ETIMEDOUT;
	assert_string_equal(stop_active(&opts), "recover destroyed");
	query_error = 0;

	opts.stop_mode = VM_STOP_CHECKPOINT;
	assert_string_equal(stop_active(&opts), "migrate recover saved announce");
	opts.full_fails = true;
	assert_string_equal(stop_active(&opts), "recover saved");
	opts.full_fails = false;
	run = VIRT_PAUSED_USER;
	held = true;
	assert_string_equal(stop_active(&opts), "recover saved-held");
}

static void test_no_rescue_without_a_gate_during_a_shutdown(void **state)
{
	const struct vm_opts opts = { .domain = "vm1",
				      .node = "node1",
				      .instance = "test-vm-stop",
				      .stop_mode = VM_STOP_CHECKPOINT,
				      .deadline = { INT64_MAX } };

	dangling = true;
	assert_string_equal(stop_active(&opts), "recover saved");
	assert_true(rescued);
	shutting_down = true;
	assert_string_equal(stop_active(&opts), "recover saved");
	assert_false(rescued);
}

/* This stop is part of the downtime of an ordered handoff. */
static void test_stop_after_a_migration_reads_no_cib(void **state)
{
	const struct vm_opts opts = { .domain = "vm1",
				      .node = "node1",
				      .instance = "test-vm-stop",
				      .stop_mode = VM_STOP_CHECKPOINT,
				      .shutdown_if_disabled = true,
				      .deadline = { INT64_MAX } };

	qemu_exists = false;
	assert_int_equal(vm_stop(&opts, NULL), 0);
	assert_int_equal(queries, 0);
}

static void test_disabled_guest_is_not_saved(void **state)
{
	static const int answers[] = { 1, 0, -ETIMEDOUT };
	const struct vm_opts opts = { .domain = "vm1",
				      .node = "node1",
				      .instance = "test-vm-stop",
				      .stop_mode = VM_STOP_CHECKPOINT,
				      .shutdown_if_disabled = true,
				      .force_stop = true,
				      .deadline = { INT64_MAX } };

	recover_before = recover_after = 0;
	run = VIRT_RUNNING;
	for (size_t i = 0; i < G_N_ELEMENTS(answers); i++) {
		wanted = answers[i];
		qemu_exists = true;
		calls[0] = '\0';
		assert_int_equal(vm_stop(&opts, NULL), 0);
		assert_string_equal(calls, answers[i] > 0 ? "recover saved" : "recover destroyed");
	}
}

/* A held guest may be the only copy of the memory, on its way to another node. */
static void test_held_guest_is_saved(void **state)
{
	static const enum vm_stop_mode modes[] = { VM_STOP_SHUTDOWN, VM_STOP_CHECKPOINT,
						   VM_STOP_DESTROY };
	struct vm_opts opts = { .domain = "vm1", .node = "node1", .deadline = { INT64_MAX } };

	recover_before = recover_after = 0;
	run = VIRT_PAUSED_USER;
	held = true;
	for (size_t i = 0; i < G_N_ELEMENTS(modes); i++) {
		opts.stop_mode = modes[i];
		qemu_exists = true;
		calls[0] = '\0';
		assert_int_equal(vm_stop(&opts, NULL), 0);
		assert_string_equal(calls, "recover saved-held");
	}
}

/* After a successful stop, Pacemaker starts the guest on another node. */
static void test_unknown_is_not_stopped(void **state)
{
	find_error = -EMFILE;
	assert_int_equal(stop(0, 0, VIRT_RUNNING, false), -EMFILE);
}

static int reset(void **state)
{
	held = unfinished = dangling = shutting_down = false;
	find_error = query_error = recover_before = recover_after = 0;
	queries = 0;
	run = VIRT_RUNNING;
	history = HISTORY_CLEAN;
	standby = NO_STANDBY;
	wanted = 1;
	return 0;
}

static void test_on_full_fail(void **state)
{
	const struct vm_opts opts = { .domain = "vm1",
				      .node = "node1",
				      .stop_mode = VM_STOP_CHECKPOINT,
				      .full_fails = true,
				      .deadline = { INT64_MAX } };

	recover_before = recover_after = 0;
	calls[0] = '\0';
	run = VIRT_PAUSED_IOERROR;
	qemu_exists = true;
	assert_int_equal(vm_stop(&opts, NULL), 0);
	assert_string_equal(calls, "recover saved");

	calls[0] = '\0';
	run = VIRT_RUNNING;
	qemu_exists = held = true;
	assert_int_equal(vm_stop(&opts, NULL), 0);
	assert_string_equal(calls, "recover saved-held");
}

static void test_save_waits_for_a_slow_cluster(void **state)
{
	const struct vm_opts opts = { .domain = "vm1",
				      .node = "node1",
				      .stop_mode = VM_STOP_CHECKPOINT,
				      .deadline = deadline_in(600000) };

	recover_before = recover_after = owner_ms = 0;
	calls[0] = '\0';
	run = VIRT_RUNNING;
	qemu_exists = true;
	assert_int_equal(vm_stop(&opts, NULL), 0);
	assert_in_range(owner_ms, 60000, 150000);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_recovered),
		cmocka_unit_test(test_recovery_deferred),
		cmocka_unit_test(test_recovery_fails),
		cmocka_unit_test(test_unintended_stop_saves),
		cmocka_unit_test_setup_teardown(test_early_standby_migrates, reset, reset),
		cmocka_unit_test_setup(test_no_rescue_without_a_gate_during_a_shutdown, reset),
		cmocka_unit_test_setup(test_stop_after_a_migration_reads_no_cib, reset),
		cmocka_unit_test(test_disabled_guest_is_not_saved),
		cmocka_unit_test_teardown(test_held_guest_is_saved, reset),
		cmocka_unit_test_teardown(test_on_full_fail, reset),
		cmocka_unit_test_teardown(test_save_waits_for_a_slow_cluster, reset),
		cmocka_unit_test_teardown(test_unknown_is_not_stopped, reset),
	};

	bounded_inline_nested(); /* do not fork, so that calls are recorded */
	return cmocka_run_group_tests_name("vm_stop", tests, NULL, NULL);
}
