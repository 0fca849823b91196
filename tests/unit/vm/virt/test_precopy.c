/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The downtime limit, when the domain is paused, and the timeout messages. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "lib/vm/virt/precopy.h"

#define MIB (1024 * 1024ULL)
#define TIMEOUT_MS 90000

/* 1 GiB of RAM with a working set of 200 MiB, transferred at 100 MiB/s. */
static struct virt_progress sample(unsigned int iteration, int64_t left_ms, uint64_t remaining_mib)
{
	return (struct virt_progress){ .elapsed_ms = TIMEOUT_MS - left_ms,
				       .left_ms = left_ms,
				       .total = 1024 * MIB,
				       .processed = 4096 * MIB,
				       .remaining = remaining_mib * MIB,
				       .dirty_rate = 150 * MIB,
				       .transfer_rate = 100 * MIB,
				       .iteration = iteration };
}

static void test_pause_decision(void **state)
{
	static const struct {
		unsigned int iteration;
		int64_t left_ms;
		uint64_t remaining_mib;
		bool pause;
	} samples[] = {
		{ 1, 60000, 900, false },
		{ 2, 50000, 200, false },
		{ 3, 30001, 200, false }, /* just over a third is left */
		{ 3, 30000, 1, true }, /* late in the iteration: 200 MiB are dirty again */
		{ 4, 20000, 200, true },
		{ 4, 2000, 200, false }, /* 400 MiB cannot be sent in two seconds ... */
		{ 4, 2000, 1, false }, /* ... nor 201 */
		{ 4, 2100, 1, true },
		{ 5, 100, 1, true }, /* a very short iteration */
		{ 5, 0, 1, false },
		{ 5, -200, 1, false },
	};
	struct precopy_round round = { 0, 0 };

	(void)state;
	for (size_t i = 0; i < sizeof samples / sizeof *samples; i++) {
		const struct virt_progress progress =
			sample(samples[i].iteration, samples[i].left_ms, samples[i].remaining_mib);

		precopy_update(&round, &progress);
		if (precopy_pause_now(&round, &progress, TIMEOUT_MS) != samples[i].pause)
			fail_msg("sample %zu: %d", i, !samples[i].pause);
	}
}

static void test_no_pause_in_first_iteration(void **state)
{
	struct precopy_round round = { 0, 0 };

	(void)state;
	for (int64_t left = TIMEOUT_MS; left > 0; left -= 200) {
		const struct virt_progress progress = sample(1, left, 10);

		precopy_update(&round, &progress);
		assert_false(precopy_pause_now(&round, &progress, TIMEOUT_MS));
	}
}

static void test_unknown_rate(void **state)
{
	struct virt_progress progress = sample(2, 30000, 100);
	struct precopy_round round = { 0, 0 };

	(void)state;
	precopy_update(&round, &progress);
	progress.transfer_rate = 0; /* 4096 MiB in a minute */
	assert_true(precopy_pause_now(&round, &progress, TIMEOUT_MS));
	progress.elapsed_ms = 0;
	assert_false(precopy_pause_now(&round, &progress, TIMEOUT_MS));
	assert_false(precopy_pause_now(&round, &progress, 0));
	progress.elapsed_ms = 60000;
	assert_true(precopy_pause_now(&round, &progress, INT64_MAX));
}

static void test_timeout_messages(void **state)
{
	static const struct {
		unsigned int iteration;
		enum virt_convergence convergence;
		bool paused;
		const char *expected[4];
	} cases[] = {
		{ 1,
		  VIRT_CONVERGE_PAUSE,
		  false,
		  { "remained in the first iteration, at 100.0 MiB/s", "migrate_to's timeout",
		    "migration_bandwidth" } },
		{ 9,
		  VIRT_CONVERGE_NONE,
		  false,
		  { "dirty rate 150.0 MiB/s, transfer rate 100.0 MiB/s; after 90 s 200.0 MiB of "
		    "1024.0 MiB were dirty",
		    "auto-converge would", "pause would",
		    "or raise migration_bandwidth, migration_downtime" } },
		{ 9,
		  VIRT_CONVERGE_AUTO,
		  false,
		  { "by 70% was not enough", "migration_convergence=pause would",
		    "or raise migration_bandwidth" } },
		{ 9,
		  VIRT_CONVERGE_PAUSE,
		  false,
		  { "not paused, as it would still have timed out", "raise migration_bandwidth" } },
		{ 9,
		  VIRT_CONVERGE_PAUSE,
		  true,
		  { "although the domain was paused", "14.0 MiB of 1024.0 MiB were left",
		    "migrate_to's timeout" } },
	};

	static const struct virt_progress not_started = { .left_ms = 0 };
	static const struct precopy_round round = { 9, 200 * MIB };
	struct ferry_error none = FERRY_ERROR_INIT;

	(void)state;
	assert_int_equal(precopy_timeout_error(&round, &not_started, VIRT_CONVERGE_AUTO, false,
					       &none),
			 -ETIMEDOUT);
	assert_non_null(strstr(none.text, "the transfer never started"));
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct virt_progress progress = sample(cases[i].iteration, 0, 14);
		struct ferry_error err = FERRY_ERROR_INIT;

		progress.throttle = 70;
		assert_int_equal(precopy_timeout_error(&round, &progress, cases[i].convergence,
						       cases[i].paused, &err),
				 -ETIMEDOUT);
		assert_int_equal(err.err, ETIMEDOUT);
		assert_true(strlen(err.text) < 500); /* callers append to it */
		for (size_t j = 0; j < 4 && cases[i].expected[j]; j++)
			if (!strstr(err.text, cases[i].expected[j]))
				fail_msg("'%s' does not contain '%s'", err.text,
					 cases[i].expected[j]);
	}
}

static unsigned int next_limit(struct precopy_limit *limit, struct virt_progress progress)
{
	precopy_raise_limit(limit, &progress);
	return limit->ms;
}

static void test_limit_steps(void **state)
{
	struct precopy_limit limit = precopy_first_limit(300);

	assert_int_equal(precopy_first_limit(10).ms, 10);
	assert_int_equal(next_limit(&limit, sample(1, 89000, 1000)), 30);
	assert_int_equal(next_limit(&limit, sample(1, 80000, 5)), 30);
	assert_int_equal(next_limit(&limit, sample(2, 79000, 400)), 30);
	assert_int_equal(next_limit(&limit, sample(2, 76000, 5)), 30);
	assert_int_equal(next_limit(&limit, sample(3, 75000, 200)), 30);
	assert_int_equal(next_limit(&limit, sample(4, 73000, 190)), 60);
	assert_int_equal(next_limit(&limit, sample(4, 72800, 170)), 60);
	assert_int_equal(next_limit(&limit, sample(5, 71000, 100)), 60);
	assert_int_equal(next_limit(&limit, sample(6, 70000, 200)), 120);
	assert_int_equal(next_limit(&limit, sample(7, 68000, 100)), 240);
	assert_int_equal(next_limit(&limit, sample(8, 67000, 100)), 300);
	assert_int_equal(next_limit(&limit, sample(9, 66000, 100)), 300);
}

static void test_limit_jumps(void **state)
{
	struct precopy_limit limit = precopy_first_limit(5000);
	struct virt_progress throttled = sample(2, 79000, 900);

	assert_int_equal(next_limit(&limit, throttled), 30);
	throttled.throttle = 20;
	assert_int_equal(next_limit(&limit, throttled), 5000);

	limit = precopy_first_limit(5000);
	assert_int_equal(next_limit(&limit, sample(1, 46000, 900)), 30);
	assert_int_equal(next_limit(&limit, sample(1, 44000, 900)), 5000);
}

/* The unit of memory is what the link sends in one millisecond. */
struct workload {
	double memory, working_set, dirty_rate;
};

struct outcome {
	double duration_ms, downtime_ms;
};

/*
 * Follow QEMU's rule (migration_iteration_run() in its migration/migration.c): when what remains
 * fits the limit, add the dirty pages; if it still fits, switch over.
 */
static struct outcome simulate(struct workload load, struct precopy_limit limit)
{
	struct virt_progress progress = { .transfer_rate = 1000 * MIB, .iteration = 1 };
	double remaining = load.memory, dirty = 0;

	for (progress.left_ms = 600000; progress.left_ms > 0; progress.left_ms--) {
		if (remaining < limit.ms) {
			remaining += dirty;
			dirty = 0;
			progress.iteration++;
		}
		if (remaining < limit.ms)
			break;
		remaining--;
		dirty = MIN(dirty + load.dirty_rate, load.working_set);
		/* A page that is waiting to be sent cannot become dirty a second time. */
		if (progress.iteration > 1)
			dirty = MIN(dirty, MAX(load.working_set - remaining, 0));
		progress.remaining = (uint64_t)(remaining * MIB);
		if (++progress.elapsed_ms % PRECOPY_POLL_MS == 0)
			precopy_raise_limit(&limit, &progress);
	}
	return (struct outcome){ (double)progress.elapsed_ms + remaining, remaining };
}

static const struct precopy_limit fixed_limit = { .ms = 300, .max_ms = 300 };

static void test_limit_costs_little_time(void **state)
{
	static const double rates[] = { 0.01, 0.2, 0.5, 0.7, 0.8, 0.95, 1.5, 20 };

	for (int memory = 2000; memory < 100000; memory = memory * 2 + 37) {
		for (int set = 10; set < memory; set = set * 3 / 2) {
			for (size_t i = 0; i < G_N_ELEMENTS(rates); i++) {
				const struct workload load = { memory, set, rates[i] };
				const double before = simulate(load, fixed_limit).duration_ms;
				const double now =
					simulate(load, precopy_first_limit(300)).duration_ms;

				if (now > 1.25 * before)
					fail_msg("%d, %d, %g: %g ms instead of %g", memory, set,
						 rates[i], now, before);
			}
		}
	}
}

static void test_limit_saves_downtime(void **state)
{
	const struct workload quiet = { 10000, 500, 0.05 }, small_set = { 10000, 50, 20 };

	assert_true(simulate(quiet, fixed_limit).downtime_ms > 250);
	assert_true(simulate(quiet, precopy_first_limit(300)).downtime_ms <= 30);
	assert_true(simulate(small_set, fixed_limit).downtime_ms > 250);
	assert_true(simulate(small_set, precopy_first_limit(300)).downtime_ms <= 60);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_limit_steps),
		cmocka_unit_test(test_limit_jumps),
		cmocka_unit_test(test_limit_costs_little_time),
		cmocka_unit_test(test_limit_saves_downtime),
		cmocka_unit_test(test_pause_decision),
		cmocka_unit_test(test_no_pause_in_first_iteration),
		cmocka_unit_test(test_unknown_rate),
		cmocka_unit_test(test_timeout_messages),
	};

	return cmocka_run_group_tests_name("precopy", tests, NULL, NULL);
}
