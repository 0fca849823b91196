/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the state table guarantees, for all of its inputs. */
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/admin/cross/protocol.h"

#define FOR_ALL_INPUTS \
	for (enum cross_memory memory = MEMORY_MOVING; memory <= MEMORY_STAYED; memory++) \
		for (enum cross_state peer = CROSS_UNKNOWN; peer <= CROSS_ABORTED; peer++)

static void test_source(void **state)
{
	(void)state;
	FOR_ALL_INPUTS
	{
		const enum cross_state next = cross_next(CROSS_SENDING, memory, peer);
		const bool has_nothing = peer == CROSS_ABORTED || peer == CROSS_NONE;
		const bool forced = peer == CROSS_COMMITTED && memory != MEMORY_MOVING;

		assert_int_equal(next == CROSS_COMMITTED,
				 forced || (memory == MEMORY_MOVED && peer == CROSS_ARRIVED));
		assert_int_equal(next == CROSS_ABORTED,
				 !forced && (memory == MEMORY_STAYED ||
					     (memory == MEMORY_MOVED && has_nothing)));
	}
}

static void test_destination(void **state)
{
	(void)state;
	FOR_ALL_INPUTS
	{
		const enum cross_state next = cross_next(CROSS_RECEIVING, memory, peer);
		const bool decided = peer == CROSS_COMMITTED || peer == CROSS_ABORTED;

		assert_int_equal(next == CROSS_ARRIVED, memory == MEMORY_MOVED);
		assert_int_equal(next == CROSS_ABORTED,
				 memory != MEMORY_MOVED && peer != CROSS_SENDING);
		assert_int_equal(cross_next(CROSS_ARRIVED, memory, peer),
				 decided ? peer : CROSS_ARRIVED);
	}
}

static void test_decisions_are_final(void **state)
{
	(void)state;
	FOR_ALL_INPUTS
	{
		assert_int_equal(cross_next(CROSS_COMMITTED, memory, peer), CROSS_COMMITTED);
		assert_int_equal(cross_next(CROSS_ABORTED, memory, peer), CROSS_ABORTED);
		assert_int_equal(cross_next(CROSS_NONE, memory, peer), CROSS_NONE);
	}
}

static void test_names(void **state)
{
	(void)state;
	for (enum cross_state s = CROSS_UNKNOWN; s <= CROSS_ABORTED; s++)
		assert_int_equal(cross_state_parse(cross_state_name(s)), s);
	assert_int_equal(cross_state_parse(""), CROSS_UNKNOWN);
	assert_int_equal(cross_state_parse("commit"), CROSS_UNKNOWN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_source),
		cmocka_unit_test(test_destination),
		cmocka_unit_test(test_decisions_are_final),
		cmocka_unit_test(test_names),
	};

	return cmocka_run_group_tests_name("protocol", tests, NULL, NULL);
}
