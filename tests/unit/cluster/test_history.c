/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a stop is Pacemaker's restart of a guest whose migration is dangling. */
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

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_dangling),
		cmocka_unit_test(test_ordinary_stop),
	};

	return cmocka_run_group_tests_name("history", tests, NULL, NULL);
}
