/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What ferry configure adds and ferry remove deletes, and when they refuse. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/admin/cib/plan.h"
#include "lib/util/cleanup.h"
#include "tests/unit/admin/cib/cib_kit.h"

static struct ferry_error error;

/* Returns the number of elements that CIB lacks for a single-primary guest, or -errno. */
static int plan_add(xmlDoc *cib, const char *id, const char *drbd)
{
	struct layout layout = make_layout(LAYOUT_SINGLE_PRIMARY);
	xml_autodoc xmlDoc *wanted = NULL;
	int r;

	layout.id = id;
	layout.drbd_resource = drbd;
	wanted = layout_build(&layout);
	error_clear(&error);
	r = resources_plan_add(select_node(cib, "configuration"), xmlDocGetRootElement(wanted),
			       &error);
	if (r < 0)
		return r;
	return (int)(xmlChildElementCount(select_node(wanted, "resources")) +
		     xmlChildElementCount(select_node(wanted, "constraints")));
}

/* Returns the number of constraints that would be deleted, or -errno. */
static int plan_remove(xmlDoc *cib, const char *id)
{
	ferry_cleanup(removal_clear) struct removal removal = { 0 };
	int r;

	error_clear(&error);
	r = resources_plan_remove(select_node(cib, "configuration"), id, &removal, &error);
	return r < 0 ? r : (int)removal.constraints->len;
}

static void test_only_what_is_missing_is_added(void **state)
{
	xml_autodoc xmlDoc *cib = make_cib(LAYOUT_SINGLE_PRIMARY);

	(void)state;
	set_attribute(cib, "//rsc_colocation", "score", "5000");
	assert_int_equal(plan_add(cib, "vm1", "r0"), 0);
	xml_remove_all(xmlDocGetRootElement(cib), "//*[@id='vm1-then-gate']");
	assert_int_equal(plan_add(cib, "vm1", "r0"), 1);
	assert_int_equal(plan_add(cib, "vm2", "r1"), 13);
}

static void test_drbd_resource_is_not_managed_twice(void **state)
{
	xml_autodoc xmlDoc *cib = make_cib(LAYOUT_ACTIVE_PASSIVE);

	(void)state;
	set_attribute(cib, "//clone/primitive", "provider", "linbit");
	assert_int_equal(plan_add(cib, "vm2", "r0"), -EEXIST);
	assert_contains(error.text, "disk-vm1 has drbd_resource=r0 already");
}

static void test_conflicts_are_named(void **state)
{
	xml_autodoc xmlDoc *cib = make_cib(LAYOUT_SINGLE_PRIMARY);

	(void)state;
	assert_int_equal(plan_add(cib, "vm1", "r1"), -EEXIST);
	assert_contains(error.text, "drbd_resource='r0', not 'r1'");
	set_attribute(cib, "//*[@id='vm1-then-gate']", "first", "other");
	assert_int_equal(plan_add(cib, "vm1", "r0"), -EEXIST);
	assert_contains(error.text, "vm1-then-gate is used by a <rsc_order>");
	set_attribute(cib, "//*[@id='vm1']", "type", "Dummy");
	assert_int_equal(plan_add(cib, "vm1", "r0"), -EEXIST);
	assert_contains(error.text, "is no ocf:ferry:vm");
	add_xml(cib, "//resources", "<group id='disk-vm2'/>");
	assert_int_equal(plan_add(cib, "vm2", "r1"), -EEXIST);
	assert_contains(error.text, "disk-vm2 is used by a <group>");
}

static void expect_removal(enum layout_storage storage, const char *expected)
{
	xml_autodoc xmlDoc *cib = make_cib(storage);
	ferry_cleanup(removal_clear) struct removal removal = { 0 };
	const int r =
		resources_plan_remove(select_node(cib, "configuration"), "vm1", &removal, NULL);
	g_autofree char *ids = join(removal.resources);

	assert_int_equal(r, 0);
	assert_string_equal(ids, expected);
	assert_int_equal(removal.constraints->len,
			 xmlChildElementCount(select_node(cib, "//constraints")));
}

static void test_disk_stops_after_its_users(void **state)
{
	(void)state;
	expect_removal(LAYOUT_SINGLE_PRIMARY, "vm1 gate-vm1 c-disk-vm1");
	expect_removal(LAYOUT_DUAL_PRIMARY, "vm1 c-disk-vm1 at-vm1");
	expect_removal(LAYOUT_CONTAINER_DRBD, "vm1 fs-vm1 c-disk-vm1");
	expect_removal(LAYOUT_COLO, "c-vm1");
}

static void test_only_guests_are_removed(void **state)
{
	xml_autodoc xmlDoc *cib = make_cib(LAYOUT_SINGLE_PRIMARY);

	(void)state;
	assert_int_equal(plan_remove(cib, "vm2"), -ENOENT);
	assert_int_equal(plan_remove(cib, "c-disk-vm1"), -ENOENT);
}

static void test_removal_affects_no_other_resource(void **state)
{
	static const struct {
		const char *constraint;
		int result;
	} cases[] = {
		{ "<rsc_location id='x' rsc='ip'/>", 0 },
		{ "<rsc_order id='x' first='ip' then='vm1'/>", 1 },
		{ "<rsc_order id='x' first='vm1' then='ip'/>", -EBUSY },
		{ "<rsc_order id='x' first='vm1' then='ip' kind='Optional'/>", 1 },
		{ "<rsc_colocation id='x' rsc='ip' with-rsc='vm1' score='INFINITY'/>", -EBUSY },
		{ "<rsc_colocation id='x' rsc='ip' with-rsc='vm1' score='-INFINITY'/>", 1 },
		{ "<rsc_order><resource_set><resource_ref id='vm1'/></resource_set></rsc_order>",
		  -EBUSY },
		/* In the XPath that deletes it, this ID would select all constraints. */
		{ "<rsc_location id=\"' or 'x\" rsc='vm1'/>", -EINVAL },
	};

	(void)state;
	for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
		xml_autodoc xmlDoc *cib = make_cib(LAYOUT_SHARED);

		add_xml(cib, "//resources", "<primitive id='ip'/>");
		add_xml(cib, "//constraints", cases[i].constraint);
		assert_int_equal(plan_remove(cib, "vm1"), cases[i].result);
	}
}

static void test_member_of_a_group_is_not_removed(void **state)
{
	xml_autodoc xmlDoc *cib = make_cib(LAYOUT_SHARED);

	(void)state;
	add_xml(cib, "//resources",
		"<group id='g'><primitive id='vm2' provider='ferry' type='vm'/></group>");
	assert_int_equal(plan_remove(cib, "vm2"), -EBUSY);
	assert_contains(error.text, "vm2 is part of <group> g");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_what_is_missing_is_added),
		cmocka_unit_test(test_drbd_resource_is_not_managed_twice),
		cmocka_unit_test(test_conflicts_are_named),
		cmocka_unit_test(test_disk_stops_after_its_users),
		cmocka_unit_test(test_only_guests_are_removed),
		cmocka_unit_test(test_removal_affects_no_other_resource),
		cmocka_unit_test(test_member_of_a_group_is_not_removed),
	};

	return cmocka_run_group_tests_name("plan", tests, NULL, NULL);
}
