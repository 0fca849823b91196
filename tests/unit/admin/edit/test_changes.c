/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which changes of the XML are applied live, which wait, and which are refused. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <glib.h>
#include <cmocka.h>

#include "lib/admin/edit/changes.h"
#include "lib/util/xml.h"

#define GATE(volume, target) \
	"<disk type='block'><source dev='/dev/mapper/ferry-" volume "'/><target dev='" target \
	"'/></disk>"
#define DEVICES(list) "<devices>" list "</devices>"
#define NIC(mac, bridge) \
	"<interface><mac address='" mac "'/><source bridge='" bridge "'/></interface>"

static char *wrap(const char *body)
{
	return g_strconcat("<domain type='qemu'><name>a</name>", body, "</domain>", NULL);
}

/* Each change is its label, after +, -, ~ or = if it is live, and any number that it sets. */
static void expect(const char *before, const char *after, const char *expected)
{
	g_autofree char *a = wrap(before), *b = wrap(after);
	g_autoptr(GString) found = g_string_new(NULL);
	xml_autodoc xmlDoc *old = NULL, *new = NULL;
	g_autoptr(GPtrArray) changes = NULL;

	assert_int_equal(domxml_read_doc(a, strlen(a), &old, NULL), 0);
	assert_int_equal(domxml_read_doc(b, strlen(b), &new, NULL), 0);
	changes = changes_find(xmlDocGetRootElement(old), xmlDocGetRootElement(new));
	ptr_array_for_each (const struct xml_change, change, changes) {
		if (change->is_live)
			g_string_append_c(found, "+-~===="[change->kind]);
		g_string_append_printf(found, "%s%s;", change->label,
				       change->is_live && change->kind > VIRT_UPDATE ? change->value
										     : "");
	}
	assert_string_equal(found->str, expected);
}

static void test_layout_is_no_change(void **state)
{
	expect("<os a='1' b='2'><type>hvm</type></os>",
	       "<os b=\"2\" a=\"1\">\n <!-- c --> <type>hvm</type>\n</os>", "");
}

static void test_settings(void **state)
{
	expect("<memory>1</memory>", "<memory>2</memory>", "memory;");
	expect("", "<currentMemory unit='GiB'>2</currentMemory>", "=currentMemory2097152;");
	expect("<memory>8</memory><currentMemory>8</currentMemory>",
	       "<memory>8</memory><currentMemory>9</currentMemory>", "currentMemory;");
	expect("", "<currentMemory unit='GB'>2</currentMemory>", "currentMemory;");
	expect("<vcpu current='1'>4</vcpu>", "<vcpu>4</vcpu>", "=vcpu4;");
	expect("<vcpu>4</vcpu>", "<vcpu current='2'>4</vcpu>", "=vcpu2;");
	expect("<vcpu>4</vcpu>", "<vcpu current='4'>8</vcpu>", "vcpu;");
	expect("<title>t</title>", "", "=title;");
}

static void test_devices(void **state)
{
	expect(DEVICES(NIC("a", "x") NIC("b", "x")), DEVICES(NIC("b", "y") NIC("c", "x")),
	       "-interface a;~interface b;+interface c;");
	/* A disk is never unplugged to change it. */
	expect(DEVICES(GATE("r-0", "vda")), DEVICES(GATE("r-0", "vdb")), "disk vda;disk vdb;");
	expect(DEVICES(GATE("r-0", "vda")), DEVICES(GATE("r-1", "vda")), "disk vda;");
}

static int check(const char *after)
{
	g_autofree char *a = wrap(DEVICES(GATE("r-0", "vda"))), *b = wrap(after);
	g_autofree struct domxml *old = NULL, *new = NULL;

	assert_int_equal(domxml_new(a, strlen(a), &old, NULL), 0);
	assert_int_equal(domxml_new(b, strlen(b), &new, NULL), 0);
	return changes_check(old, new, "r", NULL);
}

static void test_identity_and_gates_stay(void **state)
{
	assert_int_equal(check(DEVICES(GATE("r-0", "sda"))), 0);
	assert_int_equal(check(DEVICES(GATE("r-0", "vda") GATE("r-0", "vdb"))), -EINVAL);
	assert_int_equal(check(DEVICES(GATE("r-0", "vda") GATE("r-1", "vdb"))), -EINVAL);
	assert_int_equal(check("<uuid>11111111-2222-3333-4444-555555555555</uuid>" DEVICES(
				 GATE("r-0", "vda"))),
			 -EINVAL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_layout_is_no_change),
		cmocka_unit_test(test_settings),
		cmocka_unit_test(test_devices),
		cmocka_unit_test(test_identity_and_gates_stay),
	};

	return cmocka_run_group_tests_name("changes", tests, NULL, NULL);
}
