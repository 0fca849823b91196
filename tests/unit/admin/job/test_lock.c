/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The lock of a guest, on two simulated nodes. tests/virt/cluster.t uses a real CIB. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/admin/job/lock.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/statefile.h"
#include "lib/util/xml.h"
#include "lib/vm/resource/migration_file.h"
#include "tests/unit/wrap.h"

#define DOMAIN_NAME "my <vm>"

static struct world {
	const char *self;
	GString *entry; /* in the CIB */
	bool running, has_journal; /* on node1 */
	bool stopped, single, unfenced;
	int query_error, write_error, ssh_error, members_error;
	struct cluster_membership members;
} world;

WRAP(int, cluster_get_membership, struct ferry_deadline deadline,
     struct cluster_membership *ret_members, struct ferry_error *err)
{
	*ret_members = world.members;
	return world.members_error;
}

WRAP(bool, pacemaker_is_stopped, void)
{
	return world.stopped;
}

WRAP(int, pacemaker_local_node, struct ferry_deadline deadline, char ret_node[NAME_SIZE],
     struct ferry_error *err)
{
	strcpy(ret_node, world.self);
	return 0;
}

WRAP(int, pacemaker_query, const char *node, const char *xpath, struct ferry_deadline deadline,
     xmlDoc **ret_doc, struct ferry_error *err)
{
	g_autofree char *xml = g_strdup_printf("<configuration><nodes><node/>%s</"
					       "nodes><resources>%s</resources></configuration>",
					       world.single ? "" : "<node/>", world.entry->str);

	if (world.query_error)
		return world.query_error;
	if (world.unfenced && strstr(xpath, "node_state"))
		return 0;
	return xml_read_doc(xml, strlen(xml), 4096, "CIB", ret_doc, err);
}

WRAP(int, pacemaker_replace, const char *xpath, const char *xml, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	if (!world.write_error)
		g_string_assign(world.entry, xml);
	return world.write_error;
}

WRAP(int, pacemaker_create, const char *section, const char *xml, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	assert_int_equal(world.entry->len, 0);
	return __wrap_pacemaker_replace(NULL, xml, deadline, err);
}

WRAP(int, pacemaker_remove, const char *xpath, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	return __wrap_pacemaker_replace(xpath, "", deadline, err);
}

WRAP(bool, statefile_is_locked, const struct statefile *file, const char *key, int mode)
{
	return world.running && g_str_equal(world.self, "node1");
}

WRAP(int, statefile_lock, const struct statefile *file, const char *key, int mode,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	return __wrap_statefile_is_locked(file, key, mode) ? -EWOULDBLOCK : dup(STDOUT_FILENO);
}

WRAP(bool, statefile_exists, const struct statefile *file, const char *key)
{
	return world.has_journal && file == &vm_conversion_journal &&
	       g_str_equal(world.self, "node1");
}

WRAP(int, node_call, const char *node, const struct node_op *op, struct json_object *args,
     struct ferry_deadline deadline, struct json_object **ret_reply, struct ferry_error *err)
{
	const char *caller = world.self;

	if (world.ssh_error)
		return world.ssh_error;
	world.self = node;
	*ret_reply = json_object_new_object();
	assert_int_equal(op->run(args, *ret_reply, deadline, err), 0);
	world.self = caller;
	return 0;
}

static struct ferry_error error;

static int command(const char *node, enum job_kind kind, bool dry_run)
{
	job_lock_auto struct job_lock lock = JOB_LOCK_INIT;

	world.self = node;
	error_clear(&error);
	return job_lock_take(&lock, DOMAIN_NAME, kind, dry_run, deadline_never(), &error);
}

static void reset(void)
{
	if (world.entry)
		g_string_free(world.entry, TRUE);
	world = (struct world){ .entry = g_string_new(NULL), .has_journal = true };
}

static void leave_unfinished(void)
{
	reset();
	assert_int_equal(command("node1", JOB_CONVERT, false), 0);
	assert_true(world.entry->len > 0);
}

static void test_unfinished(void **state)
{
	leave_unfinished();
	assert_int_equal(command("node1", JOB_REMOVE, false), -EBUSY);
	assert_int_equal(command("node2", JOB_CONVERT, true), -EBUSY);
	assert_non_null(strstr(error.text, "run on node1: ferry convert 'my <vm>'"));
	assert_int_equal(command("node1", JOB_CONVERT_ABORT, false), 0);
	assert_int_equal(command("node2", JOB_SAVE, false), -EBUSY);
	assert_non_null(strstr(error.text, "ferry convert --abort 'my"));
}

static void test_running(void **state)
{
	leave_unfinished();
	world.has_journal = false;
	world.running = true;
	assert_int_equal(command("node1", JOB_CONVERT, false), -EBUSY);
	assert_int_equal(command("node2", JOB_CONVERT, false), -EBUSY);
}

static void test_stale(void **state)
{
	for (int i = 0; i < 2; i++) {
		leave_unfinished();
		world.has_journal = false;
		assert_int_equal(command(i ? "node2" : "node1", JOB_REMOVE, false), 0);
		assert_int_equal(world.entry->len, 0);
	}
}

static void test_no_answer(void **state)
{
	leave_unfinished();
	world.has_journal = false;
	world.ssh_error = -EHOSTUNREACH;
	assert_int_equal(command("node2", JOB_REMOVE, false), -EBUSY);
	assert_non_null(strstr(error.text, "cibadmin --delete"));
	world.query_error = -ETIMEDOUT;
	assert_int_equal(command("node1", JOB_CONVERT_ABORT, false), -ETIMEDOUT);
	world.stopped = true;
	assert_int_equal(command("node1", JOB_CONVERT_ABORT, false), 0);
}

static void test_lost_race(void **state)
{
	reset();
	world.write_error = -ESTALE;
	assert_int_equal(command("node1", JOB_CONVERT, false), -EBUSY);
}

static void test_no_entry_for_dry_run_or_single_host(void **state)
{
	reset();
	assert_int_equal(command("node1", JOB_CONVERT, true), 0);
	world.single = true;
	assert_int_equal(command("node1", JOB_CONVERT, false), 0);
	assert_int_equal(world.entry->len, 0);
}

static void test_strange_entries(void **state)
{
	leave_unfinished();
	world.has_journal = false;
	g_string_replace(world.entry, "convert", "future", 0);
	assert_int_equal(command("node2", JOB_SAVE, false), -EBUSY);
	g_string_replace(world.entry, "node1", "-oProxyCommand=x", 0);
	assert_int_equal(command("node2", JOB_SAVE, false), -EINVAL);
}

static void test_node_is_down(void **state)
{
	const struct cluster_membership alone = { true, 1, { "node2" } };

	leave_unfinished();
	world.ssh_error = -EHOSTUNREACH;
	world.members = alone;
	assert_int_equal(command("node2", JOB_REMOVE, false), -EBUSY);
	g_string_replace(world.entry, "convert", "future", 0);
	assert_int_equal(command("node2", JOB_REMOVE, false), -EBUSY);

	g_string_replace(world.entry, "future", "save", 0);
	world.members.quorate = false;
	assert_int_equal(command("node2", JOB_REMOVE, false), -EBUSY);
	world.members = (struct cluster_membership){ true, 2, { "node1", "node2" } };
	assert_int_equal(command("node2", JOB_REMOVE, false), -EBUSY);
	world.members = alone;
	world.members_error = -ETIMEDOUT;
	assert_int_equal(command("node2", JOB_REMOVE, false), -EBUSY);
	world.members_error = 0;
	world.unfenced = true;
	assert_int_equal(command("node2", JOB_REMOVE, false), -EBUSY);
	world.unfenced = false;
	assert_int_equal(command("node2", JOB_REMOVE, false), 0);
}

static void test_guest_has_failed_over(void **state)
{
	leave_unfinished();
	world.ssh_error = -EHOSTUNREACH;
	world.members = (struct cluster_membership){ true, 1, { "node2" } };
	g_string_replace(world.entry, "convert", "migrate --to-cluster,resource=vm1", 0);
	assert_int_equal(command("node2", JOB_BACKUP, false), -EBUSY);
	g_string_append(world.entry,
			"<primitive id='vm1'><meta_attributes id='vm1-ferry-hold'/></primitive>");
	assert_int_equal(command("node2", JOB_BACKUP, false), -EBUSY);
	g_string_replace(world.entry, "ferry-hold", "meta", 0);
	world.unfenced = true;
	assert_int_equal(command("node2", JOB_BACKUP, false), -EBUSY);
	world.unfenced = false;
	assert_int_equal(command("node2", JOB_BACKUP, false), 0);
}

static void test_abort_with_hung_pacemaker(void **state)
{
	leave_unfinished();
	world.query_error = -ETIMEDOUT;
	assert_int_equal(command("node1", JOB_CONVERT, false), -ETIMEDOUT);
	assert_int_equal(command("node1", JOB_CONVERT_ABORT, false), 0);
	world.query_error = 0;
	assert_int_equal(command("node2", JOB_SAVE, false), -EBUSY);
	world.write_error = -ESTALE;
	assert_int_equal(command("node1", JOB_CONVERT_ABORT, false), -EBUSY);
}

static void test_no_attributes_for_crmsh_to_reject(void **state)
{
	leave_unfinished();
	assert_null(strstr(world.entry->str, "nvpair"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_unfinished),
		cmocka_unit_test(test_running),
		cmocka_unit_test(test_stale),
		cmocka_unit_test(test_no_answer),
		cmocka_unit_test(test_lost_race),
		cmocka_unit_test(test_no_entry_for_dry_run_or_single_host),
		cmocka_unit_test(test_strange_entries),
		cmocka_unit_test(test_node_is_down),
		cmocka_unit_test(test_guest_has_failed_over),
		cmocka_unit_test(test_abort_with_hung_pacemaker),
		cmocka_unit_test(test_no_attributes_for_crmsh_to_reject),
	};

	return cmocka_run_group_tests_name("lock", tests, NULL, NULL);
}
