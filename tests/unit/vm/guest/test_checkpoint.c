/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether a checkpoint is kept if its domain's instance outlives the save. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/checkpoint/image.h"
#include "lib/vm/guest/checkpoint.h"
#include "lib/vm/virt/save.h"
#include "tests/unit/wrap.h"

static int libvirt_result;
static bool stored;

WRAP(int, virt_get_info, struct virt_dom *dom, struct virt_info *ret_info, struct ferry_error *err)
{
	*ret_info = (struct virt_info){ .meta.state = RUN_META_HELD };
	return stored && libvirt_result == -ECONNRESET ? -EIO : 0;
}

WRAP(pid_t, virt_find_instance, const char *domain, const char *uuid)
{
	return 42;
}

WRAP(int, virt_instance_start, pid_t id, uint64_t *ret_start)
{
	return 0;
}

WRAP(bool, virt_instance_alive, pid_t id, uint64_t start)
{
	return true;
}

WRAP(int, virt_instance_wait_gone, pid_t id, uint64_t start, struct ferry_deadline deadline,
     struct ferry_error *err)
{
	return -ETIMEDOUT;
}

WRAP(int, virt_save_begin, struct virt_dom *dom, struct ferry_deadline deadline,
     struct virt_save **ret_save, struct ferry_error *err)
{
	return 0;
}

WRAP(int, virt_save_guard, struct virt_save *save, bool (*is_stored)(void *arg), void *arg,
     struct ferry_error *err)
{
	return 0;
}

WRAP(int, virt_save_end, struct virt_save *save, bool durable, struct ferry_error *err)
{
	return libvirt_result;
}

WRAP(int, image_pack, const struct image_source *src, const struct image_opts *opts,
     struct store_writer *writer, struct manifest *manifest, struct ferry_error *err)
{
	return 0;
}

WRAP(int, signature_sign, const struct signing_key *key, struct manifest *manifest,
     struct ferry_error *err)
{
	return 0;
}

WRAP(int, store_prepare, struct store_writer *writer, const struct manifest *manifest,
     struct ferry_error *err)
{
	return 0;
}

WRAP(int, store_commit, struct store_writer *writer, const struct manifest *manifest,
     struct ferry_error *err)
{
	stored = true;
	return 0;
}

WRAP(int, store_remove, const struct store *store, const char *domain, const char *id,
     struct ferry_error *err)
{
	stored = false;
	return 0;
}

static int save_with(int result)
{
	const struct checkpoint_opts opts = { .reason = "stop" };
	const struct guest_ctx ctx = { .resource = "r0" };
	struct checkpoint_writer writer = { 0 };

	libvirt_result = result;
	stored = false;
	return checkpoint_save(NULL, &ctx, &opts, &writer, NULL);
}

static int fail_to_flush(void *arg, struct ferry_error *err)
{
	return -EIO;
}

static void test_failed_flush_commits_nothing(void **state)
{
	const struct checkpoint_opts opts = { .reason = "stop", .written = fail_to_flush };
	const struct guest_ctx ctx = { .resource = "r0" };
	struct checkpoint_writer writer = { 0 };

	libvirt_result = 0;
	stored = false;
	assert_int_equal(checkpoint_save(NULL, &ctx, &opts, &writer, NULL), -EIO);
	assert_false(stored);
}

static void test_slow_exit_keeps_checkpoint(void **state)
{
	assert_int_equal(save_with(0), 0);
	assert_true(stored);
}

static void test_failed_save_deletes_checkpoint(void **state)
{
	assert_int_equal(save_with(-EIO), -EIO);
	assert_false(stored);
}

static void test_lost_libvirtd_keeps_checkpoint(void **state)
{
	assert_int_equal(save_with(-ECONNRESET), 0);
	assert_true(stored);
}

static void test_late_commit_keeps_checkpoint(void **state)
{
	assert_int_equal(save_with(-ETIMEDOUT), 0);
	assert_true(stored);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_failed_flush_commits_nothing),
		cmocka_unit_test(test_slow_exit_keeps_checkpoint),
		cmocka_unit_test(test_failed_save_deletes_checkpoint),
		cmocka_unit_test(test_lost_libvirtd_keeps_checkpoint),
		cmocka_unit_test(test_late_commit_keeps_checkpoint),
	};

	return cmocka_run_group_tests_name("guest_checkpoint", tests, NULL, NULL);
}
