/* SPDX-License-Identifier: GPL-2.0-or-later */
/* When a COLO primary may believe a CIB that shows its peer as down. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/cluster/pacemaker.h"
#include "lib/cluster/quorum.h"
#include "lib/fence/fencer.h"
#include "lib/fence/peer.h"
#include "lib/util/xml.h"
#include "tests/unit/wrap.h"

enum { QUORATE = 1, FENCED = 2, PROBED = 4, NO_FENCER = 8, MEMBER = 16, STOPPED = 32 };

static unsigned int cluster;

WRAP(int, pacemaker_query, const char *node, const char *xpath, struct ferry_deadline deadline,
     xmlDoc **ret_doc, struct ferry_error *err)
{
	static const char member[] = "in_ccm='true' crmd='online' join='member' expected='member'";
	static const char stop[] = "<lrm_resource id='vm1'><lrm_rsc_op id='vm1_last_0' "
				   "operation='stop' op-status='0' rc-code='0'/></lrm_resource>";
	g_autofree char *xml =
		g_strdup_printf("<cib have-quorum='1'><status><node_state uname='node2' "
				"%s><lrm><lrm_resources>%s%s"
				"</lrm_resources></lrm></node_state></status></cib>",
				cluster & MEMBER ? member : "in_ccm='false' expected='down'",
				cluster & PROBED ? "<lrm_resource id='fence'/>" : "",
				cluster & STOPPED ? stop : "");

	return xml_read_doc(xml, strlen(xml), INT_MAX, "CIB", ret_doc, err);
}

WRAP(int, quorum_query, struct ferry_error *err)
{
	return (cluster & QUORATE) != 0;
}

WRAP(int, fencer_get_history, const char *node, struct fencer_history *ret_history,
     struct ferry_error *err)
{
	ret_history->has_succeeded = cluster & FENCED;
	return cluster & NO_FENCER ? -EIO : 0;
}

static bool is_stopped(unsigned int flags)
{
	cluster = flags;
	return fence_peer_is_stopped("vm1", "node2", deadline_never());
}

static void test_quorum(void **state)
{
	assert_true(is_stopped(QUORATE | PROBED));
	assert_false(is_stopped(PROBED));
	assert_false(is_stopped(FENCED));
}

static void test_history(void **state)
{
	assert_true(is_stopped(QUORATE | FENCED));
	assert_false(is_stopped(QUORATE));
	assert_false(is_stopped(QUORATE | NO_FENCER));
}

/* A refresh erases the history of a resource that is running. */
static void test_refresh(void **state)
{
	assert_true(is_stopped(QUORATE | PROBED | MEMBER | STOPPED));
	assert_false(is_stopped(QUORATE | PROBED | MEMBER));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_quorum),
		cmocka_unit_test(test_history),
		cmocka_unit_test(test_refresh),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
