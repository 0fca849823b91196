/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The error report of drbd_agent_start(). */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/drbd/upgrade.h"
#include "lib/drbd_agent/actions.h"
#include "lib/util/ocf.h"
#include "tests/unit/wrap.h"

WRAP(int, drbd_load_module, struct ferry_deadline deadline, struct ferry_error *err)
{
	return 0;
}

WRAP(int, drbd_upgrade_exclude, const char *resource, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	return dup(STDERR_FILENO);
}

WRAP(void, drbd_upgrade_explain, const char *resource, struct ferry_deadline deadline,
     struct ferry_error *err)
{
}

WRAP(int, drbd_get_state, const char *resource, struct ferry_deadline deadline,
     struct drbd_state *ret, struct ferry_error *err)
{
	ret->exists = true;
	return 0;
}

WRAP(int, drbd_snapshot_update, const char *resource, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	return 0;
}

WRAP(int, drbd_snapshot_read, const char *resource, struct drbd_conf *ret_conf)
{
	return -ENOENT;
}

static void test_unreadable_snapshot(void **state)
{
	const struct drbd_agent_opts opts = { .resource = "r0" };
	struct ferry_error err = FERRY_ERROR_INIT;

	assert_int_equal(drbd_agent_start(&opts, &err), -EIO);
	assert_int_equal(err.code, OCF_ERR_GENERIC);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_unreadable_snapshot),
	};

	return cmocka_run_group_tests_name("start", tests, NULL, NULL);
}
