/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The lifetime of a handoff record, with the file kept in memory. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <sys/types.h>

#include <cmocka.h>

#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/drbd_agent/handoff_file.h"
#include "lib/util/deadline.h"
#include "lib/util/io.h"

static char file[64];
static bool full, idle, unreachable;
static int64_t now;
static int idle_queries;

int __wrap_io_read_file(const char *path, size_t max, char **ret_buf, size_t *ret_len);
int __wrap_io_replace_file(const char *path, const void *buf, size_t len, mode_t mode);
int __wrap_io_remove_file(const char *path);
int __wrap_io_make_dirs(const char *path, mode_t mode);
int64_t __wrap_now_ms(void);
int __wrap_pacemaker_is_idle(struct ferry_deadline deadline, struct ferry_error *err);

int __wrap_io_read_file(const char *path, size_t max, char **ret_buf, size_t *ret_len)
{
	(void)max;
	assert_string_equal(path, "/run/ferry/drbd/r0.gate-handoff");
	if (!file[0])
		return -ENOENT;
	*ret_buf = strdup(file);
	*ret_len = strlen(file);
	return 0;
}

int __wrap_io_replace_file(const char *path, const void *buf, size_t len, mode_t mode)
{
	(void)path;
	(void)mode;
	if (full)
		return -ENOSPC;
	assert_true(len < sizeof file);
	memcpy(file, buf, len);
	file[len] = '\0';
	return 0;
}

int __wrap_io_remove_file(const char *path)
{
	(void)path;
	file[0] = '\0';
	return 0;
}

int __wrap_io_make_dirs(const char *path, mode_t mode)
{
	(void)path;
	(void)mode;
	return 0;
}

int64_t __wrap_now_ms(void)
{
	return now;
}

int __wrap_pacemaker_is_idle(struct ferry_deadline deadline, struct ferry_error *err)
{
	(void)deadline;
	(void)err;
	idle_queries++;
	if (unreachable)
		return -EIO;
	return idle;
}

static int setup(void **state)
{
	(void)state;
	file[0] = '\0';
	full = idle = unreachable = false;
	now = 1000000;
	idle_queries = 0;
	return 0;
}

static enum handoff recorded(bool *ret_fresh)
{
	return handoff_file_read(HANDOFF_GATE, "r0", ret_fresh);
}

static void perform(enum handoff change)
{
	assert_int_equal(handoff_file_begin(HANDOFF_GATE, "r0", change, NULL), 0);
	handoff_file_done(HANDOFF_GATE, "r0", change);
}

static void test_record_lasts_until_undone(void **state)
{
	(void)state;
	assert_int_equal(recorded(NULL), HANDOFF_NONE);
	perform(HANDOFF_RELEASED);
	assert_int_equal(recorded(NULL), HANDOFF_RELEASED);
	/* The record remains until the reversal is complete. */
	assert_int_equal(handoff_file_begin(HANDOFF_GATE, "r0", HANDOFF_ACQUIRED, NULL), 0);
	assert_int_equal(recorded(NULL), HANDOFF_RELEASED);
	handoff_file_done(HANDOFF_GATE, "r0", HANDOFF_ACQUIRED);
	assert_int_equal(recorded(NULL), HANDOFF_NONE);
	perform(HANDOFF_ACQUIRED);
	assert_int_equal(recorded(NULL), HANDOFF_ACQUIRED);
	perform(HANDOFF_RELEASED);
	assert_int_equal(recorded(NULL), HANDOFF_NONE);
}

/* No handoff can begin, but one that is recorded can still be undone. */
static void test_file_system_full(void **state)
{
	(void)state;
	full = true;
	assert_int_equal(handoff_file_begin(HANDOFF_GATE, "r0", HANDOFF_RELEASED, NULL), -ENOSPC);
	assert_int_equal(recorded(NULL), HANDOFF_NONE);
	full = false;
	perform(HANDOFF_RELEASED);
	full = true;
	perform(HANDOFF_ACQUIRED);
	assert_int_equal(recorded(NULL), HANDOFF_NONE);
}

static void test_overdue_confirmation(void **state)
{
	bool fresh;

	(void)state;
	perform(HANDOFF_RELEASED);
	now += HANDOFF_FRESH_MS - 1;
	idle = true;
	assert_int_equal(recorded(&fresh), HANDOFF_RELEASED);
	assert_true(fresh);
	assert_int_equal(idle_queries, 0);
	now += 1;
	assert_int_equal(recorded(&fresh), HANDOFF_RELEASED);
	assert_false(fresh);
	/* Another guest's migration may delay the confirmation. */
	idle = false;
	assert_int_equal(recorded(&fresh), HANDOFF_RELEASED);
	assert_true(fresh);
	unreachable = true;
	assert_int_equal(recorded(&fresh), HANDOFF_RELEASED);
	assert_true(fresh); /* a degraded monitor would delay the fencing of a dead DC */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_record_lasts_until_undone, setup),
		cmocka_unit_test_setup(test_file_system_full, setup),
		cmocka_unit_test_setup(test_overdue_confirmation, setup),
	};

	return cmocka_run_group_tests_name("handoff_file", tests, NULL, NULL);
}
