/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The progress line of ferry migrate. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "helpers/ferry/progress.h"
#include "lib/admin/status/state.h"
#include "lib/util/units.h"

static void test_only_the_first_iteration_has_an_estimate(void **state)
{
	struct guest_state vm = { .total = 40 * MIB, .remaining = 10 * MIB, .rate = 2 * MIB };
	g_autofree char *first = NULL, *later = NULL;

	(void)state;
	vm.iteration = 1;
	first = progress_format_precopy(&vm);
	assert_string_equal(first, "[###############.....] 75% of 40 MiB, 2.0 MiB/s, 0:05 left");
	vm.iteration = 15;
	vm.throttle = 40;
	later = progress_format_precopy(&vm);
	assert_string_equal(later, "iteration 15, 10.0 MiB dirty, 2.0 MiB/s, throttled by 40%");
}

static void test_paused_guest_is_not_stopping(void **state)
{
	struct guest_state vm = { .node = "a", .state = STATE_PAUSED };

	(void)state;
	assert_string_equal(progress_get_phase(&vm, "b"), "waiting for Pacemaker");
	assert_string_equal(progress_get_phase(&vm, "a"), "waiting for Pacemaker");
	vm.state = STATE_STOPPING;
	assert_string_equal(progress_get_phase(&vm, "b"), "stopping on the source");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_only_the_first_iteration_has_an_estimate),
		cmocka_unit_test(test_paused_guest_is_not_stopping),
	};

	return cmocka_run_group_tests_name("progress", tests, NULL, NULL);
}
