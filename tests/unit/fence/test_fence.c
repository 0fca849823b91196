/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The fence handlers' decisions: every combination of facts, and CIBs of Pacemaker 2.1 and 3. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/fence/cib.h"
#include "lib/util/cleanup.h"
#include "lib/util/xml.h"
#include "tests/unit/fixture.h"

static void check_safety(const struct fence_facts *facts)
{
	enum fence_action action = fence_decide(facts).action;

	if (action == FENCE_WAIT || action == FENCE_REFUSE)
		return;
	if (action == FENCE_DETACH) {
		assert_true(facts->ban == FENCE_BAN_SELF && (facts->flags & FENCE_BLOCKS_USER));
		return;
	}
	assert_false(facts->flags &
		     (FENCE_NO_QUORUM | FENCE_RIVAL_NEWER | FENCE_RIVAL_SILENT | FENCE_RIVAL_TIED));
	assert_false(facts->ban == FENCE_BAN_SELF || facts->local == FENCE_NO_DATA);
	assert_false(facts->local == FENCE_CONSISTENT);
	assert_false(facts->local == FENCE_UPTODATE && (facts->flags & FENCE_HANDED_OFF));
	if (action == FENCE_REQUEST) {
		assert_true(facts->node == FENCE_NODE_LOST);
		assert_int_equal(facts->flags & (FENCE_OVERDUE | FENCE_PENDING), FENCE_OVERDUE);
		return;
	}
	assert_int_equal(action == FENCE_RELEASE, facts->ban == FENCE_BAN_PEER);
	if (facts->node == FENCE_NODE_MEMBER) {
		assert_true(facts->flags & FENCE_PEER_ANSWERS);
		assert_false(facts->local == FENCE_UPTODATE &&
			     (facts->role & (FENCE_ROLE_PROMOTED | FENCE_ROLE_DEMOTING)));
		assert_true(action == FENCE_WRITE_BAN || (facts->flags & FENCE_PEER_HAS_BAN));
	} else {
		assert_int_equal(facts->node, FENCE_NODE_DOWN);
	}
}

static void test_every_combination(void **state)
{
	(void)state;
	for (unsigned int i = 0; i < 4 * 4 * 4 * 5; i++) {
		struct fence_facts facts = {
			.local = 1 << i % 4,
			.node = 1 << i / 4 % 4,
			.ban = 1 << i / 16 % 4,
			.role = 1 << i / 64,
		};

		for (; facts.flags < 2 * FENCE_UNWATCHED; facts.flags++)
			check_safety(&facts);
	}
}

#define EXPECT(local, node, role, ban, flags, then) \
	assert_int_equal(fence_decide(&(struct fence_facts){ FENCE_##local, FENCE_NODE_##node, \
							     FENCE_ROLE_##role, FENCE_BAN_##ban, \
							     flags }) \
				 .action, \
			 FENCE_##then)

static void test_decisions(void **state)
{
	const unsigned int confirmed = FENCE_PEER_ANSWERS | FENCE_PEER_HAS_BAN;

	(void)state;
	EXPECT(UPTODATE, DOWN, STOPPED, PEER, FENCE_OVERDUE, RELEASE);
	EXPECT(UPTODATE, DOWN, STOPPED, NONE, FENCE_UNWATCHED, REFUSE);
	EXPECT(UPTODATE, DOWN, STOPPED, PEER, FENCE_UNWATCHED, RELEASE);
	EXPECT(PRIMARY, DOWN, STOPPED, NONE, FENCE_UNWATCHED, REFUSE);
	EXPECT(UPTODATE, MEMBER, STOPPED, NONE, FENCE_UNWATCHED | FENCE_PEER_ANSWERS, REFUSE);
	EXPECT(PRIMARY, MEMBER, UNPROMOTED, NONE,
	       FENCE_UNWATCHED | FENCE_PEER_ANSWERS | FENCE_PEER_UPTODATE, WRITE_BAN);
	EXPECT(UPTODATE, LOST, UNPROMOTED, NONE, FENCE_OVERDUE, REQUEST);
	EXPECT(UPTODATE, MEMBER, PROMOTED, NONE, FENCE_PEER_ANSWERS, REFUSE);
	EXPECT(CONSISTENT, MEMBER, STOPPED, PEER, confirmed, REFUSE);
	EXPECT(CONSISTENT, MEMBER, STOPPED, NONE, FENCE_PEER_ANSWERS, REFUSE);
	EXPECT(UPTODATE, MEMBER, STOPPED, PEER, confirmed, RELEASE);
	EXPECT(CONSISTENT, DOWN, STOPPED, PEER, 0, REFUSE);
	EXPECT(PRIMARY, MEMBER, PROMOTING, PEER, confirmed, WAIT);
	EXPECT(PRIMARY, MEMBER, PROMOTED, NONE, FENCE_PEER_ANSWERS | FENCE_PEER_FIRST, WAIT);
	EXPECT(PRIMARY, MEMBER, PROMOTED, PEER, confirmed | FENCE_PEER_FIRST, RELEASE);
	EXPECT(PRIMARY, MEMBER, UNPROMOTED, OTHERS, FENCE_PEER_ANSWERS, WRITE_BAN);
	EXPECT(PRIMARY, LOST, UNPROMOTED, PEER, FENCE_OVERDUE, REQUEST);
	EXPECT(UPTODATE, MEMBER, UNPROMOTED, PEER, confirmed | FENCE_HANDED_OFF, REFUSE);
	EXPECT(UPTODATE, LOST, UNPROMOTED, NONE, FENCE_HANDED_OFF, REFUSE);
	EXPECT(PRIMARY, MEMBER, UNPROMOTED, PEER, confirmed | FENCE_HANDED_OFF, RELEASE);
	EXPECT(UPTODATE, MEMBER, DEMOTING, NONE, FENCE_PEER_ANSWERS, REFUSE);
	EXPECT(PRIMARY, MEMBER, DEMOTING, NONE, FENCE_PEER_ANSWERS, WRITE_BAN);
}

static xmlDoc *parse(const char *text)
{
	xmlDoc *doc = NULL;

	assert_int_equal(xml_read_doc(text, strlen(text), 1 << 20, "CIB", &doc, NULL), 0);
	return doc;
}

static xmlDoc *load_fixture(const char *version, const char *situation, struct fence_resource *rsc)
{
	ferry_autofree char *text = NULL;
	char name[64];
	xmlDoc *doc;

	snprintf(name, sizeof name, "cib/%s-%s.xml", version, situation);
	text = fixture_read(name, NULL);
	doc = parse(text);
	assert_int_equal(fence_cib_resource(xmlDocGetRootElement(doc), "r0", rsc, NULL), 0);
	assert_string_equal(rsc->ban_id, "drbd-fence-by-handler-r0-c-disk-vm1");
	return doc;
}

static struct fence_facts facts_of(xmlDoc *doc, const struct fence_resource *rsc)
{
	struct fence_facts facts = { .local = FENCE_PRIMARY };

	fence_cib_facts(xmlDocGetRootElement(doc), rsc, "self", "peer", &facts);
	return facts;
}

static void test_recorded_cibs(void **state)
{
	static const struct {
		const char *situation;
		enum fence_node node;
		enum fence_role role;
		enum fence_ban ban;
	} rows[] = {
		{ "banned", FENCE_NODE_MEMBER, FENCE_ROLE_UNPROMOTED, FENCE_BAN_PEER },
		{ "lost", FENCE_NODE_LOST, FENCE_ROLE_PROMOTED, FENCE_BAN_NONE },
		{ "fenced", FENCE_NODE_DOWN, FENCE_ROLE_STOPPED, FENCE_BAN_PEER },
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct fence_resource rsc;
		xml_autodoc xmlDoc *doc = load_fixture(*state, rows[i].situation, &rsc);
		const xmlNode *cib = xmlDocGetRootElement(doc);
		struct fence_facts facts = facts_of(doc, &rsc);

		assert_int_equal(facts.node, rows[i].node);
		assert_int_equal(facts.role, rows[i].role);
		assert_int_equal(facts.ban, rows[i].ban);
		assert_true(facts.node != FENCE_NODE_MEMBER || (facts.flags & FENCE_PEER_UPTODATE));
		assert_true(fence_cib_quorate(cib, true));
		assert_false(fence_cib_quorate(cib, false));
		assert_string_equal(fence_cib_action(cib), "reboot");
		fence_cib_facts(cib, &rsc, "self", "unseen", &facts);
		assert_int_equal(facts.node, FENCE_NODE_LOST);
	}
}

/* A new DC writes expected="down" for a lost node that it has not seen join. */
static void test_expected_down_is_no_proof(void **state)
{
	struct fence_resource rsc;
	xml_autodoc xmlDoc *doc = load_fixture("3.0", "lost", &rsc);
	const xmlNode *status = xml_child(xmlDocGetRootElement(doc), "status");
	struct fence_facts facts;

	(void)state;
	xmlSetProp((xmlNode *)cib_child(status, "node_state", "uname", "peer"), BAD_CAST "expected",
		   BAD_CAST "down");
	facts = facts_of(doc, &rsc);
	assert_int_equal(fence_decide(&facts).action, FENCE_WAIT);
}

/* A peer may be Primary until its demotion has finished. */
static void test_pending_demotion(void **state)
{
	struct fence_resource rsc;
	xml_autodoc xmlDoc *doc = load_fixture(*state, "banned", &rsc);
	g_autofree char *path =
		g_strdup_printf("//node_state[@uname='peer']//lrm_rsc_op[@id='%s_last_0']",
				rsc.primitive);
	xmlNode *op = xml_xpath_node(xmlDocGetRootElement(doc), path);
	struct fence_facts facts;

	assert_non_null(op);
	xmlSetProp(op, BAD_CAST "operation", BAD_CAST "demote");
	assert_int_equal(facts_of(doc, &rsc).role, FENCE_ROLE_UNPROMOTED);
	xmlSetProp(op, BAD_CAST "op-status", BAD_CAST "-1");
	facts = facts_of(doc, &rsc);
	assert_int_equal(facts.role, FENCE_ROLE_DEMOTING);
	facts.local = FENCE_UPTODATE;
	facts.flags |= FENCE_PEER_ANSWERS;
	assert_int_equal(fence_decide(&facts).action, FENCE_REFUSE);
}

static void check_ban(const char *cib, const char *role)
{
	static const struct fence_resource rsc = { "disk", "clone", "ban" };
	char exempt[][NAME_SIZE] = { "a", "b" };
	xml_autodoc xmlDoc *doc = parse(cib);
	ferry_autofree char *xml = fence_cib_format_ban(xmlDocGetRootElement(doc), &rsc, exempt, 2);
	xml_autodoc xmlDoc *ban = parse(xml);
	xmlNode *parent = xmlDocGetRootElement(doc);
	const xmlNode *added =
		xmlAddChild(parent, xmlDocCopyNode(xmlDocGetRootElement(ban), doc, 1));

	assert_string_equal(cib_attr(xml_child(added, "rule"), "role"), role);
	assert_int_equal(fence_cib_nexempt(parent, &rsc), 2);
	assert_int_equal(fence_cib_ban(parent, &rsc, "a", "b"), FENCE_BAN_OTHERS);
	assert_int_equal(fence_cib_ban(parent, &rsc, "a", "c"), FENCE_BAN_PEER);
	assert_int_equal(fence_cib_ban(parent, &rsc, "c", "a"), FENCE_BAN_SELF);
}

static void test_ban(void **state)
{
	(void)state;
	check_ban("<cib validate-with='pacemaker-3.5'/>", "Master");
	check_ban("<cib validate-with='pacemaker-3.10'/>", "Promoted");
	check_ban("<cib validate-with='pacemaker-4.0'/>", "Promoted");
}

/* clang-format off */
#define PARAMS(resource) \
	"<instance_attributes id='set-" resource "'>" \
	"<nvpair id='pair-" resource "' name='drbd_resource' value='" resource "'/>" \
	"</instance_attributes>"

static const char indirect_cib[] =
	"<cib><configuration><resources>"
	"<template id='t'>" PARAMS("a") "</template>"
	"<primitive id='gate'>" PARAMS("b") PARAMS("c") PARAMS("e") "</primitive>"
	"<clone id='d'><primitive id='p' template='t'>" PARAMS("d") "</primitive></clone>"
	"<clone id='a'><primitive id='p' template='t'/></clone>"
	"<clone id='b'><primitive id='p'><instance_attributes id-ref='set-b'/></primitive></clone>"
	"<master id='c'><group><primitive id='p'>"
	"<instance_attributes><nvpair id-ref='pair-c'/></instance_attributes>"
	"</primitive></group></master>"
	"</resources></configuration></cib>";
/* clang-format on */

static void test_indirect_parameters(void **state)
{
	xml_autodoc xmlDoc *doc = parse(indirect_cib);
	const xmlNode *cib = xmlDocGetRootElement(doc);
	struct fence_resource rsc;

	(void)state;
	for (char name[] = "a"; name[0] <= 'd'; name[0]++) {
		assert_int_equal(fence_cib_resource(cib, name, &rsc, NULL), 0);
		assert_string_equal(rsc.clone, name);
	}
	assert_int_equal(fence_cib_resource(cib, "e", &rsc, NULL), -ENOENT);
}

static void test_node_names(void **state)
{
	static const char *const rows[][2] = {
		{ "A", "a" }, { "a.example.org", "a" }, { "b", "b.x" },	 { "b.y", "" },
		{ "c", "" },  { "c.y", "c.y" },		{ "kvm4", "d" }, { "ab", "" },
		{ "", "" },
	};
	xml_autodoc xmlDoc *doc = parse("<nodes><node uname='a'/><node uname='b.x'/>"
					"<node uname='c.x'/><node uname='c.y'/>"
					"<node uname='d'><instance_attributes>"
					"<nvpair name='ferry-hostname' value='kvm4'/>"
					"</instance_attributes></node></nodes>");

	(void)state;
	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		char name[NAME_SIZE] = "";

		cib_node_name(xmlDocGetRootElement(doc), rows[i][0], name);
		assert_string_equal(name, rows[i][1]);
	}
}

/* In a recording of DRBD 9, each call of a handler comes in a state in which it can succeed. */
static void test_drbd9_calls(void **state)
{
	ferry_autofree char *text = fixture_read("drbd/9.3.3/node2-events2.txt", NULL);
	unsigned int promotions = 0, suspensions = 0, unfences = 0;
	struct drbd_state drbd;

	(void)state;
	drbd_state_init(&drbd, "r0");
	for (const char *line = strtok(text, "\r\n"); line; line = strtok(NULL, "\r\n")) {
		const char *event = strchr(line, ' ');

		if (!event++)
			continue;
		drbd_state_feed(&drbd, event, strlen(event), NULL);
		if (strncmp(event, "call ", 5) != 0)
			continue;
		if (strstr(event, "helper:unfence-peer"))
			unfences += fence_may_unban(&drbd, 1);
		if (!strstr(event, "helper:fence-peer"))
			continue;
		assert_false(fence_may_unban(&drbd, 1));
		promotions += fence_local_state(&drbd) == FENCE_UPTODATE;
		suspensions +=
			fence_local_state(&drbd) == FENCE_PRIMARY && fence_is_suspended(&drbd);
	}
	assert_int_equal(promotions, 1);
	assert_int_equal(suspensions, 1);
	assert_true(unfences > 0);
}

static void feed(struct drbd_state *drbd, const char *line)
{
	assert_int_equal(drbd_state_feed(drbd, line, strlen(line), NULL), 0);
}

static void test_no_detach_with_requests_in_flight(void **state)
{
	struct drbd_state drbd;

	(void)state;
	drbd_state_init(&drbd, "r0");
	feed(&drbd, "exists resource name:r0 role:Primary suspended:fencing");
	feed(&drbd, "exists device name:r0 volume:0 minor:0 disk:UpToDate upper-pending:0");
	assert_true(fence_may_detach(&drbd));
	feed(&drbd, "exists device name:r0 volume:1 minor:1 disk:UpToDate upper-pending:1");
	assert_false(fence_may_detach(&drbd));
}

static void test_standalone_primary_needs_a_ban(void **state)
{
	struct drbd_state drbd;

	(void)state;
	drbd_state_init(&drbd, "r0");
	feed(&drbd, "exists resource name:r0 role:Secondary suspended:no");
	feed(&drbd, "exists device name:r0 volume:0 minor:0 disk:UpToDate");
	assert_false(fence_is_ahead(&drbd));
	feed(&drbd, "change resource name:r0 role:Primary");
	assert_true(fence_is_ahead(&drbd));
}

static void test_replica_that_is_behind_needs_a_ban(void **state)
{
	struct drbd_state drbd;

	(void)state;
	drbd_state_init(&drbd, "r0");
	feed(&drbd, "exists resource name:r0 role:Primary suspended:no");
	feed(&drbd, "exists device name:r0 volume:0 minor:0 disk:UpToDate");
	feed(&drbd, "exists connection name:r0 peer-node-id:2 conn-name:c connection:Connecting");
	feed(&drbd, "exists peer-device name:r0 peer-node-id:2 conn-name:c volume:0 "
		    "replication:Off peer-disk:Outdated");
	assert_true(fence_is_ahead(&drbd));
	feed(&drbd, "change connection name:r0 peer-node-id:2 connection:Connected");
	feed(&drbd, "change peer-device name:r0 peer-node-id:2 volume:0 peer-disk:Inconsistent");
	assert_true(fence_is_ahead(&drbd));
	feed(&drbd, "change peer-device name:r0 peer-node-id:2 volume:0 peer-disk:UpToDate");
	assert_false(fence_is_ahead(&drbd));
}

static void test_primary_with_a_failed_disk(void **state)
{
	struct drbd_state drbd;

	(void)state;
	drbd_state_init(&drbd, "r0");
	feed(&drbd, "exists resource name:r0 role:Primary suspended:no");
	feed(&drbd, "exists device name:r0 volume:0 minor:0 disk:Diskless");
	feed(&drbd, "exists connection name:r0 peer-node-id:2 conn-name:c connection:Connecting");
	assert_int_equal(fence_local_state(&drbd), FENCE_NO_DATA);
	assert_false(fence_is_ahead(&drbd));
	feed(&drbd, "exists connection name:r0 peer-node-id:1 conn-name:b connection:Connected");
	feed(&drbd, "exists peer-device name:r0 peer-node-id:1 conn-name:b volume:0 "
		    "replication:Established peer-disk:UpToDate");
	assert_int_equal(fence_local_state(&drbd), FENCE_PRIMARY);
	assert_true(fence_is_ahead(&drbd));
	feed(&drbd, "change resource name:r0 role:Secondary");
	assert_int_equal(fence_local_state(&drbd), FENCE_NO_DATA);
}

static void test_only_a_third_replica_is_a_rival(void **state)
{
	struct drbd_state drbd;

	(void)state;
	drbd_state_init(&drbd, "r0");
	feed(&drbd, "exists resource name:r0 role:Secondary suspended:no");
	feed(&drbd, "exists device name:r0 volume:0 minor:0 disk:UpToDate");
	feed(&drbd, "exists connection name:r0 peer-node-id:2 conn-name:c connection:Connecting");
	assert_null(fence_find_rival(&drbd));
	feed(&drbd, "exists connection name:r0 peer-node-id:1 conn-name:b connection:Connected "
		    "role:Primary");
	assert_null(fence_find_rival(&drbd));
	feed(&drbd, "change connection name:r0 peer-node-id:1 role:Secondary");
	assert_string_equal(fence_find_rival(&drbd)->name, "c");
	feed(&drbd, "exists peer-device name:r0 peer-node-id:1 conn-name:b volume:0 "
		    "replication:Established peer-disk:Diskless peer-client:yes");
	assert_null(fence_find_rival(&drbd));
}

static void test_what_outdate_peer_accepts(void **state)
{
	struct fence_facts facts = { .node = FENCE_NODE_MEMBER, .role = FENCE_ROLE_UNPROMOTED };
	struct drbd_state drbd;

	(void)state;
	assert_false(fence_may_give_up(&facts));
	facts.role = FENCE_ROLE_STOPPED;
	assert_true(fence_may_give_up(&facts));
	facts.flags = FENCE_PEER_UPTODATE;
	assert_false(fence_may_give_up(&facts));
	facts = (struct fence_facts){ .node = FENCE_NODE_LOST, .role = FENCE_ROLE_STOPPED };
	assert_false(fence_may_give_up(&facts));

	drbd_state_init(&drbd, "r0");
	feed(&drbd, "exists resource name:r0 role:Secondary suspended:no");
	feed(&drbd, "exists device name:r0 volume:0 minor:0 disk:Outdated");
	feed(&drbd, "exists device name:r0 volume:1 minor:1 disk:Inconsistent");
	assert_false(fence_is_outdated_alone(&drbd));
	feed(&drbd, "change device name:r0 volume:1 minor:1 disk:Outdated");
	assert_true(fence_is_outdated_alone(&drbd));
	feed(&drbd, "exists connection name:r0 peer-node-id:2 conn-name:c connection:Connected");
	assert_false(fence_is_outdated_alone(&drbd));
}

static int require_fencing(const char *property, const char *value, const char *resources)
{
	static const char format[] = "<configuration><crm_config><cluster_property_set>"
				     "<nvpair name='%s' value='%s'/>"
				     "</cluster_property_set></crm_config>"
				     "<resources>%s</resources></configuration>";
	xml_autodoc xmlDoc *doc = NULL;
	char xml[1024];

	snprintf(xml, sizeof xml, format, property, value, resources);
	assert_int_equal(xml_read_doc(xml, strlen(xml), sizeof xml, "CIB", &doc, NULL), 0);
	return fence_cib_require_fencing(xmlDocGetRootElement(doc), NULL);
}

static void test_require_fencing(void **state)
{
	static const char *const no[] = { "false", "FALSE", "no", "n", "off", "0" };
	static const char device[] = "<clone><primitive class='stonith'/></clone>";
	static const char unused[] = "<template id='t' class='stonith'/><primitive class='ocf'/>";
	static const char used[] = "<template id='t' class='stonith'/><primitive template='t'/>";

	(void)state;
	for (size_t i = 0; i < sizeof no / sizeof *no; i++) {
		assert_int_equal(require_fencing("stonith-enabled", no[i], device), -ENODEV);
		assert_int_equal(require_fencing("fencing-enabled", no[i], device), -ENODEV);
	}
	assert_int_equal(require_fencing("cluster-name", "a", device), 0);
	assert_int_equal(require_fencing("stonith-enabled", "Yes", used), 0);
	assert_int_equal(require_fencing("stonith-enabled", "true", unused), -ENODEV);
	assert_int_equal(require_fencing("stonith-watchdog-timeout", "0s", ""), -ENODEV);
	assert_int_equal(require_fencing("stonith-watchdog-timeout", "10s", ""), 0);
	assert_int_equal(require_fencing("fencing-watchdog-timeout", "-1", ""), 0);
}

static void test_marks(void **state)
{
	static const struct {
		struct fence_marks first, second;
		unsigned int of_first, of_second;
	} cases[] = {
		/* The Primary had its disk, so it wrote to both or banned one. */
		{ { 0, 0 }, { 0, 0 }, 0, 0 },
		{ { 4, 0 }, { 4, 0 }, 0, 0 },
		/* It had none, and went on without the first. */
		{ { 0, 0 }, { 4, 4 }, FENCE_RIVAL_NEWER, 0 },
		{ { 0, 4 }, { 4, 4 }, FENCE_RIVAL_NEWER, 0 },
		/* The Secondaries were apart before that. */
		{ { 4, 0 }, { 4, 4 }, FENCE_RIVAL_NEWER, 0 },
		{ { 64, 4 }, { 8, 8 }, FENCE_RIVAL_NEWER, 0 },
		{ { 4, 4 }, { 4, 4 }, FENCE_RIVAL_TIED, FENCE_RIVAL_TIED },
		{ { 8, 4 }, { 4, 4 }, FENCE_RIVAL_TIED, FENCE_RIVAL_TIED },
		/* A full bitmap proves no write, but an empty one proves that there was none. */
		{ { 4, FENCE_MARKS_ALL }, { 4, 4 }, FENCE_RIVAL_TIED, FENCE_RIVAL_TIED },
		{ { 0, FENCE_MARKS_ALL }, { 4, 4 }, FENCE_RIVAL_NEWER, 0 },
		{ { 4, 0 }, { 4, FENCE_MARKS_ALL }, FENCE_RIVAL_NEWER, 0 },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(cases); i++) {
		assert_int_equal(fence_compare_marks(cases[i].first, cases[i].second),
				 cases[i].of_first);
		assert_int_equal(fence_compare_marks(cases[i].second, cases[i].first),
				 cases[i].of_second);
	}
}

static void test_full_bitmap(void **state)
{
	struct drbd_state drbd;

	drbd_state_init(&drbd, "r0");
	feed(&drbd, "exists device name:r0 volume:0 minor:0 disk:UpToDate size:32728");
	feed(&drbd, "exists device name:r0 volume:1 minor:1 disk:UpToDate size:4096");
	feed(&drbd, "exists peer-device name:r0 peer-node-id:1 volume:0 out-of-sync:8192");
	feed(&drbd, "exists peer-device name:r0 peer-node-id:1 volume:1 out-of-sync:4092");
	assert_int_equal(fence_count_marks(&drbd, drbd.peers), 8192 + 4092);
	feed(&drbd, "change device name:r0 volume:1 minor:1 quorum:no");
	feed(&drbd, "change peer-device name:r0 peer-node-id:1 volume:1 out-of-sync:4096");
	assert_int_equal(fence_count_marks(&drbd, drbd.peers), FENCE_MARKS_ALL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_combination),
		cmocka_unit_test(test_decisions),
		cmocka_unit_test_prestate(test_recorded_cibs, "2.1"),
		cmocka_unit_test_prestate(test_recorded_cibs, "3.0"),
		cmocka_unit_test(test_expected_down_is_no_proof),
		cmocka_unit_test_prestate(test_pending_demotion, "2.1"),
		cmocka_unit_test_prestate(test_pending_demotion, "3.0"),
		cmocka_unit_test(test_marks),
		cmocka_unit_test(test_full_bitmap),
		cmocka_unit_test(test_ban),
		cmocka_unit_test(test_indirect_parameters),
		cmocka_unit_test(test_node_names),
		cmocka_unit_test(test_drbd9_calls),
		cmocka_unit_test(test_no_detach_with_requests_in_flight),
		cmocka_unit_test(test_standalone_primary_needs_a_ban),
		cmocka_unit_test(test_replica_that_is_behind_needs_a_ban),
		cmocka_unit_test(test_primary_with_a_failed_disk),
		cmocka_unit_test(test_only_a_third_replica_is_a_rival),
		cmocka_unit_test(test_what_outdate_peer_accepts),
		cmocka_unit_test(test_require_fencing),
	};

	return cmocka_run_group_tests_name("fence", tests, NULL, NULL);
}
