/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which QEMU is the guest, and whether the guest's record exists. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/util/statefile.h"
#include "lib/vm/resource/identity.h"
#include "lib/vm/resource/migration_file.h"
#include "lib/vm/virt/hypervisor.h"
#include "tests/unit/wrap.h"

#define PID 700
#define START 9000

static struct migration_record record;
static bool active;
static int read_error;

WRAP(pid_t, virt_find_instance, const char *domain, const char *uuid)
{
	return PID;
}

WRAP(int, virt_instance_start, pid_t id, uint64_t *ret_start)
{
	*ret_start = START;
	return 0;
}

WRAP(bool, virt_status_active, const char *domain, struct domstatus *ret_status)
{
	return active;
}

WRAP(int, migration_file_read, const char *domain, struct migration_record *ret_record,
     struct ferry_error *err)
{
	*ret_record = record;
	return 0;
}

WRAP(int, statefile_read, const struct statefile *file, const char *key, char **ret_text,
     size_t *ret_len, struct ferry_error *err)
{
	return read_error;
}

static pid_t find(enum migration_phase phase, pid_t pid, uint64_t start)
{
	const struct vm_ctx vm = { .domain = "vm1" };

	record.phase = phase;
	record.source_pid = pid;
	record.source_start_time = start;
	return vm_find_instance(&vm);
}

/* A QEMU that is still exiting after its migration is not the guest. */
static void test_exiting_source(void **state)
{
	assert_int_equal(find(MIGRATION_SENT, PID, START), 0);
	assert_int_equal(find(MIGRATION_COMMITTED, PID, START), 0);
	assert_int_equal(find(MIGRATION_SENDING, PID, START), PID);
	assert_int_equal(find(MIGRATION_IN_DOUBT, PID, START), PID);
	assert_int_equal(find(MIGRATION_COMMITTED, PID + 1, START), PID);
	assert_int_equal(find(MIGRATION_COMMITTED, PID, START + 1), PID);
	active = true;
	assert_int_equal(find(MIGRATION_COMMITTED, PID, START), PID);
}

static void test_unreadable_is_not_missing(void **state)
{
	read_error = -ENOENT;
	assert_true(vm_identity_missing("vm1"));
	read_error = -ENFILE;
	assert_false(vm_identity_missing("vm1"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_exiting_source),
		cmocka_unit_test(test_unreadable_is_not_missing),
	};

	return cmocka_run_group_tests_name("identity", tests, NULL, NULL);
}
