/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A guest without a gate: who is asked before a start, and which of two copies is the guest after a
 * move that went wrong. The other nodes are played here. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/storage/storage_priv.h"
#include "lib/util/ocf.h"
#include "lib/vm/peer.h"

#define SILENT (-1)

static const struct migration_record to_node2 = { .target = "node2" };
static int there; /* enum virt_state of the guest on every other node, or SILENT */
static enum run_meta_state there_mark;
static char asked[100];
static bool resumed, ended_here, ended_there;
static bool renewed; /* a new run was begun here */

__typeof__(peer_query) __wrap_peer_query;
__typeof__(peer_open) __wrap_peer_open;
__typeof__(peer_close) __wrap_peer_close;
__typeof__(virt_destroy) __wrap_virt_destroy;
__typeof__(virt_resume) __wrap_virt_resume;
__typeof__(guest_destroy) __wrap_guest_destroy;
__typeof__(vm_ctx_load_shared_owner) __wrap_vm_ctx_load_shared_owner;
__typeof__(guest_reclaim) __wrap_guest_reclaim;
__typeof__(virt_state_name) __wrap_virt_state_name;
__typeof__(cluster_get_membership) __wrap_cluster_get_membership;

int __wrap_peer_query(const struct vm_opts *o, const char *node, const char *domain,
		      struct ferry_deadline d, struct virt_info *ret_info,
		      struct remote_checkpoint *saved, struct ferry_error *e)
{
	(void)o;
	(void)d;
	(void)saved;
	assert_string_equal(domain, "vm1");
	strcat(strcat(asked, " "), node);
	if (there == SILENT)
		return error_set(e, OCF_ERR_GENERIC, ETIMEDOUT, "played");
	*ret_info = (struct virt_info){ .state = (enum virt_state)there, .meta.state = there_mark };
	return 0;
}

int __wrap_peer_open(const struct vm_opts *o, const char *node, const char *domain,
		     struct peer *ret_peer, struct ferry_error *e)
{
	memset(ret_peer, 0, sizeof *ret_peer);
	return __wrap_peer_query(o, node, domain, deadline_never(), &ret_peer->info, NULL, e);
}

void __wrap_peer_close(struct peer *p)
{
	(void)p;
}

int __wrap_virt_destroy(struct virt_dom *d, struct ferry_error *e)
{
	(void)d;
	(void)e;
	ended_there = true;
	return 0;
}

int __wrap_virt_resume(struct virt_dom *d, struct ferry_error *e)
{
	(void)d;
	(void)e;
	resumed = true;
	return 0;
}

int __wrap_guest_destroy(struct virt_dom *dom, const struct virt_info *info,
			 struct ferry_deadline d, struct ferry_error *e)
{
	(void)dom;
	(void)info;
	(void)d;
	(void)e;
	ended_here = true;
	return 0;
}

int __wrap_vm_ctx_load_shared_owner(struct vm_ctx *v, struct ferry_error *e)
{
	(void)e;
	v->guest.resource = v->domain;
	v->guest.shared = &v->shared;
	return 0;
}

int __wrap_guest_reclaim(struct virt_dom *dom, const struct guest_ctx *w, struct ferry_error *e)
{
	(void)dom;
	(void)e;
	assert_non_null(w->shared);
	renewed = true;
	return 0;
}

const char *__wrap_virt_state_name(enum virt_state r)
{
	(void)r;
	return "played";
}

int __wrap_cluster_get_membership(struct ferry_deadline d, struct cluster_membership *ret_view,
				  struct ferry_error *e)
{
	static const struct cluster_membership view = { .quorate = true,
							.nnodes = 3,
							.nodes = { "node1", "node2", "node3" } };

	(void)d;
	(void)e;
	*ret_view = view;
	return 0;
}

static void reset(void)
{
	asked[0] = '\0';
	resumed = ended_here = ended_there = renewed = false;
	there_mark = RUN_META_NONE;
}

static int start(const char *peers, const char *node, struct ferry_error *e)
{
	struct vm_opts o = { .node = node, .peers = peers, .deadline = deadline_in(0) };
	struct vm_ctx v = { .opts = &o, .domain = "vm1" };

	reset();
	return storage_check_inactive_elsewhere(&v, o.deadline, e);
}

static void test_start(void **state)
{
	struct ferry_error e = FERRY_ERROR_INIT;

	(void)state;
	there = VIRT_OFF;
	assert_int_equal(start(NULL, "node2", &e), 0);
	assert_string_equal(asked, " node1 node3");
	assert_int_equal(start("", "node2", &e), 0);
	assert_string_equal(asked, " node1 node3");
	assert_int_equal(start(" node2  node1 node4 ", "node2", &e), 0);
	assert_string_equal(asked, " node1");
	assert_int_equal(start("node1 node22", "node2", &e), -EINVAL);
	assert_int_equal(e.code, OCF_ERR_INSTALLED);
	assert_string_equal(asked, "");
	for (there = VIRT_RUNNING; there <= VIRT_CRASHED; there++)
		assert_int_equal(start("node1 node2", "node2", &e), -EBUSY);
	there = SILENT;
	error_clear(&e);
	assert_int_equal(start("node1 node2", "node2", &e), -EAGAIN);
	assert_non_null(strstr(e.text, "node node1 is online but does not tell"));
	assert_int_equal(e.code, OCF_ERR_GENERIC);
}

static void test_reserved_there(void **state)
{
	struct vm_opts o = { .node = "node1", .deadline = deadline_in(0) };
	struct vm_ctx v = { .opts = &o, .domain = "vm1" };

	(void)state;
	reset();
	there = VIRT_PAUSED_USER;
	there_mark = RUN_META_RESERVED;
	assert_int_equal(storage_check_inactive_elsewhere(&v, o.deadline, NULL), 0);
}

/* Only a stamp on DRBD, which its Primary alone can read, stands in for the question. */
static void test_stamped(void **state)
{
	struct vm_opts o = { .store = "volume:r0/1", .node = "node1", .deadline = deadline_in(0) };
	struct vm_ctx v = { .opts = &o, .domain = "vm1", .guest.resource = "r0" };

	(void)state;
	there = VIRT_RUNNING;
	reset();
	assert_int_equal(storage_check_inactive_elsewhere(&v, o.deadline, NULL), 0);
	assert_string_equal(asked, "");
	o.peers = "node1 node3";
	assert_int_equal(storage_check_inactive_elsewhere(&v, o.deadline, NULL), -EBUSY);
	assert_string_equal(asked, " node3");
	reset();
	o.peers = o.store = NULL;
	v.guest.shared = &v.shared;
	assert_int_equal(storage_check_inactive_elsewhere(&v, o.deadline, NULL), -EBUSY);
	assert_string_equal(asked, " node2");
}

static void test_gated(void **state)
{
	struct vm_opts o = { .node = "node1",
			     .gate = "r0",
			     .peers = "node2",
			     .deadline = deadline_in(0) };
	struct vm_ctx v = { .opts = &o, .domain = "vm1" };

	(void)state;
	reset();
	there = VIRT_RUNNING;
	assert_int_equal(storage_check_inactive_elsewhere(&v, o.deadline, NULL), 0);
	assert_string_equal(asked, "");
	assert_true(storage_node_allowed(&o, "node9"));
}

static void test_went(void **state)
{
	struct vm_opts o = { .node = "node1", .deadline = deadline_never() };

	(void)state;
	for (there = VIRT_OFF; there <= VIRT_CRASHED; there++) {
		bool runs = there == VIRT_RUNNING || there == VIRT_PAUSED_IOERROR ||
			    there == VIRT_SHUTTING_DOWN || there == VIRT_PAUSED_JOB ||
			    there == VIRT_PMSUSPENDED;

		reset();
		assert_int_equal(peers_confirm_migration(&o, "vm1", "node2", "played", NULL),
				 runs ? 0 : -EIO);
	}
	there = SILENT;
	reset();
	assert_int_equal(peers_confirm_migration(&o, "vm1", "node2", "played", NULL), -EAGAIN);
	assert_false(ended_there || ended_here || resumed);
}

static void test_decide(void **state)
{
	enum { NOTHING, RESUME, END_THERE, BOTH, GONE_THERE, REFUSE };
	static const struct {
		enum virt_state here;
		bool user_paused;
		int there;
		int what;
	} t[] = {
		{ VIRT_RUNNING, false, VIRT_OFF, NOTHING },
		{ VIRT_RUNNING, false, SILENT, NOTHING },
		{ VIRT_RUNNING, false, VIRT_RUNNING, END_THERE },
		{ VIRT_RUNNING, false, VIRT_PAUSED_MIGRATING, END_THERE },
		{ VIRT_RUNNING, false, VIRT_PAUSED_USER, END_THERE },
		{ VIRT_PAUSED_USER, true, VIRT_OFF, NOTHING },
		{ VIRT_PAUSED_USER, true, SILENT, NOTHING },
		{ VIRT_PAUSED_USER, true, VIRT_PAUSED_USER, END_THERE },
		{ VIRT_PAUSED_USER, false, VIRT_OFF, RESUME },
		{ VIRT_PAUSED_USER, false, VIRT_PAUSED_MIGRATING, BOTH },
		{ VIRT_PAUSED_USER, false, VIRT_RUNNING, GONE_THERE },
		{ VIRT_PAUSED_USER, false, VIRT_PAUSED_IOERROR, GONE_THERE },
		{ VIRT_PAUSED_USER, false, VIRT_SHUTTING_DOWN, GONE_THERE },
		{ VIRT_PAUSED_USER, false, SILENT, REFUSE },
		{ VIRT_PAUSED_MIGRATING, true, VIRT_OFF, RESUME },
		{ VIRT_PAUSED_MIGRATING, false, VIRT_RUNNING, GONE_THERE },
		{ VIRT_PAUSED_MIGRATING, false, SILENT, REFUSE },
	};

	(void)state;
	for (size_t i = 0; i < sizeof t / sizeof *t; i++) {
		struct vm_opts o = { .node = "node1", .deadline = deadline_never() };
		struct vm_ctx v = { .opts = &o, .domain = "vm1", .info.state = t[i].here };
		bool gone = false;

		reset();
		there = t[i].there;
		assert_int_equal(peers_recover_migration(&v, &to_node2, t[i].user_paused, &gone,
							 NULL),
				 t[i].what == REFUSE ? -EAGAIN : 0);
		assert_int_equal(gone, t[i].what == GONE_THERE);
		assert_int_equal(ended_here, t[i].what == GONE_THERE);
		assert_int_equal(resumed, t[i].what == RESUME || t[i].what == BOTH);
		assert_int_equal(ended_there, t[i].what == END_THERE || t[i].what == BOTH);
	}
}

/* Nobody knows what the silent target has: memory of the run that goes on here must not be saved
 * there as its last. */
static void test_copy_left(void **state)
{
	struct vm_opts o = { .node = "node1", .deadline = deadline_never() };
	struct vm_ctx v = { .opts = &o, .domain = "vm1", .info.state = VIRT_RUNNING };
	bool gone = false;

	(void)state;
	reset();
	there = SILENT;
	assert_int_equal(peers_recover_migration(&v, &to_node2, false, &gone, NULL), 0);
	assert_false(renewed);
	strcpy(v.info.meta.nonce, "11111111111111111111111111111111");
	assert_int_equal(peers_recover_migration(&v, &to_node2, false, &gone, NULL), 0);
	assert_true(renewed);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_start),	  cmocka_unit_test(test_reserved_there),
		cmocka_unit_test(test_stamped),	  cmocka_unit_test(test_gated),
		cmocka_unit_test(test_went),	  cmocka_unit_test(test_decide),
		cmocka_unit_test(test_copy_left),
	};

	return cmocka_run_group_tests_name("shared", tests, NULL, NULL);
}
