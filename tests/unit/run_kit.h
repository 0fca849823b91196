/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * State files and locks in a temporary directory instead of /run, and sleeps that only advance the
 * clock. Include after cmocka.h, and list the functions that are wrapped here in local.mk.
 */
#pragma once

#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/util/statefile.h"
#include "tests/unit/wrap.h"

static char run_root[32];
static int64_t slept_ms;

/* Defined by the test: what happens during a sleep. */
static void on_sleep(void);

/* Valid until the next call. */
static const struct statefile *relocate(const struct statefile *file)
{
	static struct statefile copy;
	static char dir[100];

	assert_true(snprintf(dir, sizeof dir, "%s%s", run_root, file->dir) < (int)sizeof dir);
	copy = *file;
	copy.dir = dir;
	return &copy;
}

WRAP(int, statefile_read_json, const struct statefile *file, const char *key,
     struct json_object **ret_obj, struct ferry_error *err)
{
	return __real_statefile_read_json(relocate(file), key, ret_obj, err);
}

WRAP(int, statefile_write_json, const struct statefile *file, const char *key,
     struct json_object *obj, struct ferry_error *err)
{
	return __real_statefile_write_json(relocate(file), key, obj, err);
}

WRAP(int, statefile_remove, const struct statefile *file, const char *key, struct ferry_error *err)
{
	return __real_statefile_remove(relocate(file), key, err);
}

WRAP(int, statefile_lock, const struct statefile *file, const char *key, int mode,
     struct ferry_deadline deadline, struct ferry_error *err)
{
	return __real_statefile_lock(relocate(file), key, mode, deadline, err);
}

WRAP(int, clock_gettime, clockid_t id, struct timespec *ts)
{
	int r = __real_clock_gettime(id, ts);
	const int64_t ns = ts->tv_nsec + slept_ms * 1000000;

	ts->tv_sec += ns / 1000000000;
	ts->tv_nsec = ns % 1000000000;
	return r;
}

WRAP(void, deadline_sleep, struct ferry_deadline deadline, int64_t ms)
{
	slept_ms += deadline_poll_ms(deadline_min(deadline, ms));
	on_sleep();
}

static int run_setup(void **state)
{
	slept_ms = 0;
	strcpy(run_root, "/tmp/ferry-test-run.XXXXXX");
	return mkdtemp(run_root) ? 0 : -1;
}

static int remove_entry(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
	return remove(path);
}

static int run_teardown(void **state)
{
	return nftw(run_root, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}
