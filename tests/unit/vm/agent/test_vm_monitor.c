/* SPDX-License-Identifier: GPL-2.0-or-later */
/* vm_monitor() reports "not running" only with proof: Pacemaker then starts the guest elsewhere. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/util/bounded.h"
#include "lib/util/ocf.h"
#include "lib/vm/agent/vm.h"
#include "lib/vm/virt/hypervisor.h"
#include "tests/unit/wrap.h"

static pid_t search_result;
static bool libvirt_answers;

WRAP(pid_t, virt_find_instance, const char *domain, const char *uuid)
{
	return search_result;
}

/* If libvirt answers, it does not know the domain. */
WRAP(int, vm_ctx_connect, struct vm_ctx *vm, struct ferry_error *err)
{
	vm->info = (struct virt_info){ .state = VIRT_OFF };
	return libvirt_answers ? 0 : error_set(err, OCF_ERR_GENERIC, ECONNREFUSED, "mock");
}

/* Returns the agent's exit code. */
static int monitor(pid_t found, bool answers)
{
	const struct vm_opts opts = { .domain = "test-vm-monitor",
				      .node = "node1",
				      .deadline = { INT64_MAX } };
	struct ferry_error err = FERRY_ERROR_INIT;
	int code;

	search_result = found;
	libvirt_answers = answers;
	return vm_monitor(&opts, false, &code, NULL, &err) < 0 ? err.code : code;
}

static void test_absent(void **state)
{
	assert_int_equal(monitor(0, true), OCF_NOT_RUNNING);
	assert_int_equal(monitor(0, false), OCF_NOT_RUNNING);
}

static void test_unknown_is_not_absent(void **state)
{
	assert_int_equal(monitor(-EMFILE, true), OCF_ERR_GENERIC);
	assert_int_equal(monitor(-EMFILE, false), OCF_ERR_GENERIC);
}

static void test_qemu_without_domain(void **state)
{
	assert_int_equal(monitor(INT32_MAX, true), OCF_ERR_GENERIC);
	assert_int_equal(monitor(INT32_MAX, false), OCF_ERR_GENERIC);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_absent),
		cmocka_unit_test(test_unknown_is_not_absent),
		cmocka_unit_test(test_qemu_without_domain),
	};

	bounded_inline_nested(); /* A child would inherit cmocka's signal handlers. */
	return cmocka_run_group_tests_name("vm_monitor", tests, NULL, NULL);
}
