/* SPDX-License-Identifier: GPL-2.0-or-later */
/* libvirt's domain log as proof of a successful migration. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/vm/domain/domlog.h"
#include "tests/unit/fixture.h"

#define INITIATED "2026-12-17 10:13:57.606+0000: initiating migration\n"
#define MIGRATED "2026-12-17 10:13:58.263+0000: shutting down, reason=migrated\n"
#define TERMINATED \
	"2026-12-17T10:13:58.265494Z qemu-system-x86_64: terminating on signal 15 from pid 924 " \
	"(libvirtd)\n"
#define KILLED "2026-12-17 10:13:58.263+0000: shutting down, reason=crashed\n"
#define STARTED \
	"2026-12-17 10:14:12.077+0000: starting up libvirt version: 9.0.0, package: " \
	"9.0.0-4+deb12u2 (Debian)\n"

/* Whether CURRENT proves a migration that started when LOG was OFFSET bytes long. */
static bool proves_migration(const char *log, size_t offset, const char *current)
{
	const size_t from = (size_t)domlog_tail_offset(offset), len = strlen(current);
	const struct domlog_position since = domlog_position(log + from, offset);

	return len > from && domlog_migrated(&since, current + from, len - from);
}

static size_t last_line_with(const char *log, const char *needle)
{
	const char *offset = NULL;

	for (const char *p = log; (p = strstr(p, needle)); p++)
		offset = p;
	assert_non_null(offset);
	while (offset > log && offset[-1] != '\n')
		offset--;
	return (size_t)(offset - log);
}

static void test_recorded(void **state)
{
	char *log = fixture_read("libvirt/log-9.0-moved.txt", NULL);
	const size_t offset = last_line_with(log, "initiating"), line = last_line_with(log, "shutti"
											    "ng "
											    "down");
	const size_t end = line + strlen(MIGRATED);

	(void)state;
	assert_true(proves_migration(log, offset, log));
	assert_true(proves_migration(log, offset - 40, log)); /* QEMU was in the middle of a line */
	assert_false(proves_migration(log, strlen(log), log)); /* nothing logged since */
	/* Truncate at every offset: only the complete line counts. */
	for (size_t len = strlen(log); len > 0; len--) {
		log[len] = '\0';
		assert_true(proves_migration(log, offset, log) == (len >= end));
	}
	free(log);
	/* The migration was aborted, and QEMU killed later. */
	log = fixture_read("libvirt/log-9.0-killed.txt", NULL);
	assert_non_null(strstr(log + last_line_with(log, "initiating"), "shutting down, "
									"reason=crashed"));
	assert_false(proves_migration(log, last_line_with(log, "initiating"), log));
	free(log);
}

static void test_appended_lines(void **state)
{
	static const char old[] = STARTED INITIATED MIGRATED TERMINATED STARTED;
	static const struct {
		const char *since;
		bool migrated;
	} cases[] = {
		{ INITIATED MIGRATED TERMINATED, true },
		{ "virtio: odd guest\n" INITIATED "still odd\n" MIGRATED, true },
		{ "", false },
		{ INITIATED, false },
		{ MIGRATED, false },
		{ MIGRATED INITIATED, false },
		{ INITIATED KILLED, false },
		{ INITIATED "2026-12-17 10:13:58.263+0000: shutting down, reason=destroyed\n",
		  false },
		{ INITIATED "2026-12-17 10:13:58.263+0000: shutting down, reason=migrated-not\n",
		  false },
		/* failed, then migrated manually: our target is not the latest instance */
		{ INITIATED INITIATED MIGRATED, false },
		{ INITIATED MIGRATED INITIATED, false },
		/* restarted locally, so it may have written to the disk */
		{ INITIATED MIGRATED STARTED, false },
		{ INITIATED MIGRATED STARTED KILLED, false },
		{ INITIATED KILLED MIGRATED, false },
		/* not written by libvirt */
		{ INITIATED "shutting down, reason=migrated\n", false },
		{ INITIATED "qemu-system-x86_64: shutting down, reason=migrated\n", false },
		{ INITIATED "guest says 2026-12-17 10:13:58.263+0000: shutting down, "
			    "reason=migrated\n",
		  false },
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		char current[2048];

		snprintf(current, sizeof current, "%s%s", old, cases[i].since);
		if (proves_migration(old, strlen(old), current) != cases[i].migrated)
			fail_msg("wrong result for: %s", cases[i].since);
	}
}

/* A position that cannot be found again proves nothing. */
static void test_rotated_log(void **state)
{
	static const char old[] = STARTED INITIATED MIGRATED TERMINATED STARTED,
			  since[] = INITIATED MIGRATED;
	char current[4096];

	(void)state;
	snprintf(current, sizeof current, "%s%s", old, since);
	assert_true(proves_migration(old, strlen(old), current));
	assert_false(proves_migration(old, 0, since)); /* there was no log, or an empty one */
	assert_false(proves_migration(old, strlen(old), since)); /* rotated, and shorter */
	assert_false(proves_migration(old, strlen(old), ""));
	/* truncated in place, then grown past the old size */
	snprintf(current, sizeof current, "%s%s%s%s%s", STARTED, STARTED, STARTED, STARTED, since);
	assert_true(strlen(current) - strlen(since) >= strlen(old) - strlen(since));
	assert_false(proves_migration(old, strlen(old), current));
	/* one byte differs */
	snprintf(current, sizeof current, "%s%s", old, since);
	current[strlen(old) - 2]++;
	assert_false(proves_migration(old, strlen(old), current));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_recorded),
		cmocka_unit_test(test_appended_lines),
		cmocka_unit_test(test_rotated_log),
	};

	return cmocka_run_group_tests_name("domlog", tests, NULL, NULL);
}
