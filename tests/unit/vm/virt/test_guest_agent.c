/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calculation of the guest agent timeout. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/vm/virt/guest_agent.h"

static void test_returns_before_deadline(void **state)
{
	(void)state;
	for (int left = 0; left <= 120; left++) {
		int wait = virt_agent_wait_s(left * 1000 + 999);
		int guest_sync = wait < 5 ? wait : 5; /* qemuAgentGuestSync() of libvirt */

		assert_in_range(wait + guest_sync, left > 0 ? left - 1 : 0, left);
	}
}

static void test_typical_timeouts(void **state)
{
	(void)state;
	assert_int_equal(virt_agent_wait_s(60000), 55); /* the timeout for a freeze */
	assert_int_equal(virt_agent_wait_s(15000), 10);
	assert_int_equal(virt_agent_wait_s(1999), 0); /* to libvirt 0 means: do not wait */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_returns_before_deadline),
		cmocka_unit_test(test_typical_timeouts),
	};

	return cmocka_run_group_tests_name("virt_agent", tests, NULL, NULL);
}
