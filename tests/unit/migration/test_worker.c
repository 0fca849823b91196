/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest has moved: in which order its source says so and gives the disk away, and what a mover
 * leaves that is killed in between. */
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
#define MOVE "11111111111111111111111111111111"

static struct owner_record disk;
static enum drbd_role role;
static struct migration_record record;
static struct drbd_state drbd;
static bool agent_killed, record_refused, conf_is_slow;
static int gate;
static char seen[200]; /* what was done, in its order */

int __wrap_owner_disk_update(
	int minor, int (*change)(void *arg, struct owner_record *s, struct ferry_error *e),
	void *arg, struct ferry_deadline d, struct owner_record *ret_owner, struct ferry_error *e);
int __wrap_gate_list_configured(const struct drbd_conf *c, struct gate_device *ret_gates,
				unsigned int *ret_n, struct ferry_error *e);
int __wrap_drbd_get_state(const char *resource, struct ferry_deadline d,
			  struct drbd_state *ret_state, struct ferry_error *e);
int __wrap_drbd_watch_poll(struct drbd_watch *w, const struct drbd_state **ret_state,
			   struct ferry_error *e);
void __wrap_drbd_watch_close(struct drbd_watch *w);
bool __wrap_detach_succeed(struct detached *self);
void __wrap_detach_exit_after(unsigned int seconds);
void __wrap_handoff_release(struct vm_ctx *v, const struct drbd_state *s);
enum handoff __wrap_handoff_file_read(enum handoff_object of, const char *resource,
				      bool *ret_fresh);
int __wrap_migration_file_read(const char *domain, struct migration_record *ret_migration,
			       struct ferry_error *e);
int __wrap_migration_file_write(const struct migration_record *m, struct ferry_error *e);
int __wrap_migration_file_remove(const char *domain, struct ferry_error *e);
int __wrap_migration_lock(const char *domain, struct ferry_deadline d, int *ret_fd,
			  struct ferry_error *e);
int __wrap_storage_load(struct vm_ctx *v, struct ferry_error *e);
int __wrap_gate_resource_state(const char *resource);
int __wrap_guest_reclaim(struct virt_dom *dom, const struct guest_ctx *w, struct ferry_error *e);
int __wrap_vm_ctx_connect(struct vm_ctx *v, struct ferry_error *e);
int __wrap_virt_set_run_meta(struct virt_dom *d, const struct run_meta *m, struct ferry_error *e);
int __wrap_virt_get_info(struct virt_dom *d, struct virt_info *ret_info, struct ferry_error *e);

static void note(const char *what)
{
	size_t len = strlen(seen);

	snprintf(seen + len, sizeof seen - len, "%s%s", len ? " " : "", what);
}

int __wrap_owner_disk_update(
	int minor, int (*change)(void *arg, struct owner_record *s, struct ferry_error *e),
	void *arg, struct ferry_deadline d, struct owner_record *ret_owner, struct ferry_error *e)
{
	struct owner_record s = disk;
	int r = change(arg, &s, e);

	(void)d;
	assert_int_equal(minor, 3);
	assert_null(ret_owner);
	assert_int_equal(role, DRBD_PRIMARY);
	if (r == 1) {
		disk = s;
		note("certificate");
	}
	return r;
}

int __wrap_gate_list_configured(const struct drbd_conf *c, struct gate_device *ret_gates,
				unsigned int *ret_n, struct ferry_error *e)
{
	(void)c;
	(void)e;
	ret_gates[0] = (struct gate_device){ .sectors = 4096 };
	*ret_n = 1;
	return 0;
}

int __wrap_drbd_get_state(const char *resource, struct ferry_deadline d,
			  struct drbd_state *ret_state, struct ferry_error *e)
{
	(void)d;
	(void)e;
	drbd_state_init(ret_state, resource);
	ret_state->role = role;
	return 0;
}

int __wrap_drbd_watch_poll(struct drbd_watch *w, const struct drbd_state **ret_state,
			   struct ferry_error *e)
{
	(void)w;
	(void)e;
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
		note("answer");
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
	note("given");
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
			       struct ferry_error *e)
{
	(void)domain;
	(void)e;
	*ret_migration = record;
	return 0;
}

int __wrap_migration_file_write(const struct migration_record *m, struct ferry_error *e)
{
	if (record_refused && m->phase == MIGRATION_COMMITTED)
		return error_set(e, OCF_ERR_GENERIC, ENOSPC, "played");
	record = *m;
	note(migration_phase_name(m->phase));
	return 0;
}

int __wrap_migration_file_remove(const char *domain, struct ferry_error *e)
{
	(void)domain;
	(void)e;
	record.phase = MIGRATION_NONE;
	return 0;
}

int __wrap_migration_lock(const char *domain, struct ferry_deadline d, int *ret_fd,
			  struct ferry_error *e)
{
	(void)domain;
	(void)d;
	(void)e;
	*ret_fd = -1;
	return 0;
}

int __wrap_storage_load(struct vm_ctx *v, struct ferry_error *e)
{
	if (conf_is_slow)
		return error_set(e, OCF_ERR_GENERIC, ETIMEDOUT, "played");
	v->conf.minors[0] = 3;
	return 0;
}

int __wrap_gate_resource_state(const char *resource)
{
	return resource ? gate : GATE_ABSENT;
}

int __wrap_guest_reclaim(struct virt_dom *dom, const struct guest_ctx *w, struct ferry_error *e)
{
	(void)dom;
	(void)w;
	(void)e;
	note("confirmed");
	return 0;
}

/* The mover had paused it. */
int __wrap_vm_ctx_connect(struct vm_ctx *v, struct ferry_error *e)
{
	(void)e;
	v->info = (struct virt_info){
		.state = VIRT_PAUSED_USER,
		.meta = { .state = RUN_META_RUNNING, .epoch = 5, .nonce = RUN }
	};
	return 0;
}

int __wrap_virt_set_run_meta(struct virt_dom *d, const struct run_meta *m, struct ferry_error *e)
{
	(void)d;
	(void)e;
	note(run_meta_state_name(m->state));
	return 0;
}

int __wrap_virt_get_info(struct virt_dom *d, struct virt_info *ret_info, struct ferry_error *e)
{
	(void)d;
	(void)ret_info;
	(void)e;
	return 0;
}

static const struct vm_opts opts = { .gate = "r0",
				     .node = "node1",
				     .early_handoff = true,
				     .deadline = { INT64_MAX } };

static void given_a_move(void)
{
	disk = (struct owner_record){ .seq = 4,
				      .epoch = 5,
				      .uuid = UUID,
				      .nonce = RUN,
				      .node = "node1" };
	record = (struct migration_record){ .phase = MIGRATION_SENDING,
					    .id = MOVE,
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
	seen[0] = '\0';
}

/* False: it came back, for the usual way. */
static bool it_has_gone(void)
{
	struct migration_worker m = {
		.vm = { .opts = &opts, .domain = "vm1", .conf.minors = { 3 } },
		.target = "node2",
		.rec = record
	};

	m.lock = -1;
	migration_finish_early(&m);
	return m.finished;
}

static void test_the_order(void **state)
{
	(void)state;
	given_a_move();
	assert_true(it_has_gone());
	assert_string_equal(seen, "sent certificate answer certified given");
	assert_true(disk.has_token);
	assert_string_equal(disk.token.migration, MOVE);
	assert_string_equal(disk.token.to, "node2");
	assert_int_equal(disk.token.volumes, 1);
	assert_int_equal(disk.token.volume_bytes[0], 4096 * 512);
}

static void test_nothing_is_given(void **state)
{
	(void)state;
	given_a_move();
	agent_killed = true;
	assert_false(it_has_gone());
	assert_string_equal(seen, "sent certificate");
	given_a_move();
	drbd.peers[0].connected = false;
	assert_false(it_has_gone());
	assert_string_equal(seen, "sent certificate");
	given_a_move();
	strcpy(disk.nonce, OTHER);
	assert_false(it_has_gone());
	assert_string_equal(seen, "sent");
	assert_false(disk.has_token);
	given_a_move();
	memset(&disk, 0, sizeof disk);
	assert_false(it_has_gone());
	assert_string_equal(seen, "sent");
}

/* Whoever comes next: the guest's stop, the gate's, a start. */
static void settle(enum migration_phase expected)
{
	struct ferry_error e = FERRY_ERROR_INIT;

	seen[0] = '\0';
	assert_int_equal(migration_recover("vm1", &opts, &e), 0);
	assert_int_equal(record.phase, expected);
	assert_null(strstr(seen, "certificate"));
	assert_true(disk.has_token);
}

static void test_killed_after_the_answer(void **state)
{
	(void)state;
	given_a_move();
	agent_killed = true; /* as far as the record and the disk go, that is the same */
	assert_false(it_has_gone());
	assert_int_equal(record.phase, MIGRATION_SENT);
	settle(MIGRATION_COMMITTED);
	/* The guest is stopped, or started here again. */
	assert_int_equal(migration_delete_record("vm1", NULL), 0);
	assert_int_equal(record.phase, MIGRATION_NONE);
	/* The record could not be written, and the disk is the peer's. */
	given_a_move();
	record_refused = true;
	assert_true(it_has_gone());
	assert_string_equal(seen, "sent certificate answer given");
	settle(MIGRATION_NONE);
}

/* Behind a closed gate it must not be let run; and once its mark says "held", no monitor tries
 * again what has failed. */
static void test_paused_by_a_dead_mover(void **state)
{
	static const struct {
		int gate, r;
		const char *seen;
	} rows[] = {
		{ GATE_OPEN, 0, "held confirmed" },
		{ GATE_CLOSED, 0, "held" },
		{ GATE_OPEN, -ETIMEDOUT, "" },
		{ -EIO, -EIO, "" },
	};

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		given_a_move();
		record.paused = true;
		record.qemu_pid = getpid();
		assert_int_equal(proc_start_time(record.qemu_pid, &record.qemu_start, NULL), 0);
		gate = rows[i].gate;
		conf_is_slow = rows[i].r == -ETIMEDOUT;
		assert_int_equal(migration_recover("vm1", &opts, NULL), rows[i].r);
		assert_string_equal(seen, rows[i].seen);
		assert_int_equal(record.phase, rows[i].r == 0 ? MIGRATION_NONE : MIGRATION_SENDING);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_order),
		cmocka_unit_test(test_nothing_is_given),
		cmocka_unit_test(test_killed_after_the_answer),
		cmocka_unit_test(test_paused_by_a_dead_mover),
	};

	return cmocka_run_group_tests_name("hand_over", tests, NULL, NULL);
}
