/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the source of a migration finds out and does through the target's libvirt. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <errno.h>
#include <glib.h>
#include <string.h>
#include <unistd.h>
#include <cmocka.h>

#include "lib/cluster/cluster.h"
#include "lib/util/proc.h"
#include "lib/vm/migration/worker.h"
#include "lib/vm/resource/endpoint.h"
#include "lib/vm/resource/peer.h"
#include "tests/unit/wrap.h"

static bool target_answers;
static enum virt_state target_state;
static bool destroyed;
static struct virt_dom *target_dom;

WRAP(int, peer_query, const struct vm_opts *opts, const char *node, const char *domain,
     struct ferry_deadline deadline, struct virt_info *ret_info, struct remote_checkpoint *remote,
     struct ferry_error *err)
{
	*ret_info = (struct virt_info){ .state = target_state };
	return target_answers ? 0 : -EIO;
}

WRAP(int, cluster_get_membership, struct ferry_deadline deadline,
     struct cluster_membership *ret_members, struct ferry_error *err)
{
	*ret_members = (struct cluster_membership){ .nnodes = 1, .nodes = { "node1" } };
	return 0;
}

WRAP(pid_t, virt_find_instance, const char *name, const char *uuid)
{
	return 0;
}

WRAP(int, peer_open, const struct vm_opts *opts, const char *node, const char *domain,
     struct peer *ret_peer, struct ferry_error *err)
{
	*ret_peer = (struct peer){ .dom = target_dom,
				   .info = { .state = target_state,
					     .uuid = "a",
					     .meta = { .state = RUN_META_HELD, .epoch = 2 } } };
	return 0;
}

WRAP(int, virt_destroy, struct virt_dom *dom, struct ferry_error *err)
{
	destroyed = true;
	return 0;
}

static bool has_died(bool answers, enum virt_state state)
{
	const struct vm_opts opts = { .deadline = deadline_in(60000) };
	const struct migration_worker worker = { .vm = { .opts = &opts, .domain = "vm1" },
						 .target = "node2" };

	target_answers = answers;
	target_state = state;
	return migration_target_died(&worker);
}

static void test_target_has_left(void **state)
{
	(void)state;
	assert_true(has_died(false, VIRT_OFF));
}

static void test_target_has_rebooted(void **state)
{
	(void)state;
	assert_true(has_died(true, VIRT_OFF));
}

static void test_target_holds_the_guest(void **state)
{
	(void)state;
	assert_false(has_died(true, VIRT_PAUSED_USER));
}

static bool destroys(char uuid, uint64_t epoch)
{
	const struct vm_opts opts = { .deadline = deadline_in(60000) };
	struct migration_worker worker = { .vm.opts = &opts,
					   .vm.info = { .uuid = { uuid }, .meta.epoch = epoch },
					   .target = "node2" };

	target_answers = true;
	target_state = VIRT_PAUSED_USER;
	destroyed = false;
	migration_destroy_target(&worker, "", NULL);
	return destroyed;
}

static void test_only_leftovers_are_destroyed(void **state)
{
	(void)state;
	assert_true(destroys('a', 2));
	assert_false(destroys('a', 1));
	assert_false(destroys('b', 2));
}

static const char *live_disk;

WRAP(int, virt_get_live_xml, struct virt_dom *dom, char **ret_xml, struct ferry_error *err)
{
	*ret_xml = g_strdup_printf("<domain type='xen'><name>vm1</name><devices><disk %s"
				   "<target dev='xvda'/></disk></devices></domain>",
				   live_disk);
	return 0;
}

/* The next check fails anyway, because peers does not name the target. */
static bool xen_refuses(const char *disk)
{
	const struct vm_opts opts = { .peers = "node3" };
	struct migration_worker worker = {
		.vm = { .opts = &opts, .domain = "vm1", .info.state = VIRT_RUNNING },
		.target = "node2"
	};
	struct ferry_error err = FERRY_ERROR_INIT;

	live_disk = disk;
	hypervisor_select("xen:///system");
	assert_int_equal(migration_check(&worker, &err), -EINVAL);
	hypervisor_select(QEMU_SYSTEM_URI);
	return strstr(err.text, "dom0 caches");
}

static void test_xen_needs_block_devices(void **state)
{
	(void)state;
	assert_false(xen_refuses("type='block'><driver name='phy' type='raw'/><source dev='/a'/>"));
	assert_false(xen_refuses("type='file'><source file='/a'/><readonly/>"));
	assert_true(xen_refuses("type='file'><driver name='phy' type='raw'/><source file='/a'/>"));
	assert_true(xen_refuses("type='block'><driver name='qemu' type='raw'/><source dev='/a'/>"));
}

static int lookup_error;
static int report[2]; /* a pipe, on which the child tells what it has done */

WRAP(int, vm_endpoint_open, const struct endpoint *endpoint, struct virt_conn **ret_conn,
     struct ferry_error *err)
{
	*ret_conn = (struct virt_conn *)report; /* it is never dereferenced */
	return write(report[1], "", 1) == 1 ? 0 : -EIO;
}

WRAP(void, virt_close, struct virt_conn *conn)
{
}

WRAP(int, virt_lookup, struct virt_conn *conn, const char *name, struct virt_dom **ret_dom,
     struct ferry_error *err)
{
	*ret_dom = lookup_error ? NULL : target_dom;
	return lookup_error;
}

WRAP(int, virt_confirm_migration, struct virt_dom *dom, const char *migration,
     struct ferry_error *err)
{
	return write(report[1], migration, strlen(migration)) > 0 ? 0 : -EIO;
}

WRAP(void, virt_dom_free, struct virt_dom *dom)
{
}

WRAP(void, proc_set_urgent, bool urgent)
{
}

/* The child connects beforehand, but confirms only when it is told to. */
static void test_confirmation(void **state)
{
	static const struct {
		bool send, exists;
		int lookup_error, r;
	} rows[] = {
		{ true, true, 0, 0 },
		{ true, true, -EPIPE, 0 }, /* it connects again */
		{ true, false, 0, -ENOENT },
		{ false, true, 0, -ETIMEDOUT },
	};
	const struct vm_opts opts = { .gate = "r0" };
	struct migration_worker worker = { .vm.opts = &opts, .target = "node2", .record.id = "17" };

	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		char id[NONCE_SIZE] = "";
		int r;

		target_dom = rows[i].exists ? (struct virt_dom *)&target_dom : NULL;
		lookup_error = rows[i].lookup_error;
		assert_int_equal(pipe(report), 0);
		assert_int_equal(migration_confirm_prepare(&worker, NULL), 0);
		close(report[1]);
		assert_int_equal(read(report[0], id, 1), 1);
		if (rows[i].send)
			migration_confirm_send(&worker);
		r = migration_confirm_end(&worker, deadline_in(rows[i].send ? 60000 : 200), NULL);
		assert_int_equal(r, rows[i].r);
		assert_true(read(report[0], id, sizeof id - 1) >= 0);
		assert_string_equal(id, r == 0 ? "17" : "");
		close(report[0]);
		assert_int_equal(migration_confirm_end(&worker, deadline_in(0), NULL), -ECHILD);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_target_has_left),
		cmocka_unit_test(test_target_has_rebooted),
		cmocka_unit_test(test_target_holds_the_guest),
		cmocka_unit_test(test_xen_needs_block_devices),
		cmocka_unit_test(test_only_leftovers_are_destroyed),
		cmocka_unit_test(test_confirmation),
	};

	return cmocka_run_group_tests_name("migration target", tests, NULL, NULL);
}
