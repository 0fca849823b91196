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

#include "lib/disk/handoff_file.h"
#include "lib/gate/device.h"
#include "lib/migration/recover.h"
#include "lib/migration/worker.h"
#include "lib/owner/disk.h"
#include "lib/storage/gate_handoff.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"
#include "lib/vm/migration_file.h"

#define UUID "11111111-2222-3333-4444-555555555555"
#define RUN "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define OTHER "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define MIGRATION_ID "11111111111111111111111111111111"

static struct owner_record disk;
static enum drbd_role role;
static struct migration_record record;
static struct drbd_state drbd;
static bool agent_killed, record_refused, conf_is_slow;
static int gate;
static char calls[200]; /* what was done, in its order */

int __wrap_owner_disk_update(int minor,
			     int (*change)(void *arg, struct owner_record *s,
					   struct ferry_error *err),
			     void *arg, struct ferry_deadline d, struct owner_record *ret_owner,
			     struct ferry_error *err);
int __wrap_gate_list_configured(const struct drbd_conf *c, struct gate_device *ret_gates,
				unsigned int *ret_n, struct ferry_error *err);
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

int __wrap_gate_list_configured(const struct drbd_conf *c, struct gate_device *ret_gates,
				unsigned int *ret_n, struct ferry_error *err)
{
	(void)c;
	(void)err;
	ret_gates[0] = (struct gate_device){ .sectors = 4096 };
	*ret_n = 1;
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
		.meta = { .state = RUN_META_RUNNING, .epoch = 5, .nonce = RUN }
	};
	return 0;
}

int __wrap_virt_set_run_meta(struct virt_dom *d, const struct run_meta *m, struct ferry_error *err)
{
	(void)d;
	(void)err;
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
	agent_killed = record_refused = conf_is_slow = false;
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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_order),
		cmocka_unit_test(test_no_early_release),
		cmocka_unit_test(test_killed_after_the_reply),
		cmocka_unit_test(test_paused_by_a_dead_worker),
	};

	return cmocka_run_group_tests_name("hand_over", tests, NULL, NULL);
}
