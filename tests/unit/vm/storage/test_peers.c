/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A guest without a gate: which peers a start queries, and which instance survives a failed
 * migration. The peers are simulated.
 */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/util/ocf.h"
#include "lib/vm/resource/peer.h"
#include "lib/vm/storage/storage_priv.h"
#include "tests/unit/wrap.h"

#define SILENT (-1)

static const struct migration_record to_node2 = { .target = "node2" };
static int peer_state; /* enum virt_state of the guest on every other node, or SILENT */
static enum run_meta_state peer_meta;
static struct virt_info peer_info; /* the rest of what they report */
static bool sent;
static char queried[100];
static bool resumed, source_destroyed, target_destroyed;
static bool reclaimed; /* the source claimed a new epoch */

__typeof__(peer_query) __wrap_peer_query;
__typeof__(drbd_conf_load) __wrap_drbd_conf_load;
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
		      struct remote_checkpoint *saved, struct ferry_error *err)
{
	(void)o;
	(void)d;
	(void)saved;
	assert_string_equal(domain, "vm1");
	strcat(strcat(queried, " "), node);
	if (peer_state == SILENT)
		return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT, "simulated");
	*ret_info = peer_info;
	ret_info->state = (enum virt_state)peer_state;
	ret_info->meta.state = peer_meta;
	return 0;
}

WRAP(int, virt_was_sent, struct virt_dom *dom, const struct virt_info *info,
     struct ferry_error *err)
{
	return sent;
}

int __wrap_drbd_conf_load(const char *resource, struct ferry_deadline deadline,
			  struct drbd_conf *ret_conf, struct ferry_error *err)
{
	(void)deadline;
	(void)err;
	*ret_conf = (struct drbd_conf){ .nvolumes = 2, .volumes = { 0, 1 }, .minors = { 0, 1 } };
	strcpy(ret_conf->resource, resource);
	return 0;
}

int __wrap_peer_open(const struct vm_opts *o, const char *node, const char *domain,
		     struct peer *ret_peer, struct ferry_error *err)
{
	memset(ret_peer, 0, sizeof *ret_peer);
	return __wrap_peer_query(o, node, domain, deadline_never(), &ret_peer->info, NULL, err);
}

void __wrap_peer_close(struct peer *p)
{
	(void)p;
}

int __wrap_virt_destroy(struct virt_dom *d, struct ferry_error *err)
{
	(void)d;
	(void)err;
	target_destroyed = true;
	return 0;
}

int __wrap_virt_resume(struct virt_dom *d, struct ferry_error *err)
{
	(void)d;
	(void)err;
	resumed = true;
	return 0;
}

int __wrap_guest_destroy(struct virt_dom *dom, const struct virt_info *info,
			 struct ferry_deadline d, struct ferry_error *err)
{
	(void)dom;
	(void)info;
	(void)d;
	(void)err;
	source_destroyed = true;
	return 0;
}

int __wrap_vm_ctx_load_shared_owner(struct vm_ctx *v, struct ferry_error *err)
{
	(void)err;
	if (v->guest.resource)
		return 0;
	v->guest.resource = v->domain;
	v->guest.shared = &v->shared;
	return 0;
}

int __wrap_guest_reclaim(struct virt_dom *dom, const struct guest_ctx *w, struct ferry_error *err)
{
	(void)dom;
	(void)err;
	assert_true(w->shared || w->owner_minor >= 0);
	reclaimed = true;
	return 0;
}

const char *__wrap_virt_state_name(enum virt_state r)
{
	(void)r;
	return "simulated";
}

int __wrap_cluster_get_membership(struct ferry_deadline d, struct cluster_membership *ret_view,
				  struct ferry_error *err)
{
	static const struct cluster_membership view = { .quorate = true,
							.nnodes = 3,
							.nodes = { "node1", "node2", "node3" } };

	(void)d;
	(void)err;
	*ret_view = view;
	return 0;
}

static void reset(void)
{
	queried[0] = '\0';
	resumed = source_destroyed = target_destroyed = reclaimed = false;
	peer_meta = RUN_META_NONE;
	peer_info = (struct virt_info){ .raw_state = 3, .raw_reason = 1 }; /* paused (user) */
	sent = false;
}

static int start(const char *peers, const char *node, struct ferry_error *err)
{
	struct vm_opts o = { .node = node, .peers = peers, .deadline = deadline_in(0) };
	struct vm_ctx v = { .opts = &o, .domain = "vm1" };

	reset();
	return storage_check_inactive_elsewhere(&v, o.deadline, err);
}

static void test_start(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	(void)state;
	peer_state = VIRT_OFF;
	assert_int_equal(start(NULL, "node2", &err), 0);
	assert_string_equal(queried, " node1 node3");
	assert_int_equal(start("", "node2", &err), 0);
	assert_string_equal(queried, " node1 node3");
	assert_int_equal(start(" node2  node1 node4 ", "node2", &err), 0);
	assert_string_equal(queried, " node1");
	assert_int_equal(start("node1 node22", "node2", &err), -EINVAL);
	assert_int_equal(err.code, OCF_ERR_INSTALLED);
	assert_string_equal(queried, "");
	for (peer_state = VIRT_RUNNING; peer_state <= VIRT_CRASHED; peer_state++)
		assert_int_equal(start("node1 node2", "node2", &err), -EBUSY);
	peer_state = SILENT;
	error_clear(&err);
	assert_int_equal(start("node1 node2", "node2", &err), -EAGAIN);
	assert_non_null(strstr(err.text, "node node1 is online but does not report"));
	assert_int_equal(err.code, OCF_ERR_GENERIC);
}

static void test_reserved_on_peer(void **state)
{
	struct vm_opts o = { .node = "node1", .deadline = deadline_in(0) };
	struct vm_ctx v = { .opts = &o, .domain = "vm1" };

	(void)state;
	reset();
	peer_state = VIRT_PAUSED_USER;
	peer_meta = RUN_META_RESERVED;
	assert_int_equal(storage_check_inactive_elsewhere(&v, o.deadline, NULL), 0);
}

/* Only an owner record on DRBD, which needs the Primary role, replaces the query. */
static void test_owner_record_on_drbd(void **state)
{
	struct vm_opts o = { .store = "volume:r0/1", .node = "node1", .deadline = deadline_in(0) };
	struct vm_ctx v = { .opts = &o, .domain = "vm1", .guest.resource = "r0" };

	(void)state;
	peer_state = VIRT_RUNNING;
	reset();
	assert_int_equal(storage_check_inactive_elsewhere(&v, o.deadline, NULL), 0);
	assert_string_equal(queried, "");
	o.peers = "node1 node3";
	assert_int_equal(storage_check_inactive_elsewhere(&v, o.deadline, NULL), -EBUSY);
	assert_string_equal(queried, " node3");
	reset();
	o.peers = o.store = NULL;
	v.guest.shared = &v.shared;
	assert_int_equal(storage_check_inactive_elsewhere(&v, o.deadline, NULL), -EBUSY);
	assert_string_equal(queried, " node2");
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
	peer_state = VIRT_RUNNING;
	assert_int_equal(storage_check_inactive_elsewhere(&v, o.deadline, NULL), 0);
	assert_string_equal(queried, "");
	assert_true(storage_node_allowed(&o, "node9"));
}

static void test_confirm_migration(void **state)
{
	struct vm_opts o = { .node = "node1", .deadline = deadline_never() };

	(void)state;
	for (peer_state = VIRT_OFF; peer_state <= VIRT_CRASHED; peer_state++) {
		bool resume_result =
			peer_state == VIRT_RUNNING || peer_state == VIRT_PAUSED_IOERROR ||
			peer_state == VIRT_SHUTTING_DOWN || peer_state == VIRT_PAUSED_JOB ||
			peer_state == VIRT_PMSUSPENDED;

		reset();
		assert_int_equal(peers_confirm_migration(&o, "vm1", "node2", "simulated", NULL),
				 resume_result ? 0 : -EIO);
	}
	peer_state = SILENT;
	reset();
	assert_int_equal(peers_confirm_migration(&o, "vm1", "node2", "simulated", NULL), -EAGAIN);
	assert_false(target_destroyed || source_destroyed || resumed);
}

static void test_recover_migration(void **state)
{
	enum { NOTHING, RESUME, DESTROY_TARGET, BOTH, MIGRATED, REFUSE };
	static const struct {
		enum virt_state here;
		bool user_paused;
		int peer_state;
		int what;
	} t[] = {
		{ VIRT_RUNNING, false, VIRT_OFF, NOTHING },
		{ VIRT_RUNNING, false, SILENT, NOTHING },
		{ VIRT_RUNNING, false, VIRT_RUNNING, DESTROY_TARGET },
		{ VIRT_RUNNING, false, VIRT_PAUSED_MIGRATING, DESTROY_TARGET },
		{ VIRT_RUNNING, false, VIRT_PAUSED_USER, DESTROY_TARGET },
		{ VIRT_PAUSED_USER, true, VIRT_OFF, NOTHING },
		{ VIRT_PAUSED_USER, true, SILENT, NOTHING },
		{ VIRT_PAUSED_USER, true, VIRT_PAUSED_USER, DESTROY_TARGET },
		{ VIRT_PAUSED_USER, false, VIRT_OFF, RESUME },
		{ VIRT_PAUSED_USER, false, VIRT_PAUSED_MIGRATING, BOTH },
		{ VIRT_PAUSED_USER, false, VIRT_RUNNING, MIGRATED },
		{ VIRT_PAUSED_USER, false, VIRT_PAUSED_IOERROR, MIGRATED },
		{ VIRT_PAUSED_USER, false, VIRT_SHUTTING_DOWN, MIGRATED },
		{ VIRT_PAUSED_USER, false, SILENT, REFUSE },
		{ VIRT_PAUSED_MIGRATING, true, VIRT_OFF, RESUME },
		{ VIRT_PAUSED_MIGRATING, false, VIRT_RUNNING, MIGRATED },
		{ VIRT_PAUSED_MIGRATING, false, SILENT, REFUSE },
		{ VIRT_PAUSED_MIGRATING, false, VIRT_CRASHED, REFUSE },
		{ VIRT_PAUSED_USER, false, VIRT_PAUSED_BROKEN, REFUSE },
		{ VIRT_PAUSED_USER, false, VIRT_OFF, REFUSE },
		{ VIRT_PAUSED_USER, false, VIRT_PAUSED_MIGRATING, REFUSE },
		{ VIRT_PAUSED_USER, false, VIRT_PAUSED_USER, MIGRATED },
		{ VIRT_PAUSED_USER, true, VIRT_RUNNING, MIGRATED },
		{ VIRT_UNKNOWN, false, VIRT_RUNNING, MIGRATED },
		{ VIRT_PAUSED_USER, false, SILENT, RESUME },
	};

	(void)state;
	for (size_t i = 0; i < sizeof t / sizeof *t; i++) {
		struct vm_opts o = { .node = "node1", .deadline = deadline_never() };
		struct vm_ctx v = { .opts = &o, .domain = "vm1", .info.state = t[i].here };
		bool gone = false;

		reset();
		peer_state = t[i].peer_state;
		/* These are the outcomes once all memory was sent. */
		sent = t[i].what == MIGRATED || t[i].what == REFUSE;
		assert_int_equal(peers_recover_migration(&v, &to_node2, t[i].user_paused, &gone,
							 NULL),
				 t[i].what == REFUSE ? -EAGAIN : 0);
		assert_int_equal(gone, t[i].what == MIGRATED);
		assert_int_equal(source_destroyed, t[i].what == MIGRATED);
		assert_int_equal(resumed, t[i].what == RESUME || t[i].what == BOTH);
		assert_int_equal(target_destroyed,
				 t[i].what == DESTROY_TARGET || t[i].what == BOTH);
	}
}

static void test_not_a_leftover(void **state)
{
	struct vm_opts o = { .node = "node1", .deadline = deadline_never() };
	struct vm_ctx v = { .opts = &o,
			    .domain = "vm1",
			    .info.state = VIRT_PAUSED_USER,
			    .info.meta.state = RUN_META_HELD };
	bool gone;

	(void)state;
	reset();
	peer_state = VIRT_RUNNING;
	peer_info.meta.epoch = 1;
	assert_int_equal(peers_recover_migration(&v, &to_node2, false, &gone, NULL), -EBUSY);
	strcpy(peer_info.uuid, "other");
	assert_int_equal(peers_recover_migration(&v, &to_node2, false, &gone, NULL), 0);
	sent = true;
	assert_int_equal(peers_recover_migration(&v, &to_node2, false, &gone, NULL), -EAGAIN);
	assert_false(target_destroyed || source_destroyed || resumed);
}

/* A silent target may have an instance, whose checkpoint must not pass for the latest. */
static void test_leftover_instance(void **state)
{
	struct vm_opts o = { .node = "node1", .deadline = deadline_never() };
	struct vm_ctx v = { .opts = &o, .domain = "vm1", .info.state = VIRT_RUNNING };
	bool gone = false;

	(void)state;
	reset();
	peer_state = SILENT;
	assert_int_equal(peers_recover_migration(&v, &to_node2, false, &gone, NULL), 0);
	assert_false(reclaimed);
	strcpy(v.info.meta.nonce, "11111111111111111111111111111111");
	assert_int_equal(peers_recover_migration(&v, &to_node2, false, &gone, NULL), 0);
	assert_true(reclaimed);
}

/* An epoch claimed in the CIB would not match the owner record on the checkpoint volume. */
static void test_no_cib_claim_with_volume_store(void **state)
{
	struct vm_opts opts = { .node = "node1",
				.store = "volume:r0/1",
				.deadline = deadline_never() };
	struct vm_ctx vm = { .opts = &opts,
			     .domain = "vm1",
			     .info.state = VIRT_RUNNING,
			     .guest.owner_minor = -1 };
	bool migrated = false;

	(void)state;
	reset();
	peer_state = SILENT;
	strcpy(vm.info.meta.nonce, "11111111111111111111111111111111");
	assert_int_equal(peers_recover_migration(&vm, &to_node2, false, &migrated, NULL), 0);
	assert_null(vm.guest.shared);
	assert_true(reclaimed); /* on that volume */
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_start),
		cmocka_unit_test(test_reserved_on_peer),
		cmocka_unit_test(test_owner_record_on_drbd),
		cmocka_unit_test(test_gated),
		cmocka_unit_test(test_confirm_migration),
		cmocka_unit_test(test_recover_migration),
		cmocka_unit_test(test_not_a_leftover),
		cmocka_unit_test(test_leftover_instance),
		cmocka_unit_test(test_no_cib_claim_with_volume_store),
	};

	return cmocka_run_group_tests_name("shared", tests, NULL, NULL);
}
