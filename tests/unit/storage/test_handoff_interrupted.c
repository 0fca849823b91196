/* SPDX-License-Identifier: GPL-2.0-or-later */
/* An early handoff that is interrupted or fails, and which action must complete it. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "lib/disk/disk.h"
#include "lib/disk/handoff_file.h"
#include "lib/drbd/drbd.h"
#include "lib/gate/device.h"
#include "lib/storage/gate_handoff.h"
#include "lib/util/bounded.h"
#include "lib/util/ocf.h"

static enum handoff record; /* of the gate */
static enum gate_state gate;
static int acquire_result, resume_result; /* 0 or -errno */
static unsigned int volumes, promotions, queries;
/*
 * The peer demotes after this many queries. 0: we are Primary already; -1: the peer is gone; -2:
 * likewise, and DRBD reports it late; -3: it has demoted, and its disk has failed.
 */
static int demoted_after;
static int (*child)(void *arg, void *reply, struct ferry_error *err);
static void *child_arg;
static union { /* the child's reply begins with what it knows of the disk */
	struct drbd_state disk;
	max_align_t buffer[1024];
} child_reply;

enum handoff __wrap_handoff_file_read(enum handoff_object of, const char *resource,
				      bool *ret_fresh);
void __wrap_handoff_file_end(enum handoff_object of, const char *resource);
int __wrap_handoff_file_lock(const char *resource, struct ferry_deadline d);
int __wrap_drbd_module_major(void);
int __wrap_drbd_watch_open(const char *resource, struct drbd_watch **ret_w,
			   struct ferry_error *err);
int __wrap_drbd_watch_until(struct drbd_watch *w,
			    bool (*done)(const struct drbd_state *s, void *arg), void *arg,
			    struct ferry_deadline d, struct drbd_state *ret_state,
			    struct ferry_error *err);
int __wrap_drbd_primary(const struct drbd_state *s, struct ferry_deadline d,
			struct ferry_error *err);
int __wrap_bounded_begin(const char *what,
			 int (*fn)(void *arg, void *reply, struct ferry_error *err), void *arg,
			 const void *reply, size_t size, struct bounded **ret_b,
			 struct ferry_error *err);
int __wrap_bounded_end(struct bounded *b, void *reply, struct ferry_deadline d,
		       struct ferry_error *err);
int __wrap_quorum_query(bool *ret_quorate, struct ferry_error *err);
int __wrap_gate_resource_state(const char *resource);
int __wrap_storage_load(struct vm_ctx *v, struct ferry_error *err);
int __wrap_storage_resume_guest(struct vm_ctx *v, struct ferry_error *err);

enum handoff __wrap_handoff_file_read(enum handoff_object of, const char *resource, bool *ret_fresh)
{
	(void)resource;
	(void)ret_fresh;
	return of == HANDOFF_GATE ? record : HANDOFF_NONE;
}

void __wrap_handoff_file_end(enum handoff_object of, const char *resource)
{
	(void)of;
	(void)resource;
}

int __wrap_handoff_file_lock(const char *resource, struct ferry_deadline d)
{
	(void)resource;
	(void)d;
	return -ENOENT;
}

int __wrap_drbd_module_major(void)
{
	return 8;
}

int __wrap_drbd_watch_open(const char *resource, struct drbd_watch **ret_w, struct ferry_error *err)
{
	(void)resource;
	(void)err;
	*ret_w = NULL;
	return 0;
}

/* DRBD 8.4 reports Primary if any volume is. */
int __wrap_drbd_watch_until(struct drbd_watch *w,
			    bool (*done)(const struct drbd_state *s, void *arg), void *arg,
			    struct ferry_deadline d, struct drbd_state *ret_state,
			    struct ferry_error *err)
{
	(void)w;
	(void)d;
	(void)err;
	drbd_state_init(ret_state, "r0");
	ret_state->exists = true;
	ret_state->initial_done = demoted_after != -2;
	ret_state->role = demoted_after ? DRBD_SECONDARY : DRBD_PRIMARY;
	ret_state->npeers = 1;
	ret_state->peers[0] =
		(struct drbd_peer){ .connected = demoted_after >= 0 || demoted_after == -3,
				    .role = demoted_after > 0 ? DRBD_PRIMARY : DRBD_SECONDARY };
	ret_state->nvolumes = volumes;
	for (unsigned int i = 0; i < volumes; i++)
		ret_state->volumes[i] =
			(struct drbd_volume){ .volume = (int)i, .disk = DRBD_UPTODATE };
	if (!done || done(ret_state, arg))
		return 0;
	queries++;
	demoted_after += demoted_after == -2 ? 1 : -(demoted_after > 0);
	return -ETIMEDOUT;
}

int __wrap_drbd_primary(const struct drbd_state *s, struct ferry_deadline d,
			struct ferry_error *err)
{
	(void)s;
	(void)d;
	(void)err;
	promotions++;
	if (demoted_after == -3)
		demoted_after = 0;
	return 0;
}

int __wrap_bounded_begin(const char *what,
			 int (*fn)(void *arg, void *reply, struct ferry_error *err), void *arg,
			 const void *reply, size_t size, struct bounded **ret_b,
			 struct ferry_error *err)
{
	child = fn;
	child_arg = arg;
	(void)what;
	assert_true(size <= sizeof child_reply);
	memcpy(&child_reply, reply, size);
	(void)err;
	*ret_b = NULL;
	return 0;
}

int __wrap_bounded_end(struct bounded *b, void *reply, struct ferry_deadline d,
		       struct ferry_error *err)
{
	(void)b;
	(void)d;
	drbd_state_init(reply, "r0");
	return acquire_result < 0 ? error_set(err, OCF_ERR_GENERIC, -acquire_result, "not taken")
				  : 0;
}

int __wrap_quorum_query(bool *ret_quorate, struct ferry_error *err)
{
	(void)err;
	*ret_quorate = true;
	return 0;
}

int __wrap_gate_resource_state(const char *resource)
{
	(void)resource;
	return gate;
}

int __wrap_storage_load(struct vm_ctx *v, struct ferry_error *err)
{
	(void)v;
	(void)err;
	return 0;
}

int __wrap_storage_resume_guest(struct vm_ctx *v, struct ferry_error *err)
{
	(void)v;
	return resume_result < 0 ? error_set(err, OCF_ERR_GENERIC, -resume_result, "not resumed")
				 : 0;
}

static void test_a_promotion_of_some_volumes(void **state)
{
	const struct disk_opts o = { .resource = "r0", .deadline = deadline_in(1000) };
	struct ferry_error err = FERRY_ERROR_INIT;

	(void)state;
	volumes = 2;
	assert_int_equal(disk_promote(&o, &err), 0);
	assert_int_equal(promotions, 1);
	volumes = 1;
	assert_int_equal(disk_promote(&o, &err), 0);
	assert_int_equal(promotions, 1);
}

/* A guest arrives. Returns 0 also if resuming it is left to Pacemaker. */
static int migrate_in(int disk, int guest, enum gate_state g, enum handoff h)
{
	const struct vm_opts o = { .gate = "r0",
				   .early_handoff = true,
				   .deadline = deadline_in(1000) };
	struct vm_ctx v = { .opts = &o, .domain = "no-such-guest" };
	struct ferry_error err = FERRY_ERROR_INIT;

	acquire_result = disk;
	resume_result = guest;
	gate = g;
	record = h;
	return handoff_acquire_end(handoff_acquire_begin(&o, "node2"), &v, true, &err);
}

static void test_failed_resume(void **state)
{
	(void)state;
	assert_int_equal(migrate_in(0, 0, GATE_OPEN, HANDOFF_ACQUIRED), 0);
	/* Its start of the gate is to come. */
	assert_int_equal(migrate_in(-ETIMEDOUT, 0, GATE_CLOSED, HANDOFF_NONE), 0);
	assert_int_equal(migrate_in(0, -EIO, GATE_OPEN, HANDOFF_ACQUIRED), 0);
	/* It believes that gate open, and would leave the guest paused for good. */
	assert_int_equal(migrate_in(0, -EIO, GATE_OPEN, HANDOFF_NONE), -EIO);
	assert_int_equal(migrate_in(-EINVAL, -EIO, GATE_OPEN, HANDOFF_NONE), -EIO);
	/* Nothing had to be taken: its disk may have failed, and the peer's serve it. */
	assert_int_equal(migrate_in(-EINVAL, 0, GATE_OPEN, HANDOFF_NONE), 0);
	assert_int_equal(migrate_in(-EINVAL, -EIO, GATE_OPEN, HANDOFF_ACQUIRED), 0);
	assert_int_equal(migrate_in(-ETIMEDOUT, 0, GATE_CLOSED, HANDOFF_RELEASED), -ETIMEDOUT);
}

/* A returning guest waits for its disk only while a peer could still release it. */
static void test_peer_never_demotes(void **state)
{
	const struct vm_opts o = { .gate = "r0", .deadline = deadline_in(60000) };
	struct vm_ctx v = { .opts = &o, .domain = "no-such-guest" };
	struct handoff_acquisition *t;
	struct ferry_error err = FERRY_ERROR_INIT;

	(void)state;
	volumes = 1;
	record = HANDOFF_RELEASED;
	gate = GATE_OPEN;
	t = handoff_acquire_begin(&o, "node2");
	demoted_after = 3;
	child(child_arg, &child_reply, &err);
	assert_int_equal(queries, 3);
	demoted_after = -1;
	queries = 0;
	assert_int_equal(child(child_arg, &child_reply, &err), -ETIMEDOUT);
	assert_int_equal(queries, 1);
	demoted_after = -2;
	queries = 0;
	assert_int_equal(child(child_arg, &child_reply, &err), -ETIMEDOUT);
	assert_int_equal(queries, 2);
	demoted_after = -3;
	promotions = 0;
	child(child_arg, &child_reply, &err);
	assert_int_equal(promotions, 1);
	assert_int_equal(child_reply.disk.role, DRBD_PRIMARY);
	demoted_after = 0;
	handoff_acquire_end(t, &v, false, &err);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_promotion_of_some_volumes),
		cmocka_unit_test(test_failed_resume),
		cmocka_unit_test(test_peer_never_demotes),
	};

	return cmocka_run_group_tests_name("handoff_cut", tests, NULL, NULL);
}
