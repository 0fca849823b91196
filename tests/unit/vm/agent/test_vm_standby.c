/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which stops take the place of a migration. The guest is on node1, and node3 has no disk. */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <glib.h>
#include <cmocka.h>

#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/cluster/simulate.h"
#include "lib/util/xml.h"
#include "lib/vm/agent/vm_standby.h"
#include "lib/vm/migration/supervisor.h"
#include "lib/vm/migration/worker.h"
#include "lib/vm/resource/migration_file.h"
#include "tests/unit/wrap.h"

#define ATTRIBUTE(name, value) \
	"<instance_attributes><nvpair name='" name "' value='" value "'/></instance_attributes>"
#define STANDBY ATTRIBUTE("standby", "on")
#define SHUTDOWN ATTRIBUTE("shutdown", "1700000000")
#define MEMBER "in_ccm='true' crmd='online' join='member' expected='member'"

#define SCORE ATTRIBUTE("master-disk", "10000")
#define BAN(exempt) \
	"<rsc_location id='drbd-fence-by-handler-r0-c-disk'><rule>" exempt "</rule></" \
	"rsc_location>"
#define EXEMPT(node) "<expression attribute='#uname' operation='ne' value='" node "'/>"

/* NULL stands for the usual value: node1 is in standby, and node2 can be promoted. */
struct cluster {
	const char *own, *own_transient, *peer, *peer_transient; /* node attributes */
	const char *allow_migrate, *remote_node, *peer_state, *peer_operation, *constraints;
	const char *peer_history; /* of the guest */
};

static const struct cluster ready = { 0 }, syncing = { .peer_transient = "" },
			    banned = { .constraints = BAN(EXEMPT("node1")) },
			    leaving = { .peer = STANDBY }, online = { .own = "" };

/* The CIB after each query in turn, of which the last one stays. */
static const struct cluster *const *future;
static bool pinned, ungated;
static unsigned int others_turns;
static int migration_ms; /* the time that the migration was given */
static enum vm_stop_mode stop_mode;
static enum migration_phase phase;
static char calls[200];

static const char *value_or(const char *value, const char *usual)
{
	return value ? value : usual;
}

static xmlDoc *parse(const char *xml)
{
	xmlDoc *doc = NULL;

	assert_int_equal(xml_read_doc(xml, strlen(xml), INT32_MAX, "XML", &doc, NULL), 0);
	return doc;
}

static xmlDoc *make_cib(const struct cluster *c)
{
	g_autofree char *xml = g_strdup_printf(
		"<cib><configuration><nodes><node uname='node1'>%s</node>"
		"<node uname='node2'>%s</node><node uname='node3'/></nodes><resources>"
		"<clone id='c-disk'><primitive id='disk'>%s</primitive></clone>"
		"<primitive id='vm1'><meta_attributes><nvpair name='allow-migrate' value='%s'/>"
		"<nvpair name='remote-node' value='%s'/>"
		"</meta_attributes></primitive></resources><constraints>%s</constraints>"
		"</configuration><status>"
		"<node_state uname='node1' %s><transient_attributes>%s</transient_attributes>"
		"</node_state><node_state uname='node3' %s/>"
		"<node_state uname='node2' %s><transient_attributes>%s</transient_attributes>"
		"<lrm><lrm_resources><lrm_resource id='disk'>"
		"<lrm_rsc_op id='disk_last_0' operation='%s' op-status='0' rc-code='0'/>"
		"</lrm_resource><lrm_resource id='vm1'>%s</lrm_resource>"
		"</lrm_resources></lrm></node_state></status></cib>",
		value_or(c->own, STANDBY), value_or(c->peer, ""), ATTRIBUTE("drbd_resource", "r0"),
		value_or(c->allow_migrate, "true"), value_or(c->remote_node, ""),
		value_or(c->constraints, ""), MEMBER, value_or(c->own_transient, ""), MEMBER,
		value_or(c->peer_state, MEMBER), value_or(c->peer_transient, SCORE),
		value_or(c->peer_operation, "start"), value_or(c->peer_history, ""));

	return parse(xml);
}

static const struct vm_opts guest = { .node = "node1", .instance = "vm1", .gate = "r0" };

static enum standby_target get_target(struct cluster c)
{
	xml_autodoc xmlDoc *doc = make_cib(&c);

	assert_int_equal(vm_standby_get_target(xmlDocGetRootElement(doc), &guest, "node1"),
			 STANDBY_NO_TARGET);
	assert_int_equal(vm_standby_get_target(xmlDocGetRootElement(doc), &guest, "node3"),
			 STANDBY_NO_TARGET);
	return vm_standby_get_target(xmlDocGetRootElement(doc), &guest, "node2");
}

#define assert_target(expected, ...) \
	assert_int_equal(get_target((struct cluster){ __VA_ARGS__ }), STANDBY_##expected)

static void test_node_must_be_leaving(void **state)
{
	assert_target(TARGET_READY, .own = STANDBY);
	assert_target(TARGET_READY, .own = "", .own_transient = STANDBY);
	assert_target(TARGET_READY, .own = "", .own_transient = SHUTDOWN);
	assert_target(NO_TARGET, .own = "");
	assert_target(NO_TARGET, .own = "", .own_transient = ATTRIBUTE("shutdown", "0"));
	assert_target(NO_TARGET, .own = ATTRIBUTE("standby", "off"));
}

static void test_guest_must_allow_migration(void **state)
{
	assert_target(NO_TARGET, .allow_migrate = "false");
	assert_target(NO_TARGET, .remote_node = "guest1");
}

static void test_another_replica_must_stay(void **state)
{
	assert_target(NO_TARGET, .peer = STANDBY);
	assert_target(NO_TARGET, .peer_transient = SCORE SHUTDOWN);
	assert_target(NO_TARGET, .peer_operation = "stop");
	assert_target(NO_TARGET, .peer_state = "in_ccm='false'");
}

static void test_replica_must_be_promotable(void **state)
{
	assert_target(TARGET_BEHIND, .peer_transient = "");
	assert_target(TARGET_BEHIND, .constraints = BAN(EXEMPT("node1")));
	assert_target(TARGET_READY, .constraints = BAN(EXEMPT("node1") EXEMPT("node2")));
}

static void record_call(const char *name)
{
	g_strlcat(calls, calls[0] ? " " : "", sizeof calls);
	g_strlcat(calls, name, sizeof calls);
}

WRAP(int, pacemaker_query, const char *node, const char *xpath, struct ferry_deadline deadline,
     xmlDoc **ret_doc, struct ferry_error *err)
{
	*ret_doc = make_cib(*future);
	future += future[1] != NULL;
	return 0;
}

/* Like the scheduler, this starts the guest only where its disk can be promoted. */
WRAP(int, simulate_transition, xmlDoc *cib, struct ferry_deadline deadline, xmlDoc **ret_graph,
     xmlDoc **ret_after, struct ferry_error *err)
{
	const bool starts =
		!pinned && (ungated || vm_standby_get_target(xmlDocGetRootElement(cib), &guest,
							     "node2") == STANDBY_TARGET_READY);

	*ret_graph =
		parse(!starts ? "<transition_graph/>"
			      : "<transition_graph><synapse><action_set>"
				"<rsc_op operation='start' on_node='node2'><primitive id='vm1'/>"
				"</rsc_op></action_set></synapse></transition_graph>");
	return 0;
}

WRAP(int, supervisor_take_turn, struct ferry_error *err)
{
	if (others_turns == 0)
		return open("/dev/null", O_RDONLY | O_CLOEXEC);
	others_turns--;
	return error_fail(err, EWOULDBLOCK, "locked");
}

WRAP(void, deadline_sleep, struct ferry_deadline deadline, int64_t ms)
{
	if (!g_str_has_suffix(calls, "wait"))
		record_call("wait");
}

WRAP(int, migration_run_bounded, const struct vm_opts *opts, const char *target,
     struct ferry_error *err)
{
	assert_false(opts->early_handoff);
	assert_string_equal(target, "node2");
	record_call("migrate");
	migration_ms = deadline_poll_ms(opts->deadline);
	return 0;
}

WRAP(int, migration_file_read, const char *domain, struct migration_record *ret_record,
     struct ferry_error *err)
{
	*ret_record = (struct migration_record){ .phase = phase, .target = "node2" };
	return 0;
}

WRAP(int, cluster_refresh_on, const char *rsc, const char *node, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	assert_string_equal(node, "node2");
	record_call("refresh");
	return 0;
}

static const char *stop_with(const struct cluster *const *cibs, int64_t timeout_ms)
{
	xml_autodoc xmlDoc *cib = make_cib(cibs[0]);
	struct vm_opts opts = guest;

	opts.gate = ungated ? NULL : guest.gate;
	opts.early_handoff = true;
	opts.stop_mode = stop_mode;
	opts.deadline = deadline_in(timeout_ms);
	future = cibs;
	calls[0] = '\0';
	if (vm_standby_migrate(&opts, "vm1", cib) == STANDBY_ENDED)
		record_call("ended");
	return calls;
}

#define CIBS(...) ((const struct cluster *const[]){ __VA_ARGS__, NULL })
#define STOP(...) stop_with(CIBS(__VA_ARGS__), 180000)

static void test_waits_for_the_replica(void **state)
{
	assert_string_equal(STOP(&ready), "migrate");
	assert_string_equal(STOP(&syncing, &banned, &ready), "wait migrate");
	assert_string_equal(STOP(&banned, &leaving), "wait");
	assert_string_equal(STOP(&banned, &online), "wait ended");
	assert_string_equal(STOP(&leaving), "");
	assert_null(strstr(stop_with(CIBS(&banned), 300), "migrate"));
}

/* The guest has come from node2, whose stop has this call-id and result. node1 is online. */
#define DEPARTED(call, code) \
	{ .own = "", \
	  .peer_history = "<lrm_rsc_op operation='migrate_to' call-id='20' rc-code='0' " \
			  "migrate_target='node1'/>" LAST_STOP(call, code) }
#define LAST_STOP(call, code) "<lrm_rsc_op operation='stop' call-id='" call "' rc-code='" code "'/>"

static void test_stop_on_the_earlier_source(void **state)
{
	static const struct cluster due = DEPARTED("10", "0"), pending = DEPARTED("-1", "193"),
				    ended = DEPARTED("21", "0"), failed = DEPARTED("21", "1"),
				    overtook = { .own = "",
						 .peer_history = LAST_STOP("-1", "193") };

	ungated = true;
	assert_string_equal(STOP(&ended), "migrate");
	assert_string_equal(STOP(&pending, &pending, &ended), "wait migrate");
	assert_string_equal(STOP(&due, &online), "refresh wait migrate");
	assert_string_equal(STOP(&due, &overtook, &leaving), "refresh wait");
	assert_string_equal(STOP(&failed, &leaving), "wait");
	ungated = false;
}

static void test_guests_take_turns(void **state)
{
	others_turns = 2;
	assert_string_equal(STOP(&ready), "wait migrate");
}

static void test_pinned_guest_is_stopped_at_once(void **state)
{
	pinned = true;
	assert_string_equal(STOP(&ready), "");
	assert_string_equal(STOP(&banned, &ready), "");
	pinned = false;
}

static void test_time_is_left_for_stop_mode(void **state)
{
	stop_with(CIBS(&ready), 1000000);
	assert_in_range(migration_ms, 250000, 500000);
	stop_mode = VM_STOP_CHECKPOINT;
	stop_with(CIBS(&ready), 1000000);
	assert_in_range(migration_ms, 1, 90000);
	stop_mode = VM_STOP_SHUTDOWN;
}

/* A probe that found the leftover of a rollback would take it for the guest. */
static void test_only_an_arrival_is_announced(void **state)
{
	for (phase = MIGRATION_NONE; phase < MIGRATION_STATES; phase++) {
		const bool arrived = phase == MIGRATION_SENT || phase == MIGRATION_COMMITTED ||
				     phase == MIGRATION_ROLLING_BACK;

		calls[0] = '\0';
		vm_standby_announce(&guest, "vm1");
		assert_string_equal(calls, arrived ? "refresh" : "");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_node_must_be_leaving),
		cmocka_unit_test(test_guest_must_allow_migration),
		cmocka_unit_test(test_another_replica_must_stay),
		cmocka_unit_test(test_replica_must_be_promotable),
		cmocka_unit_test(test_waits_for_the_replica),
		cmocka_unit_test(test_stop_on_the_earlier_source),
		cmocka_unit_test(test_guests_take_turns),
		cmocka_unit_test(test_pinned_guest_is_stopped_at_once),
		cmocka_unit_test(test_time_is_left_for_stop_mode),
		cmocka_unit_test(test_only_an_arrival_is_announced),
	};

	return cmocka_run_group_tests_name("vm_standby", tests, NULL, NULL);
}
