/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The record of an early hand-off: when it stands, when it ends, and when a monitor has to say a
 * word. The file is in memory here. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <sys/types.h>

#include <cmocka.h>

#include "lib/cluster/cluster.h"
#include "lib/disk/handoff_file.h"
#include "lib/util/deadline.h"
#include "lib/util/io.h"

static char file[64];
static bool full, idle, silent;
static int64_t now;
static int asked;

int __wrap_io_read_file(const char *path, size_t max, char **ret_buf, size_t *ret_len);
int __wrap_io_replace_file(const char *path, const void *buf, size_t len, mode_t mode);
int __wrap_io_remove_file(const char *path);
int __wrap_io_make_dirs(const char *path, mode_t mode);
int64_t __wrap_now_ms(void);
int __wrap_cluster_is_idle(struct ferry_deadline d, bool *ret_idle, struct ferry_error *e);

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

int __wrap_cluster_is_idle(struct ferry_deadline d, bool *ret_idle, struct ferry_error *e)
{
	(void)d;
	(void)e;
	asked++;
	if (silent)
		return -EIO;
	*ret_idle = idle;
	return 0;
}

static int anew(void **state)
{
	(void)state;
	file[0] = '\0';
	full = idle = silent = false;
	now = 1000000;
	asked = 0;
	return 0;
}

static enum handoff stands(bool *ret_fresh)
{
	return handoff_file_read(HANDOFF_GATE, "r0", ret_fresh);
}

static void does(enum handoff h)
{
	assert_int_equal(handoff_file_begin(HANDOFF_GATE, "r0", h, NULL), 0);
	handoff_file_done(HANDOFF_GATE, "r0", h);
}

static void test_it_stands_until_it_is_undone(void **state)
{
	(void)state;
	assert_int_equal(stands(NULL), HANDOFF_NONE);
	does(HANDOFF_RELEASED);
	assert_int_equal(stands(NULL), HANDOFF_RELEASED);
	/* Turned back: while that is under way the old belief still differs from what is. */
	assert_int_equal(handoff_file_begin(HANDOFF_GATE, "r0", HANDOFF_ACQUIRED, NULL), 0);
	assert_int_equal(stands(NULL), HANDOFF_RELEASED);
	handoff_file_done(HANDOFF_GATE, "r0", HANDOFF_ACQUIRED);
	assert_int_equal(stands(NULL), HANDOFF_NONE);
	does(HANDOFF_ACQUIRED);
	assert_int_equal(stands(NULL), HANDOFF_ACQUIRED);
	does(HANDOFF_RELEASED);
	assert_int_equal(stands(NULL), HANDOFF_NONE);
}

/* Then nothing is done ahead of Pacemaker; but what was can be undone. */
static void test_no_room(void **state)
{
	(void)state;
	full = true;
	assert_int_equal(handoff_file_begin(HANDOFF_GATE, "r0", HANDOFF_RELEASED, NULL), -ENOSPC);
	assert_int_equal(stands(NULL), HANDOFF_NONE);
	full = false;
	does(HANDOFF_RELEASED);
	full = true;
	does(HANDOFF_ACQUIRED);
	assert_int_equal(stands(NULL), HANDOFF_NONE);
}

static void test_when_a_word_is_due(void **state)
{
	bool fresh;

	(void)state;
	does(HANDOFF_RELEASED);
	now += HANDOFF_FRESH_MS - 1;
	idle = true;
	assert_int_equal(stands(&fresh), HANDOFF_RELEASED);
	assert_true(fresh);
	assert_int_equal(asked, 0);
	now += 1;
	assert_int_equal(stands(&fresh), HANDOFF_RELEASED);
	assert_false(fresh);
	/* A long move of another guest holds Pacemaker's word up. */
	idle = false;
	assert_int_equal(stands(&fresh), HANDOFF_RELEASED);
	assert_true(fresh);
	silent = true;
	assert_int_equal(stands(&fresh), HANDOFF_RELEASED);
	assert_true(fresh); /* a degraded monitor would delay the fencing of a dead DC */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_it_stands_until_it_is_undone, anew),
		cmocka_unit_test_setup(test_no_room, anew),
		cmocka_unit_test_setup(test_when_a_word_is_due, anew),
	};

	return cmocka_run_group_tests_name("handoff_file", tests, NULL, NULL);
}
