/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * lib/cluster and the owner record in the CIB, against real daemons. Run by cluster.t. Pacemaker's
 * tools prepare each case, and check what was written.
 */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/admin/cib/manage.h"
#include "lib/admin/job/lock.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/history.h"
#include "lib/cluster/pacemaker.h"
#include "lib/owner/cib.h"
#include "lib/owner/lineage.h"
#include "lib/owner/shared.h"
#include "lib/util/bounded.h"
#include "lib/util/log.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"

#define UUID "11111111-2222-3333-4444-555555555555"
#define TEMPLATE_ID "ferry-stamp-" UUID
#define NONCE_A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define NONCE_B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define DEADLINE deadline_in(60000)

#define TOOL(...) run_tool((const char *const[]){ __VA_ARGS__, NULL })
#define CIB_HAS(xpath) (TOOL("cibadmin", "--query", "--xpath", xpath) == 0)
#define WAIT_UNTIL(condition) \
	for (struct ferry_deadline end = DEADLINE; !(condition); deadline_sleep(end, 100)) \
	assert_false(deadline_passed(end))

static const struct owner_record first = {
	.seq = 1,
	.resource = "vm1",
	.domain = "vm1",
	.uuid = UUID,
	.epoch = 1,
	.nonce = NONCE_A,
	.node = "node1",
	.saved = true,
	.checkpoint = { .id = NONCE_B, .store = "/srv/a 'b' \"c\" <d> & e \u00e4\U0001f6a2" },
};

static int run_tool(const char *const argv[])
{
	struct run_result result;
	int status;

	assert_int_equal(run(argv, NULL, DEADLINE, &result, NULL), 0);
	status = result.status;
	run_result_clear(&result);
	return status;
}

static void add_to_cib(const char *section, const char *xml)
{
	assert_int_equal(TOOL("cibadmin", "--create", "--scope", section, "--xml-text", xml), 0);
}

static pid_t pid_of(const char *daemon)
{
	const char *const argv[] = { "pidof", "-s", daemon, NULL };
	struct run_result result;
	pid_t pid;

	assert_int_equal(run(argv, NULL, DEADLINE, &result, NULL), 0);
	pid = atoi(result.out);
	run_result_clear(&result);
	assert_true(pid > 1);
	return pid;
}

static bool is_idle(void)
{
	const int idle = pacemaker_is_idle(DEADLINE, NULL);

	assert_true(idle >= 0);
	return idle;
}

/* Whether OWNER is the current record; NULL: whether there is none. */
static bool record_is(const struct owner_record *owner)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct owner_record current;
	bool found = false;

	assert_int_equal(owner_cib_read(UUID, DEADLINE, &found, &current, &err), 0);
	if (!found || !owner)
		return found == (owner != NULL);
	assert_true(owner_cib_node_has("node1", owner, DEADLINE) ==
		    (current.seq == owner->seq && strcmp(current.nonce, owner->nonce) == 0));
	return current.seq == owner->seq && strcmp(current.nonce, owner->nonce) == 0 &&
	       strcmp(current.checkpoint.store, owner->checkpoint.store) == 0;
}

static int replace_record(const struct owner_record *old, const struct owner_record *owner)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	int r = owner_cib_replace(old, owner, DEADLINE, &err);

	assert_true(r == 0 || err.code != 0);
	return r;
}

/* crmd is a word before Pacemaker 2.1.7, and a timestamp since. node5 has no node_state. */
static void test_controller_online(void **state)
{
	(void)state;
	add_to_cib("status", "<node_state id='2' uname='node2' crmd='offline'/>");
	add_to_cib("status", "<node_state id='3' uname='node3' crmd='1700000000'/>");
	add_to_cib("status", "<node_state id='4' uname='node4' crmd='0'/>");
	add_to_cib("status", "<node_state id='6' uname='node6' crmd='online'/>");
	assert_true(cluster_controller_online("node6", DEADLINE));
	assert_true(cluster_controller_online("node1", DEADLINE));
	assert_false(cluster_controller_online("node2", DEADLINE));
	assert_true(cluster_controller_online("node3", DEADLINE));
	assert_false(cluster_controller_online("node4", DEADLINE));
	assert_false(cluster_controller_online("node5", DEADLINE));
	assert_true(cluster_controller_online("node2", deadline_in(0))); /* unknown */
}

static void test_owner_record(void **state)
{
	static const char *const corrupt[] = { "cibadmin", "--delete", "--xpath",
					       "//template[@id='" TEMPLATE_ID "']/meta_attributes",
					       NULL };
	struct owner_record second = first, third = first, other = first;
	struct ferry_error err = FERRY_ERROR_INIT;
	bool found;

	(void)state;
	second.seq = 2;
	third.seq = 3;
	strcpy(third.nonce, NONCE_B);
	strcpy(other.nonce, NONCE_B);

	assert_true(record_is(NULL));
	assert_int_equal(replace_record(NULL, &first), 0);
	assert_true(record_is(&first));
	assert_int_equal(replace_record(NULL, &other), -ESTALE); /* already exists */
	assert_int_equal(replace_record(&other, &second), -ESTALE); /* same seq, different nonce */
	assert_true(record_is(&first));
	assert_int_equal(replace_record(&first, &second), 0);
	assert_int_equal(replace_record(&first, &third), -ESTALE); /* lost the race */
	assert_int_equal(owner_cib_remove(&first, DEADLINE, &err), 0); /* no longer current */
	assert_false(record_is(&first));
	assert_true(record_is(&second));
	/* The local copy must not answer for another node. */
	assert_false(owner_cib_node_has("node2", &second, deadline_in(1000)));

	assert_int_equal(owner_cib_remove(&second, DEADLINE, &err), 0);
	assert_true(record_is(NULL));
	assert_int_equal(replace_record(&second, &third), -ESTALE);
	assert_int_equal(replace_record(NULL, &third), 0);
	assert_true(record_is(&third));

	assert_int_equal(run_tool(corrupt), 0);
	assert_int_equal(owner_cib_read(UUID, DEADLINE, &found, &other, &err), -EINVAL);
	assert_non_null(strstr(err.text, "cibadmin --delete"));
}

static void test_membership(void **state)
{
	struct cluster_membership members;
	char node[NAME_SIZE];

	(void)state;
	assert_int_equal(cluster_get_membership(DEADLINE, &members, NULL), 0);
	assert_true(members.quorate);
	assert_int_equal(members.nnodes, 1);
	assert_string_equal(members.nodes[0], "node1");
	assert_int_equal(pacemaker_local_node(DEADLINE, node, NULL), 0);
	assert_string_equal(node, "node1");
}

static void assert_attribute(const char *node, const char *name, const char *expected)
{
	char value[32] = "unset";

	assert_int_equal(cluster_node_attribute(node, name, DEADLINE, value, sizeof value, NULL),
			 0);
	assert_string_equal(value, expected);
}

static int set_permanent(const char *node, const char *name, const char *value)
{
	return pacemaker_set_node_attribute(node, name, value, DEADLINE, NULL);
}

static void test_node_attributes(void **state)
{
	char small[4];

	(void)state;
	assert_attribute("node1", "color", "");
	assert_int_equal(cluster_set_attribute("color", "red", false, DEADLINE, NULL), 1);
	assert_int_equal(cluster_set_attribute("color", "red", false, DEADLINE, NULL), 0);
	WAIT_UNTIL(CIB_HAS("//status//nvpair[@name='color']"));
	assert_attribute("node1", "color", "red");

	assert_int_equal(set_permanent("node1", "color", "green"), 0);
	assert_int_equal(set_permanent("node1", "color", "blue"), 0);
	assert_true(CIB_HAS("//nodes//nvpair[@id='nodes-1-color'][@value='blue']"));
	assert_attribute("NODE1", "color", "blue");
	assert_int_equal(cluster_node_attribute("node1", "color", DEADLINE, small, sizeof small,
						NULL),
			 -EMSGSIZE);
	add_to_cib("nodes", "<node id='4' uname='node4'>"
			    "<instance_attributes id='a'><nvpair id='a1' name='color' value='1'/>"
			    "</instance_attributes>"
			    "<instance_attributes id='b'><nvpair id='b1' name='color' value='2'/>"
			    "</instance_attributes></node>");
	assert_int_equal(cluster_node_attribute("node4", "color", DEADLINE, small, sizeof small,
						NULL),
			 -ENOTUNIQ);
	assert_int_equal(TOOL("cibadmin", "--delete", "--xpath", "//node[@id='4']"), 0);
	assert_attribute("node9", "color", "");
	assert_int_equal(set_permanent("node9", "color", "blue"), -EIO);

	assert_false(cluster_host_is("kvm1", "node1", DEADLINE));
	assert_int_equal(set_permanent("node1", "ferry-hostname", "kvm1"), 0);
	assert_true(cluster_host_is("kvm1", "node1", DEADLINE));
}

static void count_event(void *count, const char *name G_GNUC_UNUSED,
			const char *detail G_GNUC_UNUSED)
{
	++*(int *)count;
}

static void test_lost_score_is_restored(void **state)
{
	static const char score[] = "//status//nvpair[@name='master-disk'][@value='100']";
	static int writes;

	(void)state;
	trace_set_sink(count_event, &writes);
	assert_int_equal(cluster_set_promotion("disk", 100, DEADLINE, NULL), 0);
	WAIT_UNTIL(CIB_HAS(score));
	assert_int_equal(TOOL("touch", "--date=-1hour", "/run/ferry/score/disk"), 0);
	assert_int_equal(cluster_set_promotion("disk", 100, DEADLINE, NULL), 0);
	assert_int_equal(writes, 1);

	assert_int_equal(TOOL("cibadmin", "--delete", "--xpath", score), 0);
	assert_int_equal(TOOL("touch", "--date=-1hour", "/run/ferry/score/disk"), 0);
	assert_int_equal(cluster_set_promotion("disk", 100, DEADLINE, NULL), 0);
	WAIT_UNTIL(CIB_HAS(score));

	/* A probe restores it at once, and writes nothing if it is there. */
	assert_int_equal(TOOL("cibadmin", "--delete", "--xpath", score), 0);
	assert_int_equal(cluster_set_promotion("disk", 100, DEADLINE, NULL), 0);
	assert_false(CIB_HAS(score));
	cluster_recheck_promotion("disk");
	assert_int_equal(cluster_set_promotion("disk", 100, DEADLINE, NULL), 0);
	WAIT_UNTIL(CIB_HAS(score));
	cluster_recheck_promotion("disk");
	assert_int_equal(cluster_set_promotion("disk", 100, DEADLINE, NULL), 0);
	assert_int_equal(writes, 3);

	assert_int_equal(cluster_set_promotion("disk", -1, DEADLINE, NULL), 0);
	WAIT_UNTIL(!CIB_HAS(score));
}

#define ROLE(id, value) "<nvpair id='" id "' name='target-role' value='" value "'/>"
#define META(id, body) "<meta_attributes id='" id "'>" body "</meta_attributes>"
#define UNTIL(id, year) \
	"<rule id='" id "' score='0'><date_expression id='" id "-date' operation='lt' end='" year \
	"-01-01'/></rule>"

/* Configure a guest with the meta-attributes META, and return whether it is wanted. */
static int wanted_with(const char *meta)
{
	g_autofree char *xml = g_strdup_printf("<primitive id='w' class='ocf' provider='pacemaker' "
					       "type='Dummy'>%s</primitive>",
					       meta);
	int r;

	add_to_cib("resources", xml);
	r = cluster_resource_wanted("w", DEADLINE, NULL);
	assert_int_equal(TOOL("cibadmin", "--delete", "--xpath", "//primitive[@id='w']"), 0);
	return r;
}

static void test_wanted_follows_rules_and_defaults(void **state)
{
	assert_int_equal(cluster_resource_wanted("w", DEADLINE, NULL), 0);
	assert_int_equal(wanted_with(""), 1);
	assert_int_equal(wanted_with(META("m", ROLE("r", "Stopped"))), 0);
	assert_int_equal(wanted_with(META("m", UNTIL("u", "2001") ROLE("r", "Stopped"))), 1);
	assert_int_equal(wanted_with(META("m", UNTIL("u", "2999") ROLE("r", "Stopped"))), 0);

	add_to_cib("configuration",
		   "<rsc_defaults>" META("defaults", ROLE("role", "Stopped")) "</rsc_defaults>");
	assert_int_equal(wanted_with(""), 0);
	assert_int_equal(wanted_with(META("m", ROLE("r", "Started"))), 1);
	assert_int_equal(TOOL("cibadmin", "--delete", "--xpath", "//*[@id='defaults']"), 0);
}

static void test_history_is_pruned_when_idle(void **state)
{
	pid_t scheduler = pid_of("pacemaker-schedulerd");

	(void)state;
	add_to_cib("status", "<node_state id='7' uname='node7'><lrm_resource id='vm1'>"
			     "<lrm_rsc_op id='old1' operation='migrate_from' call-id='1'/>"
			     "<lrm_rsc_op id='old2' operation='migrate_to' call-id='2'/>"
			     "<lrm_rsc_op id='stop' operation='stop' call-id='3' rc-code='0'/>"
			     "<lrm_rsc_op id='new' operation='migrate_from' call-id='4'/>"
			     "</lrm_resource></node_state>");
	history_set("vm1", HISTORY_DUE);
	WAIT_UNTIL(is_idle());

	kill(scheduler, SIGSTOP);
	assert_int_equal(set_permanent("node1", "busy", "yes"), 0);
	WAIT_UNTIL(!is_idle());
	assert_int_equal(history_prune("vm1", DEADLINE, NULL), 0);
	kill(scheduler, SIGCONT);
	assert_int_equal(history_get("vm1"), HISTORY_DUE);
	assert_true(CIB_HAS("//lrm_rsc_op[@id='old1']"));

	WAIT_UNTIL(history_prune("vm1", DEADLINE, NULL) == 0 &&
		   history_get("vm1") == HISTORY_CLEAN);
	assert_false(CIB_HAS("//lrm_rsc_op[@id='old1' or @id='old2']"));
	assert_true(CIB_HAS("//lrm_rsc_op[@id='new']"));
}

static void test_old_arrival_is_deleted_before_a_migration(void **state)
{
	(void)state;
	add_to_cib("status", "<node_state id='5' uname='node5'>"
			     "<lrm_resource id='vm2' provider='ferry'>"
			     "<lrm_rsc_op id='from5' operation='migrate_from' call-id='1'/>"
			     "<lrm_rsc_op id='to5' operation='migrate_to' call-id='2'/>"
			     "<lrm_rsc_op id='stop5' operation='stop' call-id='3' rc-code='0'/>"
			     "</lrm_resource></node_state>");
	assert_int_equal(history_leave("vm2", "node6", true, DEADLINE, NULL), 0);
	assert_int_equal(history_leave("vm2", "node5", false, DEADLINE, NULL), 0);
	assert_true(CIB_HAS("//lrm_rsc_op[@id='from5']"));

	assert_int_equal(history_leave("vm2", "node5", true, DEADLINE, NULL), 0);
	assert_false(CIB_HAS("//lrm_rsc_op[@id='from5']"));
	assert_true(CIB_HAS("//lrm_rsc_op[@id='to5']"));
}

/* A monitor that is pending for the other role must not have its degraded result withheld. */
static void test_pending_monitor(void **state)
{
	(void)state;
	add_to_cib("status", "<node_state id='pending' uname='pending'><lrm_resource id='disk'>"
			     "<lrm_rsc_op id='promoted' operation='monitor' interval='5000' "
			     "call-id='-1' transition-key='3:9:8:dc'/>"
			     "<lrm_rsc_op id='unpromoted' operation='monitor' interval='20000' "
			     "call-id='4' transition-key='2:8:0:dc'/>"
			     "</lrm_resource></node_state>");
	assert_true(history_monitor_awaits("disk", "pending", 5000, 8, DEADLINE));
	assert_false(history_monitor_awaits("disk", "pending", 5000, 0, DEADLINE));
	assert_false(history_monitor_awaits("disk", "pending", 20000, 0, DEADLINE));
	assert_false(history_monitor_awaits("disk", "pending", 20000, 8, DEADLINE));
	assert_false(history_monitor_awaits("disk", "node1", 5000, 8, DEADLINE));
	assert_false(history_monitor_awaits("other", "pending", 5000, 8, DEADLINE));
}

/*
 * INSTANCE's migration has failed in second 50, in OPERATION on NODE, and it has been started there
 * since. On the other node, which Pacemaker could not probe, LATEST are the attributes of its stop.
 */
static void add_failed_migration(const char *instance, const char *operation, const char *node,
				 const char *latest)
{
	g_autofree char *failed =
		g_strdup_printf("<node_state id='%1$s' uname='%1$s'><lrm_resource id='%2$s' "
				"provider='ferry'>"
				"<lrm_rsc_op id='failed-%2$s' operation='%3$s' call-id='1' "
				"rc-code='1' "
				"last-rc-change='50' migrate_%4$s='other-%1$s'/>"
				"<lrm_rsc_op id='start' operation='start' call-id='2' rc-code='0'/>"
				"</lrm_resource></node_state>",
				node, instance, operation,
				g_str_equal(operation, "migrate_to") ? "target" : "source");
	g_autofree char *other =
		g_strdup_printf("<node_state id='other-%1$s' uname='other-%1$s' join='member'>"
				"<lrm_resource id='%2$s'>"
				"<lrm_rsc_op id='stop' operation='stop' call-id='1' rc-code='0' "
				"%3$s/>"
				"</lrm_resource></node_state>",
				node, instance, latest);

	add_to_cib("status", failed);
	add_to_cib("status", other);
}

static void test_failed_migration_stays_until_it_is_superseded(void **state)
{
	static const char arrival[] =
		"<node_state id='node21'><lrm_resource id='f4' provider='ferry'>"
		"<lrm_rsc_op id='from21' operation='migrate_from' call-id='1' rc-code='0'/>"
		"<lrm_rsc_op id='stop21' operation='stop' call-id='2' rc-code='0'/>"
		"</lrm_resource></node_state>";

	add_failed_migration("f1", "migrate_from", "node21", "last-rc-change='51'");
	add_failed_migration("f2", "migrate_from", "node22", "last-rc-change='50'");
	add_failed_migration("f3", "migrate_to", "node23", "last-rc-change='50'");

	assert_int_equal(history_leave("f1", "node22", false, DEADLINE, NULL), 0);
	assert_int_equal(TOOL("cibadmin", "--modify", "--scope", "status", "--xml-text", arrival),
			 0);
	assert_int_equal(history_leave("f4", "node21", true, DEADLINE, NULL), 0);
	assert_false(CIB_HAS("//lrm_rsc_op[@id='from21']"));
	assert_true(CIB_HAS("//lrm_rsc_op[@id='failed-f1']"));
	assert_int_equal(history_leave("f1", "node21", false, DEADLINE, NULL), 0);
	assert_false(CIB_HAS("//lrm_rsc_op[@id='failed-f1']"));

	assert_true(history_leave("f2", "node22", false, DEADLINE, NULL) < 0);
	assert_true(CIB_HAS("//lrm_rsc_op[@id='failed-f2']"));
	history_set("f3", HISTORY_DUE);
	WAIT_UNTIL(history_prune("f3", DEADLINE, NULL) < 0);
	assert_int_equal(history_get("f3"), HISTORY_DUE);
	assert_true(CIB_HAS("//lrm_rsc_op[@id='failed-f3']"));
}

static void test_clock_of_the_target_is_ahead(void **state)
{
	g_autofree char *xml =
		g_strdup_printf("<node_state id='12' uname='node12'>"
				"<lrm_resource id='vm3'>"
				"<lrm_rsc_op id='a' "
				"last-rc-change='%lld'/></lrm_resource>"
				"<lrm_resource id='vm4'>"
				"<lrm_rsc_op id='b' "
				"last-rc-change='%lld'/></lrm_resource>"
				"</node_state>",
				(long long)wall_ms() / 1000, (long long)wall_ms() / 1000 + 3600);

	(void)state;
	add_to_cib("status", xml);
	assert_int_equal(history_leave("vm3", "node12", true, DEADLINE, NULL), 0);
	assert_int_equal(history_leave("vm4", "node5", true, DEADLINE, NULL), 0);
	assert_int_equal(history_leave("vm4", "node12", false, DEADLINE, NULL), 0);
	assert_int_equal(history_leave("vm4", "node12", true, DEADLINE, NULL), -ETIME);
}

static void test_release_keeps_other_attributes(void **state)
{
	g_autoptr(GPtrArray) ids = g_ptr_array_new();
	const struct removal resources = { .resources = ids };
	xml_autodoc xmlDoc *cib = NULL;

	(void)state;
	g_ptr_array_add(ids, (char *)"edited");
	g_ptr_array_add(ids, (char *)"untouched");
	add_to_cib("resources", "<primitive id='edited' class='ocf' provider='x' type='x'/>");
	add_to_cib("resources", "<primitive id='untouched' class='ocf' provider='x' type='x'/>");
	assert_int_equal(resources_read_configuration(DEADLINE, &cib, NULL), 0);
	assert_int_equal(resources_hold(xmlDocGetRootElement(cib), &resources, DEADLINE, NULL), 0);
	assert_int_equal(TOOL("cibadmin", "--modify", "--xml-text",
			      "<meta_attributes id='edited-ferry-hold'><nvpair name='is-managed' "
			      "id='edited-ferry-hold-is-managed' "
			      "value='false'/></meta_attributes>"),
			 0);

	assert_int_equal(resources_release(&resources, DEADLINE, NULL), 0);
	assert_true(CIB_HAS("//primitive[@id='edited']//nvpair[@name='is-managed']"));
	assert_false(CIB_HAS("//primitive[@id='edited']//nvpair[@name='maintenance']"));
	assert_true(CIB_HAS("//primitive[@id='untouched'][not(*)]"));
}

/* Larger than Pacemaker's IPC buffer, so it is compressed in transit. */
static void test_large_cib(void **state)
{
	g_autofree char *filler = g_strnfill(1024 * 1024, 'x');
	g_autofree char *xml =
		g_strdup_printf("<node_state id='8' uname='node8' filler='%s'/>", filler);
	g_autofree char *value = NULL;
	xml_autodoc xmlDoc *doc = NULL;

	(void)state;
	assert_int_equal(pacemaker_create("status", xml, DEADLINE, NULL), 0);
	assert_int_equal(pacemaker_query(NULL, NULL, DEADLINE, &doc, NULL), 0);
	value = xml_xpath_string(xmlDocGetRootElement(doc), "/cib/status/*/@filler");
	assert_int_equal(g_strcmp0(value, filler), 0);
}

static void assert_queries_fail(int64_t timeout_ms, int expected)
{
	struct cluster_membership members;
	struct owner_record owner;
	char value[8];
	bool flag;

	assert_int_equal(cluster_get_membership(deadline_in(timeout_ms), &members, NULL), expected);
	assert_int_equal(pacemaker_is_idle(deadline_in(timeout_ms), NULL), expected);
	assert_int_equal(owner_cib_read(UUID, deadline_in(timeout_ms), &flag, &owner, NULL),
			 expected);
	assert_int_equal(owner_cib_replace(&first, &first, deadline_in(timeout_ms), NULL),
			 expected);
	assert_int_equal(cluster_node_attribute("node1", "color", deadline_in(timeout_ms), value,
						sizeof value, NULL),
			 expected);
	assert_true(cluster_controller_online("node5", deadline_in(timeout_ms)));
}

/* Destroys the cluster, so it comes last. */
static void test_hung_and_dead_daemons(void **state)
{
	const pid_t pids[] = {
		pid_of("pacemakerd"),
		pid_of("pacemaker-controld"),
		pid_of("pacemaker-based"),
	};

	(void)state;
	bounded_inline_nested(); /* must not disable the deadlines */
	for (size_t i = 0; i < G_N_ELEMENTS(pids); i++)
		kill(pids[i], SIGSTOP);
	assert_queries_fail(200, -ETIMEDOUT);
	assert_false(pacemaker_is_stopped());
	for (size_t i = 0; i < G_N_ELEMENTS(pids); i++)
		kill(pids[i], SIGKILL);
	assert_queries_fail(60000, -EIO);
	WAIT_UNTIL(pacemaker_is_stopped());
	assert_int_equal(lineage_check_seen("other", DEADLINE, NULL), 0);
}

/* Add an element, while somebody else sets an attribute with LIFETIME, unless that is NULL. */
static int replace_during_change(const char *lifetime)
{
	xml_autodoc xmlDoc *cib = NULL, *section = NULL;
	g_autofree char *xml = NULL;
	xmlNode *set;

	assert_int_equal(pacemaker_query(NULL, NULL, DEADLINE, &cib, NULL), 0);
	assert_int_equal(pacemaker_query(NULL, "/cib/configuration", DEADLINE, &section, NULL), 0);
	set = xml_need_child(xml_need_child(xmlDocGetRootElement(section), "op_defaults"),
			     "meta_attributes");
	xmlSetProp(set, BAD_CAST "id", BAD_CAST "replaced");
	assert_int_equal(xml_print(section, &xml, NULL), 0);
	if (lifetime) {
		g_autofree char *xpath = g_strdup_printf("//nvpair[@name='%s']", lifetime);

		assert_int_equal(TOOL("crm_attribute", "--node=node1", "--lifetime", lifetime,
				      "--name", lifetime, "--update=1"),
				 0);
		WAIT_UNTIL(CIB_HAS(xpath));
	}
	return pacemaker_replace_configuration(cib, xml, DEADLINE, NULL);
}

static void test_replacement_undoes_no_change(void **state)
{
	(void)state;
	assert_int_equal(replace_during_change("forever"), -ESTALE);
	assert_int_equal(replace_during_change("reboot"), -ESTALE);
	WAIT_UNTIL(replace_during_change(NULL) == 0);
	assert_true(CIB_HAS("/cib[.//@id='replaced'][.//@name='forever'][.//@name='reboot']"));
}

static bool may_restore(const struct owner_record *saved)
{
	const struct run_meta meta = run_meta_held(saved->epoch, saved->nonce);
	struct owner_shared shared = { .caching = false };
	char conflict[OWNER_REASON_SIZE];
	struct owner_record owner;
	bool found;

	strcpy(shared.uuid, saved->uuid);
	assert_int_equal(owner_shared_read(&shared, &meta, DEADLINE, &found, &owner, conflict,
					   sizeof conflict, NULL),
			 0);
	return found && strcmp(owner.nonce, saved->nonce) == 0;
}

static void test_old_cib_vouches_for_no_memory(void **state)
{
	const char *mark = "//nvpair[@name='ferry-cib-current']", *peer = "//node[@id>8]";
	struct owner_shared shared = { .uuid = UUID };
	struct owner_record saved = first, booted = first;
	bool found;

	(void)state;
	saved.uuid[0] = '2';
	booted.uuid[0] = shared.uuid[0] = '3';
	booted.saved = false;
	assert_int_equal(owner_cib_replace(NULL, &saved, DEADLINE, NULL), 0);
	assert_int_equal(owner_cib_replace(NULL, &booted, DEADLINE, NULL), 0);
	WAIT_UNTIL(CIB_HAS("//node_state[@join='member']"));

	/* The majority is lost after a probe, as in a failover. */
	lineage_note_join(DEADLINE);
	WAIT_UNTIL(CIB_HAS(mark));
	add_to_cib("nodes", "<node id='9' uname='absent'/>");
	assert_int_equal(owner_shared_check_current(&shared, DEADLINE, NULL), 0);

	/* A node without Pacemaker has no CIB. The absent one has not seen a new record. */
	add_to_cib("nodes",
		   "<node id='11' uname='voter'><instance_attributes id='v'><nvpair id='w' "
		   "name='ferry-without-pacemaker' value='true'/></instance_attributes></node>");
	assert_int_equal(lineage_prepare_claim(UUID, DEADLINE, NULL), 0);
	assert_int_equal(lineage_check_seen(UUID, DEADLINE, NULL), -EAGAIN);
	assert_int_equal(lineage_check_seen(saved.uuid, DEADLINE, NULL), 0);

	/* Two absent nodes could later take their own CIB for current. */
	add_to_cib("nodes", "<node id='10' uname='stopped'/>");
	assert_int_equal(lineage_prepare_claim(NULL, DEADLINE, NULL), -EAGAIN);
	assert_int_equal(lineage_make_current(DEADLINE, NULL), 0);
	assert_true(may_restore(&saved));

	/* This node has started alone. */
	assert_int_equal(TOOL("attrd_updater", "--name=ferry-cib-current", "--delete"), 0);
	WAIT_UNTIL(!CIB_HAS(mark));
	lineage_note_join(DEADLINE);
	assert_int_equal(owner_shared_check_current(&shared, DEADLINE, NULL), -EAGAIN);
	booted.epoch++;
	assert_int_equal(owner_shared_write(&shared, &booted, DEADLINE, NULL), -EAGAIN);
	assert_false(CIB_HAS("/cib[@admin_epoch>1000000]"));
	assert_true(may_restore(&saved));

	/* The administrator gives up the absent node, so this CIB wins without the old memory. */
	assert_int_equal(lineage_make_current(DEADLINE, NULL), 0);
	assert_int_equal(owner_cib_read(shared.uuid, DEADLINE, &found, &booted, NULL), 0);
	assert_true(found && booted.epoch > first.epoch + 100);
	booted.epoch++;
	assert_int_equal(owner_shared_write(&shared, &booted, DEADLINE, NULL), 0);
	assert_true(may_restore(&booted));
	assert_true(CIB_HAS("/cib[@admin_epoch>1000000]"));
	assert_true(CIB_HAS("//nvpair[starts-with(@value,'minority')]"));

	/* That consent does not outlast their absence. */
	assert_int_equal(pacemaker_remove(peer, DEADLINE, NULL), 0);
	lineage_note_join(DEADLINE);
	WAIT_UNTIL(!CIB_HAS("//nvpair[starts-with(@value,'minority')]"));
	assert_false(may_restore(&saved));
	assert_false(CIB_HAS("//template[@id='ferry-unseen-" UUID "']"));

	/* A node that the CIB shows as joined has not confirmed the claim. */
	assert_int_equal(pacemaker_merge(NULL, "<cib admin_epoch='2000000000'/>", DEADLINE, NULL),
			 0);
	assert_int_equal(lineage_finish_claim(UUID, &shared.members, DEADLINE, NULL), 0);
	assert_true(CIB_HAS("/cib[@admin_epoch=2000000000]"));
	shared.members.nnodes = 0;
	assert_int_equal(lineage_finish_claim(UUID, &shared.members, DEADLINE, NULL), 0);
	assert_true(CIB_HAS("/cib[@admin_epoch=2000000001]"));
	assert_int_equal(pacemaker_remove("//template", DEADLINE, NULL), 0);
}

static void test_job_lock(void **state)
{
	static const char domain[] = "1 gäst's \"<vm>\"";
	struct job_lock killed = JOB_LOCK_INIT, next = JOB_LOCK_INIT;

	(void)state;
	assert_int_equal(pacemaker_create("nodes", "<node id='9' uname='node9'/>", DEADLINE, NULL),
			 0);
	assert_int_equal(job_lock_take(&killed, domain, JOB_CONVERT, false, DEADLINE, NULL), 0);
	assert_true(CIB_HAS("//template[contains(@description,'command=convert,')]"));
	close(killed.fd);
	assert_int_equal(job_lock_take(&next, domain, JOB_SAVE, false, DEADLINE, NULL), 0);
	/* A job deletes only its own entry. */
	job_unlock_cluster(&killed);
	assert_true(CIB_HAS("//template[contains(@description,'command=save,')]"));
	job_unlock(&next);
	assert_false(CIB_HAS("//template[starts-with(@id,'ferry-job-')]"));
	assert_int_equal(pacemaker_remove("//node[@id='9']", DEADLINE, NULL), 0);
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_membership),
		cmocka_unit_test(test_owner_record),
		cmocka_unit_test(test_old_cib_vouches_for_no_memory),
		cmocka_unit_test(test_node_attributes),
		cmocka_unit_test(test_lost_score_is_restored),
		cmocka_unit_test(test_history_is_pruned_when_idle),
		cmocka_unit_test(test_wanted_follows_rules_and_defaults),
		cmocka_unit_test(test_controller_online),
		cmocka_unit_test(test_old_arrival_is_deleted_before_a_migration),
		cmocka_unit_test(test_pending_monitor),
		cmocka_unit_test(test_failed_migration_stays_until_it_is_superseded),
		cmocka_unit_test(test_clock_of_the_target_is_ahead),
		cmocka_unit_test(test_release_keeps_other_attributes),
		cmocka_unit_test(test_replacement_undoes_no_change),
		cmocka_unit_test(test_job_lock),
		cmocka_unit_test(test_large_cib),
		cmocka_unit_test(test_hung_and_dead_daemons),
	};

	if (!getenv("FERRY_VIRT_INSIDE")) {
		fputs("this test kills Pacemaker; run it through cluster.t\n", stderr);
		return 1;
	}
	/* None of these may have an effect. */
	setenv("CIB_file", "/nonexistent", 1);
	setenv("CIB_shadow", "nonexistent", 1);
	setenv("CIB_user", "nobody", 1);
	if (TOOL("crm_attribute", "--name=enable-acl", "--update=true") != 0)
		return 1;
	return cmocka_run_group_tests_name("cluster", tests, NULL, NULL);
}
