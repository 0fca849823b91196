/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The job engine, with three steps a, b and c, of which c cannot be undone. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/admin/job/job.h"
#include "tests/unit/admin/job/files_kit.h"

static const struct statefile journal = { "/journal", "", NULL };
static struct world {
	char reached[JOB_STEP_SIZE];
	char log[32]; /* a letter for each run, a capital for each undo, and ! for a failure */
	char failing;
	int error, write_error;
} world;

static int fault(void)
{
	return world.write_error;
}

static bool signals_wait(void)
{
	sigset_t set;

	sigprocmask(SIG_BLOCK, NULL, &set);
	return sigismember(&set, SIGTERM);
}

static int act(char what)
{
	world.log[strlen(world.log)] = what;
	return what == world.failing ? world.error : 0;
}

static int save(const void *data, struct ferry_error *err)
{
	return statefile_write(&journal, "vm1", world.reached, err);
}

static int run(char step)
{
	assert_true(file_text(&journal, "vm1")[0] >= step);
	assert_int_equal(signals_wait(), step == 'b');
	return act(step);
}

static int run_a(void *data, struct ferry_error *err)
{
	return run('a');
}

static int run_b(void *data, struct ferry_error *err)
{
	return run('b');
}

static int run_c(void *data, struct ferry_error *err)
{
	return run('c');
}

static int undo_a(void *data, struct ferry_error *err)
{
	return act('A');
}

static int undo_b(void *data, struct ferry_error *err)
{
	return act('B');
}

static int verify_b(const void *data, struct ferry_error *err)
{
	return strchr(world.log, 'b') != NULL;
}

static void failed(void *data)
{
	assert_int_equal(signals_wait(), world.failing == 'b');
	act('!');
}

static const struct job_step steps[] = {
	{ "a", "1", .run = run_a, .undo = undo_a },
	{ "b", "2", .verify = verify_b, .run = run_b, .undo = undo_b, .uninterruptible = true },
	{ "c", "3", .run = run_c },
	{ 0 },
};
static const struct job job = {
	steps,	      .reached = world.reached, .journal = &journal, .domain = "vm1",
	.save = save, .failed = failed
};

static int fail_at(char step, int error)
{
	int r;

	files_reset();
	world = (struct world){ .failing = step, .error = error };
	r = job_run(&job, NULL);
	world.failing = 0;
	return r;
}

static void test_resume(void **state)
{
	static const char *const logs[] = { "a!abc", "ab!ac", "abc!ac" };

	for (int i = 0; i < 3; i++) {
		assert_int_equal(fail_at("abc"[i], -ENOSPC), -ENOSPC);
		assert_int_equal(job_run(&job, NULL), 0);
		assert_string_equal(world.log, logs[i]);
		assert_null(file_text(&journal, "vm1"));
	}
}

static void test_undo(void **state)
{
	fail_at('b', -EIO);
	world.failing = 'B';
	assert_int_equal(job_undo(&job, NULL), -EIO);
	world.error = JOB_TOO_LATE;
	assert_int_equal(job_undo(&job, NULL), JOB_TOO_LATE);
	assert_non_null(file_text(&journal, "vm1"));
	world.failing = 0;
	assert_int_equal(job_undo(&job, NULL), 0);
	assert_string_equal(world.log, "ab!BBBA");
	assert_null(file_text(&journal, "vm1"));
}

static void test_point_of_no_return_is_not_forgotten(void **state)
{
	fail_at('c', -EIO);
	world.failing = 'a';
	assert_int_equal(job_run(&job, NULL), -EIO);
	assert_int_equal(job_undo(&job, NULL), JOB_TOO_LATE);
	assert_string_equal(world.log, "abc!a!");
}

static void test_lost_reply(void **state)
{
	assert_int_equal(fail_at('a', -EHOSTUNREACH), -EHOSTUNREACH);
	assert_int_equal(fail_at('b', -EHOSTUNREACH), 0);
}

static void test_no_step_without_a_journal(void **state)
{
	world = (struct world){ .write_error = -ENOSPC };
	assert_int_equal(job_run(&job, NULL), -ENOSPC);
	strcpy(world.reached, "unknown");
	assert_int_equal(job_run(&job, NULL), -EINVAL);
	assert_int_equal(job_undo(&job, NULL), -EINVAL);
	assert_string_equal(world.log, "!");
}

static void announce(void *arg, const struct job_step *step)
{
	act(step->description[0]);
}

static void test_dry_run(void **state)
{
	struct job dry = job;

	dry.announce = announce;
	fail_at('b', -EIO);
	assert_int_equal(job_dry_run(&dry, NULL), 0);
	assert_string_equal(world.log, "ab!13");
	assert_string_equal(file_text(&journal, "vm1"), "b");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_resume),
		cmocka_unit_test(test_undo),
		cmocka_unit_test(test_point_of_no_return_is_not_forgotten),
		cmocka_unit_test(test_lost_reply),
		cmocka_unit_test(test_no_step_without_a_journal),
		cmocka_unit_test(test_dry_run),
	};

	return cmocka_run_group_tests_name("job", tests, NULL, NULL);
}
