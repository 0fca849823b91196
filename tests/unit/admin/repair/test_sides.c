/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which replica a repair keeps. The nodes are a, b and perhaps c; a begins as the Primary. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <glib.h>
#include <cmocka.h>

#include "lib/admin/repair/sides.h"

enum { A, B, C, NOBODY };
static const char *const names[] = { "a", "b", "c" };
static struct side nodes[3];
static unsigned int count;
static bool held;

static struct drbd_peer *peer_of(unsigned int node, unsigned int other)
{
	return &nodes[node].drbd.peers[other - (other > node)];
}

static void set_role(unsigned int node, enum drbd_role role)
{
	nodes[node].drbd.role = role;
	for (unsigned int i = 0; i < count; i++)
		if (i != node && peer_of(i, node)->connected)
			peer_of(i, node)->role = role;
}

static void begin(unsigned int replicas)
{
	count = replicas;
	held = false;
	for (unsigned int i = 0; i < count; i++) {
		json_object_put(nodes[i].facts);
		nodes[i] = (struct side){ names[i], JSON_STRINGS({ "host", names[i] }),
					  .drbd = { .exists = true,
						    .nvolumes = 1,
						    .volumes[0].disk = DRBD_UPTODATE,
						    .npeers = count - 1 } };
		json_add_object(nodes[i].facts, "histories");
		for (unsigned int j = 0; j < count; j++)
			if (j != i)
				*peer_of(i, j) = (struct drbd_peer){
					.name = { names[j][0] },
					.connected = true,
					.nvolumes = 1,
					.volumes[0] = { .disk = DRBD_UPTODATE,
							.replication = "Established" }
				};
	}
	for (unsigned int i = 0; i < count; i++)
		set_role(i, i == A ? DRBD_PRIMARY : DRBD_SECONDARY);
}

static void lose(unsigned int node, unsigned int other, const char *history)
{
	peer_of(node, other)->connected = false;
	peer_of(node, other)->role = DRBD_ROLE_UNKNOWN;
	json_add_string(json_object_object_get(nodes[node].facts, "histories"), names[other],
			history);
}

#define OLD "1000:0:0:0"
#define NEW "2001:1000:0:0"
#define OTHER "3000:1000:0:0"

/* Returns the source, then ">" and the victims, and "!" if the guest must stop. */
static const char *choose(unsigned int keep)
{
	static char text[16];
	struct sides sides = { nodes, .count = count, .is_held = held };
	int r;

	for_each_side (side, &sides)
		side->is_victim = false;
	r = sides_choose(&sides, keep == NOBODY ? NULL : &nodes[keep], NULL);
	if (r < 0)
		return r == -ENOTUNIQ ? "ask" : "refuse";
	g_snprintf(text, sizeof text, "%s>", sides.source->name);
	for_each_side (side, &sides)
		g_strlcat(text, side->is_victim ? side->name : "", sizeof text);
	g_strlcat(text, sides.must_stop ? "!" : "", sizeof text);
	return text;
}

static void test_the_primary_is_the_source(void **state)
{
	begin(2);
	set_role(A, DRBD_SECONDARY);
	set_role(B, DRBD_PRIMARY);
	assert_string_equal(choose(NOBODY), "b>");
	assert_string_equal(choose(A), "b>");
}

static void test_uptodate_alone_proves_nothing(void **state)
{
	begin(2);
	lose(A, B, NEW);
	lose(B, A, OLD);
	assert_string_equal(choose(NOBODY), "a>");
	assert_string_equal(choose(B), "refuse");
	nodes[A].drbd.suspended = true;
	assert_string_equal(choose(NOBODY), "refuse");
	drbd_state_init(&nodes[A].drbd, "r0");
	assert_string_equal(choose(NOBODY), "refuse");
	assert_string_equal(choose(B), "refuse");
}

static void test_split_brain_needs_a_choice(void **state)
{
	begin(2);
	lose(A, B, NEW);
	lose(B, A, OTHER);
	assert_string_equal(choose(NOBODY), "ask");
	assert_string_equal(choose(A), "a>b");
	assert_string_equal(choose(B), "b>a!");
	lose(B, A, "3000:4000:0:0");
	assert_string_equal(choose(B), "refuse");
	lose(B, A, OTHER);
	nodes[B].drbd.volumes[0].disk = DRBD_INCONSISTENT;
	assert_string_equal(choose(B), "refuse");
}

static void test_split_brain_outlasts_a_deleted_connection(void **state)
{
	begin(2);
	set_role(A, DRBD_SECONDARY);
	lose(A, B, NEW);
	nodes[B].drbd.npeers = 0;
	json_add_int(nodes[B].facts, "drbd_major", 9);
	assert_string_equal(choose(NOBODY), "ask");
	assert_string_equal(choose(B), "b>a");
}

static void test_split_brain_of_three(void **state)
{
	begin(3);
	for (unsigned int i = A; i <= B; i++) {
		lose(i, C, NEW);
		lose(C, i, OTHER);
	}
	assert_string_equal(choose(B), "a>c");
	assert_string_equal(choose(C), "c>ab!");
	/* The Primary's follower lets the other side connect. */
	peer_of(B, C)->connected = peer_of(C, B)->connected = true;
	assert_string_equal(choose(C), "c>ab!");
	nodes[C].drbd.volumes[0].disk = DRBD_OUTDATED;
	assert_string_equal(choose(C), "c>ab!");
	assert_string_equal(choose(B), "a>c");
	nodes[B].drbd.volumes[0].disk = DRBD_INCONSISTENT;
	assert_string_equal(choose(C), "refuse");
}

static void test_a_hold_can_end_without_the_third(void **state)
{
	begin(3);
	set_role(A, DRBD_SECONDARY);
	lose(A, C, NEW);
	lose(B, C, NEW);
	drbd_state_init(&nodes[C].drbd, "r0");
	assert_string_equal(choose(B), "refuse");
	held = true;
	assert_string_equal(choose(B), "b>");
	assert_string_equal(choose(C), "refuse");
}

static void test_mismatch_needs_a_choice(void **state)
{
	begin(3);
	peer_of(B, C)->volumes[0].out_of_sync_kib = 4;
	assert_string_equal(choose(NOBODY), "a>");
	peer_of(A, C)->volumes[0].out_of_sync_kib = 4;
	assert_string_equal(choose(NOBODY), "ask");
	assert_string_equal(choose(A), "a>c");
	assert_string_equal(choose(B), "a>c");
	assert_string_equal(choose(C), "c>ab!");
	/* An interrupted run may have invalidated only some of its volumes. */
	nodes[B].drbd.volumes[0].disk = DRBD_INCONSISTENT;
	assert_string_equal(choose(C), "c>ab!");
}

static void test_mismatch_leaves_no_replica_with_the_primarys_blocks(void **state)
{
	begin(3);
	peer_of(A, C)->volumes[0].out_of_sync_kib = 4;
	lose(B, C, OLD);
	lose(C, B, OLD);
	assert_string_equal(choose(A), "a>c");
	assert_string_equal(choose(C), "refuse");
	nodes[B].drbd.volumes[0].disk = DRBD_INCONSISTENT;
	assert_string_equal(choose(C), "refuse");
	nodes[B].to_overwrite = true;
	assert_string_equal(choose(C), "c>a!");
	nodes[B].to_overwrite = false;
	drbd_state_init(&nodes[B].drbd, "r0");
	assert_string_equal(choose(C), "c>a!");
}

static void test_distrust_needs_a_connection_and_a_current_replica(void **state)
{
	begin(3);
	assert_false(side_distrusts(&nodes[C], &nodes[A]));
	peer_of(C, A)->volumes[0].disk = DRBD_OUTDATED;
	assert_true(side_distrusts(&nodes[C], &nodes[A]));
	nodes[A].drbd.volumes[0].disk = DRBD_OUTDATED;
	assert_false(side_distrusts(&nodes[C], &nodes[A]));
	nodes[A].drbd.volumes[0].disk = DRBD_UPTODATE;
	lose(C, A, OLD);
	assert_false(side_distrusts(&nodes[C], &nodes[A]));
}

static void test_only_a_follower_of_the_source_refuses_a_victim(void **state)
{
	const struct sides sides = { nodes, .count = 3, .source = &nodes[A] };

	begin(3);
	lose(B, C, OLD);
	assert_false(side_refuses(&sides, &nodes[B], &nodes[C]));
	g_strlcpy(peer_of(B, C)->connection, "StandAlone", sizeof peer_of(B, C)->connection);
	assert_true(side_refuses(&sides, &nodes[B], &nodes[C]));

	*peer_of(A, C) = *peer_of(B, C);
	assert_false(side_refuses(&sides, &nodes[A], &nodes[C]));
	nodes[B].drbd.volumes[0].client = true;
	assert_false(side_refuses(&sides, &nodes[B], &nodes[C]));
	nodes[B].drbd.volumes[0].client = false;
	lose(B, A, OLD);
	assert_false(side_refuses(&sides, &nodes[B], &nodes[C]));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_primary_is_the_source),
		cmocka_unit_test(test_uptodate_alone_proves_nothing),
		cmocka_unit_test(test_split_brain_needs_a_choice),
		cmocka_unit_test(test_split_brain_outlasts_a_deleted_connection),
		cmocka_unit_test(test_split_brain_of_three),
		cmocka_unit_test(test_a_hold_can_end_without_the_third),
		cmocka_unit_test(test_mismatch_needs_a_choice),
		cmocka_unit_test(test_mismatch_leaves_no_replica_with_the_primarys_blocks),
		cmocka_unit_test(test_distrust_needs_a_connection_and_a_current_replica),
		cmocka_unit_test(test_only_a_follower_of_the_source_refuses_a_victim),
	};

	return cmocka_run_group_tests_name("sides", tests, NULL, NULL);
}
