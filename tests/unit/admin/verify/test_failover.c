/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The loss of a node under the real scheduler, in each configuration that Ferry writes. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/admin/verify/failover.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/simulate.h"
#include "lib/util/run.h"
#include "tests/unit/admin/cib/cib_kit.h"

/* These two keep the scheduler's files out of /run, which only root can write to. */
int __wrap_io_make_dirs(const char *path, mode_t mode);
char *__wrap_g_mkdtemp(char *template);

int __wrap_io_make_dirs(const char *path, mode_t mode)
{
	return 0;
}

char *__wrap_g_mkdtemp(char *template)
{
	g_strlcpy(template, "/tmp/ferry-unit.XXXXXX", strlen(template) + 1);
	return mkdtemp(template);
}

static void add_node(xmlDoc *cib, const char *id, const char *name)
{
	xmlNode *state =
		xml_add(select_node(cib, "status"), "node_state", "id", id, "uname", name, "in_ccm",
			"true", "crmd", "online", "join", "member", "expected", "member", NULL);
	xmlNode *set = xml_add(xml_add(state, "transient_attributes", "id", id, NULL),
			       "instance_attributes", "id", name, NULL);

	xml_add(select_node(cib, "//nodes"), "node", "id", id, "uname", name, NULL);
	xml_for_each_match (primitive, select_node(cib, "//resources"), "clone/primitive") {
		g_autofree char *score = g_strconcat(CIB_PROMOTION_PREFIX, cib_id(primitive), NULL);

		xml_add(set, "nvpair", "id", score, "name", score, "value", "10000", NULL);
	}
}

/* Returns a cluster in which the guest has been started on node1. */
static xmlDoc *start_cluster(enum layout_storage storage)
{
	struct layout layout = make_layout(storage);
	xml_autodoc xmlDoc *part = NULL;
	xmlDoc *cib =
		parse_xml("<cib validate-with='pacemaker-3.7' epoch='1' num_updates='0' "
			  "admin_epoch='1' have-quorum='1'>"
			  "<configuration><crm_config/><nodes/></configuration><status/></cib>");

	layout.filesystem = STRINGS("directory=/srv");
	part = layout_build(&layout);
	xml_for_each_match (section, xmlDocGetRootElement(part), "*")
		xmlAddChild(select_node(cib, "configuration"), xmlDocCopyNode(section, cib, 1));
	xml_need_child(select_node(cib, "configuration"), "constraints");
	add_xml(cib, "//resources", "<primitive id='ipmi' class='stonith' type='fence_x'/>");
	add_node(cib, "1", "node1");
	for (int i = 0; i < 4; i++) {
		xml_autodoc xmlDoc *before = take_ptr(cib), *graph = NULL;

		if (i == 2)
			add_node(before, "2", "node2");
		assert_int_equal(simulate_transition(before, deadline_never(), &graph, &cib, NULL),
				 0);
	}
	return cib;
}

static void expect_target(xmlDoc *cib, const char *lost, const char *expected)
{
	g_autoptr(GPtrArray) guests = inventory_list(select_node(cib, "configuration"));
	json_auto struct json_object *targets = JSON_STRINGS({ "vm1", "node1" });

	assert_int_equal(failover_predict(cib, lost, guests, targets, deadline_never(), NULL), 0);
	assert_non_null(json_object_object_get(targets, "vm1"));
	assert_string_equal(json_get_string(targets, "vm1"), expected);
}

static void test_each_layout(void **state)
{
	(void)state;
	if (!run_is_installed("crm_simulate"))
		skip();
	for (enum layout_storage storage = 0; storage <= LAYOUT_COLO; storage++) {
		xml_autodoc xmlDoc *cib = start_cluster(storage);
		const bool is_shared =
			storage == LAYOUT_SHARED || storage == LAYOUT_CONTAINER_SHARED;

		expect_target(cib, "node1", "node2");
		expect_target(cib, "node2", "node1");
		/* Only with two Primaries is it normal for the Secondary to have no score. */
		xml_remove_all(select_node(cib, "status"), "*/transient_attributes");
		expect_target(cib, "node1",
			      is_shared || storage == LAYOUT_DUAL_PRIMARY ? "node2" : "");
	}
}

static void test_dependency_on_another_node(void **state)
{
	xml_autodoc xmlDoc *cib = NULL;

	(void)state;
	if (!run_is_installed("crm_simulate"))
		skip();
	cib = start_cluster(LAYOUT_SHARED);
	add_xml(cib, "//resources", "<primitive id='nfs' class='systemd' type='nfs-server'/>");
	add_xml(cib, "//constraints",
		"<rsc_location id='l' rsc='nfs' node='node1' score='-INFINITY'/>");
	add_xml(cib, "//constraints", "<rsc_order id='o' first='nfs' then='vm1'/>");
	expect_target(cib, "node2", "");
}

static void test_loop_is_no_plan(void **state)
{
	xml_autodoc xmlDoc *cib = NULL, *planned = NULL, *simulated = NULL;

	(void)state;
	if (!run_is_installed("crm_simulate"))
		skip();
	cib = start_cluster(LAYOUT_SHARED);
	add_xml(cib, "//resources", "<primitive id='a' class='systemd' type='a'/>");
	add_xml(cib, "//resources", "<primitive id='b' class='systemd' type='b'/>");
	add_xml(cib, "//constraints", "<rsc_order id='ab' first='a' then='b'/>");
	add_xml(cib, "//constraints", "<rsc_order id='ba' first='b' then='a'/>");
	assert_int_equal(simulate_transition(cib, deadline_never(), &simulated, NULL, NULL),
			 -ELOOP);
	assert_int_equal(simulate_plan(cib, deadline_never(), &planned, NULL), -ELOOP);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_layout),
		cmocka_unit_test(test_dependency_on_another_node),
		cmocka_unit_test(test_loop_is_no_plan),
	};

	return cmocka_run_group_tests_name("failover", tests, NULL, NULL);
}
