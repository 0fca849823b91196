/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A migration's record and parameters, and when a recovery releases the guest's lock. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/cross/cross_priv.h"
#include "lib/admin/job/job.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/ocf.h"
#include "tests/unit/admin/cib/cib_kit.h"
#include "tests/unit/wrap.h"

/* A source that has taken its guest back, as it was written before records had a format */
static const char format_0[] =
	"{ 'state': 'aborted', 'is_source': true, 'applied': true, 'host': 'far', 'new_nvram': '',"
	"'id': 'bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb', 'uuid': '11111111-2222-3333-4444-555555555555',"
	"'guest': { 'domain': 'vm1', 'xml': '<domain/>', 'step': 0, 'to_plain': false,"
	"'node': 'node1', 'peer': 'node2', 'resource': '', 'instance': 'vm1', 'disks': [],"
	"'config': '/etc/ferry/vm1.xml', 'was_running': true, 'was_persistent': true,"
	"'autostart': false, 'created_paused': false, 'has_replica': false } }";

static struct cross_opts opts;
static struct json_object *record;
static char entry[2048]; /* the lock in the CIB, or "" */
static const char *self;

WRAP(int, statefile_read_json, const struct statefile *file, const char *key,
     struct json_object **ret_obj, struct ferry_error *err)
{
	*ret_obj = json_object_get(record);
	return 0;
}

WRAP(int, statefile_write_json, const struct statefile *file, const char *key,
     struct json_object *obj, struct ferry_error *err)
{
	json_object_put(record);
	record = json_object_get(obj);
	return 0;
}

WRAP(bool, statefile_exists, const struct statefile *file, const char *key)
{
	return true;
}

WRAP(int, statefile_lock, const struct statefile *file, const char *key, int mode,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

WRAP(bool, pacemaker_is_stopped, void)
{
	return false;
}

WRAP(int, pacemaker_local_node, struct ferry_deadline deadline, char ret_node[NAME_SIZE],
     struct ferry_error *err)
{
	strcpy(ret_node, self);
	return 0;
}

WRAP(int, resources_read_configuration, struct ferry_deadline deadline, xmlDoc **ret_cib,
     struct ferry_error *err)
{
	g_autofree char *xml =
		g_strdup_printf("<c><resources><primitive/>%s</resources></c>", entry);

	return xml_read_doc(xml, strlen(xml), strlen(xml), "CIB", ret_cib, err);
}

WRAP(int, pacemaker_create, const char *section, const char *xml, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	g_strlcpy(entry, xml, sizeof entry);
	return 0;
}

WRAP(int, pacemaker_remove, const char *xpath, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	entry[0] = '\0';
	return 0;
}

WRAP(int, node_call, const char *node, const struct node_op *op, struct json_object *args,
     struct ferry_deadline deadline, struct json_object **ret_reply, struct ferry_error *err)
{
	return error_set(err, OCF_ERR_GENERIC, EHOSTUNREACH, "no route");
}

static int reset(void **state)
{
	json_object_put(record);
	record = json_tokener_parse(format_0);
	opts.deadline = deadline_never();
	return 0;
}

static void test_format(void **state)
{
	cross_end_auto struct cross_end end = CROSS_END_INIT(&opts);
	struct cross_outcome outcome;

	assert_int_equal(cross_end_open(&end, "vm1", 0, NULL), 0);
	assert_int_equal(end.record.state, CROSS_ABORTED);
	assert_int_equal(cross_end_write(&end, CROSS_ABORTED, NULL), 0);
	assert_int_equal(json_get_number(record, "format"), JOB_FORMAT);

	json_add(record, "format", json_object_new_int(JOB_FORMAT + 1));
	assert_int_equal(cross_recover("vm1", OVERRIDE_DISCARD, &opts, &outcome, NULL),
			 -EPROTONOSUPPORT);
}

/* Whether the entry of a job of KIND on NODE outlasts a recovery on node1 without the other end. */
static bool keeps_entry(enum job_kind kind, const char *node)
{
	struct job_lock lock = JOB_LOCK_INIT;
	struct cross_outcome outcome;

	entry[0] = '\0';
	self = node;
	assert_int_equal(job_lock_take(&lock, "vm1", kind, false, opts.deadline, NULL), 0);
	job_unlock(&lock);
	assert_true(entry[0]);
	self = "node1";
	assert_int_equal(cross_recover("vm1", OVERRIDE_NONE, &opts, &outcome, NULL), -EINPROGRESS);
	return entry[0];
}

static void test_lock(void **state)
{
	assert_false(keeps_entry(JOB_CROSS, "node1"));
	assert_true(keeps_entry(JOB_CROSS, "node2"));
	assert_true(keeps_entry(JOB_CONVERT, "node1"));
}

static void test_lock_in_doubt(void **state)
{
	json_add_string(record, "state", "arrived");
	json_object_object_del(record, "is_source");
	json_object_object_del(record, "applied");
	assert_true(keeps_entry(JOB_CROSS, "node1"));
}

static void expect_params(char *given, const char *expected)
{
	xml_autodoc xmlDoc *doc = parse_xml("<primitive><instance_attributes>"
					    "<nvpair name='peers' value='node1 node2'/>"
					    "<nvpair name='checkpoint_peers' value='node2'/>"
					    "</instance_attributes></primitive>");
	g_autofree char *params = cross_format_params(xmlDocGetRootElement(doc), STRINGS(given));

	assert_string_equal(params, expected);
}

static void test_checkpoint_peers(void **state)
{
	expect_params(NULL, "'checkpoint_peers=all'");
	expect_params("checkpoint_peers=far", "'checkpoint_peers=far'");
	expect_params("checkpoint_store=volume:r0/1", "'checkpoint_store=volume:r0/1'");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_format, reset),
		cmocka_unit_test_setup(test_lock, reset),
		cmocka_unit_test_setup(test_lock_in_doubt, reset),
		cmocka_unit_test(test_checkpoint_peers),
	};

	return cmocka_run_group_tests_name("record", tests, NULL, NULL);
}
