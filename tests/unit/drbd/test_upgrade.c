/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The edits of files and metadata for DRBD 9, and the state of a resource with three nodes. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/drbd/events.h"
#include "lib/drbd/find.h"
#include "lib/drbd/metadata.h"
#include "lib/drbd/sections.h"
#include "tests/unit/fixture.h"

#define assert_matches(text, pattern) assert_true(g_regex_match_simple(pattern, text, 0, 0))

static void test_files(void **state)
{
	static const char old[] = "common { disk { fencing resource-only; } }\n"
				  "resource r0 { disk { fencing resource-and-stonith; } # on x {\n"
				  "  on a { volume 0 { disk /dev/a; } } on b { } }\n"
				  "resource r1 { disk { fencing dont-care; } on a { } on b { } }\n";
	g_autofree char *new = drbd_section_upgrade(old, "r0", 1);
	g_autofree char *again = drbd_section_upgrade(new, "r0", 0);

	(void)state;
	assert_matches(new, "^common { disk { }\\s+net {\\s+fencing resource-only;");
	assert_matches(new, "net {\\s+fencing resource-and-stonith;");
	assert_matches(new, "on a {\\s+node-id 1; volume.* on b {\\s+node-id 0;");
	assert_matches(new, "options {\\s+auto-promote no;");
	assert_string_equal(strstr(new, "resource r1"), strstr(old, "resource r1"));
	assert_string_equal(again, new);
}

static void test_generations(void **state)
{
	static const char dump[] = "current-uuid 0xA1;\nhistory-uuids {\n 0x00; 0xB0;\n}";

	(void)state;
	assert_true(drbd_metadata_has_generation(dump, 0xA0));
	assert_true(drbd_metadata_has_generation(dump, 0xB1));
	assert_false(drbd_metadata_has_generation(dump, 0xA2));
}

static void test_metadata(void **state)
{
	g_autofree char *dump = fixture_read("drbd/dump-md.txt", NULL);
	g_autofree char *assigned =
		drbd_metadata_complete(dump, "\nuuid {\n 0x04; 0xABC; }\nla-size-sect 8;", 0, 1);
	g_autofree char *wider = drbd_metadata_add_slots(assigned);
	struct drbd_metadata metadata;

	(void)state;
	assert_int_equal(drbd_metadata_parse("", &metadata), -EINVAL);
	assert_int_equal(drbd_metadata_parse(dump, &metadata), 0);
	assert_int_equal(metadata.node_id, -1);
	assert_false(metadata.is_clean);
	assert_int_equal(drbd_metadata_bytes(&metadata, UINT64_C(1) << 40), (96 << 20) + 36864);

	assert_matches(assigned, "peer.1. {\\s+bitmap-index 0;\\s+bitmap-uuid 0x0+ABC;");
	assert_matches(assigned, "peer.1. {[^}]* flags 0x00000004;");
	assert_matches(assigned, "bitmap.0. {\\s+}\\s+$");
	assert_int_equal(drbd_metadata_parse(wider, &metadata), 0);
	assert_int_equal(metadata.max_peers, DRBD_PEER_SLOTS);
	assert_int_equal(metadata.node_id, 0);
	assert_int_equal(metadata.data_bytes, 4096);
	assert_null(drbd_metadata_complete(dump, "\nuuid {\n 0x06; 0x0; }", 0, 1));
}

/* The fixture has one bit set, for the 4 KiB at sector 2304000000. */
static void test_padding_is_ignored(void **state)
{
	g_autofree char *dump = fixture_read("drbd/dump-md.txt", NULL);
	char *size = strstr(dump, "2516582400");
	struct drbd_metadata metadata;

	(void)state;
	memcpy(size, "2304000000", 10);
	assert_int_equal(drbd_metadata_parse(dump, &metadata), 0);
	assert_true(metadata.is_clean);
	size[9] = '1';
	assert_int_equal(drbd_metadata_parse(dump, &metadata), 0);
	assert_false(metadata.is_clean);
}

static void feed(struct drbd_state *drbd, const char *fields)
{
	g_autofree char *line = g_strdup_printf("exists %s name:r0", fields);

	assert_int_equal(drbd_state_feed(drbd, line, strlen(line), NULL), 0);
}

static void init_secondary(struct drbd_state *drbd)
{
	drbd_state_init(drbd, "r0");
	feed(drbd, "resource role:Secondary");
	feed(drbd, "device volume:0 minor:0 disk:UpToDate");
	feed(drbd, "connection peer-node-id:0 conn-name:node1 connection:Connected role:Primary");
	feed(drbd, "connection peer-node-id:2 conn-name:node3 connection:Connected role:Secondary");
	feed(drbd,
	     "peer-device peer-node-id:0 volume:0 replication:Established peer-disk:UpToDate");
	feed(drbd,
	     "peer-device peer-node-id:2 volume:0 replication:Established peer-disk:UpToDate");
	feed(drbd, "-");
}

static void test_only_the_primarys_link_counts(void **state)
{
	struct drbd_state drbd;

	(void)state;
	init_secondary(&drbd);
	feed(&drbd, "peer-device peer-node-id:2 volume:0 out-of-sync:4");
	assert_null(drbd_degradation(&drbd));
	feed(&drbd, "connection peer-node-id:2 connection:Connecting");
	assert_string_equal(drbd_degradation(&drbd), "disconnected");
	assert_true(drbd_follows_primary(&drbd));
	feed(&drbd, "peer-device peer-node-id:0 volume:0 out-of-sync:4");
	assert_false(drbd_follows_primary(&drbd));
}

static void test_failed_handshake(void **state)
{
#define FAILED "drbd r0 node3: error receiving P_STATE, e: -5 l: 0!\n"
#define OTHER_PEER "drbd r0 node1: conn( Unconnected -> Connecting )\n"
#define UNRELATED "drbd r0/0 drbd0 node3: Unrelated data, aborting!\n"
#define SPLIT "drbd r0/0 drbd0 node3: Split-Brain detected but unresolved, dropping connection!\n"
	struct drbd_state drbd;

	(void)state;
	init_secondary(&drbd);
	feed(&drbd, "connection peer-node-id:2 connection:StandAlone");
	assert_int_equal(drbd_find_attempt(FAILED OTHER_PEER, &drbd), DRBD_ATTEMPT_PROTOCOL_ERROR);
	assert_int_equal(drbd_find_attempt(SPLIT FAILED, &drbd), DRBD_ATTEMPT_SPLIT_BRAIN);
	assert_int_equal(drbd_find_attempt(UNRELATED, &drbd), DRBD_ATTEMPT_SPLIT_BRAIN);
}

static void test_stalled_resync(void **state)
{
	struct drbd_state drbd;

	(void)state;
	init_secondary(&drbd);
	assert_null(drbd_find_stalled_peer(&drbd));
	feed(&drbd, "peer-device peer-node-id:2 volume:0 replication:WFBitMapS");
	assert_ptr_equal(drbd_find_stalled_peer(&drbd), &drbd.peers[1]);
	feed(&drbd, "device volume:0 disk:Outdated");
	feed(&drbd, "peer-device peer-node-id:2 volume:0 replication:WFBitMapT");
	assert_ptr_equal(drbd_find_stalled_peer(&drbd), &drbd.peers[1]);
	assert_ptr_equal(drbd_find_unfollowed_primary(&drbd), &drbd.peers[0]);
	feed(&drbd, "peer-device peer-node-id:2 volume:0 replication:Established");
	assert_ptr_equal(drbd_find_unfollowed_primary(&drbd), &drbd.peers[0]);

	/* Nothing is invalidated while a resync begins, or if the Primary has no good disk. */
	feed(&drbd, "peer-device peer-node-id:0 volume:0 replication:WFBitMapT");
	assert_null(drbd_find_stalled_peer(&drbd));
	assert_null(drbd_find_unfollowed_primary(&drbd));
	feed(&drbd, "peer-device peer-node-id:0 volume:0 replication:Established peer-disk:Failed");
	assert_null(drbd_find_unfollowed_primary(&drbd));

	assert_null(drbd_find_outdated_peer(&drbd));
	feed(&drbd, "peer-device peer-node-id:2 volume:1 replication:Established");
	feed(&drbd, "peer-device peer-node-id:2 volume:1 peer-disk:Outdated");
	assert_ptr_equal(drbd_find_outdated_peer(&drbd), &drbd.peers[1]);
}

static void test_resync_that_does_not_begin(void **state)
{
	struct drbd_state drbd;

	(void)state;
	drbd_state_init(&drbd, "r0");
	feed(&drbd, "resource role:Primary");
	feed(&drbd, "device volume:0 minor:0 disk:UpToDate");
	feed(&drbd, "connection peer-node-id:0 conn-name:n1 connection:Connected role:Secondary");
	feed(&drbd, "peer-device peer-node-id:0 volume:0 replication:WFBitMapS peer-disk:Outdated");
	feed(&drbd, "-");
	assert_false(drbd_resync_seems_cancelled(&drbd));
	feed(&drbd, "peer-device peer-node-id:0 volume:0 replication:Established out-of-sync:5120");
	assert_true(drbd_resync_seems_cancelled(&drbd));
	assert_ptr_equal(drbd_find_neglected_peer(&drbd), &drbd.peers[0]);
	feed(&drbd, "device volume:0 disk:Diskless");
	assert_null(drbd_find_neglected_peer(&drbd));

	/* The other end. A replica that is merely left behind waits for no bitmap. */
	feed(&drbd, "resource role:Secondary");
	feed(&drbd, "device volume:0 disk:Outdated");
	feed(&drbd, "connection peer-node-id:0 role:Primary");
	feed(&drbd, "peer-device peer-node-id:0 volume:0 peer-disk:UpToDate");
	assert_false(drbd_resync_seems_cancelled(&drbd));
	feed(&drbd, "peer-device peer-node-id:0 volume:0 replication:WFBitMapT");
	assert_true(drbd_resync_seems_cancelled(&drbd));
}

/* From DRBD 9.3.3. */
#define RESYNC_END(volume, rest) \
	"drbd r0/" volume \
	" n1: pdsk( Inconsistent -> UpToDate ) repl( SyncSource -> Established ) " rest \
	"[resync-finished]\n"
#define BAD_END(volume) RESYNC_END(volume, "replication( no -> yes ) ")
#define BLOCKS_LEFT "drbd r0/0 drbd1 n1: expected n_oos:3073 to be 0\n"
#define PAUSED_END(state) "drbd r0/0 drbd1 n1: repl( " state " -> Established ) [resync-finished]\n"
#define VERIFIED "drbd r0/0 drbd1 n1: repl( VerifyS -> Established ) [resync-finished]\n"

static bool is_resynced_again(const char *change, const char *log)
{
	struct drbd_state drbd;

	drbd_state_init(&drbd, "r0");
	feed(&drbd, "resource role:Primary");
	feed(&drbd, "device volume:0 minor:1 disk:UpToDate");
	feed(&drbd, "connection peer-node-id:0 conn-name:n1 connection:Connected role:Secondary");
	feed(&drbd, "peer-device peer-node-id:0 volume:0 replication:Established "
		    "peer-disk:UpToDate out-of-sync:4");
	feed(&drbd, change);
	if (drbd_may_have_incomplete_resync(&drbd))
		drbd_note_incomplete_resyncs(log, &drbd);
	return drbd.peers[0].volumes[0].disk == DRBD_OUTDATED;
}

static void test_incomplete_resync(void **state)
{
	assert_true(is_resynced_again("-", VERIFIED BAD_END("0 drbd1")));
	assert_false(is_resynced_again("-", BAD_END("0 drbd1") VERIFIED));
	assert_false(is_resynced_again("-", BAD_END("1 drbd3") RESYNC_END("0 drbd1", "")));
	assert_false(is_resynced_again("-", BAD_END("1 drbd3")));
	assert_false(is_resynced_again("device volume:0 disk:Failed", BAD_END("0 drbd1")));
	assert_false(is_resynced_again("peer-device peer-node-id:0 volume:0 out-of-sync:0",
				       BAD_END("0 drbd1")));
}

static void test_resync_with_blocks_left(void **state)
{
	assert_true(is_resynced_again("-", BLOCKS_LEFT PAUSED_END("PausedSyncS")));
	assert_true(is_resynced_again("-", BLOCKS_LEFT RESYNC_END("0 drbd1", "")));
	assert_true(is_resynced_again("resource role:Secondary",
				      BLOCKS_LEFT PAUSED_END("PausedSyncS")));
	assert_false(is_resynced_again("-", PAUSED_END("PausedSyncS")));
	assert_false(is_resynced_again("-", BLOCKS_LEFT PAUSED_END("PausedSyncT")));
	assert_false(is_resynced_again("-", BLOCKS_LEFT PAUSED_END("PausedSyncS") VERIFIED));
	assert_false(is_resynced_again("-", BLOCKS_LEFT PAUSED_END("PausedSyncS")
						    RESYNC_END("0 drbd1", "")));
}

static void test_secondary_resends_only_if_it_sees_all(void **state)
{
	struct drbd_state drbd;

	drbd_state_init(&drbd, "r0");
	feed(&drbd, "resource role:Secondary");
	feed(&drbd, "device volume:0 minor:1 disk:UpToDate");
	feed(&drbd, "connection peer-node-id:0 conn-name:n1 connection:Connected role:Secondary");
	feed(&drbd, "peer-device peer-node-id:0 volume:0 replication:Established "
		    "peer-disk:UpToDate out-of-sync:4");
	feed(&drbd, "connection peer-node-id:2 conn-name:n3 connection:Connecting role:Unknown");
	assert_false(drbd_may_have_incomplete_resync(&drbd));
	feed(&drbd, "connection peer-node-id:2 connection:Connected role:Primary");
	assert_false(drbd_may_have_incomplete_resync(&drbd));
	feed(&drbd, "connection peer-node-id:2 role:Secondary");
	assert_true(drbd_may_have_incomplete_resync(&drbd));
}

#define CONNECTING "drbd r0 peer: conn( Unconnected -> Connecting ) [connecting]\n"
#define UNKNOWN_VOLUME \
	"drbd r0 peer: P_SIZES packet received for volume 2, which is not configured locally\n"

static void test_volume_that_the_peer_lacks(void **state)
{
	struct drbd_state drbd;

	drbd_state_init(&drbd, "r0");
	feed(&drbd, "resource role:Secondary");
	feed(&drbd, "device volume:0 minor:0 disk:UpToDate");
	feed(&drbd, "device volume:1 minor:1 disk:UpToDate");
	feed(&drbd, "connection peer-node-id:0 conn-name:peer connection:Connected role:Primary");
	feed(&drbd, "peer-device peer-node-id:0 volume:0 replication:Off peer-disk:UpToDate");
	feed(&drbd, "peer-device peer-node-id:0 volume:1 replication:Off peer-disk:DUnknown");
	assert_false(drbd_has_unmatched_volume(&drbd));
	feed(&drbd, "peer-device peer-node-id:0 volume:0 replication:Established");
	assert_true(drbd_has_unmatched_volume(&drbd));
	assert_false(drbd_handshake_seems_stuck(&drbd));
	feed(&drbd, "peer-device peer-node-id:0 volume:0 replication:WFBitMapT");
	assert_true(drbd_handshake_seems_stuck(&drbd));
	feed(&drbd, "peer-device peer-node-id:0 volume:0 peer-disk:Diskless");
	assert_false(drbd_has_unmatched_volume(&drbd));

	feed(&drbd, "connection peer-node-id:0 connection:Connecting");
	assert_false(drbd_peer_is_in_handshake(&drbd.peers[0]));
	feed(&drbd, "path peer-node-id:0 local:ipv4:10.0.0.1:7789 established:yes");
	assert_true(drbd_peer_is_in_handshake(&drbd.peers[0]));
	assert_true(drbd_find_unknown_volume(CONNECTING UNKNOWN_VOLUME, "r0", drbd.peers));
	assert_false(drbd_find_unknown_volume(UNKNOWN_VOLUME CONNECTING, "r0", drbd.peers));
	assert_false(drbd_find_unknown_volume(CONNECTING UNKNOWN_VOLUME, "r1", drbd.peers));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_files),
		cmocka_unit_test(test_incomplete_resync),
		cmocka_unit_test(test_resync_with_blocks_left),
		cmocka_unit_test(test_secondary_resends_only_if_it_sees_all),
		cmocka_unit_test(test_volume_that_the_peer_lacks),
		cmocka_unit_test(test_generations),
		cmocka_unit_test(test_metadata),
		cmocka_unit_test(test_padding_is_ignored),
		cmocka_unit_test(test_only_the_primarys_link_counts),
		cmocka_unit_test(test_failed_handshake),
		cmocka_unit_test(test_stalled_resync),
		cmocka_unit_test(test_resync_that_does_not_begin),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
