/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which stops take the place of a migration. The guest is on node1, and node3 has no disk. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <glib.h>
#include <cmocka.h>

#include "lib/util/xml.h"
#include "lib/vm/agent/vm_standby.h"

#define ATTRIBUTE(name, value) \
	"<instance_attributes><nvpair name='" name "' value='" value "'/></instance_attributes>"
#define STANDBY ATTRIBUTE("standby", "on")
#define SHUTDOWN ATTRIBUTE("shutdown", "1700000000")
#define MEMBER "in_ccm='true' crmd='online' join='member' expected='member'"

/* NULL stands for the usual value. */
struct cluster {
	const char *own, *own_transient, *peer, *peer_transient; /* node attributes */
	const char *allow_migrate, *peer_state, *peer_operation;
};

static const char *value_or(const char *value, const char *usual)
{
	return value ? value : usual;
}

static bool is_early(struct cluster c)
{
	const struct vm_opts opts = { .node = "node1", .instance = "vm1", .gate = "r0" };
	g_autofree char *xml = g_strdup_printf(
		"<cib><configuration><nodes><node uname='node1'>%s</node>"
		"<node uname='node2'>%s</node><node uname='node3'/></nodes><resources>"
		"<clone id='c-disk'><primitive id='disk'>%s</primitive></clone>"
		"<primitive id='vm1'><meta_attributes><nvpair name='allow-migrate' value='%s'/>"
		"</meta_attributes></primitive></resources></configuration><status>"
		"<node_state uname='node1' %s><transient_attributes>%s</transient_attributes>"
		"</node_state><node_state uname='node3' %s/>"
		"<node_state uname='node2' %s><transient_attributes>%s</transient_attributes>"
		"<lrm><lrm_resources><lrm_resource id='disk'>"
		"<lrm_rsc_op id='disk_last_0' operation='%s' op-status='0' rc-code='0'/>"
		"</lrm_resource></lrm_resources></lrm></node_state></status></cib>",
		value_or(c.own, ""), value_or(c.peer, ""), ATTRIBUTE("drbd_resource", "r0"),
		value_or(c.allow_migrate, "true"), MEMBER, value_or(c.own_transient, ""), MEMBER,
		value_or(c.peer_state, MEMBER), value_or(c.peer_transient, ""),
		value_or(c.peer_operation, "start"));
	xml_autodoc xmlDoc *doc = NULL;

	assert_int_equal(xml_read_doc(xml, strlen(xml), INT32_MAX, "CIB", &doc, NULL), 0);
	return vm_standby_is_early_in(xmlDocGetRootElement(doc), &opts);
}

#define IS_EARLY(...) is_early((struct cluster){ __VA_ARGS__ })

static void test_node_must_be_in_standby(void **state)
{
	assert_true(IS_EARLY(.own = STANDBY));
	assert_true(IS_EARLY(.own_transient = STANDBY));
	assert_true(IS_EARLY(.own = STANDBY, .own_transient = ATTRIBUTE("shutdown", "0")));
	assert_false(IS_EARLY(.own = ""));
	assert_false(IS_EARLY(.own = ATTRIBUTE("standby", "off")));
	assert_false(IS_EARLY(.own = STANDBY, .own_transient = SHUTDOWN));
}

static void test_guest_must_allow_migration(void **state)
{
	assert_false(IS_EARLY(.own = STANDBY, .allow_migrate = "false"));
}

static void test_another_replica_must_stay(void **state)
{
	assert_false(IS_EARLY(.own = STANDBY, .peer = STANDBY));
	assert_false(IS_EARLY(.own = STANDBY, .peer_transient = SHUTDOWN));
	assert_false(IS_EARLY(.own = STANDBY, .peer_operation = "stop"));
	assert_false(IS_EARLY(.own = STANDBY, .peer_state = "in_ccm='false'"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_node_must_be_in_standby),
		cmocka_unit_test(test_guest_must_allow_migration),
		cmocka_unit_test(test_another_replica_must_stay),
	};

	return cmocka_run_group_tests_name("vm_standby", tests, NULL, NULL);
}
