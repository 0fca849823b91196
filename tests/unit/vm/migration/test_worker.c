/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The order of the source's steps after the switchover, and recovery from a dead worker. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/cluster/cluster.h"
#include "lib/drbd_agent/handoff_file.h"
#include "lib/drbd_agent/takeover_lock.h"
#include "lib/fence/file.h"
#include "lib/gate/device.h"
#include "lib/owner/disk.h"
#include "lib/util/bounded.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/vm/guest/firmware.h"
#include "lib/vm/migration/converge.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/migration/worker.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/resource/libvirt_jobs.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/storage/gate_handoff.h"
#include "lib/vm/storage/gate_start.h"
#include "lib/vm/storage/storage.h"
#include "lib/vm/virt/hypervisor.h"
#include "tests/unit/wrap.h"

#define UUID "11111111-2222-3333-4444-555555555555"
#define RUN "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define CLAIM "cccccccccccccccccccccccccccccccc"
#define OTHER "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define MIGRATION_ID "11111111111111111111111111111111"
#define QEMU_PID (INT32_MAX - 1) /* no real process */

static struct owner_record disk;
static struct migration_record record;
static struct drbd_state drbd;
static bool agent_killed, record_refused, conf_is_slow;
static int gate;
static enum handoff handoffs[2]; /* by enum handoff_object */
static bool log_has_success;
static pid_t confirmed_pid; /* the QEMU whose status file shows a success, or 0 */
static int qemu_lingers; /* how many waits for its exit time out; negative: all */
static char calls[200]; /* what was done, in its order */
static bool qemu_can_run;
static int connected_lock; /* the last descriptor of FENCE_FILE_CONNECTED, or -1 */

/* How a migration differs from one that succeeds. */
static struct faults {
	enum { QEMU_KILLED, QEMU_EXITS, QEMU_LINGERS, QEMU_RESUMES, QEMU_CRASHES } qemu;
	/* When the target promotes. A race is won just before the source promotes. */
	enum { TARGET_IN_TIME, TARGET_LATE, TARGET_RACES, TARGET_NEVER } target;
	const char *lost_after, *killed_after; /* the call that ends the replication, migrate_to */
	bool unnoticed; /* the sent() callback is not called */
	bool release_fails, confirmation_fails, promotion_fails, lock_fails;
	bool incomplete_xml; /* a disk lacks error_policy='stop' */
	bool slow_call; /* the return of libvirt's call is noted */
	bool cib_fails, cib_recovers; /* after one failure */
	bool domain_vanishes; /* just before the rollback looks it up */
	bool rollback_crashes; /* QEMU does, after libvirt has resumed it */
} faults;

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
void __wrap_detach_exit_after(unsigned int seconds);
enum handoff __wrap_handoff_file_read(enum handoff_object of, const char *resource,
				      bool *ret_fresh);
int __wrap_migration_file_read(const char *domain, struct migration_record *ret_migration,
			       struct ferry_error *err);
int __wrap_migration_file_write(const struct migration_record *m, struct ferry_error *err);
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
	if (g_strcmp0(what, faults.lost_after) == 0)
		drbd.peers[0].connected = false;
	if (g_strcmp0(what, faults.killed_after) == 0)
		agent_killed = true;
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
	assert_int_equal(drbd.role, DRBD_PRIMARY);
	if (r == 1) {
		disk = s;
		note(s.token.provisional ? "provisional" : "token");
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
	*ret_state = drbd;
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

WRAP(int, drbd_watch_until, struct drbd_watch *watch,
     bool (*done)(const struct drbd_state *, void *), void *arg, struct ferry_deadline deadline,
     struct drbd_state *ret_state, struct ferry_error *err)
{
	if (!done(&drbd, arg) && faults.target == TARGET_IN_TIME)
		drbd.peers[0].role = DRBD_PRIMARY;
	*ret_state = drbd;
	if (faults.target == TARGET_LATE)
		drbd.peers[0].role = DRBD_PRIMARY;
	return done(ret_state, arg) ? 0 : -ETIMEDOUT;
}

WRAP(bool, detach_is_awaited, const struct detached *self)
{
	return !agent_killed && !strstr(calls, "reply");
}

WRAP(void, detach_succeed, struct detached *self)
{
	if (detach_is_awaited(self))
		note("reply");
}

WRAP(void, migration_confirm_send, struct migration_worker *worker)
{
	assert_false(qemu_can_run);
	note("confirmation");
}

WRAP(int, migration_confirm_end, struct migration_worker *worker, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	if (faults.confirmation_fails || !strstr(calls, "confirmation"))
		return error_fail(err, EIO, "simulated");
	return 0;
}

WRAP(bool, migration_target_died, const struct migration_worker *worker)
{
	return worker->record.phase == MIGRATION_ROLLING_BACK;
}

WRAP(int, cluster_get_membership, struct ferry_deadline deadline,
     struct cluster_membership *ret_members, struct ferry_error *err)
{
	*ret_members = (struct cluster_membership){ .nnodes = 2, .nodes = { "node1", "node2" } };
	return 0;
}

WRAP(int, cluster_confirm_migration, const char *node, const char *resource, const char *migration,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	assert_false(qemu_can_run);
	assert_string_equal(node, "node1");
	assert_string_equal(resource, "r0");
	assert_string_equal(migration, record.id);
	if (faults.cib_fails) {
		faults.cib_fails = !faults.cib_recovers;
		return error_fail(err, EIO, "simulated");
	}
	note("confirmed-late");
	return 0;
}

WRAP(int, fence_file_lock, const char *resource, enum fence_file kind)
{
	assert_string_equal(resource, "r0");
	assert_int_equal(kind, FENCE_FILE_CONNECTED);
	if (faults.lock_fails)
		return -ENOSPC;
	connected_lock = open("/dev/null", O_RDONLY | O_CLOEXEC);
	return connected_lock;
}

static bool is_locked(void)
{
	return connected_lock >= 0 && fcntl(connected_lock, F_GETFD) >= 0;
}

void __wrap_detach_exit_after(unsigned int seconds)
{
	(void)seconds;
}

WRAP(int, handoff_release, struct vm_ctx *vm, const struct drbd_state *state,
     struct ferry_error *err)
{
	assert_ptr_equal(state, &drbd);
	handoffs[HANDOFF_GATE] = handoffs[HANDOFF_DISK] = HANDOFF_RELEASED;
	gate = GATE_CLOSED;
	if (faults.release_fails)
		return error_fail(err, EBUSY, "simulated");
	drbd.role = DRBD_SECONDARY;
	note("released");
	return 0;
}

WRAP(int, gate_start, const struct gate_opts *gate_opts, struct ferry_error *err)
{
	assert_false(drbd_any_peer_primary(&drbd));
	assert_true(!qemu_can_run || !gate_opts->domain); /* the guest must be held first */
	if (is_locked())
		note("locked");
	if (faults.target == TARGET_RACES)
		drbd.peers[0].role = DRBD_PRIMARY;
	if (faults.target == TARGET_RACES || faults.promotion_fails)
		return error_fail(err, EBUSY, "simulated");
	handoffs[HANDOFF_GATE] = handoffs[HANDOFF_DISK] = HANDOFF_NONE;
	gate = GATE_OPEN;
	drbd.role = DRBD_PRIMARY;
	note("taken-back");
	return 0;
}

enum handoff __wrap_handoff_file_read(enum handoff_object of, const char *resource, bool *ret_fresh)
{
	return handoffs[of];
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
	if (m->phase != MIGRATION_NONE)
		note(migration_phase_name(m->phase));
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
	if (faults.rollback_crashes) {
		qemu_can_run = false;
		qemu_lingers = 0;
		return error_fail(err, EIO, "simulated");
	}
	note("reclaimed");
	return 0;
}

/* The worker had paused it. */
int __wrap_vm_ctx_connect(struct vm_ctx *v, struct ferry_error *err)
{
	if (faults.domain_vanishes && strstr(calls, "released")) {
		qemu_can_run = false;
		qemu_lingers = 0;
		v->dom = NULL;
		v->info = (struct virt_info){ .state = VIRT_OFF };
		return 0;
	}
	v->dom = (struct virt_dom *)&drbd; /* it is never dereferenced */
	v->info = (struct virt_info){
		.state = VIRT_PAUSED_USER,
		.uuid = UUID,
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

WRAP(int, migration_confirm_prepare, struct migration_worker *worker, struct ferry_error *err)
{
	return 0;
}

WRAP(void, migration_converge_begin, struct migration_worker *worker)
{
}

WRAP(int, migration_destroy_target, struct migration_worker *worker, const char *id,
     struct ferry_error *err)
{
	return 0;
}

WRAP(bool, migration_is_lost, const struct vm_opts *opts, const char *domain, const char *target)
{
	return false;
}

WRAP(pid_t, virt_find_instance, const char *domain, const char *uuid)
{
	return QEMU_PID;
}

WRAP(int, virt_instance_start, pid_t id, uint64_t *ret_start)
{
	return 0;
}

WRAP(bool, virt_instance_alive, pid_t id, uint64_t start)
{
	return qemu_can_run || __real_virt_instance_alive(id, start);
}

WRAP(int, virt_get_xml, struct virt_dom *dom, char **ret_xml, struct ferry_error *err)
{
	static const char xml[] =
		"<domain type='kvm'><name>vm1</name><devices>"
		"<disk type='block' device='disk'><driver name='qemu' type='raw'/>"
		"<source dev='/dev/mapper/ferry-r0-0'/><target dev='vda'/>"
		"</disk></devices></domain>";

	if (!faults.incomplete_xml)
		return virt_complete_xml(xml, ret_xml, err);
	*ret_xml = strdup(xml);
	return 0;
}

WRAP(int, virt_job_active, struct virt_dom *dom, struct ferry_error *err)
{
	return 0;
}

WRAP(void, virt_dom_free, struct virt_dom *dom)
{
}

WRAP(int, storage_check_replicated, const struct vm_ctx *vm, const struct domstatus *status,
     struct ferry_error *err)
{
	return 0;
}

WRAP(void, proc_set_urgent, bool urgent)
{
}

WRAP(int, guest_hold, struct virt_dom *dom, const struct guest_ctx *ctx, struct ferry_error *err)
{
	note("held");
	return 0;
}

WRAP(int, firmware_start_replicator, const char *resource, const char *domain,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	note("replicator");
	return 0;
}

WRAP(int, virt_migrate, struct virt_dom *dom, const struct virt_migration *migration,
     struct ferry_deadline deadline, struct virt_progress *ret_last, struct ferry_error *err)
{
	/* The target must know if a demotion proves nothing. */
	assert_int_equal(strstr(migration->dest_xml, "provisional=") != NULL,
			 migration->sent || faults.incomplete_xml);
	*ret_last = (struct virt_progress){ 0 };
	qemu_can_run = true;
	note("precopy");
	if (migration->sent && !faults.unnoticed)
		migration->sent(migration->arg);

	qemu_can_run = faults.qemu == QEMU_LINGERS || faults.qemu == QEMU_RESUMES;
	qemu_lingers = qemu_can_run ? -1 : 0;
	if (!qemu_can_run)
		note("gone");
	if (faults.qemu == QEMU_RESUMES || faults.qemu == QEMU_CRASHES)
		return error_fail(err, EIO, "simulated");
	if (faults.qemu == QEMU_KILLED && migration->gone)
		migration->gone(migration->arg, ret_last);
	if (faults.slow_call)
		note("returned");
	return 0;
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
					    .early = true,
					    .source_pid = QEMU_PID,
					    .epoch = 5,
					    .nonce = RUN };
	drbd_state_init(&drbd, "r0");
	drbd.exists = drbd.initial_done = true;
	drbd.role = DRBD_PRIMARY;
	drbd.nvolumes = drbd.npeers = 1;
	drbd.volumes[0].disk = DRBD_UPTODATE;
	drbd.peers[0] =
		(struct drbd_peer){ .connected = true, .nvolumes = 1, .role = DRBD_SECONDARY };
	drbd.peers[0].volumes[0] =
		(struct drbd_peer_volume){ .disk = DRBD_UPTODATE, .replication = "Established" };
	agent_killed = record_refused = conf_is_slow = log_has_success = false;
	confirmed_pid = qemu_lingers = 0;
	qemu_can_run = false;
	connected_lock = -1;
	faults = (struct faults){ 0 };
	handoffs[HANDOFF_GATE] = handoffs[HANDOFF_DISK] = HANDOFF_NONE;
	gate = GATE_OPEN;
	calls[0] = '\0';
}

/* Complete the migration, and return whether migration_finish_early() did all of it. */
static bool finish_early(void)
{
	struct migration_worker m = {
		.vm = { .opts = &opts, .domain = "vm1", .conf.minors = { 3 } },
		.target = "node2",
		.record = record,
		.handoff = MIGRATION_HANDOFF_PLANNED,
	};

	m.lock = m.takeover_lock = -1;
	migration_finish_early(&m);
	migration_complete(&m, NULL);
	return m.finished;
}

static void test_the_order(void **state)
{
	(void)state;
	given_a_migration();
	assert_true(finish_early());
	assert_string_equal(calls, "provisional released confirmation sent certified reply");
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
	assert_true(finish_early());
	assert_string_equal(calls, "provisional released sent taken-back token certified");
	given_a_migration();
	drbd.peers[0].connected = false;
	assert_false(finish_early());
	assert_string_equal(calls, "sent token returning");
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
	assert_int_equal(err.err, 0);
	assert_int_equal(record.phase, expected);
	assert_null(strstr(calls, "token"));
	assert_true(disk.has_token);
}

static void test_killed_after_the_token(void **state)
{
	(void)state;
	given_a_migration();
	agent_killed = record_refused = true; /* this leaves the same record and disk */
	assert_true(finish_early());
	assert_int_equal(record.phase, MIGRATION_SENT);
	record_refused = false;
	recover(MIGRATION_COMMITTED);
	/* The guest is stopped, or started here again. */
	assert_int_equal(migration_delete_record("vm1", NULL), 0);
	assert_int_equal(record.phase, MIGRATION_NONE);
	/* The record could not be written, and the disk is the peer's. */
	given_a_migration();
	record_refused = true;
	assert_true(finish_early());
	assert_string_equal(calls, "provisional released confirmation sent reply");
	handoffs[HANDOFF_GATE] = handoffs[HANDOFF_DISK] = HANDOFF_NONE; /* Pacemaker caught up */
	recover(MIGRATION_NONE);
}

/* It must not resume behind a closed gate; and once it is held, no monitor retries. */
static void test_paused_by_a_dead_worker(void **state)
{
	static const struct {
		int gate, r;
		const char *calls;
	} rows[] = {
		{ GATE_OPEN, 0, "held reclaimed replicator" },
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
	struct vm_opts late = opts;

	late.early_handoff = false;
	given_a_migration();
	record.phase = MIGRATION_NONE;
	assert_int_equal(migration_run(&late, "node2", &err), 0);
	assert_string_equal(calls, "sending precopy gone sent token certified reply");
	assert_false(record.early);

	given_a_migration();
	record.phase = MIGRATION_NONE;
	faults.qemu = QEMU_LINGERS;
	assert_int_equal(migration_run(&late, "node2", &err), -ETIMEDOUT);
	assert_string_equal(calls, "sending precopy failed");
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
		{ true, 0, GATE_CLOSED, MIGRATION_NONE }, /* it is only confirmed */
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

struct outcome {
	struct faults faults;
	const char *calls; /* after the pre-copy */
};

static void check_outcomes(const struct outcome *rows, size_t count)
{
	for (size_t i = 0; i < count; i++) {
		g_autofree char *expected = g_strconcat("sending precopy ", rows[i].calls, NULL);
		struct ferry_error err = FERRY_ERROR_INIT;
		int r;

		given_a_migration();
		record.phase = MIGRATION_NONE;
		faults = rows[i].faults;
		r = migration_run(&opts, "node2", &err);
		assert_string_equal(calls, expected);
		assert_int_equal(err.err, -r);
		assert_false(is_locked());
		/* This record would keep the supervisor from booting a guest that is lost. */
		assert_int_not_equal(record.phase, MIGRATION_ROLLING_BACK);
	}
}

#define RELEASED "provisional released "
#define CONFIRMED RELEASED "gone confirmation sent "

static void test_early_handoff(void **state)
{
	static const struct outcome rows[] = {
		{ { .qemu = QEMU_KILLED }, CONFIRMED "certified reply" },
		{ { .qemu = QEMU_EXITS }, CONFIRMED "certified reply" },
		{ { .unnoticed = true }, "gone " RELEASED "confirmation sent certified reply" },
		/* The promotion proves that only libvirt's reply was lost. */
		{ { .confirmation_fails = true }, CONFIRMED "certified reply" },
		{ { .target = TARGET_RACES }, CONFIRMED "locked certified reply" },
		{ { .killed_after = "confirmation" }, CONFIRMED "certified" },
	};

	check_outcomes(rows, G_N_ELEMENTS(rows));
}

/* A guest that should return is lost here, because its target has died. That is no failure. */
static void test_early_handoff_given_up(void **state)
{
	static const struct outcome rows[] = {
		{ { .killed_after = "released" }, RELEASED "gone sent taken-back token certified" },
		{ { .release_fails = true },
		  "provisional gone sent taken-back token certified reply" },
		{ { .lost_after = "precopy" }, "gone sent token returning reply" },
		{ { .lost_after = "provisional" }, "provisional gone sent token returning reply" },
		{ { .lost_after = "released" },
		  RELEASED "gone sent taken-back token returning reply" },
		/* The final token does not wait for libvirt's call. */
		{ { .target = TARGET_NEVER, .slow_call = true },
		  CONFIRMED "locked taken-back token certified reply returned" },
		{ { .killed_after = "released", .slow_call = true },
		  RELEASED "gone sent taken-back token certified returned" },
		{ { .lost_after = "released", .slow_call = true },
		  RELEASED "gone sent taken-back token returned returning reply" },
	};

	check_outcomes(rows, G_N_ELEMENTS(rows));
}

/* The target may promote at any moment, so the source needs the lock and a connection. */
static void test_take_back_after_confirmation(void **state)
{
	static const struct outcome rows[] = {
		{ { .target = TARGET_NEVER }, CONFIRMED "locked taken-back token certified reply" },
		{ { .target = TARGET_NEVER, .lock_fails = true }, CONFIRMED "certified reply" },
		{ { .target = TARGET_NEVER, .promotion_fails = true },
		  CONFIRMED "locked certified reply" },
		{ { .target = TARGET_LATE }, CONFIRMED "certified reply" },
		{ { .lost_after = "confirmation" }, CONFIRMED "certified reply" },
	};

	check_outcomes(rows, G_N_ELEMENTS(rows));
}

#define LINK_BREAKS .lost_after = "confirmation", .confirmation_fails = true

/* If the disk cannot be taken back, a confirmation replaces the final token. */
static void test_late_confirmation(void **state)
{
	static const struct outcome rows[] = {
		{ { LINK_BREAKS }, CONFIRMED "confirmed-late certified reply" },
		{ { .lost_after = "released", .promotion_fails = true },
		  RELEASED "gone sent confirmation confirmed-late certified reply" },
		/* A failed confirmation may have arrived, so the second attempt needs the lock. */
		{ { .killed_after = "released", .promotion_fails = true, .cib_fails = true },
		  RELEASED "gone sent locked failed" },
		{ { LINK_BREAKS, .cib_fails = true }, CONFIRMED "failed" },
	};

	check_outcomes(rows, G_N_ELEMENTS(rows));
	assert_int_equal(record.phase, MIGRATION_SENT);
}

/* This guest would lose writes if libvirt resumed it behind a closed gate. */
static void test_incomplete_xml(void **state)
{
	static const struct outcome rows[] = {
		{ { .incomplete_xml = true },
		  "gone " RELEASED "confirmation sent certified reply" },
		{ { .incomplete_xml = true, .qemu = QEMU_RESUMES }, "reclaimed replicator failed" },
	};

	check_outcomes(rows, G_N_ELEMENTS(rows));
}

/* A confirmation needs both libvirt's success and a QEMU that is gone. */
static void test_no_confirmation(void **state)
{
	static const struct outcome rows[] = {
		{ { .qemu = QEMU_LINGERS }, RELEASED "failed" },
		{ { .qemu = QEMU_CRASHES }, RELEASED "gone taken-back lost-sight failed" },
		{ { .qemu = QEMU_RESUMES },
		  RELEASED "taken-back held reclaimed replicator failed" },
		{ { .qemu = QEMU_RESUMES, .promotion_fails = true }, RELEASED "held failed" },
		{ { .qemu = QEMU_RESUMES, .unnoticed = true, .rollback_crashes = true },
		  "lost-sight failed" },
		{ { .qemu = QEMU_RESUMES, .domain_vanishes = true },
		  RELEASED "taken-back lost-sight failed" },
		{ { .qemu = QEMU_RESUMES, .unnoticed = true }, "reclaimed replicator failed" },
	};

	check_outcomes(rows, G_N_ELEMENTS(rows));
}

static void given_a_released_disk(void)
{
	struct vm_ctx vm = { .opts = &opts, .conf.minors = { 3 } };

	given_a_migration();
	assert_int_equal(storage_driver(&opts)->handoff->release(&vm, &record, NULL, NULL), 0);
	calls[0] = '\0';
}

static void test_recovery_of_a_released_disk(void **state)
{
	static const struct {
		const char *calls;
		enum migration_phase phase;
		bool succeeded, on_source, peer_primary, disconnected;
		bool demoted; /* Pacemaker knows of the demotion */
	} rows[] = {
		{ "sent locked taken-back token certified", MIGRATION_COMMITTED,
		  .succeeded = true },
		{ "sent confirmed-late certified", MIGRATION_COMMITTED, .succeeded = true,
		  .peer_primary = true },
		{ "sent confirmed-late certified", MIGRATION_COMMITTED, .succeeded = true,
		  .disconnected = true },
		{ "sent confirmed-late certified", MIGRATION_COMMITTED, .succeeded = true,
		  .demoted = true },
		{ "lost-sight", MIGRATION_IN_DOUBT, .succeeded = false },
		{ "taken-back held reclaimed replicator", MIGRATION_NONE, .on_source = true },
		/* No confirmation was sent, so the target cannot have promoted. */
		{ "taken-back held reclaimed replicator", MIGRATION_NONE, .on_source = true,
		  .disconnected = true },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		given_a_released_disk();
		log_has_success = rows[i].succeeded;
		qemu_can_run = rows[i].on_source;
		drbd.peers[0].connected = !rows[i].disconnected;
		if (rows[i].peer_primary)
			drbd.peers[0].role = DRBD_PRIMARY;
		if (rows[i].demoted)
			handoffs[HANDOFF_DISK] = HANDOFF_NONE;
		assert_int_equal(migration_recover("vm1", &opts, NULL), 0);
		assert_string_equal(calls, rows[i].calls);
		assert_int_equal(record.phase, rows[i].phase);
	}
}

/* The record is kept, without an error, until the CIB has the proof. */
static void test_recovery_keeps_the_record(void **state)
{
	static const struct {
		struct faults then;
		enum handoff handoff; /* HANDOFF_NONE: Pacemaker has caught up by then */
		enum migration_phase phase;
		const char *calls;
	} rows[] = {
		{ { .cib_fails = false },
		  HANDOFF_RELEASED,
		  MIGRATION_COMMITTED,
		  "confirmed-late certified" },
		{ { .cib_fails = false }, HANDOFF_NONE, MIGRATION_NONE, "confirmed-late" },
		{ { .cib_fails = true }, HANDOFF_NONE, MIGRATION_SENT, "" },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		given_a_released_disk();
		log_has_success = true;
		drbd.peers[0].connected = false;
		faults.cib_fails = true;
		recover(MIGRATION_SENT);
		assert_int_equal(migration_delete_record("vm1", NULL), 0);
		assert_int_equal(record.phase, MIGRATION_SENT);

		faults = rows[i].then;
		handoffs[HANDOFF_GATE] = handoffs[HANDOFF_DISK] = rows[i].handoff;
		recover(rows[i].phase);
		assert_string_equal(calls, rows[i].calls);
	}
}

/* A connection to a third node does not show whether the target has promoted. */
static void test_take_back_needs_the_target(void **state)
{
	for (int connected = 0; connected <= 1; connected++) {
		given_a_released_disk();
		log_has_success = true;
		drbd.peers[drbd.npeers++] = drbd.peers[0];
		strcpy(drbd.peers[0].name, "node3");
		strcpy(drbd.peers[1].name, "node2");
		drbd.peers[1].connected = connected;
		assert_int_equal(migration_recover("vm1", &opts, NULL), 0);
		assert_string_equal(calls, connected ? "sent locked taken-back token certified"
						     : "sent confirmed-late certified");
	}
}

/* After the gate's stop, only a proven success of an early handoff is confirmed. */
static void test_confirmation_after_the_stop(void **state)
{
	static const struct {
		enum migration_phase phase;
		bool early, succeeded, confirmed;
	} rows[] = {
		{ MIGRATION_SENDING, true, true, true },
		{ MIGRATION_SENDING, true, false, false },
		{ MIGRATION_SENDING, false, true, false },
		{ MIGRATION_SENT, false, true, false },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		given_a_migration();
		gate = GATE_CLOSED;
		drbd.role = DRBD_SECONDARY;
		record.phase = rows[i].phase;
		log_has_success = rows[i].succeeded;
		record.early = rows[i].early;
		assert_int_equal(migration_recover("vm1", &opts, NULL), 0);
		assert_int_equal(strstr(calls, "confirmed-late") != NULL, rows[i].confirmed);
		assert_int_equal(record.phase == MIGRATION_IN_DOUBT,
				 rows[i].phase == MIGRATION_SENDING && !rows[i].confirmed);
		assert_false(disk.has_token);
	}
}

/* A probe has deleted the records of the release, and the CIB cannot be written at first. */
static void test_confirmation_after_a_probe(void **state)
{
	given_a_released_disk();
	handoffs[HANDOFF_GATE] = handoffs[HANDOFF_DISK] = HANDOFF_NONE;
	log_has_success = true;
	faults.cib_fails = true;
	recover(MIGRATION_SENT);
	faults.cib_fails = false;
	recover(MIGRATION_NONE);
	assert_string_equal(calls, "confirmed-late");
}

static void test_start_awaits_confirmation(void **state)
{
	struct vm_opts start = opts;

	start.deadline = deadline_in(0);
	given_a_released_disk();
	record.phase = MIGRATION_SENT;
	drbd.peers[0].connected = false;
	faults.cib_fails = true;
	assert_int_equal(migration_recover_for_start("vm1", &start, NULL), -ETIMEDOUT);
	assert_int_equal(record.phase, MIGRATION_SENT);

	start.deadline = deadline_never();
	faults.cib_recovers = true;
	assert_int_equal(migration_recover_for_start("vm1", &start, NULL), 0);
	assert_string_equal(calls, "confirmed-late certified");
	assert_int_equal(record.phase, MIGRATION_NONE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_order),
		cmocka_unit_test(test_no_early_release),
		cmocka_unit_test(test_killed_after_the_token),
		cmocka_unit_test(test_paused_by_a_dead_worker),
		cmocka_unit_test(test_worker_waits_for_exit),
		cmocka_unit_test(test_recovery_waits_for_exit),
		cmocka_unit_test(test_recovery_needs_proof),
		cmocka_unit_test(test_early_handoff),
		cmocka_unit_test(test_early_handoff_given_up),
		cmocka_unit_test(test_take_back_after_confirmation),
		cmocka_unit_test(test_late_confirmation),
		cmocka_unit_test(test_incomplete_xml),
		cmocka_unit_test(test_no_confirmation),
		cmocka_unit_test(test_recovery_of_a_released_disk),
		cmocka_unit_test(test_recovery_keeps_the_record),
		cmocka_unit_test(test_take_back_needs_the_target),
		cmocka_unit_test(test_confirmation_after_the_stop),
		cmocka_unit_test(test_confirmation_after_a_probe),
		cmocka_unit_test(test_start_awaits_confirmation),
	};

	return cmocka_run_group_tests_name("hand_over", tests, NULL, NULL);
}
