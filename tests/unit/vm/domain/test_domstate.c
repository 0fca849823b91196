/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The table of states against libvirt's own constants, and the disks in a status file. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <libvirt/libvirt.h>
#include <cmocka.h>

#include "lib/util/ocf.h"
#include "lib/vm/domain/domstatus.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define FUTURE 64 /* beyond any state, reason or job type of today */

static int monitor_code(const char *state, const char *reason, const char *job)
{
	return domstate_monitor_code(
		domstate_from_status(state, reason, virt_job_from_status(job)));
}

static void test_states(void **state)
{
	static const struct {
		int state;
		const char *name;
		enum virt_state expected;
		int code;
	} rows[] = {
		{ VIR_DOMAIN_NOSTATE, "nostate", VIRT_UNKNOWN, 190 },
		{ VIR_DOMAIN_RUNNING, "running", VIRT_RUNNING, 0 },
		{ VIR_DOMAIN_BLOCKED, "blocked", VIRT_RUNNING, 0 },
		{ VIR_DOMAIN_SHUTDOWN, "shutdown", VIRT_SHUTTING_DOWN, 0 },
		{ VIR_DOMAIN_SHUTOFF, "shutoff", VIRT_OFF, 7 },
		{ VIR_DOMAIN_CRASHED, "crashed", VIRT_CRASHED, 1 },
		{ VIR_DOMAIN_PMSUSPENDED, "pmsuspended", VIRT_PMSUSPENDED, 0 },
		{ FUTURE, "future", VIRT_UNKNOWN, 190 },
		{ -1, "", VIRT_UNKNOWN, 190 },
	};

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		for (int reason = -1; reason <= FUTURE; reason++)
			assert_int_equal(domstate_from_api(rows[i].state, reason),
					 rows[i].expected);
		assert_int_equal(monitor_code(rows[i].name, "unknown", ""), rows[i].code);
		assert_int_equal(monitor_code(rows[i].name, "ioerror", "backup"), rows[i].code);
	}
}

static void test_paused(void **state)
{
	static const char *const jobs[] = {
		"start", "migration out", "save", "snapshot", "backup", "future",
	};
	/* The monitor's code without a job, during one of JOBS, a dump, an incoming migration. */
	static const struct {
		int reason;
		const char *name;
		enum virt_state expected;
		int code[4];
	} rows[] = {
#define ROW(reason, name, expected, ...) \
	{ \
		VIR_DOMAIN_PAUSED_##reason, name, expected, \
		{ \
			__VA_ARGS__ \
		} \
	}
		ROW(UNKNOWN, "unknown", VIRT_UNKNOWN, 190, 0, 0, 7),
		ROW(USER, "user", VIRT_PAUSED_USER, 190, 190, 190, 190),
		ROW(MIGRATION, "migration", VIRT_PAUSED_MIGRATING, 190, 0, 0, 7),
		ROW(SAVE, "save", VIRT_PAUSED_JOB, 190, 0, 0, 7),
		ROW(DUMP, "dump", VIRT_PAUSED_JOB, 190, 0, 0, 7),
		ROW(IOERROR, "ioerror", VIRT_PAUSED_IOERROR, 1, 1, 1, 1),
		ROW(WATCHDOG, "watchdog", VIRT_PAUSED_BROKEN, 1, 1, 0, 1),
		ROW(FROM_SNAPSHOT, "from snapshot", VIRT_PAUSED_USER, 190, 190, 190, 190),
		ROW(SHUTTING_DOWN, "shutdown", VIRT_SHUTTING_DOWN, 0, 0, 0, 0),
		ROW(SNAPSHOT, "snapshot", VIRT_PAUSED_JOB, 190, 0, 0, 7),
		ROW(CRASHED, "panicked", VIRT_CRASHED, 1, 1, 0, 1),
		ROW(STARTING_UP, "starting up", VIRT_PAUSED_MIGRATING, 190, 0, 0, 7),
		ROW(POSTCOPY, "post-copy", VIRT_PAUSED_MIGRATING, 190, 0, 0, 7),
		ROW(POSTCOPY_FAILED, "post-copy failed", VIRT_PAUSED_BROKEN, 1, 1, 0, 1),
		{ 14, "api error", VIRT_UNKNOWN, { 190, 0, 0, 7 } }, /* since libvirt 9.2 */
		{ FUTURE, "future", VIRT_UNKNOWN, { 190, 0, 0, 7 } },
	};

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		assert_int_equal(domstate_from_api(VIR_DOMAIN_PAUSED, rows[i].reason),
				 rows[i].expected);
		assert_int_equal(monitor_code("paused", rows[i].name, "none"), rows[i].code[0]);
		for (size_t j = 0; j < COUNT(jobs); j++)
			assert_int_equal(monitor_code("paused", rows[i].name, jobs[j]),
					 rows[i].code[1]);
		assert_int_equal(monitor_code("paused", rows[i].name, "dump"), rows[i].code[2]);
		assert_int_equal(monitor_code("paused", rows[i].name, "migration in"),
				 rows[i].code[3]);
	}
}

/* A start must not fail in a state that the monitor accepts. */
static void test_left_alone(void **state)
{
	(void)state;
	for (enum virt_state value = VIRT_OFF; value <= VIRT_UNKNOWN; value++) {
		int code = domstate_monitor_code(value);

		assert_non_null(virt_state_name(value));
		assert_int_equal(domstate_leave_alone(value),
				 value != VIRT_RUNNING &&
					 (code == OCF_SUCCESS || code == OCF_DEGRADED));
	}
}

static void test_qemu_states(void **state)
{
	(void)state;
	assert_int_equal(domstate_monitor_code(domstate_from_qemu("internal-error")), 1);
	assert_int_equal(domstate_monitor_code(domstate_from_qemu("guest-panicked")), 1);
	assert_int_equal(domstate_monitor_code(domstate_from_qemu("debug")), 190);
	assert_int_equal(domstate_monitor_code(domstate_from_qemu("future")), 190);
}

static void test_job_types(void **state)
{
	(void)state;
	assert_false(virt_job_type_active(VIR_DOMAIN_JOB_NONE));
	assert_true(virt_job_type_active(VIR_DOMAIN_JOB_BOUNDED));
	assert_true(virt_job_type_active(VIR_DOMAIN_JOB_UNBOUNDED));
	assert_false(virt_job_type_active(VIR_DOMAIN_JOB_COMPLETED));
	assert_false(virt_job_type_active(VIR_DOMAIN_JOB_FAILED));
	assert_false(virt_job_type_active(VIR_DOMAIN_JOB_CANCELLED));
	assert_true(virt_job_type_active(FUTURE));
}

static void test_disks(void **state)
{
#define OVERLAY(lower) "<source file='/o'/><backingStore>" lower "</backingStore>"
	static const struct {
		const char *disk, *gate;
		unsigned int unreplicated;
		bool overlay;
	} rows[] = {
		{ "<source dev='/dev/mapper/ferry-a-1-0'/><backingStore/>", "a-1", 0, false },
		{ "<source dev='/dev/drbd/by-res/r0/0'/>", "", 0, false },
		{ "<source file='/cd.iso'/><readonly/>", "", 0, false },
		{ "", "", 0, false },
		{ "<source dev='/dev/mapper/ferry-root'/>", "", 1, false },
		{ OVERLAY("<source file='/base'/>"), "", 1, false },
		{ OVERLAY("<source dev='/dev/drbd0'/>"), "", 1, true },
		{ OVERLAY(OVERLAY("<source dev='/dev/mapper/ferry-r0-0'/>")), "r0", 1, true },
	};

	(void)state;
	for (size_t i = 0; i < COUNT(rows); i++) {
		struct domstatus status;
		char xml[1024];

		snprintf(xml, sizeof xml,
			 "<domstatus state='running' reason='booted' pid='2'><domain><name>a</name>"
			 "<uuid>0b1c2d3e-4f50-4617-8829-3a4b5c6d7e8f</uuid>"
			 "<devices><disk>%s</disk></devices></domain></domstatus>",
			 rows[i].disk);
		assert_int_equal(domstatus_parse(xml, strlen(xml), &status, NULL), 0);
		assert_string_equal(status.gate, rows[i].gate);
		assert_int_equal(status.noff_drbd, rows[i].unreplicated);
		assert_int_equal(status.off_drbd[0].overlay, rows[i].overlay);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_states),	   cmocka_unit_test(test_paused),
		cmocka_unit_test(test_left_alone), cmocka_unit_test(test_qemu_states),
		cmocka_unit_test(test_job_types),  cmocka_unit_test(test_disks),
	};

	return cmocka_run_group_tests_name("domstate", tests, NULL, NULL);
}
