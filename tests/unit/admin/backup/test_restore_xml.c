/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The XML of a restored guest, and of a copy. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <glib.h>
#include <cmocka.h>

#include "lib/admin/backup/restore_xml.h"
#include "lib/vm/domain/domxml.h"

#define UUID "11111111-2222-3333-4444-555555555555"
#define GATE(volume, target) \
	"<disk type='block'><source dev='/dev/mapper/ferry-" volume "'/><target dev='" target \
	"'/></disk>"
#define GUEST(devices) \
	"<domain><name>vm1</name><uuid>" UUID \
	"</uuid><os><nvram template='/t'>/vm1.fd</nvram></os><devices>" devices \
	"</devices></domain>"

static const struct backup_manifest manifest = { .domain = "vm1",
						 .uuid = UUID,
						 .ndisks = 2,
						 .disks = { { .target = "vda" },
							    { .target = "vdb" } } };

static void test_a_copy_shares_nothing(void **state)
{
	static const char xml[] =
		GUEST("<interface><mac address='52:54:00:00:00:01'/><target "
		      "dev='tap1'/></interface><serial><log file='/log'/></serial>");
	g_autofree char *copy = NULL, *again = NULL, *same = NULL;

	assert_int_equal(restore_xml_rename(xml, &manifest, "a&b", &copy, NULL), 0);
	assert_false(g_regex_match_simple(UUID "|vm1|00:00:01|tap1|/log\"", copy, 0, 0));
	assert_true(g_regex_match_simple("<name>a&amp;b<.*<nvram template", copy, 0, 0));
	assert_int_equal(restore_xml_rename(xml, &manifest, "a&b", &again, NULL), 0);
	assert_string_equal(again, copy);
	assert_int_equal(restore_xml_rename(xml, &manifest, "vm1", &same, NULL), 0);
	assert_true(g_regex_match_simple(UUID ".*vm1.fd.*00:00:01", same, 0, 0));
}

static void test_disks_keep_their_present_volumes(void **state)
{
	static const char xml[] = GUEST(GATE("old-0", "vda") GATE("old-1", "vdb"));
	static const char current[] =
		GUEST(GATE("r-0", "vda") GATE("r-1", "vdc") GATE("r-2", "vdb"));
	g_autofree char *merged = NULL, *same = NULL;
	g_autofree struct domxml *def = NULL;

	assert_int_equal(restore_xml_merge(xml, &manifest, current, "r", &merged, NULL), 0);
	assert_int_equal(domxml_new(merged, strlen(merged), &def, NULL), 0);
	assert_int_equal(domxml_gate_volume(domxml_find_disk(def, "vdb"), "r"), 2);
	assert_int_equal(domxml_gate_volume(domxml_find_disk(def, "vdc"), "r"), 1);
	assert_int_equal(restore_xml_merge(xml, &manifest, xml, "old", &same, NULL), 0);
	assert_string_equal(same, xml);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_copy_shares_nothing),
		cmocka_unit_test(test_disks_keep_their_present_volumes),
	};

	return cmocka_run_group_tests_name("restore_xml", tests, NULL, NULL);
}
