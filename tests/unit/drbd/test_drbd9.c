/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Transcripts of a real cluster with DRBD 9.3.3: tests/fixtures/drbd/9.3.3/README. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/drbd/conf.h"
#include "lib/drbd/dual.h"
#include "lib/drbd/find.h"
#include "lib/drbd/generation.h"
#include "lib/util/cleanup.h"
#include "tests/unit/fixture.h"

#define NODE1 "drbd/9.3.3/node1-events2.txt"
#define NODE2 "drbd/9.3.3/node2-events2.txt"
#define NOW(what) "drbd/9.3.3/now-" what ".txt"

/* The state after the first LINES lines of a transcript. */
static void replay(const char *name, unsigned int lines, struct drbd_state *drbd)
{
	ferry_autofree char *text = fixture_read(name, NULL);
	char *rest = text;

	drbd_state_init(drbd, "r0");
	while (lines-- > 0) {
		const char *line = strsep(&rest, "\n");

		if (line[0] == '2') /* a time stamp */
			line += strcspn(line, " ") + 1;
		if (drbd->initial_done && strncmp(line, "exists", 6) == 0) /* a reboot */
			drbd_state_init(drbd, "r0");
		assert_int_equal(drbd_state_feed(drbd, line, strlen(line), NULL), 0);
	}
}

static void test_states(void **state)
{
	static const struct {
		const char *name;
		unsigned int line;
		const char *summary, *detail;
	} cases[] = {
		{ NODE1, 6, "Secondary Inconsistent out-of-sync",
		  "volume 0 is Inconsistent on all" },
		{ NODE1, 13, "Primary UpToDate out-of-sync", "node2 is in state SyncSource" },
		{ NODE1, 19, "Secondary UpToDate redundant", "" },
		{ NODE1, 45, "Secondary Consistent disconnected", "node2 is not connected" },
		{ NODE1, 51, "Secondary UpToDate out-of-sync", "node2 is Consistent" },
		{ NODE1, 61, "Secondary UpToDate redundant peer-primary", "" },
		{ NODE1, 73, "Primary UpToDate disconnected", "(Connecting)" },
		{ NODE1, 101, "Secondary Outdated out-of-sync peer-primary target", "WFBitMapT" },
		{ NODE1, 106, "Secondary Inconsistent out-of-sync peer-primary target",
		  "SyncTarget" },
		/* Transient, after losing the Primary. */
		{ NODE1, 114, "Secondary Consistent disconnected", "(NetworkFailure)" },
		{ NODE1, 122, "Secondary UpToDate disconnected", "(Connecting)" },
		{ NODE1, 137, "Primary UpToDate standalone", "(StandAlone)" },
		/* The source of this resync says Established throughout. */
		{ NODE1, 148, "Primary UpToDate out-of-sync", "node2 is Inconsistent" },
		{ NODE1, 155, "Primary UpToDate redundant", "" },
		{ NODE2, 148, "Primary UpToDate suspended", "I/O is suspended (fencing)" },
		{ NODE2, 151, "Primary UpToDate disconnected", "node1 is not connected" },
		{ NODE2, 174, "Secondary UpToDate standalone", "(StandAlone)" },
		{ NODE2, 193, "Secondary UpToDate redundant peer-primary", "" },
		{ NOW("primary-connected"), 6, "Primary UpToDate redundant", "" },
		{ NOW("secondary-connected"), 6, "Secondary UpToDate redundant peer-primary", "" },
		{ NOW("primary-after-split-brain"), 6, "Primary UpToDate standalone", "node2" },
	};
	struct drbd_state drbd;
	char text[300];

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		const char *degradation;

		replay(cases[i].name, cases[i].line, &drbd);
		degradation = drbd_degradation(&drbd);
		snprintf(text, sizeof text, "%s %s %s%s%s", drbd_role_name(drbd.role),
			 drbd_disk_name(drbd.volumes[0].disk),
			 degradation ? degradation : "redundant",
			 drbd_any_peer_primary(&drbd) ? " peer-primary" : "",
			 drbd_is_sync_target(&drbd) ? " target" : "");
		assert_string_equal(text, cases[i].summary);
		assert_int_equal(drbd_peers_current(&drbd, text, sizeof text), !degradation);
		assert_non_null(strstr(text, cases[i].detail));
	}
	replay(NODE1, 36, &drbd);
	assert_false(drbd.exists);

	replay(NOW("primary-after-split-brain"), 6, &drbd);
	assert_int_equal(drbd_repair_needed(&drbd), DRBD_REPAIR_STANDALONE);
	drbd.last_attempt = DRBD_ATTEMPT_NO_ADDRESS;
	assert_int_equal(drbd_repair_needed(&drbd), DRBD_REPAIR_NONE);
	drbd.last_attempt = DRBD_ATTEMPT_SPLIT_BRAIN;
	assert_int_equal(drbd_repair_needed(&drbd), DRBD_REPAIR_SPLIT_BRAIN);
	assert_string_equal(drbd_degradation(&drbd), "split-brain");
}

static void test_marks_between_secondaries(void **state)
{
	static const char *const lines[] = {
		"exists resource name:r0 role:Secondary suspended:no",
		"exists device name:r0 volume:0 minor:0 disk:UpToDate",
		"exists connection name:r0 peer-node-id:1 conn-name:b connection:Connected "
		"role:Primary",
		"exists connection name:r0 peer-node-id:2 conn-name:c connection:Connected "
		"role:Secondary",
		"exists peer-device name:r0 peer-node-id:1 conn-name:b volume:0 "
		"replication:Established peer-disk:UpToDate out-of-sync:0",
		"exists peer-device name:r0 peer-node-id:2 conn-name:c volume:0 "
		"replication:Established peer-disk:UpToDate out-of-sync:4096",
		"exists -",
	};
	struct drbd_state drbd;

	(void)state;
	drbd_state_init(&drbd, "r0");
	for (size_t i = 0; i < G_N_ELEMENTS(lines); i++)
		assert_int_equal(drbd_state_feed(&drbd, lines[i], strlen(lines[i]), NULL), 0);
	assert_string_equal(drbd_find_marked_peer(&drbd)->name, "c");
	/* The marks are right if that peer is behind, or if this node differs from the Primary. */
	drbd.peers[1].volumes[0].disk = DRBD_OUTDATED;
	assert_null(drbd_find_marked_peer(&drbd));
	drbd.peers[1].volumes[0].disk = DRBD_UPTODATE;
	drbd.peers[0].volumes[0].out_of_sync_kib = 4;
	assert_null(drbd_find_marked_peer(&drbd));
}

static void test_generations(void **state)
{
	static const char history[] =
		"A5D1C0FFEE000011:7B00000000000022:0000000000000000:0000000000000000:1:1:0:0\n"
		"0C00000000000044:0000000000000000:D000000000000066:0000000000000000:1:1:0:0\n";
	g_autofree char *generation = drbd_generation_of(history);

	(void)state;
	assert_string_equal(generation, "A5D1C0FFEE000010,0C00000000000044");
	assert_true(drbd_history_includes(history, generation));
	assert_true(drbd_history_includes(history, "7B00000000000022,D000000000000066"));
	/* A newer generation of either volume, and reports that say nothing about one */
	assert_false(drbd_history_includes(history, "A5D1C0FFEE000010,EE00000000000088"));
	assert_false(drbd_history_includes(history, "0C00000000000044,0C00000000000044"));
	assert_false(drbd_history_includes(history, "A5D1C0FFEE000010,0000000000000000"));
	assert_true(drbd_history_includes(history, "A5D1C0FFEE000010"));
	assert_true(drbd_history_includes("A0:B0\nC0\nE0\n", "B0,E0"));
	assert_false(drbd_generations_match("A0,C0,E0", "A0,F0"));
	assert_true(drbd_generations_match("A0,E0", "A0,C0,E0"));
	assert_false(drbd_history_includes("A0\nE0\n", "A0,C0,E0"));
	assert_false(drbd_history_includes("A0\nC0\nE0\n", "A0,F0"));
	assert_false(drbd_history_includes("A0\nC0\n", "C0"));
	assert_false(drbd_history_includes("A0\nC0\nE0\n", "A0"));
	assert_false(drbd_history_includes("", ""));
	/* Two generations have begun since the peer's, which only another peer's slot records. */
	assert_true(drbd_history_includes("30:20:0:0:1:1 30:10:0:0:1:1\n", "10"));
	assert_true(drbd_history_supersedes("30:20:0:0:1:1 30:10:0:0:1:1\n", 0, "10:0:0:0:1:1"));
	assert_false(drbd_history_includes("30:20:0:0:1:1 30:10:0:0:1:1\n", "40"));
	assert_false(drbd_history_seems_ahead("30:0:0:0:1:1 30:10:0:0:1:1\n"));
	assert_null(drbd_generation_of("Device has no disk\n"));

	assert_true(drbd_history_supersedes(history, 0, "7B00000000000022:0:0:0:1:1"));
	assert_false(drbd_history_supersedes(history, 1, "7B00000000000022:0:0:0:1:1"));
	assert_false(drbd_history_supersedes(history, 0, "EE00:7B00000000000022:0:0:1:1"));
	assert_true(drbd_history_supersedes("", 0, "0000000000000004:0:0:0:0:0"));
	assert_false(drbd_history_supersedes("", 0, "7B00000000000022:0:0:0:1:1"));
	assert_false(drbd_history_supersedes(history, 0, ""));
	assert_true(drbd_history_shares_current("AA00:0:0:0\nEE08:EE09:0:0\n"));
	assert_false(drbd_history_seems_ahead("EE08:EE08:0:0\nAA00:0:0:0\n"));
	assert_true(drbd_history_seems_ahead("EE08:EE09:0:0\n"));
	assert_false(drbd_history_shares_current("EE08:EE08:0:0\n"));
	assert_false(drbd_history_shares_current(history));
	assert_true(drbd_history_has_crash("EE00:0:0:0:1:1:0:1:0:0:0:0:0:1:0:1\n"));
	assert_false(drbd_history_has_crash("EE00:0:0:0:1:1:1:0:0:0:0:1:0:1:0:1\n"));
}

static void test_configuration(void **state)
{
	ferry_autofree char *dump = fixture_read("drbd/9.3.3/dump-xml.xml", NULL);
	struct drbd_conf conf;
	char xml[4096];

	(void)state;
	/* The dump of a single resource lacks the common section, and is refused. */
	assert_int_equal(drbd_conf_parse(dump, strlen(dump), "r0", "node2", &conf, NULL), -EINVAL);
	snprintf(xml, sizeof xml, "<config>%s</config>", dump);
	assert_int_equal(drbd_conf_parse(xml, strlen(xml), "r0", "node2", &conf, NULL), 0);
	assert_int_equal(conf.nhosts, 2);
	assert_string_equal(conf.disks[0], "/dev/vg0/vm1");
	assert_string_equal(conf.address, "192.0.2.2");
	assert_string_equal(conf.fencing, "resource-and-stonith");
	assert_false(conf.auto_promote || conf.allow_two_primaries);
}

static void test_lookups(void **state)
{
	ferry_autofree char *show = fixture_read("drbd/9.3.3/drbdsetup-show.txt", NULL);
	ferry_autofree char *now = fixture_read(NOW("primary-connected"), NULL);
	const char *floating = "exists connection name:r0 peer-node-id:1 conn-name:ipv6 [::9]:7788";
	struct drbd_state drbd;
	char name[NAME_SIZE];

	(void)state;
	assert_false(dual_allowed_in(show));
	assert_int_equal(drbd_find_minor(now, 0, name, sizeof name), 0);
	assert_string_equal(name, "r0");
	drbd_state_init(&drbd, "r0");
	assert_int_equal(drbd_state_feed(&drbd, floating, strlen(floating), NULL), 0);
	assert_string_equal(drbd.peers[0].name, "ipv6:[::9]:7788");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_states),
		cmocka_unit_test(test_marks_between_secondaries),
		cmocka_unit_test(test_generations),
		cmocka_unit_test(test_configuration),
		cmocka_unit_test(test_lookups),
	};

	return cmocka_run_group_tests_name("drbd_9", tests, NULL, NULL);
}
