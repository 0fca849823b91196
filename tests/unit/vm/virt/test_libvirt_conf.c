/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reading libvirt's configuration files, and keeping the list of DNs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <glib.h>
#include <cmocka.h>

#include "lib/vm/virt/libvirt_conf.h"

static const struct {
	const char *text, *values; /* of "a", joined by "|" */
} cases[] = {
	{ "a=1", "1" },
	{ "b = 1; a = \"x # y\" # z", "x # y" },
	{ "a = [\n 'x\"',\n \"\"\"z\"z\"\"\", ]", "x\"|z\"z" },
	{ "a = [ \"x\\\", \"y]\" ]", "x\\|y]" },
	{ "a = []\na = [ 'x' ]", "" },
	{ "# a comment\ra = 1", "1" },
	{ "", NULL },
	{ "#a = 1\naa = 1\nb = 'a = 1'\nc = \"\"\"\na = 1\n\"\"\"", NULL },
	{ "b = \"a = 1", NULL },
};

static void test_get(void **state)
{
	(void)state;
	for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
		g_auto(GStrv) values = libvirt_conf_get(cases[i].text, "a");
		g_autofree char *joined = values ? g_strjoinv("|", values) : NULL;

		if (g_strcmp0(joined, cases[i].values) != 0)
			fail_msg("%s: %s", cases[i].text, joined ? joined : "not set");
	}
}

static void test_only_exact_dns(void **state)
{
	static const char *const bad[] = { "", "CN=*", "CN=a?", "CN=\\\"", "CN=a\nb", "CN=\xff" };

	(void)state;
	assert_true(libvirt_conf_can_list("O=O'Site\\, Inc.,L=K\xc3\xb6ln,CN=[node1]"));
	for (size_t i = 0; i < G_N_ELEMENTS(bad); i++)
		assert_false(libvirt_conf_can_list(bad[i]));
}

static char *with_list(const char *text, const char *words)
{
	g_auto(GStrv) dns = g_strsplit(words, " ", 0);

	return libvirt_conf_set_dn_list(text, dns);
}

static void test_our_list_is_replaced(void **state)
{
	g_autofree char *first = with_list("# mine", "CN=a");
	g_autofree char *extended = g_strconcat(first, "b = 1\n", NULL);
	g_autofree char *second = with_list(extended, "CN=b CN=c");
	g_autofree char *removed = libvirt_conf_set_dn_list(second, NULL);

	(void)state;
	assert_true(g_str_has_suffix(second,
				     "\ntls_allowed_dn_list = [ \"CN=b\", \"CN=c\" ]\nb = 1\n"));
	assert_string_equal(removed, "# mine\nb = 1\n");
}

static void test_an_edited_list_is_kept(void **state)
{
	g_autofree char *text = with_list("", "CN=a"), *kept = NULL;

	(void)state;
	strstr(text, "CN=a")[strlen("CN=")] = 'b';
	kept = libvirt_conf_set_dn_list(text, NULL);
	assert_string_equal(kept, text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_get),
		cmocka_unit_test(test_only_exact_dns),
		cmocka_unit_test(test_our_list_is_replaced),
		cmocka_unit_test(test_an_edited_list_is_kept),
	};

	return cmocka_run_group_tests_name("libvirt_conf", tests, NULL, NULL);
}
