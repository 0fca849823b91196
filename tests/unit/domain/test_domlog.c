/* SPDX-License-Identifier: GPL-2.0-or-later */
/* libvirt's log as a witness of a migration: recorded ones, and what must not be taken for one that
 * has succeeded. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/domain/domlog.h"
#include "tests/unit/fixture.h"

#define BEGUN "2026-12-17 10:13:57.606+0000: initiating migration\n"
#define MOVED "2026-12-17 10:13:58.263+0000: shutting down, reason=migrated\n"
#define ENDED \
	"2026-12-17T10:13:58.265494Z qemu-system-x86_64: terminating on signal 15 from pid 924 " \
	"(libvirtd)\n"
#define KILLED "2026-12-17 10:13:58.263+0000: shutting down, reason=crashed\n"
#define STARTED \
	"2026-12-17 10:14:12.077+0000: starting up libvirt version: 9.0.0, package: " \
	"9.0.0-4+deb12u2 (Debian)\n"

/* A move began when LOG was AT bytes long; what does NOW, the whole log as it is now, say of it? */
static bool says(const char *log, size_t at, const char *now)
{
	const size_t from = (size_t)domlog_tail_offset(at), len = strlen(now);
	const struct domlog_position since = domlog_position(log + from, at);

	return len > from && domlog_migrated(&since, now + from, len - from);
}

static size_t before_last(const char *log, const char *what)
{
	const char *at = NULL;

	for (const char *p = log; (p = strstr(p, what)); p++)
		at = p;
	assert_non_null(at);
	while (at > log && at[-1] != '\n')
		at--;
	return (size_t)(at - log);
}

static void test_recorded(void **state)
{
	char *log = fixture_read("libvirt/log-9.0-moved.txt", NULL);
	const size_t at = before_last(log, "initiating"), line = before_last(log, "shutting down");
	const size_t end = line + strlen(MOVED);

	(void)state;
	assert_true(says(log, at, log));
	assert_true(says(log, at - 40, log)); /* QEMU was in the middle of a line */
	assert_false(says(log, strlen(log), log)); /* a later move, and nothing was written since */
	/* Cut off anywhere: the whole line must be there. */
	for (size_t len = strlen(log); len > 0; len--) {
		log[len] = '\0';
		assert_true(says(log, at, log) == (len >= end));
	}
	free(log);
	/* Cancelled, so QEMU went on; then it was killed. */
	log = fixture_read("libvirt/log-9.0-killed.txt", NULL);
	assert_non_null(strstr(log + before_last(log, "initiating"), "shutting down, "
								     "reason=crashed"));
	assert_false(says(log, before_last(log, "initiating"), log));
	free(log);
}

static void test_what_was_written_since(void **state)
{
	static const char old[] = STARTED BEGUN MOVED ENDED STARTED;
	static const struct {
		const char *since;
		bool moved;
	} cases[] = {
		{ BEGUN MOVED ENDED, true },
		{ "virtio: odd guest\n" BEGUN "still odd\n" MOVED, true },
		{ "", false },
		{ BEGUN, false },
		{ MOVED, false },
		{ MOVED BEGUN, false },
		{ BEGUN KILLED, false },
		{ BEGUN "2026-12-17 10:13:58.263+0000: shutting down, reason=destroyed\n", false },
		{ BEGUN "2026-12-17 10:13:58.263+0000: shutting down, reason=migrated-not\n",
		  false },
		/* failed, and moved by hand later: not this move's copy is the newest */
		{ BEGUN BEGUN MOVED, false },
		{ BEGUN MOVED BEGUN, false },
		/* it was here again since, and may have written */
		{ BEGUN MOVED STARTED, false },
		{ BEGUN MOVED STARTED KILLED, false },
		{ BEGUN KILLED MOVED, false },
		/* not said by libvirt */
		{ BEGUN "shutting down, reason=migrated\n", false },
		{ BEGUN "qemu-system-x86_64: shutting down, reason=migrated\n", false },
		{ BEGUN "guest says 2026-12-17 10:13:58.263+0000: shutting down, reason=migrated\n",
		  false },
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		char now[2048];

		snprintf(now, sizeof now, "%s%s", old, cases[i].since);
		if (says(old, strlen(old), now) != cases[i].moved)
			fail_msg("taken for the opposite: %s", cases[i].since);
	}
}

/* A place that cannot be found again proves nothing. */
static void test_another_log(void **state)
{
	static const char old[] = STARTED BEGUN MOVED ENDED STARTED, since[] = BEGUN MOVED;
	char now[4096];

	(void)state;
	snprintf(now, sizeof now, "%s%s", old, since);
	assert_true(says(old, strlen(old), now));
	assert_false(says(old, 0, since)); /* there was no log, or an empty one */
	assert_false(says(old, strlen(old), since)); /* rotated, and shorter */
	assert_false(says(old, strlen(old), ""));
	/* cut short in its place, and grown past the old end since */
	snprintf(now, sizeof now, "%s%s%s%s%s", STARTED, STARTED, STARTED, STARTED, since);
	assert_true(strlen(now) - strlen(since) >= strlen(old) - strlen(since));
	assert_false(says(old, strlen(old), now));
	/* one byte of it is another */
	snprintf(now, sizeof now, "%s%s", old, since);
	now[strlen(old) - 2]++;
	assert_false(says(old, strlen(old), now));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_recorded),
		cmocka_unit_test(test_what_was_written_since),
		cmocka_unit_test(test_another_log),
	};

	return cmocka_run_group_tests_name("domlog", tests, NULL, NULL);
}
