/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What ferry status says about a guest, given Pacemaker's view and the nodes' reports. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/status/checkpoints.h"
#include "lib/admin/status/state.h"
#include "lib/colo/rules.h"
#include "lib/owner/record.h"
#include "tests/unit/admin/cib/cib_kit.h"

enum { NODE1, NODE2 };

static struct view view;
static struct guest_state vm;

/* Set members of vm1's object in a SECTION of NODE's report. json-c accepts single quotes. */
static void set_members(int node, const char *section, const char *json)
{
	struct json_object *all = json_object_object_get(VIEW_NODE(&view, node)->report, section);
	json_auto struct json_object *members = json_tokener_parse(json);

	assert_non_null(members);
	json_object_object_foreach(members, key, value)
	{
		json_add(json_object_object_get(all, "vm1"), key, json_object_get(value));
	}
}

static void report(int node, const char *json)
{
	set_members(node, "guests", json);
}

static void add_node(const char *name, const char *xpath)
{
	const struct view_node node = {
		.name = name,
		.online = true,
		.status = select_node(view.mon, xpath),
		.report = json_tokener_parse("{'guests':{'vm1':{}},'readiness':{'vm1':{}}}"),
	};

	g_array_append_val(view.nodes, node);
}

static void silence(int node)
{
	g_clear_pointer(&VIEW_NODE(&view, node)->report, json_object_put);
	VIEW_NODE(&view, node)->silent = true;
}

/* The guest runs on node1, and is redundant. */
static int set_up(void **state)
{
	GPtrArray *instances = g_ptr_array_new();

	(void)state;
	view.cib = make_cib(LAYOUT_SINGLE_PRIMARY);
	view.configuration = select_node(view.cib, "configuration");
	view.guests = inventory_list(view.configuration);
	view.mon = parse_xml("<result><nodes><node/><node/></nodes><failures/>"
			     "<resource role='Started' managed='true'>"
			     "<node name='node1' cached='true'/></resource></result>");
	view.instances = g_hash_table_new_full(g_str_hash, g_str_equal, NULL,
					       (GDestroyNotify)g_ptr_array_unref);
	g_ptr_array_add(instances, select_node(view.mon, "resource"));
	g_hash_table_insert(view.instances, "vm1", instances);
	view.nodes = g_array_new(FALSE, FALSE, sizeof(struct view_node));
	view.has_readiness = true;
	add_node("node1", "nodes/node[1]");
	add_node("node2", "nodes/node[2]");
	report(NODE1, "{'state':'running','drbd':{'primary':true}}");
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	state_clear(&vm);
	view_clear(&view);
	return 0;
}

/* ROW is "NODE STATE REDUNDANCY". ATTENTION is a part of the messages, or NULL for none. */
static void expect(const char *row, const char *attention)
{
	g_autofree char *got = NULL, *messages = NULL;
	g_autoptr(GPtrArray) texts = g_ptr_array_new();

	state_get(&view, view.guests->pdata[0], &vm);
	got = g_strjoin(" ", vm.node[0] ? vm.node : "-", state_name(vm.state),
			redundancy_name(vm.redundancy), NULL);
	ptr_array_for_each (struct problem, problem, vm.attention)
		g_ptr_array_add(texts, problem->text);
	messages = join(texts);
	assert_string_equal(got, row);
	if (attention)
		assert_contains(messages, attention);
	else
		assert_string_equal(messages, "");
}

static void test_nodes_override_pacemaker(void **state)
{
	(void)state;
	expect("node1 running redundant", NULL);
	assert_true(vm.placed);
	report(NODE1, "{'state':''}");
	expect("- stopped redundant", "it should be running");
	report(NODE2, "{'state':'running'}");
	expect("node2 running redundant", NULL);
	assert_false(vm.placed);
}

static void test_silence_is_not_a_stop(void **state)
{
	(void)state;
	silence(NODE1);
	expect("node1 running none", "it is unknown");
	assert_true(vm.incomplete);
}

static void test_silent_peer_is_not_redundancy(void **state)
{
	(void)state;
	silence(NODE2);
	expect("node1 running unknown", "it is unknown whether it could start on node2");
}

static void test_pending_actions(void **state)
{
	(void)state;
	set_attribute(view.mon, "resource", "role", "Stopping");
	expect("node1 stopping redundant", NULL);
	set_attribute(view.mon, "resource", "role", "Starting");
	report(NODE1, "{'state':'held'}");
	expect("node1 starting redundant", NULL);
	assert_true(vm.pending);
}

static void test_second_domain(void **state)
{
	(void)state;
	report(NODE2, "{'state':'held'}");
	expect("node1 running redundant", NULL);
	assert_string_equal(vm.stale_node, "node2");
	report(NODE2, "{'state':'paused'}");
	expect("node1 running redundant", "it has a domain on 2 nodes");
	assert_string_equal(vm.stale_node, "");
	report(NODE1, "{'migration':{'target':'node2','total':400,'remaining':100,'throttle':20}}");
	expect("node1 migrating redundant", NULL);
	assert_int_equal(state_percent(&vm), 75);
	assert_int_equal(vm.throttle, 20);
}

static void test_unproved_domain_is_in_doubt(void **state)
{
	(void)state;
	report(NODE1, "{'state':'paused'}");
	expect("node1 paused redundant", NULL);
	assert_false(vm.in_doubt);
	report(NODE1, "{'unproved':true}");
	expect("node1 held redundant", NULL);
	assert_true(vm.in_doubt);
}

static void test_failed_migration(void **state)
{
	(void)state;
	add_xml(view.mon, "failures",
		"<failure op_key='vm10_migrate_to_0' task='migrate_to' node='node1' "
		"status='Timed Out'/>");
	expect("node1 running redundant", NULL);
	set_attribute(view.mon, "//failure", "op_key", "vm1_migrate_to_0");
	set_attribute(view.mon, "resource", "blocked", "true");
	set_attribute(view.mon, "resource", "managed", "false");
	expect("node1 running redundant", "on node1: Timed Out run: ferry recover vm1");
	set_attribute(view.mon, "//failure", "exitreason", "short");
	expect("node1 running redundant", "on node1: short");
	report(NODE1, "{'failure':'traced'}");
	expect("node1 running redundant", "on node1: traced");
	set_attribute(view.mon, "nodes/node[1]", "standby", "true");
	expect("node1 running redundant", "crm node online node1");
	set_attribute(view.mon, "nodes/node[1]", "maintenance", "true");
	expect("node1 running degraded", "Pacemaker does not manage it");
}

static void test_held_guest_is_left_to_its_command(void **state)
{
	g_autofree char *drift = g_strdup_printf("{'problems':[{'code':%d,'message':'differs','"
						 "hint':'run: ferry save'}]}",
						 PROBLEM_UNSAVED_CHANGE);

	(void)state;
	set_members(NODE1, "readiness", drift);
	expect("node1 running redundant", "ferry save");
	resources_add_hold(select_node(view.cib, "//primitive[@id='vm1']"), "maintenance", "true");
	set_attribute(view.mon, "resource", "managed", "false");
	expect("node1 running degraded", "do not end that by hand");
	assert_int_equal(vm.attention->len, 1);
}

static void test_failure_outlasts_its_cleanup(void **state)
{
	(void)state;
	add_xml(view.cib, "configuration",
		"<nodes><node uname='node1'><instance_attributes>"
		"<nvpair name='ferry-failed-migration-vm1' value='no route'/>"
		"</instance_attributes></node></nodes>");
	expect("node1 running redundant", "a migration from node1 has failed: no route");
}

static void test_forgotten_constraints(void **state)
{
	(void)state;
	add_xml(view.cib, "//constraints", "<rsc_location id='cli-prefer-vm1'/>");
	expect("node1 running redundant", "run: crm resource clear vm1");
	report(NODE2, "{'moving':true}");
	expect("node1 running redundant", NULL);
	add_xml(view.cib, "//constraints", "<rsc_location id='cli-ban-vm1-on-node2'/>");
	expect("node1 running degraded", "cli-ban-vm1-on-node2 keeps it off");
}

static void test_ban_outlasts_resync(void **state)
{
	(void)state;
	add_xml(view.cib, "//constraints",
		"<rsc_location id='drbd-fence-by-handler-r1-c-disk-vm2'/>");
	expect("node1 running redundant", NULL);
	add_xml(view.cib, "//constraints",
		"<rsc_location id='drbd-fence-by-handler-r0-c-disk-vm1'/>");
	expect("node1 running degraded", "the disk on node2 is in sync but still banned");
}

static void test_replicas(void **state)
{
	(void)state;
	report(NODE2, "{'drbd':{'peers':2,'current':true,'problem':'node3 is away'}}");
	expect("node1 running degraded", "less redundant: on node2, node3 is away");
	report(NODE1, "{'drbd':{'primary':true,'problem':'behind','percent':40}}");
	expect("node1 running syncing", NULL);
	assert_int_equal(vm.sync_percent, 40);
}

static void test_unreplicated_disk(void **state)
{
	(void)state;
	report(NODE1, "{'off_drbd':'vdb is local'}");
	expect("node1 running degraded", "not redundant: vdb is local");
}

static void test_definitions_differ(void **state)
{
	(void)state;
	set_members(NODE1, "readiness", "{'digest':'a'}");
	set_members(NODE2, "readiness", "{'digest':'a'}");
	expect("node1 running redundant", NULL);
	set_members(NODE2, "readiness", "{'digest':'b'}");
	expect("node1 running redundant", "its XML file differs between node1 and node2");
	assert_true(g_str_has_suffix(problems_text(vm.attention, 0), "; run: ferry repair vm1"));
	report(NODE1, "{'state':''}");
	expect("- stopped redundant", "run: ferry repair vm1 --files-from NODE");
}

static void test_peer_lacks_firmware_state(void **state)
{
	(void)state;
	set_members(NODE2, "readiness", "{'firmware_missing':'/srv/vars'}");
	expect("node1 running redundant", NULL);
	set_members(NODE1, "readiness", "{'firmware_shared':true}");
	expect("node1 running degraded", "node2 lacks /srv/vars");
}

static void test_newest_checkpoint(void **state)
{
	(void)state;
	report(NODE1, "{'checkpoint':2000}");
	report(NODE2, "{'checkpoint':1000}");
	expect("node1 running redundant", NULL);
	assert_string_equal(vm.checkpoint_node, "node1");
}

static void report_colo(int node, enum colo_phase phase, const char *problem)
{
	g_autofree char *json =
		g_strdup_printf("{'state':'','colo':{'phase':%d,'problem':'%s'}}", phase, problem);

	report(node, json);
}

static void test_colo(void **state)
{
	struct managed_guest *guest = view.guests->pdata[0];

	(void)state;
	guest->kind = GUEST_COLO;
	report_colo(NODE1, COLO_COPYING_DISKS, "");
	expect("node1 running syncing", NULL);
	report_colo(NODE1, COLO_PRIMARY, "");
	report_colo(NODE2, COLO_SECONDARY, "");
	expect("node1 running redundant", NULL);
	silence(NODE1);
	report_colo(NODE2, COLO_TAKING_OVER, "no quorum");
	expect("node2 held degraded", "not redundant: no quorum");
}

static void test_resync_without_target(void **state)
{
	(void)state;
	report(NODE1, "{'drbd':{'primary':true,'problem':'Inconsistent','percent':92}}");
	report(NODE2, "{'drbd':{}}");
	expect("node1 running syncing", NULL);
	report(NODE2, "{'drbd':{'repair':1}}");
	expect("node1 running degraded", "A resync that does not end");
	report(NODE2, "{'drbd':{'repair':1,'primary':true,'problem':'out of sync'}}");
	expect("node1 running degraded", "A resync that does not end");
	report(NODE2, "{'drbd':{'repair':1,'percent':92}}");
	expect("node1 running syncing", NULL);
}

static void test_stale_checkpoint(void **state)
{
	(void)state;
	report(NODE1, "{'epoch':8,'uuid':'a'}");
	report(NODE2, "{'checkpoint':2000}");
	expect("node1 running redundant", NULL);
	assert_false(vm.checkpoint_stale);
	report(NODE2, "{'saved_epoch':7,'saved_uuid':'b'}");
	expect("node1 running redundant", NULL);
	assert_false(vm.checkpoint_stale);
	report(NODE2, "{'saved_uuid':'a'}");
	expect("node1 running redundant", NULL);
	assert_true(vm.checkpoint_stale);
	report(NODE1, "{'checkpoint':1000,'saved_epoch':8,'saved_uuid':'a'}");
	expect("node1 running redundant", NULL);
	assert_false(vm.checkpoint_stale);
	assert_string_equal(vm.checkpoint_node, "node1");
}

static bool checkpoint_is_stale(void)
{
	state_get(&view, view.guests->pdata[0], &vm);
	return vm.checkpoint_stale;
}

static void test_checkpoint_in_split_brain(void **state)
{
	(void)state;
	report(NODE1, "{'epoch':8,'uuid':'a'}");
	report(NODE2, "{'checkpoint':2000,'saved_epoch':7,'saved_uuid':'a'}");
	assert_true(checkpoint_is_stale());
	report(NODE1, "{'drbd':{'primary':true,'problem':'node2 is not connected'}}");
	assert_false(checkpoint_is_stale());
	assert_string_equal(vm.checkpoint_node, "node2");
}

static void test_checkpoint_without_drbd_report(void **state)
{
	struct managed_guest *guest = view.guests->pdata[0];

	(void)state;
	report(NODE1, "{'epoch':8,'uuid':'a'}");
	json_object_object_del(view_report(VIEW_NODE(&view, NODE1), guest), "drbd");
	report(NODE2, "{'checkpoint':2000,'saved_epoch':7,'saved_uuid':'a'}");
	assert_false(checkpoint_is_stale());
	/* Shared storage has no replicas that could differ. */
	guest->drbd = "";
	assert_true(checkpoint_is_stale());
	add_xml(view.cib, "//primitive[@id='vm1']/instance_attributes",
		"<nvpair name='gate' value='r0'/>");
	assert_false(checkpoint_is_stale());
}

static void test_disabled_but_saved(void **state)
{
	(void)state;
	add_xml(view.cib, "//primitive[@id='vm1']/meta_attributes",
		"<nvpair name='target-role' value='Stopped'/>");
	report(NODE1, "{'state':'','checkpoint':2000,'saved_epoch':7}");
	expect("- stopped redundant", "do not change its disks");
	add_xml(view.cib, "//primitive[@id='vm1']/instance_attributes",
		"<nvpair name='stop_mode' value='checkpoint'/>");
	expect("- stopped redundant", NULL);
	add_xml(view.cib, "//primitive[@id='vm1']/instance_attributes",
		"<nvpair name='shutdown_if_disabled' value='true'/>");
	/* An earlier release reports no UUID, and claims from its trace, which prove nothing. */
	report(NODE2, "{'claim':3000,'claim_epoch':8}");
	expect("- stopped redundant", "do not change its disks");
	report(NODE1, "{'saved_uuid':'a','owner_uuid':'a','owner_epoch':7}");
	expect("- stopped redundant", "do not change its disks");
	report(NODE1, "{'owner_uuid':'b','owner_epoch':8}");
	expect("- stopped redundant", "do not change its disks");
	report(NODE1, "{'owner_uuid':'a'}");
	expect("- stopped redundant", NULL);
	assert_true(vm.checkpoint_stale);

	report(NODE2, "{'store_down':true}");
	expect("- stopped redundant", NULL);
	report(NODE1, "{'store_down':true}");
	expect("- stopped redundant", "may have been saved");
	report(NODE1, "{'store_down':false,'checkpoint':0}");
	silence(NODE2);
	expect("- stopped redundant", "may have been saved");
}

static void test_may_be_saved_on_silent_node(void **state)
{
	add_xml(view.cib, "//primitive[@id='vm1']/instance_attributes",
		"<nvpair name='gate' value='r0'/>");
	add_xml(view.cib, "//primitive[@id='vm1']/meta_attributes",
		"<nvpair name='target-role' value='Stopped'/>");
	report(NODE1, "{'state':''}");
	expect("- stopped redundant", NULL);
	silence(NODE2);
	expect("- stopped redundant", "may have been saved");
}

static void disable_with_shutdown(void)
{
	add_xml(view.cib, "//primitive[@id='vm1']/meta_attributes",
		"<nvpair name='target-role' value='Stopped'/>");
	add_xml(view.cib, "//primitive[@id='vm1']/instance_attributes",
		"<nvpair name='shutdown_if_disabled' value='true'/>");
	report(NODE1, "{'state':''}");
}

static void test_unreadable_store(void **state)
{
	(void)state;
	disable_with_shutdown();
	expect("- stopped redundant", NULL);
	report(NODE2, "{'store_error':'/srv: I/O error'}");
	expect("- stopped redundant", "do not change its disks; on node2, /srv: I/O error");
}

static void expect_clause(const char *clause)
{
	g_autofree char *got = NULL;

	state_get(&view, view.guests->pdata[0], &vm);
	got = checkpoints_describe(&vm);
	assert_string_equal(got, clause);
}

static void test_unread_is_not_lost(void **state)
{
	(void)state;
	report(NODE1, "{'state':'','store_down':true}");
	expect_clause("no node has its memory");
	report(NODE2, "{'store_down':true}");
	expect_clause("it may have a checkpoint: its store may be unavailable");
	report(NODE1, "{'store_down':false,'store_error':'/srv: I/O error'}");
	expect_clause("it may have a checkpoint: on node1, /srv: I/O error");
	/* A node that is offline is not even asked. */
	report(NODE1, "{'store_error':''}");
	silence(NODE2);
	VIEW_NODE(&view, NODE2)->online = VIEW_NODE(&view, NODE2)->silent = false;
	expect_clause("its memory may be on node2, which has not answered");
	report(NODE1, "{'checkpoint':2000}");
	expect_clause("node1 has a checkpoint of it");
}

#define SAVED_UUID "11111111-2222-3333-4444-555555555555"

/* Give vm1, which is disabled, an owner record in the CIB. If SAVED, that names a checkpoint. */
static void add_owner(bool saved)
{
	const struct owner_record owner = {
		.seq = 1,
		.resource = "vm1",
		.domain = "vm1",
		.uuid = SAVED_UUID,
		.epoch = 8,
		.nonce = "00112233445566778899aabbccddeeff",
		.node = "node1",
		.saved = saved,
		.checkpoint = { "ffeeddccbbaa99887766554433221100", "/srv/checkpoint" },
	};
	g_autofree char *json = owner_to_json(&owner);

	disable_with_shutdown();
	add_xml(view.cib, "//resources",
		"<template id='ferry-stamp-" SAVED_UUID "'>"
		"<meta_attributes><nvpair name='stamp'/></meta_attributes></template>");
	set_attribute(view.cib, "//nvpair[@name='stamp']", "value", json);
}

static void test_unmounted_store(void **state)
{
	(void)state;
	add_owner(true);
	report(NODE1, "{'name':'vm1'}");
	expect("- stopped redundant", "it may have been saved, so do not change its disks");
	assert_int_equal(vm.saved, SAVED_UNKNOWN);
	/* The record is a leftover if the guest has a gate now. */
	add_xml(view.cib, "//primitive[@id='vm1']/instance_attributes",
		"<nvpair name='gate' value='r0'/>");
	expect("- stopped redundant", NULL);
}

static void test_owner_in_cib(void **state)
{
	(void)state;
	add_owner(false);
	report(NODE1, "{'checkpoint':2000,'saved_epoch':7,'saved_uuid':'" SAVED_UUID "'}");
	/* The record counts only for a guest that has neither a gate nor a checkpoint volume. */
	add_xml(view.cib, "//primitive[@id='vm1']/instance_attributes",
		"<nvpair name='gate' value='r0'/>");
	expect("- stopped redundant", "do not change its disks");
	set_attribute(view.cib, "//primitive[@id='vm1']//nvpair[@name='gate']", "name",
		      "checkpoint_store");
	set_attribute(view.cib, "//nvpair[@name='checkpoint_store']", "value", "volume:r0/1");
	expect("- stopped redundant", "do not change its disks");
	set_attribute(view.cib, "//nvpair[@name='checkpoint_store']", "value", "");
	expect("- stopped redundant", NULL);
	assert_true(vm.checkpoint_stale);
	report(NODE1, "{'saved_epoch':8}");
	expect("- stopped redundant", "do not change its disks");
	report(NODE1, "{'saved_epoch':7,'saved_uuid':'b'}");
	expect("- stopped redundant", "do not change its disks");
}

static void test_past_pause(void **state)
{
	(void)state;
	add_xml(view.mon, "failures",
		"<failure op_key='vm1_monitor_10000' task='monitor' node='node1' exitcode='190' "
		"exitreason='vm1: paused by its user, until: virsh resume vm1'/>");
	expect("node1 running redundant", "an earlier pause on node1 run: ferry recover vm1");
	report(NODE1, "{'state':'paused'}");
	expect("node1 paused redundant", "virsh resume");
	assert_int_equal(vm.attention->len, 1);
	silence(NODE1);
	expect("node1 running none", "virsh resume");
}

static void test_mistyped_parameter(void **state)
{
	(void)state;
	add_xml(view.cib, "//primitive[@id='vm1']",
		"<instance_attributes><nvpair name='on_stale' "
		"value='fial'/></instance_attributes>");
	add_xml(view.mon, "failures",
		"<failure op_key='vm1_monitor_10000' task='monitor' node='node1' exitcode='190' "
		"exitreason='on_stale=\"fial\": expected'/>");
	expect("node1 running redundant", "crm_resource -r vm1 -p on_stale");
	set_attribute(view.cib, "//nvpair[@name='on_stale']", "value", "fail");
	expect("node1 running redundant", "expected run: ferry recover");
}

static void test_banned_gate(void **state)
{
	const struct managed_guest *guest = view.guests->pdata[0];

	(void)state;
	add_xml(view.cib, "//constraints", "<rsc_location id='cli-ban-gate-vm1-on-node2'/>");
	expect("node1 running degraded", "run: crm resource clear gate-vm1");
	add_xml(view.cib, "//constraints",
		"<rsc_location id='mine' rsc='gate-vm1' score='-INFINITY'/>");
	g_ptr_array_add(guest->banned, "node2");
	expect("node1 running degraded", "among mine; see: crm configure show");
}

static void test_failed_replica(void **state)
{
	GPtrArray *instances = g_ptr_array_new();

	(void)state;
	add_xml(view.mon, "nodes", "<resource failed='true' managed='true'><node/></resource>");
	g_ptr_array_add(instances, select_node(view.mon, "nodes/resource"));
	g_hash_table_insert(view.instances, "disk-vm1", instances);
	add_xml(view.mon, "failures",
		"<failure op_key='disk-vm1_monitor_20000' task='monitor' node='node2' "
		"exitreason='" DRBD_FAILED_DISK_HINT "'/>");
	report(NODE1, "{'drbd':{'primary':true,'problem':'Diskless'}}");
	set_attribute(view.mon, "nodes/resource/node", "name", "node2");
	expect("node1 running degraded", "recover.md not redundant: Diskless");
	assert_true(vm.failed);
	assert_false(vm.impaired);
	set_attribute(view.mon, "nodes/resource/node", "name", "node1");
	expect("node1 running degraded", "run: ferry recover vm1");
	assert_true(vm.impaired);

	/* The disk is back, but its failure has not been cleaned up. */
	set_attribute(view.mon, "nodes/resource", "failed", "false");
	report(NODE1, "{'drbd':{'primary':true}}");
	expect("node1 running redundant", "run: ferry recover vm1");

	/* ferry repair cleans up neither another failure, nor that of a stopped guest's disk. */
	report(NODE1, "{'state':'','drbd':{'primary':true,'problem':'Diskless'}}");
	expect("- stopped degraded", "run: ferry recover vm1");
	report(NODE1, "{'state':'running'}");
	add_xml(view.mon, "failures", "<failure op_key='gate-vm1_start_0' task='start'/>");
	expect("node1 running degraded", "run: ferry recover vm1");
}

static void test_stopped_disk(void **state)
{
	(void)state;
	add_xml(view.cib, "//clone/meta_attributes",
		"<nvpair name='target-role' value='Stopped'/>");
	report(NODE1, "{'state':''}");
	expect("- stopped redundant", "run: crm resource start c-disk-vm1");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_nodes_override_pacemaker, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_resync_without_target, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_silence_is_not_a_stop, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_silent_peer_is_not_redundancy, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_pending_actions, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_second_domain, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_unproved_domain_is_in_doubt, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_failed_migration, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_held_guest_is_left_to_its_command, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_failure_outlasts_its_cleanup, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_forgotten_constraints, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_ban_outlasts_resync, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_replicas, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_unreplicated_disk, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_definitions_differ, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_peer_lacks_firmware_state, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_newest_checkpoint, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_colo, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_stale_checkpoint, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_unread_is_not_lost, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_checkpoint_in_split_brain, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_checkpoint_without_drbd_report, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_disabled_but_saved, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_may_be_saved_on_silent_node, set_up,
						tear_down),
		cmocka_unit_test_setup_teardown(test_unreadable_store, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_unmounted_store, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_owner_in_cib, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_past_pause, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_mistyped_parameter, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_banned_gate, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_failed_replica, set_up, tear_down),
		cmocka_unit_test_setup_teardown(test_stopped_disk, set_up, tear_down),
	};

	return cmocka_run_group_tests_name("state", tests, NULL, NULL);
}
