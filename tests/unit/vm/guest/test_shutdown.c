/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A shutdown or a destruction while the search for the instance fails. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/vm/guest/guest.h"
#include "tests/unit/wrap.h"

static pid_t found;
static int start_result;
static bool obeys;

WRAP(pid_t, virt_find_instance, const char *domain, const char *uuid)
{
	return found;
}

WRAP(int, virt_instance_start, pid_t id, uint64_t *ret_start)
{
	return start_result;
}

WRAP(int, virt_shutdown, struct virt_dom *dom, enum virt_shutdown_mode mode,
     struct ferry_error *err)
{
	if (obeys)
		found = 0;
	return 0;
}

WRAP(void, deadline_sleep, struct ferry_deadline deadline, int64_t ms)
{
}

static int shut_down(pid_t pid, int start, struct ferry_deadline deadline)
{
	const struct virt_info info = { .state = VIRT_RUNNING };

	found = pid;
	start_result = start;
	return guest_shut_down(NULL, &info, VIRT_SHUTDOWN_DEFAULT, deadline, NULL);
}

static void test_gone(void **state)
{
	assert_int_equal(shut_down(0, 0, deadline_in(0)), 0);
	assert_int_equal(shut_down(42, -ESRCH, deadline_in(0)), 0);
}

static void test_unknown(void **state)
{
	assert_int_equal(shut_down(-EIO, 0, deadline_in(0)), -EIO);
	assert_int_equal(shut_down(42, -EIO, deadline_in(0)), -EIO);
}

static void test_asked_anyway(void **state)
{
	obeys = true;
	assert_int_equal(shut_down(-EIO, 0, deadline_never()), 0);
	assert_int_equal(found, 0);
}

WRAP(int, virt_destroy, struct virt_dom *dom, struct ferry_error *err)
{
	found = mock_type(pid_t);
	return 0;
}

WRAP(int, virt_instance_wait_gone, pid_t id, uint64_t start, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	return -ETIMEDOUT;
}

/* The search gives BEFORE until libvirt has destroyed the domain, and then AFTER. */
static int destroy(pid_t before, pid_t after, int start, struct ferry_deadline deadline)
{
	const struct virt_info info = { .state = VIRT_RUNNING };

	found = before;
	start_result = start;
	will_return(__wrap_virt_destroy, after);
	return guest_destroy(NULL, &info, deadline, NULL);
}

static void test_destroy_needs_proof(void **state)
{
	assert_int_equal(destroy(-EIO, -EIO, 0, deadline_in(0)), -EIO);
	assert_int_equal(destroy(42, 42, -EIO, deadline_in(0)), -EIO);
	assert_int_equal(destroy(-EIO, 42, 0, deadline_never()), -ETIMEDOUT);
	assert_int_equal(destroy(-EIO, 0, 0, deadline_never()), 0);
	assert_int_equal(destroy(42, 0, -ESRCH, deadline_in(0)), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_gone),
		cmocka_unit_test(test_unknown),
		cmocka_unit_test(test_asked_anyway),
		cmocka_unit_test(test_destroy_needs_proof),
	};

	return cmocka_run_group_tests_name("shutdown", tests, NULL, NULL);
}
