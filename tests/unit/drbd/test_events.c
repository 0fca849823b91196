/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The events2 parser, with a transcript of DRBD 8.4 and lines in the format of DRBD 9. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/drbd/events.h"
#include "lib/util/cleanup.h"
#include "tests/unit/fixture.h"

static void feed(struct drbd_state *drbd, const char *line, size_t len)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	if (drbd_state_feed(drbd, line, len, &err) < 0)
		fail_msg("%.*s: %s", (int)len, line, err.text);
}

static char *remaining; /* unread part of the fixture */

/* Feed up to and including the first line that starts with TEXT. */
static void feed_until(struct drbd_state *drbd, const char *text)
{
	while (*remaining) {
		size_t len = strcspn(remaining, "\n");
		bool last = strncmp(remaining, text, strlen(text)) == 0;

		feed(drbd, remaining, len);
		remaining += len + (remaining[len] == '\n');
		if (last)
			return;
	}
	fail_msg("no line begins with: %s", text);
}

#define PEER "name:r1 peer-node-id:0 conn-name:peer"
#define DEVICE "change device name:r1 volume:0 minor:1 disk:"

static void test_84_recorded(void **state)
{
	ferry_autofree char *all = NULL;
	struct drbd_state drbd;
	char text[200];

	(void)state;
	all = remaining = fixture_read("drbd/events2-8.4.txt", NULL);
	drbd_state_init(&drbd, "r1");
	assert_false(drbd.exists);
	feed_until(&drbd, "exists peer-device");
	assert_false(drbd.initial_done);
	assert_false(drbd_fully_redundant(&drbd));
	feed_until(&drbd, "exists -");
	assert_true(drbd.initial_done && drbd.exists);
	assert_int_equal(drbd.role, DRBD_SECONDARY);
	assert_int_equal(drbd.nvolumes, 1);
	assert_int_equal(drbd.volumes[0].minor, 1);
	assert_int_equal(drbd.npeers, 1);
	assert_string_equal(drbd.peers[0].name, "peer");
	assert_true(drbd_fully_redundant(&drbd));

	feed_until(&drbd, "change resource name:r1 role:Primary");
	assert_int_equal(drbd.role, DRBD_PRIMARY);
	feed_until(&drbd, "change resource name:r1 role:Secondary");
	assert_int_equal(drbd.role, DRBD_SECONDARY);

	feed_until(&drbd, "change connection " PEER " connection:Disconnecting");
	assert_false(drbd.peers[0].connected);
	assert_true(drbd_all_uptodate(&drbd));
	assert_false(drbd_fully_redundant(&drbd));
	drbd_redundancy_text(&drbd, text, sizeof text);
	assert_string_equal(text, "the peer is not connected (Disconnecting)");
	feed_until(&drbd, "destroy connection");
	assert_int_equal(drbd.npeers, 0);
	assert_false(drbd_fully_redundant(&drbd));

	feed_until(&drbd, "change peer-device " PEER " volume:0 replication:Established");
	assert_true(drbd_fully_redundant(&drbd));
	feed_until(&drbd, DEVICE "Inconsistent");
	assert_false(drbd_all_uptodate(&drbd));
	feed_until(&drbd, "change peer-device " PEER " volume:0 replication:SyncTarget");
	assert_string_equal(drbd.peers[0].volumes[0].replication, "SyncTarget");
	assert_true(drbd_is_sync_target(&drbd));
	feed_until(&drbd, DEVICE "Diskless");
	assert_int_equal(drbd.volumes[0].disk, DRBD_DISKLESS);
	feed_until(&drbd, DEVICE "UpToDate");
	feed_until(&drbd, "change peer-device " PEER " volume:0 replication:Established");
	assert_true(drbd_fully_redundant(&drbd));
	assert_false(drbd_is_sync_target(&drbd));

	/* A Diskless node may migrate; other degraded disk states may not. */
	drbd.volumes[0].disk = DRBD_DISKLESS;
	assert_false(drbd_fully_redundant(&drbd));
	assert_true(drbd_peers_current(&drbd, text, sizeof text));
	assert_string_equal(text, "");
	drbd.volumes[0].disk = DRBD_FAILED;
	assert_false(drbd_peers_current(&drbd, text, sizeof text));
	assert_string_equal(text, "local volume 0 is Failed");
	drbd.volumes[0].disk = DRBD_UPTODATE;

	feed_until(&drbd, "destroy resource");
	assert_false(drbd.exists);
	assert_int_equal(drbd.nvolumes, 0);
	assert_string_equal(remaining, "");
}

/* As drbdsetup of drbd-utils 9 prints them: user/v9/drbdsetup.c, print_event(). */
static const char *const drbd9_events[] = {
	"exists resource name:web role:Primary suspended:no force-io-failures:no may_promote:no "
	"promotion_score:10102",
	"exists connection name:web peer-node-id:1 conn-name:beta connection:Connected "
	"role:Secondary",
	"exists connection name:web peer-node-id:2 conn-name:gamma connection:Connected "
	"role:Secondary",
	"exists device name:web volume:0 minor:10 backing_dev:/dev/vg/web disk:UpToDate client:no "
	"quorum:yes size:1048576",
	"exists device name:web volume:5 minor:15 backing_dev:/dev/vg/log disk:UpToDate client:no "
	"quorum:yes size:65536",
	"exists path name:web peer-node-id:1 conn-name:beta local:ipv4:10.0.0.1:7000 "
	"peer:ipv4:10.0.0.2:7000 established:yes",
	"exists peer-device name:web peer-node-id:1 conn-name:beta volume:0 "
	"replication:Established peer-disk:UpToDate peer-client:no resync-suspended:no",
	"exists peer-device name:web peer-node-id:1 conn-name:beta volume:5 "
	"replication:Established peer-disk:UpToDate peer-client:no resync-suspended:no",
	"exists peer-device name:web peer-node-id:2 conn-name:gamma volume:0 "
	"replication:Established peer-disk:Diskless peer-client:yes resync-suspended:no",
	"exists peer-device name:web peer-node-id:2 conn-name:gamma volume:5 "
	"replication:Established peer-disk:Diskless peer-client:yes resync-suspended:no",
	"exists -",
};

static void init_drbd9(struct drbd_state *drbd)
{
	drbd_state_init(drbd, "web");
	for (size_t i = 0; i < sizeof drbd9_events / sizeof *drbd9_events; i++)
		feed(drbd, drbd9_events[i], strlen(drbd9_events[i]));
}

static void feed_line(struct drbd_state *drbd, const char *line)
{
	feed(drbd, line, strlen(line));
}

static void test_9(void **state)
{
	struct drbd_state drbd;
	char text[200];

	(void)state;
	init_drbd9(&drbd);
	assert_int_equal(drbd.role, DRBD_PRIMARY);
	assert_int_equal(drbd.npeers, 2);
	assert_int_equal(drbd.nvolumes, 2);
	assert_int_equal(drbd.volumes[1].minor, 15);
	assert_true(drbd_fully_redundant(&drbd)); /* gamma is a tiebreaker */
	assert_false(drbd_any_peer_primary(&drbd));

	feed_line(&drbd, "change resource name:web suspended:fencing");
	assert_true(drbd.suspended);
	assert_false(drbd_fully_redundant(&drbd));
	feed_line(&drbd, "change resource name:web suspended:user,no-data,fencing,quorum");
	assert_string_equal(drbd.suspended_reason, "user,no-data,fencing,quorum");
	feed_line(&drbd, "change resource name:web suspended:no");
	feed_line(&drbd, "change peer-device name:web peer-node-id:1 conn-name:beta volume:5 "
			 "peer-disk:Outdated");
	drbd_redundancy_text(&drbd, text, sizeof text);
	assert_string_equal(text, "volume 5 on peer beta is Outdated");
	feed_line(&drbd, "change peer-device name:web peer-node-id:1 conn-name:beta volume:5 "
			 "replication:PausedSyncT");
	assert_false(drbd_is_sync_target(&drbd)); /* may stay paused indefinitely */
	feed_line(&drbd, "change peer-device name:web peer-node-id:1 conn-name:beta volume:5 "
			 "replication:SyncSource");
	assert_false(drbd_is_sync_target(&drbd));
	feed_line(&drbd, "change peer-device name:web peer-node-id:1 conn-name:beta volume:5 "
			 "replication:WFBitMapT");
	assert_true(drbd_is_sync_target(&drbd));
	feed_line(&drbd, "change connection name:web peer-node-id:1 conn-name:beta role:Primary");
	assert_true(drbd_any_peer_primary(&drbd));
}

static void test_second_replica(void **state)
{
	struct drbd_state drbd;

	(void)state;
	init_drbd9(&drbd);
	assert_true(drbd_has_second_replica(&drbd));
	feed_line(&drbd, "change peer-device name:web peer-node-id:1 volume:5 peer-disk:Outdated");
	assert_false(drbd_has_second_replica(&drbd)); /* gamma is a tiebreaker */

	/* Gamma gets a replica. */
	feed_line(&drbd, "change peer-device name:web peer-node-id:2 volume:0 peer-disk:UpToDate "
			 "peer-client:no");
	assert_false(drbd_has_second_replica(&drbd));
	feed_line(&drbd, "change peer-device name:web peer-node-id:2 volume:5 peer-disk:UpToDate "
			 "peer-client:no");
	assert_true(drbd_has_second_replica(&drbd));
	assert_false(drbd_fully_redundant(&drbd));

	feed_line(&drbd, "change device name:web volume:0 disk:Outdated");
	assert_false(drbd_has_second_replica(&drbd));
}

static void test_new_resource(void **state)
{
	static const char *const lines[] = {
		"exists resource name:r1 role:Secondary suspended:no",
		"exists connection name:r1 peer-node-id:0 conn-name:peer connection:Connected "
		"role:Secondary",
		"exists device name:r1 volume:0 minor:1 disk:Inconsistent",
		"exists peer-device name:r1 peer-node-id:0 conn-name:peer volume:0 "
		"replication:Established peer-disk:Inconsistent",
		"exists -",
	};
	struct drbd_state drbd;
	char text[200];

	(void)state;
	drbd_state_init(&drbd, "r1");
	for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
		feed_line(&drbd, lines[i]);
	drbd_redundancy_text(&drbd, text, sizeof text);
	assert_non_null(strstr(text, "NO SYNC SOURCE"));
	feed_line(&drbd, "change peer-device name:r1 peer-node-id:0 conn-name:peer volume:0 "
			 "replication:SyncTarget peer-disk:UpToDate");
	drbd_redundancy_text(&drbd, text, sizeof text);
	assert_null(strstr(text, "NO SYNC SOURCE"));
}

static void test_unrelated_events(void **state)
{
	struct drbd_state drbd, before;

	(void)state;
	init_drbd9(&drbd);
	before = drbd;
	feed_line(&drbd, "change resource name:web2 role:Secondary");
	feed_line(&drbd, "change something-new name:web colour:blue");
	feed_line(&drbd, "call helper name:web peer-node-id:1 conn-name:beta helper:fence-peer");
	assert_memory_equal(&drbd, &before, sizeof drbd);
}

static void test_malformed_lines(void **state)
{
	static const char *const bad[] = {
		"change resource name:web role:Emperor",
		"change device name:web volume:0 minor:10 disk:Shiny",
		"change device name:web volume:zero disk:UpToDate",
		"exists",
	};
	struct drbd_state drbd, before;

	(void)state;
	init_drbd9(&drbd);
	before = drbd;
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
		assert_int_equal(drbd_state_feed(&drbd, bad[i], strlen(bad[i]), NULL), -EINVAL);
		assert_memory_equal(&drbd, &before, sizeof drbd);
	}
}

#define CHANGE_BETA "change peer-device name:web peer-node-id:1 conn-name:beta volume:5 "

static void feed_text(struct drbd_state *drbd, const char *line)
{
	feed(drbd, line, strlen(line));
}

static void test_verification(void **state)
{
	static const char *const lines[] = { CHANGE_BETA "replication:VerifyS out-of-sync:0",
					     CHANGE_BETA "replication:VerifyT out-of-sync:0" };
	struct drbd_state drbd;
	char text[200];

	(void)state;
	init_drbd9(&drbd);
	assert_false(drbd_is_verifying(&drbd));
	for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
		feed_text(&drbd, lines[i]);
		assert_true(drbd_is_verifying(&drbd));
		assert_true(drbd_fully_redundant(&drbd));
		assert_true(drbd_peers_current(&drbd, text, sizeof text));
		assert_null(drbd_degradation(&drbd));
	}
	feed_text(&drbd, CHANGE_BETA "replication:Ahead");
	assert_false(drbd_fully_redundant(&drbd));
}

static void test_mismatch(void **state)
{
	static const char *const lines[] = { CHANGE_BETA "replication:VerifyS out-of-sync:64",
					     CHANGE_BETA "replication:Established" };
	struct drbd_state drbd;
	char text[200];

	(void)state;
	init_drbd9(&drbd);
	/* A tiebreaker has no data that could differ. */
	feed_text(&drbd, "change peer-device name:web peer-node-id:2 volume:0 out-of-sync:8");
	assert_int_equal(drbd_check_migration(&drbd, NULL), 0);
	for (size_t i = 0; i < sizeof lines / sizeof *lines; i++) {
		feed_text(&drbd, lines[i]);
		assert_int_equal(drbd_check_migration(&drbd, NULL), -ENOTCONN);
		assert_string_equal(drbd_degradation(&drbd), "mismatch");
		assert_int_equal(drbd_repair_needed(&drbd), DRBD_REPAIR_MISMATCH);
		drbd_redundancy_text(&drbd, text, sizeof text);
		assert_string_equal(text, "64 KiB are out of sync between the replicas");

		/* Fencing, and a migration that has begun, go on. */
		assert_true(drbd_fully_redundant(&drbd));
		assert_true(drbd_peers_current(&drbd, text, sizeof text));
	}

	feed_text(&drbd, CHANGE_BETA "replication:SyncSource peer-disk:Inconsistent");
	assert_string_equal(drbd_degradation(&drbd), "out-of-sync");
	assert_int_equal(drbd_repair_needed(&drbd), DRBD_REPAIR_NONE);
	assert_int_equal(drbd_check_migration(&drbd, NULL), -ENOTCONN);
	feed_text(&drbd, CHANGE_BETA "replication:Established peer-disk:UpToDate out-of-sync:0");
	assert_null(drbd_degradation(&drbd));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_84_recorded),	cmocka_unit_test(test_9),
		cmocka_unit_test(test_new_resource),	cmocka_unit_test(test_unrelated_events),
		cmocka_unit_test(test_malformed_lines), cmocka_unit_test(test_verification),
		cmocka_unit_test(test_mismatch),	cmocka_unit_test(test_second_replica),
	};

	return cmocka_run_group_tests_name("drbd_events", tests, NULL, NULL);
}
