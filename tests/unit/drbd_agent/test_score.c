/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Promotion scores: every disk state, with and without a connected peer. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/drbd_agent/actions.h"

static struct drbd_state with_disks(enum drbd_disk a, enum drbd_disk b, bool connected)
{
	struct drbd_state drbd;

	drbd_state_init(&drbd, "r0");
	drbd.exists = drbd.initial_done = true;
	drbd.role = DRBD_SECONDARY;
	drbd.nvolumes = 2;
	drbd.volumes[0] = (struct drbd_volume){ .volume = 0, .disk = a };
	drbd.volumes[1] = (struct drbd_volume){ .volume = 1, .disk = b };
	drbd.npeers = 1;
	drbd.peers[0].connected = connected;
	return drbd;
}

static void test_every_pair_of_disks(void **state)
{
	(void)state;
	for (int a = DRBD_DISKLESS; a <= DRBD_UPTODATE; a++)
		for (int b = DRBD_DISKLESS; b <= DRBD_UPTODATE; b++)
			for (int connected = 0; connected < 2; connected++) {
				struct drbd_state drbd =
					with_disks((enum drbd_disk)a, (enum drbd_disk)b, connected);
				const int worse = a < b ? a : b;

				assert_int_equal(drbd_agent_score(&drbd),
						 worse == DRBD_UPTODATE ? DRBD_AGENT_SCORE_UPTODATE
									: -1);
				assert_int_equal(drbd_agent_awaits_peer(&drbd),
						 worse == DRBD_CONSISTENT && !connected);
			}
}

/* Otherwise "crm resource clear" would pull the guest back. */
static void test_role_is_ignored(void **state)
{
	struct drbd_state drbd = with_disks(DRBD_UPTODATE, DRBD_UPTODATE, true);

	(void)state;
	drbd.role = DRBD_PRIMARY;
	assert_int_equal(drbd_agent_score(&drbd), DRBD_AGENT_SCORE_UPTODATE);
	drbd.peers[0].connected = false;
	assert_int_equal(drbd_agent_score(&drbd), DRBD_AGENT_SCORE_UPTODATE);
}

static void test_down_or_empty(void **state)
{
	struct drbd_state drbd = with_disks(DRBD_UPTODATE, DRBD_UPTODATE, true);

	(void)state;
	drbd.exists = false;
	assert_int_equal(drbd_agent_score(&drbd), -1);
	drbd.exists = true;
	drbd.nvolumes = 0;
	assert_int_equal(drbd_agent_score(&drbd), -1);
	drbd.npeers = 0;
	assert_int_equal(drbd_agent_score(&drbd), -1);
}

static void test_survivors_wait_for_each_other(void **state)
{
	struct drbd_state drbd = with_disks(DRBD_CONSISTENT, DRBD_CONSISTENT, true);

	(void)state;
	assert_false(drbd_agent_is_catching_up(&drbd));
	drbd.npeers = 2;
	assert_true(drbd_agent_is_catching_up(&drbd));
	drbd.peers[0].connected = false;
	assert_false(drbd_agent_is_catching_up(&drbd));
	drbd = with_disks(DRBD_UPTODATE, DRBD_UPTODATE, true);
	drbd.npeers = 2;
	assert_false(drbd_agent_is_catching_up(&drbd));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_pair_of_disks),
		cmocka_unit_test(test_role_is_ignored),
		cmocka_unit_test(test_down_or_empty),
		cmocka_unit_test(test_survivors_wait_for_each_other),
	};

	return cmocka_run_group_tests_name("drbd_agent_score", tests, NULL, NULL);
}
