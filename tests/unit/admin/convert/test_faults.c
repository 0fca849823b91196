/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A conversion's real steps fail or are killed at every change, and are resumed or aborted. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/util/log.h"
#include "lib/vm/resource/migration_file.h"
#include "tests/unit/admin/convert/world_kit.h"

enum { TO_PLAIN = 1, IN_PLACE = 2, STOPPED = 4, TRANSIENT = 8 };

static char situation[100];

static int configure(void *arg, const struct conversion *conv, struct ferry_error *err)
{
	if (fault() < 0)
		return -EIO;
	world.has_resources = true;
	return fault();
}

static void progress(void *arg, const char *phase, uint64_t done, uint64_t total)
{
}

static void ignore_log(void *arg, enum log_level level, const char *line)
{
}

/* Set up the world, and write the plan to the journal. */
static void plan(unsigned int flags)
{
	const bool back = flags & TO_PLAIN;
	const enum place from = back ? GATE : ORIGINAL;
	ferry_cleanup(conversion_clear) struct conversion conv = {
		.to_plain = back,
		.domain = "vm1",
		.node = "node1",
		.peers = { "node2" },
		.npeers = 1,
		.resource = "r0",
		.config = "/nonexistent/vm1.xml",
		.xml = format_xml((enum place[]){ from, from }),
		.was_running = !(flags & STOPPED),
		.was_persistent = !(flags & (TRANSIENT | TO_PLAIN)),
		.has_replica = !back,
		.replica = { .id = "0123456789abcdef0123456789abcdef",
			     .resource = "r0",
			     .vg = VG,
			     .port = 7789,
			     .nhosts = 2,
			     .hosts = { { "node1", "192.0.2.1" }, { "node2", "192.0.2.2" } },
			     .nvolumes = DISKS,
			     .nkept = flags & IN_PLACE ? DISKS : 0,
			     .minors = { 0, 1 },
			     .bytes = { DISK_BYTES, DISK_BYTES } },
		.ndisks = DISKS,
		.disks = { { "vda", .lv = "lv0" }, { "vdb", .lv = "lv1" } },
	};

	log_set_sink(ignore_log, NULL);
	files_reset();
	world = (struct world){ .latest = 1,
				.in_place = flags & IN_PLACE,
				.replica = { back, back },
				.config = { back, back } };
	world.gate_open = world.synchronized = world.has_resources = world.managed = back;
	strcpy(conv.instance, back ? "vm1" : "");
	for (int i = 0; i < DISKS; i++) {
		strcpy(conv.disks[i].source, paths[from][i]);
		strcpy(conv.disks[i].dest, paths[from + 1][i]);
		conv.disks[i].bytes = DISK_BYTES;
		world.data[from][i] = world.latest;
		world.live[i] = conv.was_running ? from : NOWHERE;
		world.defined[i] = conv.was_persistent ? from : NOWHERE;
	}
	assert_int_equal(journal_write(&conv, NULL), 0);
}

/* Run the command from the journal. Returns whether it has got to the fault at POINT. */
static bool command(bool aborting, enum fault kind, int point)
{
	const struct convert_opts opts = { .deadline = deadline_never(),
					   .progress = progress,
					   .configure = configure };
	ferry_cleanup(conversion_clear) struct conversion conv = { .xml = NULL };
	struct ferry_error err = FERRY_ERROR_INIT;
	int r = journal_read("vm1", &conv, NULL);

	if (r == -ENOENT)
		return false;
	assert_int_equal(r, 0);
	world.fault = kind;
	world.countdown = point;
	world.dead = false;
	if (aborting)
		r = convert_abort(&conv, &opts, &err);
	else
		r = convert_run(&conv, &opts, &err);
	if (world.dead && kind == CRASH) {
		end_qemu();
		world.gate_open = false;
	}
	if (world.countdown > 0 && r < 0 && r != -EALREADY)
		fail_msg("%d: %s", r, err.text);
	return world.countdown <= 0;
}

static void finish(unsigned int flags, bool aborting, bool crashed)
{
	bool in_cluster;

	command(aborting, FAIL, INT_MAX);
	in_cluster = world.has_resources;
	let_guest_write();
	check_data();
	assert_null(file_text(&vm_conversion_journal, "vm1"));
	if (!aborting)
		assert_int_equal(in_cluster, !(flags & TO_PLAIN));
	if (flags & STOPPED)
		assert_int_equal(world.latest, 1);
	if (flags & STOPPED || crashed)
		assert_false(world.live[0]);
	else
		assert_true(world.live[0] && !world.paused);
	if (in_cluster)
		assert_true(world.managed && !world.defined[0]);
	else
		assert_true(world.defined[0] || flags & TRANSIENT);
	for (int node = 0; node < 2; node++) {
		assert_int_equal(world.replica[node], in_cluster);
		assert_int_equal(world.config[node], in_cluster);
	}
	for (int i = 0; i < DISKS; i++) {
		assert_false(world.mirror[i]);
		assert_true(in_cluster || world.defined[i] != GATE);
		assert_int_equal(world.image[i], world.defined[i] == IMAGE);
		assert_int_equal(world.renamed[i], in_cluster && world.in_place);
	}
}

static void try_every_point(unsigned int flags, enum fault worst)
{
	for (enum fault kind = FAIL; kind <= worst; kind++) {
		for (int aborting = 0; aborting < 2; aborting++) {
			bool hit = true;

			for (int point = 1; hit; point++) {
				sprintf(situation, "flags %u, fault %d at %d, abort %d", flags,
					(int)kind, point, aborting);
				plan(flags);
				hit = command(false, kind, point);
				assert_true(hit || point > 20);
				finish(flags, aborting, hit && kind == CRASH);
			}
		}
	}
}

/* Kill a conversion once a disk IS_AT PLACE, and then kill its abort at every point. */
static void try_killed_abort(unsigned int flags, const enum place *is_at, enum place place)
{
	bool hit = true;
	int first = 0;

	do {
		plan(flags);
		assert_true(command(false, KILL, ++first));
	} while (*is_at != place);
	for (int point = 1; hit; point++) {
		sprintf(situation, "flags %u, killed at %d and %d", flags, first, point);
		plan(flags);
		command(false, KILL, first);
		hit = command(true, KILL, point);
		finish(flags, true, false);
	}
}

static int show_situation(void **state)
{
	print_message("# the last case: %s\n", situation);
	return 0;
}

static void test_to_drbd(void **state)
{
	try_every_point(0, CRASH);
	try_every_point(STOPPED, KILL);
	try_every_point(TRANSIENT, KILL);
}

static void test_in_place(void **state)
{
	try_every_point(IN_PLACE, KILL);
	try_every_point(IN_PLACE | STOPPED, KILL);
}

static void test_to_plain(void **state)
{
	try_every_point(TO_PLAIN, CRASH);
	try_every_point(TO_PLAIN | STOPPED, KILL);
}

static void test_killed_abort(void **state)
{
	try_killed_abort(0, &world.mirror[1], GATE);
	try_killed_abort(0, &world.live[0], GATE);
	try_killed_abort(0, &world.live[1], GATE);
	try_killed_abort(TO_PLAIN, &world.mirror[1], IMAGE);
	try_killed_abort(IN_PLACE, &world.defined[0], GATE);
}

static int configure_unanswered(void *arg, const struct conversion *conv, struct ferry_error *err)
{
	world.has_resources = true;
	world.cib_silent = *(bool *)arg;
	return -ETIMEDOUT;
}

/* Run the command with a CIB that adds the resources without a reply, and may STAY_SILENT. */
static int run_unanswered(bool stay_silent)
{
	const struct convert_opts opts = { .deadline = deadline_never(),
					   .progress = progress,
					   .configure = configure_unanswered,
					   .arg = &stay_silent };
	ferry_cleanup(conversion_clear) struct conversion conv = { .xml = NULL };
	int r;

	assert_int_equal(journal_read("vm1", &conv, NULL), 0);
	r = convert_run(&conv, &opts, NULL);
	world.cib_silent = false;
	return r;
}

static void test_lost_reply(void **state)
{
	for (int silent = 0; silent < 2; silent++) {
		for (int aborting = 0; aborting < 2; aborting++) {
			plan(0);
			assert_int_equal(run_unanswered(silent), -ETIMEDOUT);
			assert_int_equal(world.defined[0], silent ? GATE : NOWHERE);
			finish(0, aborting, false);
		}
	}
}

static void test_late_definition_is_needed(void **state)
{
	/* Only the definition shows that the guest has moved on to an overlay. */
	plan(0);
	run_unanswered(true);
	end_qemu();
	world.defined[0] = IMAGE;
	world.data[IMAGE][0] = world.latest;
	assert_int_equal(run_unanswered(false), -ESTALE);
	assert_true(world.defined[0] == IMAGE && !world.managed);

	plan(0);
	run_unanswered(true);
	world.config_moved = true;
	assert_int_equal(run_unanswered(false), 0);
	assert_true(world.defined[0] == GATE && world.managed);
}

static void test_managed_by_hand(void **state)
{
	plan(0);
	run_unanswered(true);
	world.managed = true;
	finish(0, false, false);

	/* A definition with other disks is kept. */
	plan(0);
	run_unanswered(true);
	world.managed = true;
	end_qemu();
	world.defined[0] = IMAGE;
	world.data[IMAGE][0] = world.latest;
	assert_int_equal(run_unanswered(false), 0);
	assert_int_equal(world.defined[0], IMAGE);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_teardown(test_to_drbd, show_situation),
		cmocka_unit_test_teardown(test_in_place, show_situation),
		cmocka_unit_test_teardown(test_to_plain, show_situation),
		cmocka_unit_test_teardown(test_killed_abort, show_situation),
		cmocka_unit_test(test_lost_reply),
		cmocka_unit_test(test_late_definition_is_needed),
		cmocka_unit_test(test_managed_by_hand),
	};

	return cmocka_run_group_tests_name("faults", tests, NULL, NULL);
}
