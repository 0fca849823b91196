/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What ferry status and ferry recover make of the answers of Pacemaker and of the nodes. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/move/move_priv.h"
#include "lib/admin/move/scheduler.h"
#include "lib/admin/preflight/agent.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/history.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/exit_reason.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"
#include "lib/vm/migration/supervisor.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/resource/migration_file.h"
#include "tests/unit/admin/cib/cib_kit.h"
#include "tests/unit/wrap.h"

/* After this many rounds of a supervisor, a newer one has taken its lock. */
#define ROUNDS_MAX 20

#define PIN(node) "<rsc_location id='cli-prefer-vm1' rsc='vm1' node='" node "'/>"
#define PIN_WITH_LIFETIME(node) \
	"<rsc_location id='cli-prefer-vm1' rsc='vm1'><rule><expression attribute='#uname' " \
	"value='" node "'/><date_expression/></rule></rsc_location>"

static const char cib[] =
	"<cib><configuration><nodes><node id='1' uname='node1'/><node id='2' "
	"uname='node2'/></nodes>"
	"<resources><clone id='c-disk'><primitive id='disk' class='ocf' provider='ferry' "
	"type='drbd'>"
	"<instance_attributes><nvpair name='drbd_resource' value='r0'/></instance_attributes>"
	"</primitive></clone><primitive id='vm1' class='ocf' provider='ferry' "
	"type='vm'><instance_attributes><nvpair name='migration_transport' value='ssh'/>"
	"</instance_attributes><operations><op name='migrate_to' on-fail='block'/></operations>"
	"</primitive></resources>"
	"<constraints><rsc_colocation rsc='vm1' with-rsc='c-disk' score='INFINITY'/></constraints>"
	"</configuration><status><node_state uname='node1' crmd='online'/>"
	"<node_state uname='node2' crmd='online'><transient_attributes><instance_attributes>%s"
	"</instance_attributes></transient_attributes></node_state></status></cib>";

/* The simulated cluster. The guest runs on node1. */
static struct cluster {
	const char *failure; /* why the disk has failed on node2, as crm_mon prints it; or NULL */
	const char *after_cleanup, *after_refresh; /* what these leave of it */
	const char *long_reason; /* which node2 has kept of the disk's start, or NULL */
	bool stopped, held, migrating, node2_silent;
	bool incoming; /* node2 has such a domain */
	const char *problem; /* of DRBD */
	size_t primary; /* the index of the node that has that role */
	enum drbd_repair repair[2];
	unsigned int refreshes;
	const char *attributes, *flags,
		*obstacle; /* of node2: in the CIB, crm_mon and its report */
	int64_t skew_ms; /* of its clock */
	const char *held_uuid; /* of a domain that is held there, or NULL */
	int held_epoch;
	bool blocked; /* by a failed migrate_to */
	const char *reason; /* of that failure */
	bool supervised; /* the recovery is the supervisor's */
	const char *next_node; /* the scheduler's choice, unless the guest is pinned to node1 */
	bool degraded; /* crm_mon lists such a monitor of the guest */
	bool pruned; /* the history of its last migration */
	int pin_error;
	/* Another command's constraint, which arrives once at that moment; or NULL. */
	const char *move_at_refresh, *move_before_write;
	xmlDoc *cib; /* replaces the one above, unless it is NULL */
	unsigned int rounds; /* of the supervisor */
	struct migration_record record;
	unsigned int recoveries, failing_recoveries; /* of that migration */
	int identity_reads; /* that find the guest's record, before the stop deletes it */
	unsigned int removals; /* from the CIB */
	bool timed_out; /* that failure is a timeout */
	bool dc_silent;
} cluster;

WRAP(int, pacemaker_query, const char *node, const char *xpath, struct ferry_deadline deadline,
     xmlDoc **ret_doc, struct ferry_error *err)
{
	g_autofree char *xml = g_strdup_printf(cib, cluster.attributes);

	if (cluster.cib) {
		*ret_doc = xmlCopyDoc(cluster.cib, 1);
		return 0;
	}
	return xml_read_doc(xml, strlen(xml), strlen(xml) + 1, "cib", ret_doc, err);
}

/* Store *CONSTRAINT, unless it is NULL, as crm resource move and ban do. */
static void order_move(const char **constraint)
{
	xml_autodoc xmlDoc *doc = *constraint ? parse_xml(*constraint) : NULL;
	g_autofree char *xpath = NULL;

	if (!doc)
		return;
	xpath = g_strdup_printf("//*[@id='%s']", cib_id(xmlDocGetRootElement(doc)));
	xml_remove_all(xmlDocGetRootElement(cluster.cib), xpath);
	add_xml(cluster.cib, "//constraints", take_ptr(*constraint));
}

WRAP(int, pacemaker_create, const char *section, const char *xml, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	if (!cluster.cib)
		return file_error("pin", cluster.pin_error, err);
	order_move(&cluster.move_before_write);
	if (xml_xpath_node(xmlDocGetRootElement(cluster.cib), "//*[@id='cli-prefer-vm1']"))
		return error_fail(err, ESTALE, "simulated");
	add_xml(cluster.cib, "//constraints", xml);
	return 0;
}

WRAP(int, pacemaker_replace, const char *xpath, const char *xml, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	order_move(&cluster.move_before_write);
	if (!xml_xpath_node(xmlDocGetRootElement(cluster.cib), xpath))
		return error_fail(err, ESTALE, "simulated");
	order_move(&xml);
	return 0;
}

WRAP(int, pacemaker_remove, const char *xpath, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	cluster.removals++;
	xml_remove_all(xmlDocGetRootElement(cluster.cib), xpath);
	return 0;
}

WRAP(int, pacemaker_set_node_attribute, const char *node, const char *name, const char *value,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	return 0;
}

WRAP(int, pacemaker_local_node, struct ferry_deadline deadline, char ret_node[NAME_SIZE],
     struct ferry_error *err)
{
	strcpy(ret_node, "node1");
	return 0;
}

/* crm_mon */
WRAP(int, run_with_stdio, const char *const argv[], const char *const extra_env[],
     const int stdio[3], struct ferry_deadline deadline, struct ferry_error *err)
{
	dprintf(stdio[1],
		"<pacemaker-result><summary><current_dc with_quorum='true'/></summary>"
		"<nodes><node name='node2' %s/></nodes><resources>"
		"<resource id='vm1' managed='true' failed='%s' %s>%s</resource></resources>"
		"<failures>",
		cluster.flags, cluster.blocked ? "true" : "false",
		cluster.migrating ? "role='Migrating'" : "",
		cluster.stopped ? "" : "<node name='node1' cached='true'/>");
	if (cluster.blocked)
		dprintf(stdio[1],
			"<failure op_key='vm1_migrate_to_0' task='migrate_to' "
			"node='node1' exitcode='1' exitreason='%s'/>",
			cluster.reason);
	if (cluster.degraded)
		dprintf(stdio[1], "<failure op_key='vm1_monitor_10000' task='monitor' node='node1' "
				  "exitcode='190' exitreason='a typo'/>");
	if (cluster.failure)
		dprintf(stdio[1],
			"<failure op_key='disk_start_0' task='start' node='node2' exitcode='1' "
			"exitstatus='error' status='%s' exitreason='%s'/>",
			cluster.timed_out ? "Timed out" : "Done", cluster.failure);
	dprintf(stdio[1], "</failures></pacemaker-result>");
	return 0;
}

static struct json_object *get_guest(struct json_object *reply)
{
	return json_object_object_get(json_object_object_get(reply, "guests"), "vm1");
}

static void add_instance(struct json_object *reply, bool held)
{
	struct json_object *guest = get_guest(reply);

	json_add_string(guest, "state", held ? "held" : "running");
	json_add_string(guest, "uuid", held ? cluster.held_uuid : "same");
	json_add(guest, "epoch", json_object_new_int(held ? cluster.held_epoch : 5));
	json_add(guest, "original", json_object_new_boolean(true));
}

WRAP(void, node_call_all, struct node_result *results, size_t count, const struct node_op *op,
     struct json_object *args, struct ferry_deadline deadline)
{
	for (size_t i = 0; i < (cluster.node2_silent ? 1 : count); i++) {
		g_autofree char *text =
			g_strdup_printf("{\"guests\":{\"vm1\":{\"name\":\"vm1\",\"state\":\"%s\","
					"\"drbd\":"
					"{\"primary\":%s,\"problem\":\"%s\",\"repair\":%d}}},"
					"\"readiness\":{\"vm1\":{\"obstacles\":[%s]}}}",
					i == 0 && !cluster.stopped ? "running" : "",
					i == cluster.primary ? "true" : "false", cluster.problem,
					(int)cluster.repair[i], i == 0 ? "" : cluster.obstacle);

		results[i].reply = json_read_object(text, strlen(text), NULL);
		json_add(results[i].reply, "time",
			 json_object_new_int64(wall_ms() + (i == 0 ? 0 : cluster.skew_ms)));
		if (i == 0 && cluster.held)
			json_add_string(get_guest(results[i].reply), "state", "held");
		if (i == 1 && cluster.incoming)
			json_add_string(get_guest(results[i].reply), "state", "incoming");
		if (cluster.held_uuid)
			add_instance(results[i].reply, i == 1);
		if (i == 1 && cluster.long_reason) {
			struct json_object *reasons = json_object_new_object();

			json_add_string(reasons, "disk_start", cluster.long_reason);
			json_add(results[i].reply, "reasons", reasons);
		}
	}
}

WRAP(int, resources_refresh, const char *id, bool only_failures, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	if (cluster.blocked && g_str_equal(id, "vm1")) {
		cluster.blocked = cluster.held = false;
		order_move(&cluster.move_at_refresh);
		return 0;
	}
	if (cluster.degraded) {
		assert_true(cluster.pruned);
		cluster.degraded = false;
		return 0;
	}
	assert_string_equal(id, only_failures ? "disk" : "c-disk");
	cluster.failure = only_failures ? cluster.after_cleanup : cluster.after_refresh;
	cluster.refreshes += !only_failures;
	return 0;
}

WRAP(int, pacemaker_is_idle, struct ferry_deadline deadline, struct ferry_error *err)
{
	return cluster.dc_silent ? -ETIMEDOUT : 1;
}

WRAP(int, resources_await_idle, struct ferry_deadline deadline, struct ferry_error *err)
{
	return 0;
}

WRAP(int, history_prune, const char *instance, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	cluster.pruned = true;
	return 0;
}

WRAP(void, deadline_sleep, struct ferry_deadline deadline, int64_t ms)
{
}

WRAP(int, supervisor_lock, const char *instance, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	if (++cluster.rounds == ROUNDS_MAX)
		return -EWOULDBLOCK;
	return open("/dev/null", O_RDONLY | O_CLOEXEC);
}

WRAP(bool, vm_identity_missing, const char *instance)
{
	return cluster.identity_reads-- <= 0;
}

WRAP(int, migration_file_read, const char *domain, struct migration_record *ret_record,
     struct ferry_error *err)
{
	*ret_record = cluster.record;
	return 0;
}

WRAP(int, agent_run, const char *type, const char *action, char *const *params, int level,
     agent_message_fn fn, void *arg, struct ferry_deadline deadline, struct ferry_error *err)
{
	assert_string_equal(action, "migrate_recover");
	assert_true(g_strv_contains((const char *const *)params, "domain=vm1"));
	assert_true(g_strv_contains((const char *const *)params, "migration_transport=ssh"));
	assert_true(cluster.blocked);
	if (++cluster.recoveries <= cluster.failing_recoveries)
		return error_fail(err, EIO, "simulated");
	if (cluster.record.phase != MIGRATION_COMMITTED)
		cluster.record.phase = MIGRATION_NONE;
	return 0;
}

WRAP(int, scheduler_predict, xmlDoc *doc, const struct managed_guest *guest,
     struct ferry_deadline deadline, struct prediction *ret_prediction, xmlDoc **ret_after,
     struct ferry_error *err)
{
	*ret_prediction = (struct prediction){ .node = "node1" };
	if (!xml_xpath_node(xmlDocGetRootElement(doc), "//rsc_location[@node='node1']"))
		strcpy(ret_prediction->node, cluster.next_node);
	return 0;
}

static struct ferry_error error;

static int reset(void **state)
{
	cluster = (struct cluster){ .problem = "",
				    .attributes = "",
				    .flags = "",
				    .obstacle = "",
				    .reason = MIGRATION_CANCELLED,
				    .next_node = "node1" };
	return 0;
}

static int recover(void)
{
	const struct move_opts opts = { .guest = "vm1", .deadline = deadline_in(60000) };
	struct move_result result;

	error_clear(&error);
	return move_recover(&opts, &result, &error);
}

/* Returns what ferry recover does if there is nothing to clean up. */
static int expect_attention(const char *text)
{
	state_auto struct guest_state state = { 0 };
	view_auto struct view view = { 0 };

	assert_int_equal(view_load(&view, "vm1", VIEW_LIVE, deadline_in(60000), NULL), 0);
	state_get(&view, view.guests->pdata[0], &state);
	assert_string_equal(state.attention->len > 0 ? problems_text(state.attention, 0) : "",
			    text);
	return move_check_recovered(view.guests->pdata[0], &state, NULL);
}

static void test_cleanup_is_enough(void **state)
{
	cluster.failure = "old";
	assert_int_equal(recover(), 0);
	assert_int_equal(cluster.refreshes, 0);
	assert_int_equal(expect_attention(""), 0);
}

static void test_history_is_pruned_first(void **state)
{
	cluster.degraded = true;
	assert_int_equal(recover(), 0);
	assert_false(cluster.degraded);
}

static void test_silent_dc_ends_the_wait(void **state)
{
	const struct move_opts opts = { .guest = "vm1", .deadline = deadline_never() };
	struct move_result result;
	ferry_cleanup(move_clear) struct move move = { .opts = &opts, .result = &result };

	cluster.dc_silent = true;
	assert_int_equal(move_poll(&move, NULL), 0);
	assert_int_equal(move.idle_polls, 0);

	move.silent_since_ms -= 3600 * 1000;
	error_clear(&error);
	assert_int_equal(move_poll(&move, &error), -ETIMEDOUT);
	assert_non_null(strstr(error.text, "DC has not answered"));

	cluster.dc_silent = false;
	assert_int_equal(move_poll(&move, NULL), 0);
}

static void test_stopped_without_a_failure(void **state)
{
	cluster.stopped = true;
	assert_int_equal(expect_attention("it should be running; see crm_mon"), -ESRCH);
}

static void test_refresh_is_needed(void **state)
{
	cluster.failure = cluster.after_cleanup = "old";
	assert_int_equal(recover(), 0);
	assert_null(cluster.failure);
}

static void test_refresh_of_second_disk(void **state)
{
	g_autofree char *xml = g_strdup_printf(cib, "");
	xml_autodoc xmlDoc *doc = parse_xml(xml);

	cluster.cib = doc;
	set_attribute(doc, "//rsc_colocation", "with-rsc", "c-first");
	add_xml(doc, "//resources",
		"<clone id='c-first'><primitive id='first' class='ocf' provider='ferry' "
		"type='drbd'/></clone>");
	add_xml(doc, "//constraints",
		"<rsc_colocation rsc='vm1' with-rsc='c-disk' score='INFINITY'/>");
	test_refresh_is_needed(state);
}

static void test_failure_returns(void **state)
{
	cluster.failure = cluster.after_cleanup = "old";
	cluster.after_refresh = "new";
	assert_int_equal(recover(), -EIO);
	assert_string_equal(error.text,
			    "vm1 is not recovered: start of disk has failed on node2: new");
}

static void test_reason_is_unescaped(void **state)
{
	cluster.failure = "&amp;apos;r0&amp;apos; &amp;lt;&amp;quot;&amp;gt; &amp;amp;lt; &amp;";
	expect_attention("start of disk has failed on node2: 'r0' <\"> &lt; &");
}

static void test_reason_is_complete(void **state)
{
	g_autofree char *whole = g_strdup_printf("%0100d; run: a command with all its options", 0);
	g_autofree char *line = g_strconcat("start of disk has failed on node2: ", whole, NULL);
	g_autofree char *shortened = exit_reason_shorten(whole);

	assert_true(strlen(shortened) <= EXIT_REASON_MAX);
	cluster.long_reason = whole;
	cluster.failure = shortened;
	expect_attention(line);
	cluster.failure = "a later one";
	expect_attention("start of disk has failed on node2: a later one");
	cluster.failure = "";
	expect_attention(line);
	cluster.timed_out = true;
	expect_attention("start of disk has failed on node2: error");
}

static void test_guest_stays_stopped(void **state)
{
	cluster.failure = "old";
	cluster.stopped = true;
	assert_int_equal(recover(), -ESRCH);
}

static void test_silent_node(void **state)
{
	cluster.node2_silent = true;
	assert_int_equal(expect_attention(""), -EHOSTUNREACH);
}

static void test_problem_of_another_node(void **state)
{
	cluster.problem = "the peer is Diskless";
	cluster.primary = 1;
	expect_attention("not redundant: as node2 sees it, the peer is Diskless; if that lasts, "
			 "run: ferry repair vm1");
}

static void test_repairs(void **state)
{
	cluster.problem = "lost";
	assert_int_equal(expect_attention(
				 "not redundant: lost; if that lasts, run: ferry repair vm1"),
			 0);
	cluster.repair[1] = DRBD_REPAIR_STANDALONE;
	assert_int_equal(expect_attention("not redundant: lost; run: ferry repair vm1"), -ENOTCONN);

	/* Only the Secondary has seen it. */
	cluster.repair[0] = DRBD_REPAIR_STANDALONE;
	cluster.repair[1] = DRBD_REPAIR_SPLIT_BRAIN;
	assert_int_equal(expect_attention(
				 "not redundant: lost; DRBD has detected a split brain, so choose "
				 "the data to keep, and run: ferry repair vm1 --keep NODE"),
			 -ENOTCONN);
	cluster.failure = "old";
	assert_int_equal(recover(), -ENOTCONN);
}

static enum redundancy get_redundancy(void)
{
	state_auto struct guest_state state = { 0 };
	view_auto struct view view = { 0 };

	assert_int_equal(view_load(&view, "vm1", VIEW_READINESS, deadline_in(60000), NULL), 0);
	state_get(&view, view.guests->pdata[0], &state);
	return state.redundancy;
}

static void test_peer_in_maintenance(void **state)
{
	assert_int_equal(get_redundancy(), REDUNDANCY_FULL);
	cluster.flags = "maintenance='true'";
	assert_int_equal(get_redundancy(), REDUNDANCY_LOST);
}

static void test_failed_start_on_peer(void **state)
{
	cluster.attributes = "<nvpair name='fail-count-vm1#start_0' value='INFINITY'/>";
	assert_int_equal(get_redundancy(), REDUNDANCY_LOST);
}

static void test_obstacle_outlasts_cleanup(void **state)
{
	cluster.failure = "old";
	cluster.obstacle = "\"no XML\"";
	assert_int_equal(recover(), -ENOTCONN);
	assert_string_equal(error.text,
			    "vm1 is not redundant: it would not start on node2: no XML");
}

static void test_clocks(void **state)
{
	for (cluster.skew_ms = -600000; cluster.skew_ms <= 600000; cluster.skew_ms += 600000) {
		view_auto struct view view = { 0 };

		assert_int_equal(view_load(&view, "vm1", 0, deadline_in(60000), NULL), 0);
		assert_int_equal(view.problems->len, cluster.skew_ms != 0);
		if (cluster.skew_ms)
			assert_non_null(strstr(problems_text(view.problems, 0),
					       "clocks of node1 and node2"));
	}
}

static void test_discard_needs_proof(void **state)
{
	const struct move_opts opts = { .guest = "vm1",
					.dry_run = true,
					.deadline = deadline_in(60000) };
	struct move_result result;

	cluster.held_uuid = "other";
	cluster.held_epoch = 4;
	assert_int_equal(move_recover(&opts, &result, NULL), -EEXIST);
	cluster.held_uuid = "same";
	assert_int_equal(move_recover(&opts, &result, NULL), 0);
	cluster.held_epoch = 5;
	assert_int_equal(move_recover(&opts, &result, NULL), -EEXIST);
}

/* Give the cluster a CIB in which the guest has a placeholder. The caller frees the result. */
static xmlDoc *use_placeholder(void)
{
	g_autofree char *xml = g_strdup_printf(cib, "");
	xmlDoc *doc = parse_xml(xml);

	set_attribute(doc, "//rsc_colocation", "with-rsc-role", "Promoted");
	set_attribute(doc, "//rsc_colocation", "influence", "false");
	add_xml(doc, "//resources", "<primitive id='at-vm1'/>");
	add_xml(doc, "//constraints",
		"<rsc_colocation rsc='vm1' with-rsc='at-vm1' score='100000'/>");
	cluster.cib = doc;
	return doc;
}

/* ferry status names the constraint ID, and the recovery of a failed migration removes it. */
static void expect_placeholder_released(const char *id)
{
	g_autofree char *warning =
		g_strdup_printf("a move has left the constraint %s; run: crm resource clear at-vm1",
				id);
	xml_autodoc xmlDoc *doc = use_placeholder();

	add_xml(doc, "//constraints", "<rsc_location rsc='at-vm1'/>");
	set_attribute(doc, "//rsc_location", "id", id);
	add_xml(doc, "//constraints", "<rsc_location id='own' rsc='at-vm1'/>");
	expect_attention(warning);

	cluster.blocked = true;
	assert_int_equal(recover(), 0);
	expect_attention("");
	select_node(doc, "//rsc_location[@id='own']");
}

static void test_move_of_placeholder(void **state)
{
	expect_placeholder_released("cli-prefer-at-vm1");
	expect_placeholder_released("cli-ban-at-vm1-on-node1");
}

#define PLACEHOLDER_PIN(node) "<rsc_location id='cli-prefer-at-vm1' rsc='at-vm1' node='" node "'/>"

static void test_later_move_of_placeholder_is_kept(void **state)
{
	xml_autodoc xmlDoc *doc = use_placeholder();

	add_xml(doc, "//constraints", PLACEHOLDER_PIN("node2"));
	cluster.move_before_write = PLACEHOLDER_PIN("node3");
	cluster.blocked = true;
	assert_int_equal(recover(), 0);
	select_node(doc, "//rsc_location[@node='node3']");
}

static void expect_supervisor(const char *guest, int result, unsigned int rounds)
{
	const struct move_opts opts = { .guest = guest, .deadline = deadline_in(60000) };

	cluster.blocked = true;
	cluster.rounds = 0;
	error_clear(&error);
	assert_int_equal(move_settle(&opts, -1, &error), result);
	assert_int_equal(cluster.rounds, rounds);
}

/* Recover from a failed move, whose pin is PIN or NULL, and return the pin that is left, or "". */
static const char *recover_with_pin(const char *pin, int result)
{
	g_autofree char *xml = g_strdup_printf(cib, "");
	xml_autodoc xmlDoc *doc = parse_xml(xml);
	g_autofree char *node = NULL;

	cluster.cib = doc;
	cluster.blocked = true;
	add_xml(doc, "//node_state[@uname='node1']",
		"<lrm_resource id='vm1'><lrm_rsc_op operation='migrate_to' rc-code='1' "
		"migrate_target='node2'/></lrm_resource>");
	if (pin)
		add_xml(doc, "//constraints", pin);
	if (cluster.supervised)
		expect_supervisor("vm1", result, 1);
	else
		assert_int_equal(recover(), result);
	node = xml_xpath_string(xmlDocGetRootElement(doc),
				"//rsc_location/@node | //rsc_location//@value");
	return g_intern_string(node ? node : "");
}

/* A migration is cancelled by failing migrate_to, which must leave the guest running. */
static void test_cancel_does_not_stop_the_guest(void **state)
{
	const struct move_opts opts = { .guest = "vm1", .deadline = deadline_in(60000) };
	g_autofree char *xml = g_strdup_printf(cib, "");
	xml_autodoc xmlDoc *doc = parse_xml(xml);
	struct move_result result;

	cluster.cib = doc;
	cluster.migrating = true;
	add_xml(doc, "//primitive[@id='vm1']",
		"<meta_attributes><nvpair name='allow-migrate' value='true'/></meta_attributes>");
	add_xml(doc, "//constraints", PIN("node2"));
	set_attribute(doc, "//op", "on-fail", "restart");
	error_clear(&error);
	assert_int_equal(move_cancel(&opts, &result, &error), -EALREADY);
	assert_contains(error.text, "lacks on-fail=block");
}

static void test_failed_move_is_withdrawn(void **state)
{
	assert_string_equal(recover_with_pin(NULL, 0), "");
	assert_string_equal(recover_with_pin(PIN("node2"), 0), "");
	assert_string_equal(recover_with_pin(PIN_WITH_LIFETIME("node2"), 0), "");
	assert_string_equal(recover_with_pin(PIN_WITH_LIFETIME("node1"), 0), "");
	assert_string_equal(recover_with_pin("<rsc_location id='cli-prefer-vm1'/>", 0), "");
}

static void test_move_during_migration_is_kept(void **state)
{
	cluster.next_node = "node3";
	cluster.reason = "no route";
	assert_string_equal(recover_with_pin(PIN("node3"), 0), ""); /* by a command */
	cluster.supervised = true;
	assert_string_equal(recover_with_pin(PIN("node3"), 0), "node3");
	cluster.reason = MIGRATION_CANCELLED;
	assert_string_equal(recover_with_pin(PIN("node3"), 0), "");
	cluster.reason = "no route";
	cluster.held = true;
	assert_string_equal(recover_with_pin(PIN("node3"), 0), "");

	/* The cleanup would repeat the migration that has failed. */
	cluster.next_node = "node2";
	assert_string_equal(recover_with_pin(PIN("node2"), 0), "");
	assert_string_equal(recover_with_pin(PIN("node3"), 0), "");
}

/* An administrator's move replaces the pin of a recovery, and has the same ID. */
static void test_move_during_cleanup_is_kept(void **state)
{
	cluster.move_at_refresh = PIN("node2");
	assert_string_equal(recover_with_pin(PIN("node2"), 0), "node2");
	cluster.move_at_refresh = PIN_WITH_LIFETIME("node2");
	assert_string_equal(recover_with_pin(NULL, 0), "node2");
}

static void test_move_before_cleanup_is_kept(void **state)
{
	cluster.move_before_write = PIN("node2");
	assert_string_equal(recover_with_pin(NULL, 0), "node2");
	cluster.move_before_write = PIN_WITH_LIFETIME("node2");
	assert_string_equal(recover_with_pin(NULL, 0), "node2");
	cluster.move_before_write = PIN("node3");
	assert_string_equal(recover_with_pin(PIN("node2"), 0), "node3");
	assert_false(cluster.blocked);
}

static void test_only_a_later_ban_is_kept(void **state)
{
	static const char ban[] =
		"<rsc_location id='cli-ban-vm1-on-node1' rsc='vm1' node='node1'/>";

	assert_string_equal(recover_with_pin(ban, 0), "");
	cluster.move_before_write = ban;
	assert_string_equal(recover_with_pin(PIN("node2"), 0), "node1");
}

/* As ferry cancel and the supervisor do. */
static void test_two_commands_withdraw_a_move(void **state)
{
	static const char *const pins[] = { "", "node2" };
	const struct managed_guest guest = { .id = "vm1", .placed = "vm1" };
	g_autofree char *xml = g_strdup_printf(cib, "");
	xml_autodoc xmlDoc *doc = parse_xml(xml);

	cluster.cib = doc;
	for (size_t i = 0; i < G_N_ELEMENTS(pins); i++) {
		/* The other command has deleted its pin already, or has only set it. */
		xml_remove_all(xmlDocGetRootElement(doc), "//rsc_location");
		assert_int_equal(scheduler_pin(&guest, pins[i], "node1", deadline_never(), NULL),
				 0);
		assert_int_equal(scheduler_pin(&guest, pins[i], "node1", deadline_never(), NULL),
				 0);
		select_node(doc, "//rsc_location[@node='node1']");
	}
}

static void test_invalid_node_of_pin(void **state)
{
	recover_with_pin(PIN("x&apos; or &apos;1"), -EINVAL);
	assert_string_equal(error.text, "the constraint cli-prefer-vm1: invalid node name "
					"'x' or '1'; run: crm resource clear vm1");
}

static void test_supervisor_retries(void **state)
{
	static const int errors[] = { -EIO, -ENOENT, -EPERM, -EEXIST };

	for (size_t i = 0; i < G_N_ELEMENTS(errors); i++) {
		cluster.pin_error = errors[i];
		expect_supervisor("vm1", errors[i], 5);
	}
}

/* The guest runs on the source, but libvirt's job may not have ended. */
static void test_supervisor_finishes_the_migration(void **state)
{
	static const struct {
		struct migration_record record;
		unsigned int recoveries;
	} rows[] = {
		{ { MIGRATION_SENT, .early = true }, 1 },
		{ { MIGRATION_SENDING, .early = true }, 1 },
		{ { MIGRATION_SENDING, .early = false }, 1 },
		{ { MIGRATION_COMMITTED, .early = true }, 0 },
		{ { MIGRATION_SENT, .early = false }, 0 },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(rows); i++) {
		cluster.record = rows[i].record;
		cluster.recoveries = 0;
		expect_supervisor("vm1", 0, 1);
		assert_int_equal(cluster.recoveries, rows[i].recoveries);
		assert_false(cluster.blocked);
	}
}

static void test_supervisor_repeats_the_recovery(void **state)
{
	cluster.failing_recoveries = 7;
	cluster.record.phase = MIGRATION_SENDING;
	expect_supervisor("vm1", 0, 8);
	assert_false(cluster.blocked);
}

/* This guest has no gate, so it may be paused on the target. */
static void test_supervisor_resumes_on_the_target(void **state)
{
	cluster.failing_recoveries = 7;
	cluster.stopped = cluster.node2_silent = true;
	cluster.record = (struct migration_record){ MIGRATION_COMMITTED, .target = "node2" };
	expect_supervisor("vm1", 0, 8);
	assert_int_equal(cluster.recoveries, 8);
	assert_false(cluster.blocked);

	/* The target reports that the guest is gone, so nothing needs its libvirtd. */
	cluster.node2_silent = false;
	expect_supervisor("vm1", 0, 1);
	assert_int_equal(cluster.recoveries, 8);

	/* The guest was seen on the source just before the migration finished. */
	cluster.stopped = false;
	expect_supervisor("vm1", 0, 1);
	assert_int_equal(cluster.recoveries, 9);

	/* It finished between the reports of the two nodes. */
	cluster.stopped = cluster.incoming = true;
	expect_supervisor("vm1", 0, 1);
	assert_int_equal(cluster.recoveries, 10);
}

/* Without ssh, the target never answers. The source's record shows that the guest is there. */
static void test_supervisor_without_the_target(void **state)
{
	cluster.stopped = cluster.node2_silent = true;
	cluster.record.phase = MIGRATION_COMMITTED;
	expect_supervisor("vm1", 0, 1);
	assert_false(cluster.blocked);

	cluster.record.phase = MIGRATION_IN_DOUBT;
	expect_supervisor("vm1", 0, ROUNDS_MAX);
	assert_true(cluster.blocked);
}

static void test_supervisor_gives_up(void **state)
{
	expect_supervisor("deleted", -ENOENT, 1);
	cluster.held_uuid = "other";
	expect_supervisor("vm1", -EEXIST, 1);
}

static void settle_after_success(void)
{
	const struct move_opts opts = { .guest = "vm1", .deadline = deadline_in(60000) };
	int fds[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
	supervisor_dismiss(fds[0]);
	assert_int_equal(move_settle(&opts, fds[1], NULL), 0);
	close(fds[0]);
	close(fds[1]);
}

/* Only a record that disappears shows the stop, after which the supervisor has nothing to do. */
static void test_supervisor_awaits_the_stop(void **state)
{
	cluster.blocked = true;
	cluster.identity_reads = 2;
	settle_after_success();
	assert_true(cluster.blocked);

	cluster.identity_reads = 0;
	settle_after_success();
	assert_false(cluster.blocked);
}

/* A success deletes the note of an earlier failure, even if the stop could not be seen. */
static void test_supervisor_forgets_the_failure(void **state)
{
	settle_after_success();
	assert_int_equal(cluster.removals, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_cleanup_is_enough, reset),
		cmocka_unit_test_setup(test_history_is_pruned_first, reset),
		cmocka_unit_test_setup(test_silent_dc_ends_the_wait, reset),
		cmocka_unit_test_setup(test_stopped_without_a_failure, reset),
		cmocka_unit_test_setup(test_refresh_is_needed, reset),
		cmocka_unit_test_setup(test_refresh_of_second_disk, reset),
		cmocka_unit_test_setup(test_failure_returns, reset),
		cmocka_unit_test_setup(test_reason_is_unescaped, reset),
		cmocka_unit_test_setup(test_reason_is_complete, reset),
		cmocka_unit_test_setup(test_guest_stays_stopped, reset),
		cmocka_unit_test_setup(test_silent_node, reset),
		cmocka_unit_test_setup(test_problem_of_another_node, reset),
		cmocka_unit_test_setup(test_repairs, reset),
		cmocka_unit_test_setup(test_peer_in_maintenance, reset),
		cmocka_unit_test_setup(test_failed_start_on_peer, reset),
		cmocka_unit_test_setup(test_obstacle_outlasts_cleanup, reset),
		cmocka_unit_test_setup(test_clocks, reset),
		cmocka_unit_test_setup(test_discard_needs_proof, reset),
		cmocka_unit_test_setup(test_move_of_placeholder, reset),
		cmocka_unit_test_setup(test_later_move_of_placeholder_is_kept, reset),
		cmocka_unit_test_setup(test_cancel_does_not_stop_the_guest, reset),
		cmocka_unit_test_setup(test_failed_move_is_withdrawn, reset),
		cmocka_unit_test_setup(test_move_during_migration_is_kept, reset),
		cmocka_unit_test_setup(test_move_during_cleanup_is_kept, reset),
		cmocka_unit_test_setup(test_move_before_cleanup_is_kept, reset),
		cmocka_unit_test_setup(test_only_a_later_ban_is_kept, reset),
		cmocka_unit_test_setup(test_two_commands_withdraw_a_move, reset),
		cmocka_unit_test_setup(test_invalid_node_of_pin, reset),
		cmocka_unit_test_setup(test_supervisor_retries, reset),
		cmocka_unit_test_setup(test_supervisor_finishes_the_migration, reset),
		cmocka_unit_test_setup(test_supervisor_repeats_the_recovery, reset),
		cmocka_unit_test_setup(test_supervisor_resumes_on_the_target, reset),
		cmocka_unit_test_setup(test_supervisor_without_the_target, reset),
		cmocka_unit_test_setup(test_supervisor_gives_up, reset),
		cmocka_unit_test_setup(test_supervisor_awaits_the_stop, reset),
		cmocka_unit_test_setup(test_supervisor_forgets_the_failure, reset),
	};

	return cmocka_run_group_tests_name("recover", tests, NULL, NULL);
}
