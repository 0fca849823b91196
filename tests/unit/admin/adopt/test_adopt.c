/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The steps of an adoption on DRBD, in a simulated cluster whose CIB others change. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/admin/adopt/adopt.h"
#include "lib/admin/cib/manage.h"
#include "lib/admin/preflight/agent.h"
#include "lib/admin/preflight/check_target.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/history.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd_agent/actions.h"
#include "lib/util/xml.h"
#include "tests/unit/wrap.h"

#define DOMAIN_XML "<domain type='kvm'><name>vm1</name><memory>1024</memory></domain>"
#define BEFORE_CIB "in-place-extend in-place-extend in-place-reserve "
#define AFTER_CIB \
	"load in-place-inspect in-place-configure in-place-configure in-place-inspect " \
	"definition-write definition-write in-place-switch load manage "

static const char original[] =
	"<configuration><nodes/><resources><primitive id='fence' class='stonith'/>"
	"<primitive id='vm1' class='ocf' provider='heartbeat' type='VirtualDomain'>"
	"<instance_attributes><nvpair name='config' value='/vm1.xml'/></instance_attributes>"
	"</primitive>"
	"<master id='disk'><primitive id='drbd' class='ocf' provider='linbit' type='drbd'>"
	"<instance_attributes><nvpair name='drbd_resource' value='r0'/></instance_attributes>"
	"</primitive></master></resources><constraints>"
	"<rsc_colocation id='with' rsc='vm1' with-rsc='disk' with-rsc-role='Promoted' "
	"score='INFINITY'/>"
	"<rsc_order id='after' first='disk' first-action='promote' then='vm1'/>"
	"</constraints></configuration>";

static GString *configuration, *calls;
static struct json_object *answer; /* of any node to any request */
static struct adoption adoption;
static unsigned int epoch;
static bool changes_before_lock;
static int load_error;

static void add_template(const char *id)
{
	g_autofree char *end = g_strdup_printf("<template id='%s'/></resources>", id);

	g_string_replace(configuration, "</resources>", end, 1);
	epoch++;
}

WRAP(int, job_lock_take, struct job_lock *lock, const char *domain, enum job_kind kind,
     bool dry_run, struct ferry_deadline deadline, struct ferry_error *err)
{
	if (changes_before_lock)
		add_template("early");
	add_template("ferry-job-own");
	return 0;
}

WRAP(int, pacemaker_query, const char *node, const char *xpath, struct ferry_deadline deadline,
     xmlDoc **ret_doc, struct ferry_error *err)
{
	g_autofree char *xml =
		g_strdup_printf("<cib epoch='%u'>%s</cib>", epoch, configuration->str);

	return xml_read_doc(xml, strlen(xml), INT_MAX, "CIB", ret_doc, err);
}

WRAP(int, pacemaker_replace_configuration, xmlDoc *cib, const char *xml,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	g_string_assign(configuration, xml);
	g_string_append(calls, "replace ");
	return 0;
}

WRAP(int, pacemaker_remove, const char *xpath, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	g_string_append(calls, "manage ");
	return 0;
}

WRAP(int, view_load, struct view *view, const char *guest, unsigned int flags,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	const struct view_node nodes[] = { { "node1", .report = json_object_get(answer) },
					   { "node2", .report = json_object_get(answer) } };

	view_clear(view);
	assert_int_equal(__wrap_pacemaker_query(NULL, NULL, deadline, &view->cib, err), 0);
	view->configuration = xml_child(xmlDocGetRootElement(view->cib), "configuration");
	view->guests = inventory_list(view->configuration);
	view->nodes = g_array_append_vals(g_array_new(FALSE, FALSE, sizeof *nodes), nodes, 2);
	g_string_append(calls, "load ");
	return load_error;
}

WRAP(int, view_call, const struct view *view, const char *node, const struct node_op *op,
     struct json_object *args, struct ferry_deadline deadline, struct json_object **ret_reply,
     struct ferry_error *err)
{
	g_string_append_printf(calls, "%s ", op->name);
	json_object_put(args);
	if (ret_reply)
		*ret_reply = json_object_get(answer);
	return 0;
}

WRAP(void, state_get, const struct view *view, const struct managed_guest *guest,
     struct guest_state *ret_state)
{
	*ret_state = (struct guest_state){ .name = "vm1",
					   .node = "node1",
					   .state = STATE_RUNNING,
					   .placed = true,
					   .copies = 1,
					   .redundancy = REDUNDANCY_FULL };
}

WRAP(int, cluster_node_attribute, const char *node, const char *name,
     struct ferry_deadline deadline, char *value, size_t size, struct ferry_error *err)
{
	snprintf(value, size, "%d", DRBD_AGENT_SCORE_UPTODATE);
	return 0;
}

#define SUCCEEDS(name, ...) \
	WRAP(int, name, __VA_ARGS__, struct ferry_error *err) \
	{ \
		return 0; \
	}

SUCCEEDS(agent_validate, const char *type, char *const *params, int level,
	 struct ferry_deadline deadline)
SUCCEEDS(preflight_require_connection, const char *node, const char *peer, char *const *params,
	 struct ferry_deadline deadline)
SUCCEEDS(history_prune, const char *instance, struct ferry_deadline deadline)
SUCCEEDS(resources_await_idle, struct ferry_deadline deadline)
SUCCEEDS(resources_refresh, const char *id, bool only_failures, struct ferry_deadline deadline)

static void expect_calls(const char *expected)
{
	assert_string_equal(calls->str, expected);
	g_string_truncate(calls, 0);
}

static void open_adoption(void)
{
	adoption = (struct adoption){ .name = "vm1",
				      .deadline = deadline_never(),
				      .lock = JOB_LOCK_INIT };
	assert_int_equal(adoption_open(&adoption, NULL), 0);
}

static void plan(void)
{
	open_adoption();
	assert_int_equal(adoption_plan(&adoption, (char *[]){ NULL }, NULL), 0);
	expect_calls("load in-place-inspect in-place-inspect ");
}

static int setup(void **state)
{
	configuration = g_string_new(original);
	calls = g_string_new(NULL);
	answer = json_tokener_parse("{ 'guests': { 'vm1': { 'drbd': { 'primary': true } } }, "
				    "'hosts': [ 'a', 'b' ] }");
	json_add_string(answer, "xml", DOMAIN_XML);
	json_add_string(answer, "gated_xml", DOMAIN_XML);
	changes_before_lock = false;
	load_error = 0;
	return 0;
}

static int teardown(void **state)
{
	adoption_clear(&adoption);
	json_object_put(answer);
	g_string_free(configuration, TRUE);
	g_string_free(calls, TRUE);
	return 0;
}

static void test_other_locks(void **state)
{
	add_template("ferry-job-ended");
	plan();
	g_string_replace(configuration, "<template id='ferry-job-ended'/>", "", 1);
	add_template("ferry-job-begun");
	assert_int_equal(adoption_run(&adoption, NULL), 0);
	expect_calls(BEFORE_CIB "replace " AFTER_CIB);
	assert_non_null(strstr(configuration->str, "ferry-job-own"));
	assert_non_null(strstr(configuration->str, "ferry-job-begun"));
	assert_null(strstr(configuration->str, "ferry-job-ended"));
}

static void test_change_after_plan(void **state)
{
	plan();
	add_template("late");
	assert_int_equal(adoption_run(&adoption, NULL), -ESTALE);
	expect_calls(BEFORE_CIB);
	assert_false(adoption.in_maintenance);
}

static void test_change_before_lock(void **state)
{
	changes_before_lock = true;
	open_adoption();
	expect_calls("load load ");
}

static void test_dry_run(void **state)
{
	plan();
	adoption.dry_run = true;
	assert_int_equal(adoption_run(&adoption, NULL), 0);
	expect_calls("");
}

static void test_resume(void **state)
{
	plan();
	load_error = -EHOSTUNREACH;
	assert_int_equal(adoption_run(&adoption, NULL), -EHOSTUNREACH);
	expect_calls(BEFORE_CIB "replace load ");
	assert_true(adoption.in_maintenance);
	adoption_clear(&adoption);

	load_error = 0;
	open_adoption();
	assert_int_equal(adoption_run(&adoption, NULL), 0);
	expect_calls("load " AFTER_CIB);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_other_locks, setup, teardown),
		cmocka_unit_test_setup_teardown(test_change_after_plan, setup, teardown),
		cmocka_unit_test_setup_teardown(test_change_before_lock, setup, teardown),
		cmocka_unit_test_setup_teardown(test_dry_run, setup, teardown),
		cmocka_unit_test_setup_teardown(test_resume, setup, teardown),
	};

	return cmocka_run_group_tests_name("adopt", tests, NULL, NULL);
}
