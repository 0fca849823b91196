/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The order of the source's steps after the switchover, and recovery from a dead worker. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/drbd_agent/handoff_file.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/gate/device.h"
#include "lib/owner/disk.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/migration/worker.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/resource/libvirt_jobs.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/storage/gate_handoff.h"
#include "lib/vm/virt/hypervisor.h"
#include "tests/unit/wrap.h"

#define UUID "11111111-2222-3333-4444-555555555555"
#define RUN "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define CLAIM "cccccccccccccccccccccccccccccccc"
#define OTHER "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define MIGRATION_ID "11111111111111111111111111111111"
#define QEMU_PID (INT32_MAX - 1) /* no real process */

static struct owner_record disk;
static enum drbd_role role;
static struct migration_record record;
static struct drbd_state drbd;
static bool agent_killed, record_refused, conf_is_slow;
static int gate;
static bool log_has_success;
static pid_t confirmed_pid; /* the QEMU whose status file shows a success, or 0 */
static int qemu_lingers; /* how many waits for its exit time out; negative: all */
static char calls[200]; /* what was done, in its order */

int __wrap_owner_disk_update(int minor,
			     int (*change)(void *arg, struct owner_record *s,
					   struct ferry_error *err),
			     void *arg, struct ferry_deadline d, struct owner_record *ret_owner,
			     struct ferry_error *err);
int __wrap_gate_list_configured(const struct drbd_conf *c, struct gate_set *ret_gates,
				struct ferry_error *err);
int __wrap_drbd_get_state(const char *resource, struct ferry_deadline d,
			  struct drbd_state *ret_state, struct ferry_error *err);
int __wrap_drbd_watch_poll(struct drbd_watch *w, const struct drbd_state **ret_state,
			   struct ferry_error *err);
void __wrap_drbd_watch_close(struct drbd_watch *w);
bool __wrap_detach_succeed(struct detached *self);
void __wrap_detach_exit_after(unsigned int seconds);
void __wrap_handoff_release(struct vm_ctx *v, const struct drbd_state *s);
enum handoff __wrap_handoff_file_read(enum handoff_object of, const char *resource,
				      bool *ret_fresh);
int __wrap_migration_file_read(const char *domain, struct migration_record *ret_migration,
			       struct ferry_error *err);
int __wrap_migration_file_write(const struct migration_record *m, struct ferry_error *err);
int __wrap_migration_file_remove(const char *domain, struct ferry_error *err);
int __wrap_migration_lock(const char *domain, struct ferry_deadline d, int *ret_fd,
			  struct ferry_error *err);
int __wrap_storage_load(struct vm_ctx *v, struct ferry_error *err);
int __wrap_gate_resource_state(const char *resource);
int __wrap_guest_reclaim(struct virt_dom *dom, const struct guest_ctx *w, struct ferry_error *err);
int __wrap_vm_ctx_connect(struct vm_ctx *v, struct ferry_error *err);
int __wrap_virt_set_run_meta(struct virt_dom *d, const struct run_meta *m, struct ferry_error *err);
int __wrap_virt_get_info(struct virt_dom *d, struct virt_info *ret_info, struct ferry_error *err);

static void note(const char *what)
{
	size_t len = strlen(calls);

	snprintf(calls + len, sizeof calls - len, "%s%s", len ? " " : "", what);
}

int __wrap_owner_disk_update(
	int minor, int (*change)(void *arg, struct owner_record *s, struct ferry_error *err),
	void *arg, struct ferry_deadline d, struct owner_record *ret_owner, struct ferry_error *err)
{
	struct owner_record s = disk;
	int r = change(arg, &s, err);

	(void)d;
	assert_int_equal(minor, 3);
	assert_null(ret_owner);
	assert_int_equal(role, DRBD_PRIMARY);
	if (r == 1) {
		disk = s;
		note("token");
	}
	return r;
}

int __wrap_gate_list_configured(const struct drbd_conf *c, struct gate_set *ret_gates,
				struct ferry_error *err)
{
	(void)c;
	(void)err;
	ret_gates->devices[0] = (struct gate_device){ .sectors = 4096 };
	ret_gates->count = 1;
	return 0;
}

int __wrap_drbd_get_state(const char *resource, struct ferry_deadline d,
			  struct drbd_state *ret_state, struct ferry_error *err)
{
	(void)d;
	(void)err;
	drbd_state_init(ret_state, resource);
	ret_state->role = role;
	return 0;
}

int __wrap_drbd_watch_poll(struct drbd_watch *w, const struct drbd_state **ret_state,
			   struct ferry_error *err)
{
	(void)w;
	(void)err;
	*ret_state = &drbd;
	return 0;
}

void __wrap_drbd_watch_close(struct drbd_watch *w)
{
	(void)w;
}

bool __wrap_detach_succeed(struct detached *self)
{
	(void)self;
	if (!agent_killed)
		note("reply");
	return !agent_killed;
}

void __wrap_detach_exit_after(unsigned int seconds)
{
	(void)seconds;
}

void __wrap_handoff_release(struct vm_ctx *v, const struct drbd_state *s)
{
	(void)v;
	assert_ptr_equal(s, &drbd);
	note("released");
	role = DRBD_SECONDARY;
}

enum handoff __wrap_handoff_file_read(enum handoff_object of, const char *resource, bool *ret_fresh)
{
	(void)of;
	(void)resource;
	(void)ret_fresh;
	return HANDOFF_NONE;
}

int __wrap_migration_file_read(const char *domain, struct migration_record *ret_migration,
			       struct ferry_error *err)
{
	(void)domain;
	(void)err;
	*ret_migration = record;
	return 0;
}

int __wrap_migration_file_write(const struct migration_record *m, struct ferry_error *err)
{
	if (record_refused && m->phase == MIGRATION_COMMITTED)
		return error_set(err, OCF_ERR_GENERIC, ENOSPC, "played");
	record = *m;
	note(migration_phase_name(m->phase));
	return 0;
}

int __wrap_migration_file_remove(const char *domain, struct ferry_error *err)
{
	(void)domain;
	(void)err;
	record.phase = MIGRATION_NONE;
	return 0;
}

int __wrap_migration_lock(const char *domain, struct ferry_deadline d, int *ret_fd,
			  struct ferry_error *err)
{
	(void)domain;
	(void)d;
	(void)err;
	*ret_fd = -1;
	return 0;
}

int __wrap_storage_load(struct vm_ctx *v, struct ferry_error *err)
{
	if (conf_is_slow)
		return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT, "played");
	v->conf.minors[0] = 3;
	return 0;
}

int __wrap_gate_resource_state(const char *resource)
{
	return resource ? gate : GATE_ABSENT;
}

int __wrap_guest_reclaim(struct virt_dom *dom, const struct guest_ctx *w, struct ferry_error *err)
{
	(void)dom;
	(void)w;
	(void)err;
	note("confirmed");
	return 0;
}

/* The worker had paused it. */
int __wrap_vm_ctx_connect(struct vm_ctx *v, struct ferry_error *err)
{
	(void)err;
	v->info = (struct virt_info){
		.state = VIRT_PAUSED_USER,
		.meta = { .state = RUN_META_RUNNING, .epoch = 5, .nonce = RUN, .claim = CLAIM }
	};
	return 0;
}

int __wrap_virt_set_run_meta(struct virt_dom *d, const struct run_meta *m, struct ferry_error *err)
{
	(void)d;
	(void)err;
	assert_string_equal(m->claim, CLAIM);
	note(run_meta_state_name(m->state));
	return 0;
}

int __wrap_virt_get_info(struct virt_dom *d, struct virt_info *ret_info, struct ferry_error *err)
{
	(void)d;
	(void)ret_info;
	(void)err;
	return 0;
}

WRAP(int, virt_status_read, const char *domain, struct domstatus *ret_status)
{
	*ret_status = (struct domstatus){ .pid = confirmed_pid, .migrated = true };
	return confirmed_pid ? 0 : -ENOENT;
}

WRAP(bool, virt_log_migrated, const char *domain, const struct domlog_position *since)
{
	return log_has_success;
}

WRAP(int, virt_instance_wait_gone, pid_t id, uint64_t start, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	if (qemu_lingers == 0)
		return 0;
	if (--qemu_lingers == 0)
		note("exited");
	return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT, "played");
}

/* The following let migration_run() reach the switchover, in this process. */
WRAP(int, detach_run, detach_fn fn, void *arg, struct ferry_error *err)
{
	return fn(arg, NULL, err);
}

WRAP(void, detach_fail, struct detached *self, const struct ferry_error *err)
{
	note("failed");
}

WRAP(int, takeover_exclude, const char *resource, struct ferry_deadline deadline)
{
	return -ENOENT;
}

WRAP(int, vm_identify, struct vm_ctx *vm, const struct vm_opts *opts, struct ferry_error *err)
{
	*vm = (struct vm_ctx){ .opts = opts, .domain = "vm1" };
	return 0;
}

WRAP(void, vm_identity_label, const struct vm_ctx *vm)
{
}

WRAP(int, vm_await_idle, struct vm_ctx *vm, bool cancel, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	return 0;
}

WRAP(void, migration_progress_clear, const char *domain)
{
}

WRAP(void, migration_progress_write, const char *domain, const char *target,
     const struct virt_progress *progress)
{
}

WRAP(int, migration_check_cancel, const char *domain, struct ferry_error *err)
{
	return 0;
}

WRAP(int, migration_check, struct migration_worker *worker, struct ferry_error *err)
{
	return 0;
}

WRAP(int, migration_send, struct migration_worker *worker, struct ferry_error *err)
{
	return migration_advance(&worker->record, MIGRATION_EV_BEGIN, err);
}

static const struct vm_opts opts = { .gate = "r0",
				     .node = "node1",
				     .early_handoff = true,
				     .deadline = { INT64_MAX } };

static void given_a_migration(void)
{
	disk = (struct owner_record){ .seq = 4,
				      .epoch = 5,
				      .uuid = UUID,
				      .nonce = RUN,
				      .node = "node1" };
	record = (struct migration_record){ .phase = MIGRATION_SENDING,
					    .id = MIGRATION_ID,
					    .domain = "vm1",
					    .uuid = UUID,
					    .source = "node1",
					    .target = "node2",
					    .source_pid = QEMU_PID,
					    .epoch = 5,
					    .nonce = RUN };
	drbd_state_init(&drbd, "r0");
	drbd.exists = drbd.initial_done = true;
	drbd.role = role = DRBD_PRIMARY;
	drbd.nvolumes = drbd.npeers = 1;
	drbd.volumes[0].disk = DRBD_UPTODATE;
	drbd.peers[0] =
		(struct drbd_peer){ .connected = true, .nvolumes = 1, .role = DRBD_SECONDARY };
	drbd.peers[0].volumes[0] =
		(struct drbd_peer_volume){ .disk = DRBD_UPTODATE, .replication = "Established" };
	agent_killed = record_refused = conf_is_slow = log_has_success = false;
	confirmed_pid = qemu_lingers = 0;
	gate = GATE_OPEN;
	calls[0] = '\0';
}

/* False if the worker continues without an early handoff. */
static bool finish_early(void)
{
	struct migration_worker m = {
		.vm = { .opts = &opts, .domain = "vm1", .conf.minors = { 3 } },
		.target = "node2",
		.record = record
	};

	m.lock = m.takeover_lock = -1;
	migration_finish_early(&m);
	return m.finished;
}

static void test_the_order(void **state)
{
	(void)state;
	given_a_migration();
	assert_true(finish_early());
	assert_string_equal(calls, "sent token reply certified released");
	assert_true(disk.has_token);
	assert_string_equal(disk.token.migration, MIGRATION_ID);
	assert_string_equal(disk.token.to, "node2");
	assert_int_equal(disk.token.volumes, 1);
	assert_int_equal(disk.token.volume_bytes[0], 4096 * 512);
}

static void test_no_early_release(void **state)
{
	(void)state;
	given_a_migration();
	agent_killed = true;
	assert_false(finish_early());
	assert_string_equal(calls, "sent token");
	given_a_migration();
	drbd.peers[0].connected = false;
	assert_false(finish_early());
	assert_string_equal(calls, "sent token");
	given_a_migration();
	strcpy(disk.nonce, OTHER);
	assert_false(finish_early());
	assert_string_equal(calls, "sent");
	assert_false(disk.has_token);
	given_a_migration();
	memset(&disk, 0, sizeof disk);
	assert_false(finish_early());
	assert_string_equal(calls, "sent");
}

/* Whoever comes next: the guest's stop, the gate's, a start. */
static void recover(enum migration_phase expected)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	calls[0] = '\0';
	assert_int_equal(migration_recover("vm1", &opts, &err), 0);
	assert_int_equal(record.phase, expected);
	assert_null(strstr(calls, "token"));
	assert_true(disk.has_token);
}

static void test_killed_after_the_reply(void **state)
{
	(void)state;
	given_a_migration();
	agent_killed = true; /* as far as the record and the disk go, that is the same */
	assert_false(finish_early());
	assert_int_equal(record.phase, MIGRATION_SENT);
	recover(MIGRATION_COMMITTED);
	/* The guest is stopped, or started here again. */
	assert_int_equal(migration_delete_record("vm1", NULL), 0);
	assert_int_equal(record.phase, MIGRATION_NONE);
	/* The record could not be written, and the disk is the peer's. */
	given_a_migration();
	record_refused = true;
	assert_true(finish_early());
	assert_string_equal(calls, "sent token reply released");
	recover(MIGRATION_NONE);
}

/* It must not resume behind a closed gate; and once it is held, no monitor retries. */
static void test_paused_by_a_dead_worker(void **state)
{
	static const struct {
		int gate, r;
		const char *calls;
	} rows[] = {
		{ GATE_OPEN, 0, "held confirmed" },
		{ GATE_CLOSED, 0, "held" },
		{ GATE_OPEN, -ETIMEDOUT, "" },
		{ -EIO, -EIO, "" },
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		given_a_migration();
		record.paused = true;
		record.source_pid = getpid();
		assert_int_equal(proc_start_time(record.source_pid, &record.source_start_time,
						 NULL),
				 0);
		gate = rows[i].gate;
		conf_is_slow = rows[i].r == -ETIMEDOUT;
		assert_int_equal(migration_recover("vm1", &opts, NULL), rows[i].r);
		assert_string_equal(calls, rows[i].calls);
		assert_int_equal(record.phase, rows[i].r == 0 ? MIGRATION_NONE : MIGRATION_SENDING);
	}
}

/* libvirt's report of a success is not enough: a QEMU that still exists could be resumed. */
static void test_worker_waits_for_exit(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	given_a_migration();
	record.phase = MIGRATION_NONE;
	assert_int_equal(migration_run(&opts, "node2", &err), 0);
	assert_string_equal(calls, "sending sent token certified reply");

	given_a_migration();
	record.phase = MIGRATION_NONE;
	qemu_lingers = -1;
	assert_int_equal(migration_run(&opts, "node2", &err), -ETIMEDOUT);
	assert_string_equal(calls, "sending failed");
}

static void test_recovery_waits_for_exit(void **state)
{
	given_a_migration();
	confirmed_pid = QEMU_PID;
	qemu_lingers = 3;
	assert_int_equal(migration_recover("vm1", &opts, NULL), 0);
	assert_string_equal(calls, "exited sent token certified");
}

/* The worker is dead and QEMU is gone, but libvirt may have resumed the guest in between. */
static void test_recovery_needs_proof(void **state)
{
	static const struct {
		bool log_has_success;
		pid_t confirmed_pid;
		int gate;
		enum migration_phase phase;
	} rows[] = {
		{ true, 0, GATE_OPEN, MIGRATION_COMMITTED },
		{ false, QEMU_PID, GATE_OPEN, MIGRATION_COMMITTED },
		{ false, 0, GATE_OPEN, MIGRATION_IN_DOUBT },
		{ false, QEMU_PID + 1, GATE_OPEN, MIGRATION_IN_DOUBT },
		{ true, 0, GATE_CLOSED, MIGRATION_IN_DOUBT },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		given_a_migration();
		log_has_success = rows[i].log_has_success;
		confirmed_pid = rows[i].confirmed_pid;
		gate = rows[i].gate;
		assert_int_equal(migration_recover("vm1", &opts, NULL), 0);
		assert_int_equal(disk.has_token, rows[i].phase == MIGRATION_COMMITTED);
		assert_int_equal(record.phase, rows[i].phase);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_order),
		cmocka_unit_test(test_no_early_release),
		cmocka_unit_test(test_killed_after_the_reply),
		cmocka_unit_test(test_paused_by_a_dead_worker),
		cmocka_unit_test(test_worker_waits_for_exit),
		cmocka_unit_test(test_recovery_waits_for_exit),
		cmocka_unit_test(test_recovery_needs_proof),
	};

	return cmocka_run_group_tests_name("hand_over", tests, NULL, NULL);
}
