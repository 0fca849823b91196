/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a stop is Pacemaker's restart of a guest because of an earlier migration. */
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/cluster/history.h"
#include "lib/util/xml.h"

/* vm1 has migrated in transition 7, with call 20, and transition 9 stops it on node2. */
static const char cib[] =
	"<cib><status><node_state uname='node1'><lrm_resource id='vm1'>"
	"<lrm_rsc_op operation='migrate_to' rc-code='0' migrate_target='node2' call-id='20' "
	"transition-key='1:7:0:dc'/>"
	"<lrm_rsc_op operation='%s' call-id='%d' transition-key='2:%d:0:dc'/>"
	"</lrm_resource></node_state><node_state uname='node2'><lrm_resource id='vm1'>"
	"<lrm_rsc_op operation='stop' call-id='-1' transition-key='3:9:0:dc'/>"
	"</lrm_resource></node_state></status></cib>";

/* The other arguments describe the last operation on the source. */
static bool is_dangling(const char *node, const char *operation, int call, int transition)
{
	g_autofree char *xml = g_strdup_printf(cib, operation, call, transition);
	xml_autodoc xmlDoc *doc = NULL;

	assert_int_equal(xml_read_doc(xml, strlen(xml), strlen(xml) + 1, "cib", &doc, NULL), 0);
	return history_is_dangling(xmlDocGetRootElement(doc), "vm1", node);
}

/* The two stops of one transition can run in either order. */
static void test_dangling(void **state)
{
	assert_true(is_dangling("node2", "start", 10, 1));
	assert_true(is_dangling("node2", "stop", -1, 9));
	assert_true(is_dangling("node2", "stop", 21, 9));
}

static void test_ordinary_stop(void **state)
{
	assert_false(is_dangling("node2", "stop", 21, 7));
	assert_false(is_dangling("node2", "stop", 21, 8));
	assert_false(is_dangling("node3", "start", 10, 1));
	assert_false(history_is_dangling(NULL, "vm1", "node2"));
}

/* Entries of the two nodes. A migration has failed in second 50, with call 20. */
#define ENTRY(operation, rc, call, rest) \
	"<lrm_rsc_op operation='" operation "' rc-code='" #rc "' call-id='" #call "' " rest "/>"
#define MIGRATION(operation, rc, call) \
	ENTRY(operation, rc, call, \
	      "migrate_source='node1' migrate_target='node1' last-rc-change='50'")
#define MONITOR(rc, call) ENTRY("monitor", rc, call, "")
#define STOP(second, transition) \
	ENTRY("stop", 0, 21, "last-rc-change='" #second "' transition-key='2:" #transition ":0:dc'")
#define FAILED MIGRATION("migrate_from", 1, 20)
#define RECOVERED FAILED MONITOR(0, 25)

/* node1 has the state JOIN and the entries OTHER. Transition 9 stops vm1 on node2, which has OWN.
 */
static bool seems_active_twice(const char *join, const char *other, const char *own)
{
	g_autofree char *xml = g_strdup_printf(
		"<cib><status><node_state uname='node1' join='%s'><lrm_resource id='vm1'>%s"
		"</lrm_resource></node_state><node_state uname='node2'><lrm_resource id='vm1'>%s"
		"<lrm_rsc_op operation='stop' rc-code='193' call-id='-1' "
		"transition-key='3:9:0:dc'/></lrm_resource></node_state></status></cib>",
		join, other, own);
	xml_autodoc xmlDoc *doc = NULL;

	assert_int_equal(xml_read_doc(xml, strlen(xml), strlen(xml) + 1, "cib", &doc, NULL), 0);
	assert_false(history_seems_active_twice(xmlDocGetRootElement(doc), "vm1", "node1"));
	return history_seems_active_twice(xmlDocGetRootElement(doc), "vm1", "node2");
}

static void test_failure_after_an_election(void **state)
{
	assert_true(seems_active_twice("member", STOP(50, 8), RECOVERED));
	assert_true(seems_active_twice("member", STOP(90, 9), RECOVERED)); /* node1 was quicker */
	assert_true(seems_active_twice("member", STOP(50, 8), FAILED MONITOR(190, 25)));
	assert_true(seems_active_twice("member", STOP(50, 8),
				       MIGRATION("migrate_to", 1, 20) MONITOR(7, 25)));
}

static void test_failure_that_causes_no_restart(void **state)
{
	assert_false(seems_active_twice("member", STOP(51, 8), RECOVERED));
	assert_false(seems_active_twice("down", STOP(50, 8), RECOVERED));
	assert_false(seems_active_twice("member", "", RECOVERED));
	assert_false(seems_active_twice("member", MIGRATION("migrate_to", 0, 20) STOP(50, 8),
					RECOVERED)); /* before an election */
	assert_false(seems_active_twice("member", STOP(50, 8), FAILED MONITOR(0, 15)));
	assert_false(seems_active_twice("member", STOP(50, 8),
					MIGRATION("migrate_from", 193, -1) MONITOR(0, 15)));
	assert_false(history_seems_active_twice(NULL, "vm1", "node2"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_dangling),
		cmocka_unit_test(test_ordinary_stop),
		cmocka_unit_test(test_failure_after_an_election),
		cmocka_unit_test(test_failure_that_causes_no_restart),
	};

	return cmocka_run_group_tests_name("history", tests, NULL, NULL);
}
