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
#include "lib/vm/guest/qemu_ga.h"
#include "lib/vm/migration/recover.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/virt/hypervisor.h"
#include "tests/unit/wrap.h"

static pid_t search_result;
static bool libvirt_answers, running, abandoned;

WRAP(pid_t, virt_find_instance, const char *domain, const char *uuid)
{
	return search_result;
}

WRAP(bool, virt_status_active, const char *domain, struct domstatus *ret_status)
{
	*ret_status = (struct domstatus){ .state = VIRT_RUNNING };
	return running;
}

WRAP(int, qemu_ga_thaw, struct virt_dom *dom, const char *name, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	return 0;
}

WRAP(bool, migration_is_abandoned, const char *domain)
{
	return abandoned;
}

WRAP(int, migration_recover, const char *domain, const struct vm_opts *opts,
     struct ferry_error *err)
{
	abandoned = false;
	return 0;
}

WRAP(int, vm_ctx_connect, struct vm_ctx *vm, struct ferry_error *err)
{
	vm->info = (struct virt_info){ .state = running ? VIRT_RUNNING : VIRT_OFF };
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

/* libvirt's job has ended by itself. The record must not get a later migration cancelled. */
static void test_abandoned_migration_without_a_job(void **state)
{
	running = abandoned = true;
	assert_int_equal(monitor(INT32_MAX, true), OCF_SUCCESS);
	assert_false(abandoned);
	running = false;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_absent),
		cmocka_unit_test(test_unknown_is_not_absent),
		cmocka_unit_test(test_qemu_without_domain),
		cmocka_unit_test(test_abandoned_migration_without_a_job),
	};

	bounded_inline_nested(); /* A child would inherit cmocka's signal handlers. */
	return cmocka_run_group_tests_name("vm_monitor", tests, NULL, NULL);
}
