/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Deadline arithmetic. */
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/util/deadline.h"

static void test_deadlines(void **state)
{
	struct ferry_deadline never = deadline_never(), past = { now_ms() - 1 },
			      soon = deadline_in(60000);

	(void)state;
	assert_int_equal(deadline_poll_ms(never), -1);
	assert_false(deadline_passed(never));
	assert_int_equal(deadline_poll_ms(past), 0);
	assert_true(deadline_passed(past));
	assert_true(deadline_passed(deadline_in(0)) && !deadline_passed(soon));
	assert_in_range(deadline_poll_ms(soon), 1, 60000);
	assert_true(deadline_min(soon, 3600000).at == soon.at);
	assert_in_range(soon.at - deadline_reserve(soon, 5, 60000).at, 11000, 12000);
	assert_true(soon.at - deadline_reserve(soon, 5, 3000).at == 3000);
	assert_in_range(deadline_reserve(never, 5, 3000).at - now_ms(), 0, 3000);
	assert_true(deadline_min(never, 1000).at < soon.at);
	assert_true(deadline_min(past, 1000).at == past.at);
	assert_int_equal(deadline_poll_ms(deadline_in((int64_t)INT_MAX * 4)), INT_MAX);
	assert_true(deadline_in(INT64_MAX).at == INT64_MAX);
	assert_true(deadline_min(never, INT64_MAX).at == INT64_MAX);
	deadline_sleep(past, 3600000); /* returns at once */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_deadlines),
	};

	return cmocka_run_group_tests_name("deadline", tests, NULL, NULL);
}
