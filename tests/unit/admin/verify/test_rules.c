/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What ferry verify finds, given the facts about three nodes and two guests. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/admin/verify/rules.h"
#include "tests/unit/admin/cib/cib_kit.h"

static struct view view;
static struct guest_state states[2];
static struct verify_facts facts;
static GPtrArray *findings;

/* Merge the object FROM into TO, member by member. */
static void merge(struct json_object *to, struct json_object *from)
{
	json_object_object_foreach(from, key, value)
	{
		struct json_object *old = json_object_object_get(to, key);

		if (json_object_is_type(old, json_type_object) &&
		    json_object_is_type(value, json_type_object))
			merge(old, value);
		else
			json_add(to, key, json_object_get(value));
	}
}

static void survey(const char *node, const char *json)
{
	json_auto struct json_object *members = json_tokener_parse(json);

	assert_non_null(members);
	merge(json_object_object_get(facts.surveys, node), members);
}

/* Say where the guest would run after the loss of a. */
static void place(const char *guest, const char *node)
{
	json_add_string(json_object_object_get(facts.placements, "a"), guest, node);
}

/* vm1, on DRBD, and vm2 have 1000 MiB each. They run on a, and would fail over to b and c. */
static int set_up(void **state)
{
	(void)state;
	view.cib = make_cib(LAYOUT_SINGLE_PRIMARY);
	add_xml(view.cib, "//primitive[@id='vm1']/instance_attributes",
		"<nvpair name='gate' value='r0'/>");
	add_xml(view.cib, "//resources",
		"<primitive id='vm2' class='ocf' provider='ferry' type='vm'/>");
	add_xml(view.cib, "//resources", "<primitive id='ipmi' class='stonith'/>");
	view.configuration = select_node(view.cib, "configuration");
	view.guests = inventory_list(view.configuration);
	view.mon = parse_xml("<result><resources><resource id='ipmi' "
			     "resource_agent='stonith:x'/></resources><failures/></result>");
	view.nodes = g_array_new(FALSE, FALSE, sizeof(struct view_node));
	view.problems = problems_new();
	facts = (struct verify_facts){ &view, states, .surveys = json_object_new_object(),
				       .placements =
					       json_tokener_parse("{'a':{'vm1':'b','vm2':'c'}}") };
	for (char *const *name = STRINGS("a", "b", "c"); *name; name++) {
		const struct view_node node = { .name = *name, .online = true };

		g_array_append_val(view.nodes, node);
		json_add_object(facts.surveys, *name);
		survey(*name, "{'memory':{'available':1500,'total':4000},'drbd_files':{'r0':'1'},"
			      "'hypervisor':{'cpu':'x','versions':{'QEMU':'7.2.0'}},"
			      "'readiness':{'vm1':{'memory':1000},'vm2':{'memory':1000}}}");
	}
	array_for_each (guest, states, G_N_ELEMENTS(states))
		*guest = (struct guest_state){ .node = "a",
					       .attention = problems_new(),
					       .redundancy = REDUNDANCY_FULL };
	findings = verify_findings_new();
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	array_for_each (guest, states, G_N_ELEMENTS(states))
		state_clear(guest);
	json_object_put(facts.surveys);
	json_object_put(facts.placements);
	g_ptr_array_unref(findings);
	view_clear(&view);
	return 0;
}

/* EXPECTED has CODE:GUEST:NODE for each finding. */
static void expect(const char *expected)
{
	g_autoptr(GString) got = g_string_new(NULL);

	g_ptr_array_set_size(findings, 0);
	verify_judge(&facts, findings);
	ptr_array_for_each (const struct verify_finding, finding, findings) {
		assert_true(finding->fix[0]);
		g_string_append_printf(got, " %s:%s:%s", verify_code_name(finding->code),
				       finding->guest, finding->node);
	}
	assert_string_equal(g_strchug(got->str), expected);
}

static const char *first_fix(void)
{
	return ((const struct verify_finding *)findings->pdata[0])->fix;
}

static void test_memory_follows_the_placement(void **state)
{
	(void)state;
	expect("");
	place("vm2", "b");
	expect("memory::b");
	states[1].node = "b"; /* so it has its memory there already */
	expect("");
}

static void test_untouched_memory_is_not_available(void **state)
{
	(void)state;
	survey("b", "{'memory':{'total':1999}}");
	expect("");
	states[1].node = "b";
	place("vm2", "b");
	expect("memory::b");
}

static void test_huge_pages(void **state)
{
	(void)state;
	survey("b", "{'readiness':{'vm1':{'huge_pages':true}}}");
	expect("memory::b");
	survey("b", "{'memory':{'huge_pages':1000,'available':1}}");
	expect("");
}

static void test_quorum(void **state)
{
	(void)state;
	facts.votes = "\nTotal votes:      3\nQuorum:           2  \n  1  1  A,V,NMW a\n  2  1  "
		      "A,V,NMW b\n  0  1  Qdevice\n";
	expect("");
	facts.votes = "\nTotal votes:      2\nQuorum:           2  \n  1  1  A,NV,NMW a\n  2  1  "
		      "A,NV,NMW b\n  0  0  Qdevice\n";
	expect("quorum::");
	facts.votes =
		"\nTotal votes:      4\nQuorum:           3  \n  1  2  a\n  2  1  b\n  3  1  c\n";
	expect("quorum::");
}

static void test_a_node_cannot_fence_itself(void **state)
{
	(void)state;
	survey("a", "{'fences':{'a':true}}");
	survey("b", "{'fences':{'a':false}}");
	survey("c", "{'fences':{'a':false}}");
	expect("fencing::a");
	survey("c", "{'fences':{'a':true}}");
	expect("");
}

static void test_watchdog_needs_real_quorum(void **state)
{
	(void)state;
	survey("b", "{'fences':{'a':false}}");
	add_xml(view.cib, "configuration",
		"<crm_config><cluster_property_set><nvpair name='have-watchdog' value='true'/>"
		"<nvpair name='stonith-watchdog-timeout' value='10'/>"
		"</cluster_property_set></crm_config>");
	expect("");
	facts.votes = "Flags:            2Node Quorate WaitForAll";
	expect("fencing::a");
}

static void test_one_finding_does_not_hide_another(void **state)
{
	(void)state;
	states[0].state = STATE_HELD;
	place("vm1", "");
	expect("not-running:vm1:a no-failover:vm1:a");
}

static void test_failed_fence_device(void **state)
{
	(void)state;
	set_attribute(view.mon, "//resource", "active", "false");
	expect("");
	add_xml(view.mon, "failures", "<failure op_key='ipmi_start_0'/>");
	expect("fencing::");
}

static void test_different_hosts(void **state)
{
	(void)state;
	survey("c", "{'hypervisor':{'cpu':'y','versions':{'QEMU':'10.0.0'}}}");
	expect("version::c");
	survey("a", "{'readiness':{'vm2':{'host_cpu':true}}}");
	expect("version::c host-cpu:vm2:c");
}

static void test_banned_node_needs_nothing(void **state)
{
	const struct managed_guest *guest = view.guests->pdata[0];

	(void)state;
	survey("c", "{'drbd_files':{'r0':'2'},'problems':[{'code':'cpu','guest':'vm1'}]}");
	expect("cpu:vm1:c drbd-file-differs:vm1:c");
	g_ptr_array_add(guest->banned, "c");
	expect("");
}

static void test_block_sizes(void **state)
{
	(void)state;
	survey("a", "{'block_sizes':{'r0':'512'}}");
	survey("b", "{'block_sizes':{'r0':'512'}}");
	expect("");
	survey("b", "{'block_sizes':{'r0':'4096'}}");
	expect("block-size:vm1:b");
}

static void test_resync(void **state)
{
	(void)state;
	states[0].redundancy = REDUNDANCY_SYNCING;
	place("vm1", "");
	expect("resync:vm1:");
	states[0].has_spare = true;
	expect("less-redundant:vm1: no-failover:vm1:a");
}

static void test_volumes_of_a_job_are_not_unused(void **state)
{
	(void)state;
	survey("a", "{'unused':['vg0/vm3-drbd0']}");
	expect("unused-volume::a");
	facts.has_jobs = true;
	expect("");
}

static void test_failed_disk_of_a_peer(void **state)
{
	(void)state;
	problems_add(states[0].attention, PROBLEM_PAST_FAILURE, "b", "the monitor has failed");
	states[0].failed = true;
	expect("past-failure:vm1:b failed:vm1:");
	assert_string_equal(first_fix(), "run: ferry recover vm1");
	states[0].needs_only_repair = true;
	expect("past-failure:vm1:b");
	assert_string_equal(first_fix(), "run: ferry repair vm1");
}

static void test_severities_and_ignoring(void **state)
{
	(void)state;
	survey("b", "{'problems':[{'code':'space'},{'code':'of-a-later-version'}]}");
	states[1].failed = true;
	expect("space::b no-answer::b failed:vm2:");
	assert_int_equal(verify_ignore(findings, "failed:vm1,space:a", NULL), 0);
	assert_int_equal(verify_health(findings, NULL), HEALTH_CRITICAL);
	verify_ignore(findings, "failed:vm2", NULL);
	assert_int_equal(verify_health(findings, NULL), HEALTH_UNKNOWN);
	verify_ignore(findings, "no-answer", NULL);
	assert_int_equal(verify_health(findings, NULL), HEALTH_WARNING);
	verify_ignore(findings, "space:b", NULL);
	assert_int_equal(verify_health(findings, NULL), HEALTH_OK);
	assert_true(verify_ignore(findings, "space,", NULL) < 0);
	assert_true(verify_ignore(findings, "space:", NULL) < 0);
}

static void test_each_code_has_its_own_name(void **state)
{
	(void)state;
	for (int code = PROBLEM_ADVICE + 1; code < PROBLEM_CODES; code++)
		assert_int_equal(verify_find_code(verify_code_name((enum problem_code)code)), code);
}

static void test_message_is_not_a_fix(void **state)
{
	(void)state;
	problems_add(states[0].attention, PROBLEM_STANDALONE, "", "one fault; another");
	problems_advise(states[0].attention, "mend both");
	expect("standalone:vm1:");
	assert_string_equal(first_fix(), "mend both");
}

static void test_only_options_may_be_applied(void **state)
{
	(void)state;
	survey("a", "{'drbd_changes':{'r0':'net-options'}}");
	expect("drbd-options:vm1:a");
	assert_contains(first_fix(), "adjust r0");
	survey("a", "{'drbd_changes':{'r0':'resize'}}");
	expect("drbd-options:vm1:a");
	assert_null(strstr(first_fix(), "adjust"));
}

static void test_drbd_without_a_clone(void **state)
{
	(void)state;
	survey("a", "{'readiness':{'vm1':{'on_drbd':true},'vm2':{'on_drbd':true}}}");
	expect("missing-constraint:vm2:");
}

static void test_pending_guest_is_unknown(void **state)
{
	(void)state;
	states[0].pending = true;
	place("vm1", "");
	expect("in-transition:vm1:");
	place("vm1", "c");
	expect("memory::c in-transition:vm1:");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_memory_follows_the_placement, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_untouched_memory_is_not_available, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_huge_pages, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_quorum, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_a_node_cannot_fence_itself, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_watchdog_needs_real_quorum, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_one_finding_does_not_hide_another, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_failed_fence_device, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_different_hosts, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_banned_node_needs_nothing, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_block_sizes, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_resync, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_volumes_of_a_job_are_not_unused, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_failed_disk_of_a_peer, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_severities_and_ignoring, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_each_code_has_its_own_name, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_message_is_not_a_fix, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_only_options_may_be_applied, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_drbd_without_a_clone, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_pending_guest_is_unknown, set_up, tear_down),
	};

	return cmocka_run_group_tests_name("rules", tests, NULL, NULL);
}
