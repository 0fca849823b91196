/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The journal of a conversion, and its formats. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lib/admin/convert/journal.h"
#include "lib/util/cleanup.h"
#include "lib/vm/resource/migration_file.h"
#include "tests/unit/admin/job/files_kit.h"

static const char format_0[] =
	"{ 'domain': 'vm1', 'xml': '<domain/>', 'step': 2, 'to_plain': true, 'node': 'node1',"
	"'peer': 'node2 node3', 'resource': 'r0', 'instance': 'vm1', 'config': '/vm1.xml',"
	"'was_running': true, 'was_persistent': false, 'autostart': false, 'bootable': true,"
	"'epoch': 7, 'created_paused': false, 'has_replica': false, 'disks': [{ 'target': 'vda',"
	"'source': '/a', 'dest': '/b', 'switched': true, 'sliced': true }] }";

static int fault(void)
{
	return 0;
}

static int read_changed(const char *from, const char *to, struct conversion *conv)
{
	g_autoptr(GString) text = g_string_new(format_0);

	g_string_replace(text, from, to, 1);
	files_reset();
	statefile_write(&vm_conversion_journal, "vm1", text->str, NULL);
	return journal_read("vm1", conv, NULL);
}

static void test_format_0_is_upgraded(void **state)
{
	ferry_cleanup(conversion_clear) struct conversion old = { 0 }, conv = { 0 };

	assert_int_equal(read_changed("{", "{", &old), 0);
	assert_string_equal(old.reached, "");
	strcpy(old.reached, "copy");
	assert_int_equal(journal_write(&old, NULL), 0);
	assert_non_null(strstr(file_text(&vm_conversion_journal, "vm1"), "\"format\": 1"));
	assert_int_equal(journal_read("vm1", &conv, NULL), 0);
	assert_string_equal(conv.reached, "copy");
	assert_string_equal(conv.peers[1], "node3");
	assert_int_equal(conv.step, CONVERT_SWITCH);
	assert_int_equal(conv.epoch, 7);
	assert_true(conv.bootable && !conv.tracked && conv.disks[0].sliced);
	assert_int_equal(conversion_switched(&conv), 1);
	assert_int_equal(journal_delete(&conv, NULL), 0);
	assert_int_equal(journal_read("vm1", &conv, NULL), -ENOENT);
}

static void test_tiebreaker(void **state)
{
	ferry_cleanup(conversion_clear) struct conversion old = { 0 }, conv = { 0 };

	assert_int_equal(read_changed("{", "{", &old), 0);
	assert_true(conversion_peer_has_disk(&old, 1));
	old.ntiebreakers = 1;
	assert_int_equal(journal_write(&old, NULL), 0);
	assert_int_equal(journal_read("vm1", &conv, NULL), 0);
	assert_true(conversion_peer_has_disk(&conv, 0));
	assert_false(conversion_peer_has_disk(&conv, 1));
}

static void test_newer_format(void **state)
{
	struct conversion conv = { 0 };

	assert_int_equal(read_changed("{", "{ 'format': 2,", &conv), -EPROTONOSUPPORT);
}

static void test_invalid(void **state)
{
	static const char *const changes[][2] = {
		{ "{", "{ 'format': 'x'," }, { ": 2", ": 4" }, { "node3", "-x" },
		{ "r0", "../r0" },	     { "epoch", "x" }, { "switched", "x" }
	};

	for (size_t i = 0; i < G_N_ELEMENTS(changes); i++) {
		ferry_cleanup(conversion_clear) struct conversion conv = { 0 };

		assert_int_equal(read_changed(changes[i][0], changes[i][1], &conv), -EINVAL);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_format_0_is_upgraded),
		cmocka_unit_test(test_tiebreaker),
		cmocka_unit_test(test_newer_format),
		cmocka_unit_test(test_invalid),
	};

	return cmocka_run_group_tests_name("journal", tests, NULL, NULL);
}
