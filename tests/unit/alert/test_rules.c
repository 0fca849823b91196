/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which events deserve an alert, and what may go into a mail's headers. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <string.h>
#include <cmocka.h>

#include "lib/alert/rules.h"
#include "lib/alert/send.h"
#include "lib/util/xml.h"

static void test_actions(void **state)
{
	static const struct {
		const char *task;
		int interval, status, rc, target_rc;
		enum alert_class expected;
	} cases[] = {
		{ "migrate_to", 0, 0, 0, 0, ALERT_IGNORE },
		{ "migrate_to", 0, -1, 193, 0, ALERT_IGNORE }, /* pending */
		{ "migrate_to", 0, 0, 1, 0, ALERT_MIGRATION_FAILED },
		{ "migrate_from", 0, 2, 1, 0, ALERT_MIGRATION_FAILED }, /* timed out */
		{ "stop", 0, 0, 0, 0, ALERT_IGNORE },
		{ "monitor", 0, 0, 7, 0, ALERT_IGNORE }, /* a probe */
		{ "monitor", 1000, 0, 7, 0, ALERT_GONE },
		{ "monitor", 1000, 1, 7, 0, ALERT_IGNORE }, /* cancelled, with its last result */
		{ "monitor", 1000, 0, 7, 7, ALERT_IGNORE }, /* role=Stopped */
		{ "monitor", 1000, 0, 190, 0, ALERT_IGNORE },
		{ "monitor", 1000, 0, 1, 0, ALERT_MONITOR_FAILED },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
		const struct alert_event event = {
			.kind = "resource",
			.rsc = "vm1",
			.task = cases[i].task,
			.interval = cases[i].interval,
			.status = cases[i].status,
			.rc = cases[i].rc,
			.target_rc = cases[i].target_rc,
		};
		const char *name;

		assert_int_equal(alert_classify(&event, &name), cases[i].expected);
	}
}

static void test_attributes(void **state)
{
	struct alert_event event = { .kind = "attribute", .attribute_name = "ferry-degraded-r0" };
	const char *name;

	assert_int_equal(alert_classify(&event, &name), ALERT_DEGRADED);
	assert_string_equal(name, "r0");
	event.attribute_name = "master-disk-vm1";
	assert_int_equal(alert_classify(&event, &name), ALERT_SCORE);
	assert_string_equal(name, "disk-vm1");
	event.attribute_name = "ferry-degraded-']|//*['";
	assert_int_equal(alert_classify(&event, &name), ALERT_IGNORE);
	event.attribute_name = "#feature-set";
	event.node = "a";
	assert_int_equal(alert_classify(&event, &name), ALERT_JOINED);
	event.attribute_name = "shutdown";
	assert_int_equal(alert_classify(&event, &name), ALERT_IGNORE);
}

static void test_fencing(void **state)
{
	struct alert_event event = { .kind = "fencing", .node = "a", .desc = "Operation on of a" };
	const char *name;

	assert_int_equal(alert_classify(&event, &name), ALERT_IGNORE);
	event.desc = "Operation off of a";
	assert_int_equal(alert_classify(&event, &name), ALERT_FENCED);
	event.rc = -62;
	assert_int_equal(alert_classify(&event, &name), ALERT_IGNORE);
}

/* A table with one node for each word of VALUES. */
static GHashTable *table_of(const char *values)
{
	GHashTable *table = g_hash_table_new_full(g_str_hash, g_str_equal, g_free, g_free);
	g_auto(GStrv) words = g_strsplit(values, " ", 0);

	for (int i = 0; words[i]; i++)
		g_hash_table_insert(table, g_strdup_printf("node%d", i), g_strdup(words[i]));
	return table;
}

static enum alert_redundancy judge(const char *degraded, const char *scores, bool dual)
{
	g_autoptr(GHashTable) first = table_of(degraded), second = table_of(scores);

	return alert_judge_redundancy(first, second, dual);
}

static void test_redundancy(void **state)
{
	assert_int_equal(judge("", "10000 10000", false), ALERT_REDUNDANT);
	assert_int_equal(judge("no-tiebreaker", "10000 10000", false), ALERT_REDUNDANT);
	assert_int_equal(judge("no-tiebreaker mismatch", "10000 10000", false),
			 ALERT_NOT_REDUNDANT);
	assert_int_equal(judge("", "10000", false), ALERT_UNDECIDED);
	assert_int_equal(judge("", "", false), ALERT_UNDECIDED);
	assert_int_equal(judge("", "10000", true), ALERT_REDUNDANT);
	assert_int_equal(judge("", "-1000", true), ALERT_UNDECIDED);
}

#define OP(task, call, status, rc, time) \
	"<lrm_rsc_op operation='" task "' call-id='" #call "' op-status='" #status \
	"' rc-code='" #rc "' last-rc-change='" #time "' interval='0'/>"
#define BAN(id, node) "<rsc_location id='" id "' rsc='vm1' node='" node "' score='-INFINITY'/>"

/* Whether vm1 fails over when node a is fenced at the time 100, if NODE has the history OPS. */
static bool fails_over(const char *constraints, const char *node, const char *ops)
{
	g_autofree char *xml =
		g_strdup_printf("<cib><configuration><constraints>%s</constraints></"
				"configuration><status>"
				"<node_state uname='%s'><lrm><lrm_resources><lrm_resource "
				"id='vm1'>%s"
				"</lrm_resource></lrm_resources></lrm></node_state></status></cib>",
				constraints, node, ops);
	xml_autodoc xmlDoc *doc = NULL;

	assert_int_equal(xml_read_doc(xml, strlen(xml), 4096, "CIB", &doc, NULL), 0);
	return alert_was_on_fenced_node(xmlDocGetRootElement(doc), "vm1", "a", 100);
}

static void test_failover(void **state)
{
	assert_true(fails_over("", "a", OP("start", 1, 0, 0, 10)));
	assert_true(fails_over("", "b", OP("monitor", 1, 0, 7, 10)));
	assert_true(fails_over("", "b", OP("stop", 10, 0, 0, 20) OP("migrate_from", 9, 0, 0, 10)));
	assert_true(fails_over("", "b", OP("migrate_to", 1, 0, 0, 90)));
	assert_true(fails_over("", "b", OP("start", 2, 0, 0, 100)));
	assert_true(
		fails_over("", "b", OP("migrate_from", 9, 0, 0, 10) OP("start", -1, -1, 193, 100)));
	assert_true(fails_over(BAN("cli-ban-vm1-on-a", "a") BAN("not-c", "c"), "b", ""));
}

static void test_no_failover(void **state)
{
	assert_false(fails_over("", "b", OP("start", 1, 0, 0, 10)));
	assert_false(fails_over("", "b", OP("monitor", 1, 0, 190, 100)));
	assert_false(fails_over("", "b", OP("migrate_from", 1, 0, 0, 100)));
	assert_false(fails_over("", "b", OP("migrate_to", 1, 0, 1, 90)));
	assert_false(fails_over("", "b", OP("stop", -1, -1, 193, 90)));
	assert_false(fails_over(BAN("not-a", "a"), "b", ""));
}

static void test_headers(void **state)
{
	const struct alert alert = { .code = "test", .summary = "vm\r\nBcc: x\xff" };
	g_autofree char *headers = alert_mail_headers("root", &alert);

	assert_non_null(strstr(headers, "\nSubject: [Ferry] vm??Bcc: x?\n"));
	assert_true(alert_recipient_valid("first.last+ha@mail.example.com"));
	assert_false(alert_recipient_valid("root\n"));
	assert_false(alert_recipient_valid("root\nBcc: x"));
	assert_false(alert_recipient_valid(""));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_actions),	 cmocka_unit_test(test_attributes),
		cmocka_unit_test(test_fencing),	 cmocka_unit_test(test_redundancy),
		cmocka_unit_test(test_failover), cmocka_unit_test(test_no_failover),
		cmocka_unit_test(test_headers),
	};

	return cmocka_run_group_tests_name("alert", tests, NULL, NULL);
}
