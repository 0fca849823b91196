/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Each order and colocation of each layout is missed, and equivalent ones are accepted. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/admin/cib/inventory.h"
#include "lib/admin/verify/constraints.h"
#include "lib/cluster/cib_nodes.h"
#include "tests/unit/admin/cib/cib_kit.h"

/* Expect one finding whose fix has TEXT, or none if that is NULL. */
static void expect(xmlDoc *doc, const char *text)
{
	g_autoptr(GPtrArray) guests = inventory_list(xmlDocGetRootElement(doc));
	g_autoptr(GPtrArray) findings = verify_findings_new();

	assert_int_equal(guests->len, 1);
	constraints_judge(xmlDocGetRootElement(doc), guests, findings);
	assert_int_equal(findings->len, text != NULL);
	if (text)
		assert_contains(((struct verify_finding *)findings->pdata[0])->fix, text);
}

static xmlDoc *build(enum layout_storage storage)
{
	static char *const gated[] = { "gate=r0", NULL };
	struct layout layout = make_layout(storage);

	if (storage == LAYOUT_SINGLE_PRIMARY) {
		layout.params = gated;
		layout.clone_id = "ms_drbd";
		layout.gate_id = "door";
	}
	return layout_build(&layout);
}

static void test_each_constraint(void **state)
{
	(void)state;
	for (enum layout_storage storage = 0; storage <= LAYOUT_COLO; storage++) {
		xml_autodoc xmlDoc *doc = build(storage);
		xmlNode *constraints = select_node(doc, "constraints");

		expect(doc, NULL);
		xml_for_each_match (constraint, constraints, "rsc_order | rsc_colocation") {
			xmlUnlinkNode(constraint);
			expect(doc, cib_id(constraint));
			xmlAddChild(constraints, constraint);
		}
	}
}

static void test_deleted_gate(void **state)
{
	xml_autodoc xmlDoc *doc = build(LAYOUT_SINGLE_PRIMARY);

	(void)state;
	xml_remove(select_node(doc, "//primitive[@type='gate']"));
	expect(doc, "single-primary.crm");
}

static void test_group_with_gate(void **state)
{
	xml_autodoc xmlDoc *doc = build(LAYOUT_SINGLE_PRIMARY);

	(void)state;
	add_xml(doc, "resources", "<group id='both'/>");
	xml_for_each_match (primitive, xmlDocGetRootElement(doc), "resources/primitive") {
		xmlUnlinkNode(primitive);
		xmlAddChild(select_node(doc, "//group"), primitive);
	}
	expect(doc, "replace the group");
}

static void test_written_by_hand(void **state)
{
	xml_autodoc xmlDoc *doc = build(LAYOUT_ACTIVE_PASSIVE);

	(void)state;
	xml_remove_all(xmlDocGetRootElement(doc), "//rsc_order");
	add_xml(doc, "constraints",
		"<rsc_order first='c-disk-vm1' first-action='promote' then='vm1' "
		"then-action='start'/>");
	set_attribute(doc, "//rsc_colocation", "with-rsc-role", "Master");
	expect(doc, NULL);
	set_attribute(doc, "//rsc_colocation", "score", "100");
	expect(doc, "vm1-with-disk-2");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_constraint),
		cmocka_unit_test(test_deleted_gate),
		cmocka_unit_test(test_group_with_gate),
		cmocka_unit_test(test_written_by_hand),
	};

	return cmocka_run_group_tests_name("constraints", tests, NULL, NULL);
}
