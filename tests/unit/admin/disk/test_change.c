/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The journal of a change of a disk, and its edits. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <glib.h>
#include <cmocka.h>

#include "lib/admin/disk/change.h"

static const struct disk_change add = {
	DISK_ADD,
	"0123456789abcdef0123456789abcdef",
	"my vm",
	"11111111-2222-3333-4444-555555555555",
	"r0",
	"vdb",
	2,
	8 << 20,
	.bus = "virtio",
	.minor = 5,
	.nplaces = 3,
	.places = { { "a", "vg0", "pool" }, { "b", "vg1", "pool" }, { "c", "", "" } }
};

static void test_journal(void **state)
{
	json_auto struct json_object *obj = disk_change_to_json(&add), *again = NULL;
	struct disk_change copy = { 0 };

	assert_string_equal(json_get_string(obj, "command"), "ferry disk add 'my vm' vdb 8M");
	assert_int_equal(disk_change_from_json(obj, &copy, NULL), 0);
	again = disk_change_to_json(&copy);
	assert_true(json_object_equal(obj, again));
	json_add_int(obj, "volume", 0);
	assert_int_equal(disk_change_from_json(obj, &copy, NULL), -EINVAL);
}

static void test_xml_is_edited_once(void **state)
{
	static const char xml[] = "<domain><devices>\n    <disk/>\n</devices></domain>\n";
	g_autofree char *added = NULL, *again = NULL, *removed = NULL;
	struct disk_change remove = add;

	remove.action = DISK_REMOVE;
	assert_int_equal(disk_change_edit_xml(&add, xml, &added, NULL), 0);
	assert_non_null(strstr(added, "/dev/mapper/ferry-r0-2"));
	assert_non_null(strstr(added, "unmap"));
	assert_int_equal(disk_change_edit_xml(&add, added, &again, NULL), 0);
	assert_string_equal(again, added);
	assert_int_equal(disk_change_edit_xml(&remove, added, &removed, NULL), 0);
	assert_string_equal(removed, xml);
}

static void test_each_host_gets_its_device(void **state)
{
	g_autoptr(GString) text = g_string_new("resource r0 { on a { } on b { } on c { } }");

	assert_true(disk_change_add_volume(&add, text));
	assert_true(g_regex_match_simple("vg0/r0-drbd2.*size 16384s.*on a { } on "
					 "b.*vg1/r0-drbd2.*on c.*disk none",
					 text->str, G_REGEX_DOTALL, 0));
}

static void test_sizes(void **state)
{
	static const char *const invalid[] = { "",     "8",	"0G",
					       "1.5G", "-1G",	"1GB",
					       "1K",   "1025T", "18446744073709551617M" };

	assert_int_equal(disk_parse_size("3m"), 3 << 20);
	assert_int_equal(disk_parse_size("2TiB"), UINT64_C(2) << 40);
	array_for_each (text, invalid, G_N_ELEMENTS(invalid))
		assert_int_equal(disk_parse_size(*text), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_journal),
		cmocka_unit_test(test_xml_is_edited_once),
		cmocka_unit_test(test_each_host_gets_its_device),
		cmocka_unit_test(test_sizes),
	};

	return cmocka_run_group_tests_name("change", tests, NULL, NULL);
}
