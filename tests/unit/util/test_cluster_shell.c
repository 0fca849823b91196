/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Advice for crmsh or for pcs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <glib.h>
#include <cmocka.h>

#include "lib/util/cluster_shell.h"

static void test_translation(void **state)
{
	assert_string_equal(for_shell("run: crm node online %s"), "run: crm node online %s");
	cluster_shell_use_pcs(true);
	assert_string_equal(for_shell("run: crm node online %s"), "run: pcs node unstandby %s");
	assert_string_equal(for_shell("crm node standby && crm_resource --wait"),
			    "pcs node standby && crm_resource --wait");
	assert_string_equal(for_shell("crm node attribute %s set %s ADDRESS"),
			    "pcs node attribute %s %s=ADDRESS");
	assert_string_equal(for_shell("crm resource restart a; crm resource start b"),
			    "pcs resource restart a; pcs resource enable b");
}

static void expect_word(const char *word, const char *expected)
{
	g_autofree char *printed = shell_word(word);

	assert_string_equal(printed, expected);
}

static void test_words(void **state)
{
	expect_word("web-1.example", "web-1.example");
	expect_word("store=/srv/a,b", "store=/srv/a,b");
	expect_word("", "''");
	expect_word("my guest", "'my guest'");
	expect_word("$HOME;\n", "'$HOME;\n'");
	expect_word("it's", "'it'\\''s'");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_translation),
		cmocka_unit_test(test_words),
	};

	return cmocka_run_group_tests_name("cluster_shell", tests, NULL, NULL);
}
