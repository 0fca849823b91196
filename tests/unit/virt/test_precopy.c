/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A pre-copy that does not come to its end: when the guest is paused for the rest, and what is said
 * where it was in vain. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "lib/virt/precopy.h"

#define MIB (1024 * 1024ULL)
#define SPAN 90000

/* 1 GiB, of which a round of 200 MiB is changed again and again; 100 MiB a second go. */
static struct virt_progress look(unsigned int iteration, int64_t left_ms, uint64_t remaining_mib)
{
	return (struct virt_progress){ .elapsed_ms = SPAN - left_ms,
				       .left_ms = left_ms,
				       .total = 1024 * MIB,
				       .processed = 4096 * MIB,
				       .remaining = remaining_mib * MIB,
				       .dirty_rate = 150 * MIB,
				       .transfer_rate = 100 * MIB,
				       .iteration = iteration };
}

static void test_when_it_is_paused(void **state)
{
	static const struct {
		unsigned int iteration;
		int64_t left_ms;
		uint64_t remaining_mib;
		bool pause;
	} looks[] = {
		{ 1, 60000, 900, false },
		{ 2, 50000, 200, false },
		{ 3, 30001, 200, false }, /* a third is left, and a moment */
		{ 3, 30000, 1, true }, /* that look has missed most of its round: 200 MiB come again
					*/
		{ 4, 20000, 200, true },
		{ 4, 2000, 200, false }, /* 400 MiB do not go in two seconds ... */
		{ 4, 2000, 1, false }, /* ... nor 201 */
		{ 4, 2100, 1, true },
		{ 5, 100, 1, true }, /* a round that is this short */
		{ 5, 0, 1, false },
		{ 5, -200, 1, false },
	};
	struct precopy_round r = { 0, 0 };

	(void)state;
	for (size_t i = 0; i < sizeof looks / sizeof *looks; i++) {
		const struct virt_progress p =
			look(looks[i].iteration, looks[i].left_ms, looks[i].remaining_mib);

		precopy_update(&r, &p);
		if (precopy_pause_now(&r, &p, SPAN) != looks[i].pause)
			fail_msg("look %zu: %d", i, !looks[i].pause);
	}
}

static void test_not_while_it_is_sent_for_the_first_time(void **state)
{
	struct precopy_round r = { 0, 0 };

	(void)state;
	for (int64_t left = SPAN; left > 0; left -= 200) {
		const struct virt_progress p = look(1, left, 10);

		precopy_update(&r, &p);
		assert_false(precopy_pause_now(&r, &p, SPAN));
	}
}

static void test_speed_that_is_not_known(void **state)
{
	struct virt_progress p = look(2, 30000, 100);
	struct precopy_round r = { 0, 0 };

	(void)state;
	precopy_update(&r, &p);
	p.transfer_rate = 0; /* 4096 MiB in a minute */
	assert_true(precopy_pause_now(&r, &p, SPAN));
	p.elapsed_ms = 0;
	assert_false(precopy_pause_now(&r, &p, SPAN));
	assert_false(precopy_pause_now(&r, &p, 0));
	p.elapsed_ms = 60000;
	assert_true(precopy_pause_now(&r, &p, INT64_MAX));
}

static void test_what_is_said(void **state)
{
	static const struct {
		unsigned int iteration;
		enum virt_convergence c;
		bool paused;
		const char *says[4];
	} cases[] = {
		{ 1,
		  VIRT_CONVERGE_PAUSE,
		  false,
		  { "had not been sent once, at 100.0 MiB/s", "migrate_to's timeout",
		    "migration_bandwidth" } },
		{ 9,
		  VIRT_CONVERGE_NONE,
		  false,
		  { "changes at 150.0 MiB/s and goes at 100.0 MiB/s, and after 90 s 200.0 MiB of "
		    "1024.0 MiB had to be sent again",
		    "auto-converge would", "pause would",
		    "or raise migration_bandwidth, migration_downtime" } },
		{ 9,
		  VIRT_CONVERGE_AUTO,
		  false,
		  { "by 70 % was not enough", "migration_convergence=pause would",
		    "or raise migration_bandwidth" } },
		{ 9,
		  VIRT_CONVERGE_PAUSE,
		  false,
		  { "it was not paused for the rest", "raise migration_bandwidth" } },
		{ 9,
		  VIRT_CONVERGE_PAUSE,
		  true,
		  { "although the guest was paused for the rest",
		    "14.0 MiB of 1024.0 MiB were left", "migrate_to's timeout" } },
	};

	static const struct virt_progress nothing = { .left_ms = 0 };
	static const struct precopy_round round = { 9, 200 * MIB };
	struct ferry_error none = FERRY_ERROR_INIT;

	(void)state;
	assert_int_equal(precopy_timeout_error(&round, &nothing, VIRT_CONVERGE_AUTO, false, &none),
			 -ETIMEDOUT);
	assert_non_null(strstr(none.text, "had not begun to send it"));
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct virt_progress p = look(cases[i].iteration, 0, 14);
		struct ferry_error e = FERRY_ERROR_INIT;

		p.throttle = 70;
		assert_int_equal(precopy_timeout_error(&round, &p, cases[i].c, cases[i].paused, &e),
				 -ETIMEDOUT);
		assert_int_equal(e.err, ETIMEDOUT);
		assert_true(strlen(e.text) < 500); /* more follows it */
		for (size_t s = 0; s < 4 && cases[i].says[s]; s++)
			if (!strstr(e.text, cases[i].says[s]))
				fail_msg("'%s' does not say '%s'", e.text, cases[i].says[s]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_when_it_is_paused),
		cmocka_unit_test(test_not_while_it_is_sent_for_the_first_time),
		cmocka_unit_test(test_speed_that_is_not_known),
		cmocka_unit_test(test_what_is_said),
	};

	return cmocka_run_group_tests_name("precopy", tests, NULL, NULL);
}
