/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Editing a resource's options, as ferry adopt does. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include <glib.h>

#include "lib/drbd/sections.h"

#define OTHER "resource other { net { fencing resource-only; } }\n"

static void expect(const char *text, const char *value, const char *wanted)
{
	g_autofree char *edited = drbd_section_set_option(text, "r0", "net", "fencing", value);

	assert_non_null(edited);
	assert_string_equal(edited, wanted);
}

static void test_moves_an_option(void **state)
{
	(void)state;
	expect(OTHER "resource r0 {\n\tdisk {\n\t\tfencing x;\n\t}\n\tnet {\n\t\ttimeout "
		     "9;\n\t}\n}\n",
	       "y",
	       OTHER "resource r0 {\n\tdisk {\n\t}\n\tnet {\n\t\tfencing y;\n\t\ttimeout "
		     "9;\n\t}\n}\n");
}

static void test_adds_the_subsection(void **state)
{
	(void)state;
	expect("resource \"r0\" {\n\tconnection { net { } }\n}\n" OTHER, "y",
	       "resource \"r0\" {\n\tconnection { net { } }\n\tnet {\n\t\tfencing "
	       "y;\n\t}\n}\n" OTHER);
}

static void test_keeps_comments(void **state)
{
	(void)state;
	expect("resource r0 { net { # fencing a;\n fencing \"b;c\"; timeout 9; } }", NULL,
	       "resource r0 { net { # fencing a;\n timeout 9; } }");
}

static void test_unknown_resource(void **state)
{
	(void)state;
	assert_null(drbd_section_set_option(OTHER "skip resource r0 { }", "r0", "net", "a", "b"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_moves_an_option),
		cmocka_unit_test(test_adds_the_subsection),
		cmocka_unit_test(test_keeps_comments),
		cmocka_unit_test(test_unknown_resource),
	};

	return cmocka_run_group_tests_name("sections", tests, NULL, NULL);
}
