/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finding the guests and their resources in the CIB. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/admin/cib/inventory.h"
#include "tests/unit/admin/cib/cib_kit.h"

static GPtrArray *guests;

static int clear(void **state)
{
	(void)state;
	g_clear_pointer(&guests, g_ptr_array_unref);
	return 0;
}

/* The result is valid until the next call. */
static const struct managed_guest *only_guest(xmlDoc *cib)
{
	clear(NULL);
	guests = inventory_list(select_node(cib, "configuration"));
	assert_int_equal(guests->len, 1);
	return guests->pdata[0];
}

static void expect_guest(enum layout_storage storage, const char *parts, const char *placed,
			 const char *drbd, bool migrates)
{
	xml_autodoc xmlDoc *cib = make_cib(storage);
	const struct managed_guest *guest = only_guest(cib);
	g_autofree char *ids = join(guest->parts);

	assert_string_equal(ids, parts);
	assert_string_equal(guest->placed, placed);
	assert_string_equal(guest->drbd, drbd);
	assert_int_equal(inventory_migrates(guest), migrates);
}

static void test_each_configuration(void **state)
{
	(void)state;
	expect_guest(LAYOUT_SINGLE_PRIMARY, "vm1 disk-vm1 c-disk-vm1 gate-vm1", "vm1", "r0", true);
	expect_guest(LAYOUT_DUAL_PRIMARY, "vm1 disk-vm1 c-disk-vm1 at-vm1", "vm1", "r0", true);
	expect_guest(LAYOUT_CONTAINER_DRBD, "vm1 fs-vm1 disk-vm1 c-disk-vm1", "vm1", "r0", false);
	expect_guest(LAYOUT_COLO, "vm1 c-vm1", "c-vm1", "", false);
}

static void test_earlier_dual_primary_moves_by_its_placeholder(void **state)
{
	xml_autodoc xmlDoc *cib = make_cib(LAYOUT_DUAL_PRIMARY);

	(void)state;
	xmlUnsetProp(select_node(cib, "//*[@id='vm1-with-disk']"), BAD_CAST "influence");
	assert_string_equal(only_guest(cib)->placed, "at-vm1");
}

static void test_avoided_disk_is_no_part(void **state)
{
	xml_autodoc xmlDoc *cib = make_cib(LAYOUT_ACTIVE_PASSIVE);

	(void)state;
	set_attribute(cib, "//rsc_colocation", "score", "-INFINITY");
	assert_null(only_guest(cib)->disk);
}

static void test_unsafe_id_is_ignored(void **state)
{
	xml_autodoc xmlDoc *cib = make_cib(LAYOUT_SHARED);

	(void)state;
	add_xml(cib, "//resources", "<primitive id=\"a'b\" provider='ferry' type='vm'/>");
	assert_string_equal(only_guest(cib)->id, "vm1");
}

static void test_banned_node_may_still_have_the_guest(void **state)
{
	xml_autodoc xmlDoc *cib = make_cib(LAYOUT_SHARED);

	(void)state;
	add_xml(cib, "//constraints",
		"<rsc_location id='x' rsc='vm1' node='node3' score='-INFINITY'/>");
	add_xml(cib, "status",
		"<node_state uname='node3'><lrm><lrm_resources><lrm_resource id='vm1'>"
		"<lrm_rsc_op operation='monitor' rc-code='7'/>"
		"</lrm_resource></lrm_resources></lrm></node_state>");
	assert_false(inventory_may_have(only_guest(cib), "node3"));
	set_attribute(cib, "//lrm_rsc_op", "rc-code", "0");
	assert_true(inventory_may_have(only_guest(cib), "node3"));
	assert_false(inventory_may_run(only_guest(cib), "node3"));
	set_attribute(cib, "//rsc_location", "id", "cli-ban-vm1-on-node3");
	assert_true(inventory_may_run(only_guest(cib), "node3"));
}

static void test_timeouts(void **state)
{
	xml_autodoc xmlDoc *cib = make_cib(LAYOUT_ACTIVE_PASSIVE);

	(void)state;
	assert_int_equal(inventory_timeout(only_guest(cib), "migrate_to"), 20);
	add_xml(cib, "configuration",
		"<op_defaults><meta_attributes><nvpair name='timeout' value='2min'/>"
		"</meta_attributes></op_defaults>");
	assert_int_equal(inventory_timeout(only_guest(cib), "migrate_to"), 120);
	assert_int_equal(inventory_timeout(only_guest(cib), "stop"), 300);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(test_each_configuration, clear),
		cmocka_unit_test_teardown(test_earlier_dual_primary_moves_by_its_placeholder,
					  clear),
		cmocka_unit_test_teardown(test_avoided_disk_is_no_part, clear),
		cmocka_unit_test_teardown(test_unsafe_id_is_ignored, clear),
		cmocka_unit_test_teardown(test_banned_node_may_still_have_the_guest, clear),
		cmocka_unit_test_teardown(test_timeouts, clear),
	};

	return cmocka_run_group_tests_name("inventory", tests, NULL, NULL);
}
