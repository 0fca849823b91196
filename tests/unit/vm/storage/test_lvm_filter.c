/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Editing LVM's global_filter. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <glib.h>
#include <cmocka.h>

#include "lib/vm/storage/lvm_filter.h"
#include "tests/unit/fixture.h"

#define OURS "\"r|^/dev/mapper/ferry-|\", \"r|^/dev/drbd|\""
#define FILTER(value) "devices { global_filter = " value " }"
#define BRACES "log { file = \"{\" } devices # }\n{ a { } global_filter\n=\n"

static const struct {
	const char *text, *edited;
} cases[] = {
	{ FILTER("[ 'r|a|' ]"), FILTER("[ " OURS ", 'r|a|' ]") },
	{ FILTER("[ # none\n]"), FILTER("[ " OURS " # none\n]") },
	{ FILTER("\"r|\\\"#|\" # x\n"), FILTER("[ " OURS ", \"r|\\\"#|\" ] # x\n") },
	{ "devices{global_filter=[]}", "devices{global_filter=[ " OURS "]}" },
	{ "devices/global_filter = 'r|a|'", "devices/global_filter = [ " OURS ", 'r|a|' ]" },
	{ BRACES "[]}", BRACES "[ " OURS "]}" },
	{ "", NULL },
	{ "devices {\n\t# global_filter = [ \"a|.*|\" ]\n}", NULL },
	{ "devices { filter = [ \"global_filter = [\" ] my_global_filter = [] }", NULL },
	{ "devices { } local { global_filter = [] }", NULL },
	{ "devices { a { global_filter = [] } }", NULL },
	{ "local { devices { global_filter = [] } }", NULL },
	{ "devices { global_filter =", NULL },
};

static void test_prepend(void **state)
{
	(void)state;
	for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
		g_autofree char *edited = lvm_filter_prepend(cases[i].text);

		assert_string_equal(edited ? edited : "", cases[i].edited ? cases[i].edited : "");
	}
}

static void test_append_after_a_comment(void **state)
{
	g_autofree char *text = lvm_filter_append("# no newline");
	g_autofree char *again = lvm_filter_prepend(text);

	(void)state;
	assert_true(g_str_has_prefix(text, "# no newline\n"));
	assert_true(lvm_filter_is_complete(text));
	assert_non_null(again);
}

static void test_same_patterns_as_the_example(void **state)
{
	g_autofree char *example = fixture_read("../../agents/host/lvmlocal.conf", NULL);

	(void)state;
	assert_non_null(strstr(example, "global_filter = [ " OURS " ]"));
	assert_false(lvm_filter_is_complete("global_filter=[\"r|^/dev/drbd|\"]"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_prepend),
		cmocka_unit_test(test_append_after_a_comment),
		cmocka_unit_test(test_same_patterns_as_the_example),
	};

	return cmocka_run_group_tests_name("lvm_filter", tests, NULL, NULL);
}
