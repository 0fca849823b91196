/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The search for a former owner record beside a disk on DRBD. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <cmocka.h>

#include "lib/owner/disk.h"
#include "lib/util/bounded.h"
#include "lib/vm/storage/storage_priv.h"
#include "tests/unit/wrap.h"

static int read_result, refusals, resource_result, conf_result;
static enum drbd_role role;

WRAP(int, stat, const char *path, struct stat *st)
{
	*st = (struct stat){ .st_mode = S_IFBLK, .st_rdev = makedev(DRBD_BLOCK_MAJOR, 0) };
	return 0;
}

WRAP(int, drbd_resource_of, int minor, struct ferry_deadline deadline, char *ret_resource,
     size_t size, struct ferry_error *err)
{
	return resource_result;
}

WRAP(int, drbd_conf_load, const char *resource, struct ferry_deadline deadline,
     struct drbd_conf *ret, struct ferry_error *err)
{
	*ret = (struct drbd_conf){ .nvolumes = 2 };
	return conf_result;
}

WRAP(int, drbd_get_state, const char *resource, struct ferry_deadline deadline,
     struct drbd_state *ret, struct ferry_error *err)
{
	ret->role = role;
	return 0;
}

WRAP(int, owner_disk_read, int minor, struct ferry_deadline deadline,
     struct owner_reading *ret_record, struct ferry_error *err)
{
	ret_record->state = OWNER_ABSENT;
	return read_result;
}

/* The search for a note of the record's position. */
WRAP(int, bounded, const char *what, bounded_fn fn, void *arg, void *reply, size_t size,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	return refusals-- > 0 ? -EAGAIN : 0;
}

static int check(int result, enum drbd_role drbd_role)
{
	static const struct domxml def = { .ndisks = 1 };
	const struct vm_opts opts = { .deadline = deadline_never() };
	const struct vm_ctx vm = { .opts = &opts };
	struct stat st;

	if (stat("", &st) < 0) /* on some platforms the symbol has another name */
		skip();
	read_result = result;
	role = drbd_role;
	return storage_shared.check_disks(&vm, &def, NULL);
}

static void test_no_record(void **state)
{
	assert_int_equal(check(0, DRBD_PRIMARY), 0);
	assert_int_equal(check(-ENOSPC, DRBD_PRIMARY), 0);
	assert_int_equal(check(-ENOENT, DRBD_ROLE_UNKNOWN), 0);
	assert_int_equal(check(-ENXIO, DRBD_ROLE_UNKNOWN), 0);
	assert_int_equal(check(-EMEDIUMTYPE, DRBD_SECONDARY), 0);
	assert_int_equal(check(-ENODATA, DRBD_SECONDARY), 0);
	assert_int_equal(check(-EAGAIN, DRBD_SECONDARY), 0);
	refusals = 1;
	assert_int_equal(check(0, DRBD_PRIMARY), 0);
}

static void test_no_answer(void **state)
{
	assert_int_equal(check(-ENOMEM, DRBD_PRIMARY), -EIO);
	assert_int_equal(check(-EAGAIN, DRBD_PRIMARY), -EIO);
	assert_int_equal(check(-EINVAL, DRBD_PRIMARY), -EIO);
}

static void test_unknown_volumes(void **state)
{
	conf_result = -EINVAL;
	assert_int_equal(check(0, DRBD_PRIMARY), -EIO);
	conf_result = 0;
	resource_result = -ETIMEDOUT;
	assert_int_equal(check(0, DRBD_PRIMARY), -EIO);
	resource_result = -ENXIO; /* an answer: the resource is down */
	assert_int_equal(check(0, DRBD_ROLE_UNKNOWN), 0);
	resource_result = 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_no_record),
		cmocka_unit_test(test_no_answer),
		cmocka_unit_test(test_unknown_volumes),
	};

	return cmocka_run_group_tests_name("shared", tests, NULL, NULL);
}
