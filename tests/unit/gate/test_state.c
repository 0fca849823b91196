/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The gate's state machine: every transition, and convergence from every state. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/gate/state.h"
#include "lib/util/ocf.h"

static void test_every_cell(void **state)
{
	static const struct {
		enum gate_state current;
		enum gate_operation open, closed, absent;
		int code;
	} expected[] = {
		{ GATE_ABSENT, GATE_CREATE_CLOSED, GATE_CREATE_CLOSED, GATE_DONE, OCF_NOT_RUNNING },
		{ GATE_CLOSED, GATE_LOAD_LINEAR, GATE_DONE, GATE_REMOVE, OCF_NOT_RUNNING },
		{ GATE_OPEN, GATE_DONE, GATE_LOAD_ERROR, GATE_LOAD_ERROR, OCF_SUCCESS },
		{ GATE_CLOSED_SUSPENDED, GATE_RESUME, GATE_RESUME, GATE_RESUME, OCF_NOT_RUNNING },
		{ GATE_OPEN_SUSPENDED, GATE_LOAD_LINEAR, GATE_LOAD_ERROR, GATE_LOAD_ERROR,
		  OCF_ERR_GENERIC },
		{ GATE_CLOSED_LOADED, GATE_CLEAR, GATE_CLEAR, GATE_CLEAR, OCF_NOT_RUNNING },
		{ GATE_OPEN_LOADED, GATE_CLEAR, GATE_CLEAR, GATE_CLEAR, OCF_ERR_GENERIC },
		{ GATE_FOREIGN, GATE_REFUSE, GATE_REFUSE, GATE_REFUSE, OCF_ERR_GENERIC },
	};

	(void)state;
	assert_int_equal(sizeof expected / sizeof expected[0], GATE_STATES);
	for (size_t i = 0; i < GATE_STATES; i++) {
		assert_int_equal(expected[i].current, i);
		assert_int_equal(gate_next(expected[i].current, GATE_WANT_OPEN), expected[i].open);
		assert_int_equal(gate_next(expected[i].current, GATE_WANT_CLOSED),
				 expected[i].closed);
		assert_int_equal(gate_next(expected[i].current, GATE_WANT_ABSENT),
				 expected[i].absent);
		assert_int_equal(gate_monitor_code(expected[i].current), expected[i].code);
		assert_string_not_equal(gate_state_name(expected[i].current), "unknown");
	}
	assert_int_equal(gate_next(GATE_STATES, GATE_WANT_OPEN), GATE_REFUSE);
	assert_int_equal(gate_next(GATE_CLOSED, (enum gate_goal)7), GATE_REFUSE);
	assert_int_equal(gate_monitor_code(GATE_STATES), OCF_ERR_GENERIC);
	assert_string_equal(gate_state_name(GATE_STATES), "unknown");
}

/* A model of device-mapper. */
static enum gate_state apply(enum gate_state current, enum gate_operation operation)
{
	switch (operation) {
	case GATE_CREATE_CLOSED:
	case GATE_LOAD_ERROR:
		return GATE_CLOSED;
	case GATE_LOAD_LINEAR:
		return GATE_OPEN;
	case GATE_CLEAR:
		return current == GATE_OPEN_LOADED ? GATE_OPEN : GATE_CLOSED;
	case GATE_RESUME:
		/* Resuming an open gate would let its queued writes through. */
		assert_int_equal(current, GATE_CLOSED_SUSPENDED);
		return GATE_CLOSED;
	case GATE_REMOVE:
		assert_int_equal(current, GATE_CLOSED);
		return GATE_ABSENT;
	case GATE_DONE:
	case GATE_REFUSE:
		break;
	}
	return current;
}

static void test_every_path_terminates(void **state)
{
	static const enum gate_state goal_state[] = { GATE_OPEN, GATE_CLOSED, GATE_ABSENT };

	(void)state;
	for (enum gate_goal goal = GATE_WANT_OPEN; goal <= GATE_WANT_ABSENT; goal++)
		for (enum gate_state from = 0; from < GATE_STATES; from++) {
			enum gate_state current = from;
			enum gate_operation operation = gate_next(current, goal);
			int n = 0;

			for (; operation != GATE_DONE && operation != GATE_REFUSE;
			     operation = gate_next(current, goal)) {
				/* Closing or removing never opens the gate. */
				if (goal != GATE_WANT_OPEN)
					assert_int_not_equal(operation, GATE_LOAD_LINEAR);
				current = apply(current, operation);
				assert_true(++n <= 3);
			}
			assert_int_equal(operation == GATE_REFUSE, from == GATE_FOREIGN);
			if (operation == GATE_DONE)
				assert_int_equal(current, goal_state[goal]);
		}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_cell),
		cmocka_unit_test(test_every_path_terminates),
	};

	return cmocka_run_group_tests_name("gate_state", tests, NULL, NULL);
}
