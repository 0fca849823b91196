/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What was cut short in an early hand-off, or does not succeed, and who must bring it to its end.
 */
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
static int taken, runs; /* 0 or -errno: the disk's taking, the guest's being let run */
static unsigned int volumes, promotions, looks;
static int left_after; /* the peer demotes before so many looks have failed; 0: Primary already; -1:
			* it is gone; -2: so it is, and DRBD is slow to tell; -3: it has demoted,
			* and its replica has failed */
static int (*child)(void *arg, void *reply, struct ferry_error *e);
static void *child_arg;
static union { /* the child's reply begins with what it knows of the disk */
	struct drbd_state disk;
	max_align_t room[1024];
} child_reply;

enum handoff __wrap_handoff_file_read(enum handoff_object of, const char *resource,
				      bool *ret_fresh);
void __wrap_handoff_file_end(enum handoff_object of, const char *resource);
int __wrap_handoff_file_lock(const char *resource, struct ferry_deadline d);
int __wrap_drbd_module_major(void);
int __wrap_drbd_watch_open(const char *resource, struct drbd_watch **ret_w, struct ferry_error *e);
int __wrap_drbd_watch_until(struct drbd_watch *w,
			    bool (*done)(const struct drbd_state *s, void *arg), void *arg,
			    struct ferry_deadline d, struct drbd_state *ret_state,
			    struct ferry_error *e);
int __wrap_drbd_primary(const struct drbd_state *s, struct ferry_deadline d, struct ferry_error *e);
int __wrap_bounded_begin(const char *what, int (*fn)(void *arg, void *reply, struct ferry_error *e),
			 void *arg, const void *reply, size_t size, struct bounded **ret_b,
			 struct ferry_error *e);
int __wrap_bounded_end(struct bounded *b, void *reply, struct ferry_deadline d,
		       struct ferry_error *e);
int __wrap_quorum_query(bool *ret_quorate, struct ferry_error *e);
int __wrap_gate_resource_state(const char *resource);
int __wrap_storage_load(struct vm_ctx *v, struct ferry_error *e);
int __wrap_storage_resume_guest(struct vm_ctx *v, struct ferry_error *e);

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

int __wrap_drbd_watch_open(const char *resource, struct drbd_watch **ret_w, struct ferry_error *e)
{
	(void)resource;
	(void)e;
	*ret_w = NULL;
	return 0;
}

/* Primary: of 8.4's volumes one is enough for that word. */
int __wrap_drbd_watch_until(struct drbd_watch *w,
			    bool (*done)(const struct drbd_state *s, void *arg), void *arg,
			    struct ferry_deadline d, struct drbd_state *ret_state,
			    struct ferry_error *e)
{
	(void)w;
	(void)d;
	(void)e;
	drbd_state_init(ret_state, "r0");
	ret_state->exists = true;
	ret_state->initial_done = left_after != -2;
	ret_state->role = left_after ? DRBD_SECONDARY : DRBD_PRIMARY;
	ret_state->npeers = 1;
	ret_state->peers[0] =
		(struct drbd_peer){ .connected = left_after >= 0 || left_after == -3,
				    .role = left_after > 0 ? DRBD_PRIMARY : DRBD_SECONDARY };
	ret_state->nvolumes = volumes;
	for (unsigned int i = 0; i < volumes; i++)
		ret_state->volumes[i] =
			(struct drbd_volume){ .volume = (int)i, .disk = DRBD_UPTODATE };
	if (!done || done(ret_state, arg))
		return 0;
	looks++;
	left_after += left_after == -2 ? 1 : -(left_after > 0);
	return -ETIMEDOUT;
}

int __wrap_drbd_primary(const struct drbd_state *s, struct ferry_deadline d, struct ferry_error *e)
{
	(void)s;
	(void)d;
	(void)e;
	promotions++;
	if (left_after == -3)
		left_after = 0;
	return 0;
}

int __wrap_bounded_begin(const char *what, int (*fn)(void *arg, void *reply, struct ferry_error *e),
			 void *arg, const void *reply, size_t size, struct bounded **ret_b,
			 struct ferry_error *e)
{
	child = fn;
	child_arg = arg;
	(void)what;
	assert_true(size <= sizeof child_reply);
	memcpy(&child_reply, reply, size);
	(void)e;
	*ret_b = NULL;
	return 0;
}

int __wrap_bounded_end(struct bounded *b, void *reply, struct ferry_deadline d,
		       struct ferry_error *e)
{
	(void)b;
	(void)d;
	drbd_state_init(reply, "r0");
	return taken < 0 ? error_set(e, OCF_ERR_GENERIC, -taken, "not taken") : 0;
}

int __wrap_quorum_query(bool *ret_quorate, struct ferry_error *e)
{
	(void)e;
	*ret_quorate = true;
	return 0;
}

int __wrap_gate_resource_state(const char *resource)
{
	(void)resource;
	return gate;
}

int __wrap_storage_load(struct vm_ctx *v, struct ferry_error *e)
{
	(void)v;
	(void)e;
	return 0;
}

int __wrap_storage_resume_guest(struct vm_ctx *v, struct ferry_error *e)
{
	(void)v;
	return runs < 0 ? error_set(e, OCF_ERR_GENERIC, -runs, "not let run") : 0;
}

static void test_a_promotion_of_some_volumes(void **state)
{
	const struct disk_opts o = { .resource = "r0", .deadline = deadline_in(1000) };
	struct ferry_error e = FERRY_ERROR_INIT;

	(void)state;
	volumes = 2;
	assert_int_equal(disk_promote(&o, &e), 0);
	assert_int_equal(promotions, 1);
	volumes = 1;
	assert_int_equal(disk_promote(&o, &e), 0);
	assert_int_equal(promotions, 1);
}

/* A guest has arrived that cannot be let run. 0: left to Pacemaker. */
static int arrives(int disk, int guest, enum gate_state g, enum handoff h)
{
	const struct vm_opts o = { .gate = "r0",
				   .early_handoff = true,
				   .deadline = deadline_in(1000) };
	struct vm_ctx v = { .opts = &o, .domain = "no-such-guest" };
	struct ferry_error e = FERRY_ERROR_INIT;

	taken = disk;
	runs = guest;
	gate = g;
	record = h;
	return handoff_acquire_end(handoff_acquire_begin(&o, "node2"), &v, true, &e);
}

static void test_who_lets_it_run(void **state)
{
	(void)state;
	assert_int_equal(arrives(0, 0, GATE_OPEN, HANDOFF_ACQUIRED), 0);
	/* Its start of the gate is to come. */
	assert_int_equal(arrives(-ETIMEDOUT, 0, GATE_CLOSED, HANDOFF_NONE), 0);
	assert_int_equal(arrives(0, -EIO, GATE_OPEN, HANDOFF_ACQUIRED), 0);
	/* It believes that gate open, and would leave the guest paused for good. */
	assert_int_equal(arrives(0, -EIO, GATE_OPEN, HANDOFF_NONE), -EIO);
	assert_int_equal(arrives(-EINVAL, -EIO, GATE_OPEN, HANDOFF_NONE), -EIO);
	/* Nothing had to be taken: its disk may have failed, and the peer's serve it. */
	assert_int_equal(arrives(-EINVAL, 0, GATE_OPEN, HANDOFF_NONE), 0);
	assert_int_equal(arrives(-EINVAL, -EIO, GATE_OPEN, HANDOFF_ACQUIRED), 0);
	assert_int_equal(arrives(-ETIMEDOUT, 0, GATE_CLOSED, HANDOFF_RELEASED), -ETIMEDOUT);
}

/* A guest that comes back waits for its disk as long as somebody is there to give it back. */
static void test_nobody_gives_it_back(void **state)
{
	const struct vm_opts o = { .gate = "r0", .deadline = deadline_in(60000) };
	struct vm_ctx v = { .opts = &o, .domain = "no-such-guest" };
	struct handoff_acquisition *t;
	struct ferry_error e = FERRY_ERROR_INIT;

	(void)state;
	volumes = 1;
	record = HANDOFF_RELEASED;
	gate = GATE_OPEN;
	t = handoff_acquire_begin(&o, "node2");
	left_after = 3;
	child(child_arg, &child_reply, &e);
	assert_int_equal(looks, 3);
	left_after = -1;
	looks = 0;
	assert_int_equal(child(child_arg, &child_reply, &e), -ETIMEDOUT);
	assert_int_equal(looks, 1);
	left_after = -2;
	looks = 0;
	assert_int_equal(child(child_arg, &child_reply, &e), -ETIMEDOUT);
	assert_int_equal(looks, 2);
	left_after = -3;
	promotions = 0;
	child(child_arg, &child_reply, &e);
	assert_int_equal(promotions, 1);
	assert_int_equal(child_reply.disk.role, DRBD_PRIMARY);
	left_after = 0;
	handoff_acquire_end(t, &v, false, &e);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_promotion_of_some_volumes),
		cmocka_unit_test(test_who_lets_it_run),
		cmocka_unit_test(test_nobody_gives_it_back),
	};

	return cmocka_run_group_tests_name("handoff_cut", tests, NULL, NULL);
}
