/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Edits of a resource's hosts. Each text also has another resource, which must not change. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <glib.h>
#include <cmocka.h>

#include "lib/drbd/hosts.h"
#include "lib/drbd/sections.h"

#define OTHER "resource r1 { on b { disk /dev/o; address 10.0.0.2:1; } } # on b {\n"
#define FILE_WITH(body) OTHER "resource r0 { " body " }"
#define A "on a { node-id 1; disk /dev/a; address 10.0.0.1:7788; } "
#define B "on b { node-id 0; address 10.0.0.2:7789; } "

static void assert_words(const GString *text, const char *expected)
{
	g_autofree char *got =
		drbd_span_normalize((struct drbd_span){ text->str, text->str + text->len });
	g_autofree char *wanted =
		drbd_span_normalize((struct drbd_span){ expected, expected + strlen(expected) });

	assert_string_equal(got, wanted);
	assert_true(g_str_has_prefix(text->str, OTHER));
}

#define assert_edit(before, after, edit, ...) \
	do { \
		g_autoptr(GString) text = g_string_new(FILE_WITH(before)); \
		assert_int_equal(edit(text, "r0", __VA_ARGS__), !g_str_equal(before, after)); \
		assert_words(text, FILE_WITH(after)); \
	} while (0)

static void test_disk_of_each_form(void **state)
{
	assert_edit("volume 1 { disk /dev/x; } on b { }",
		    "volume 1 { disk /dev/x; } on b { volume 1 { disk /dev/n; meta-disk internal; "
		    "} }",
		    drbd_hosts_set_disk, "b", 1, "/dev/n");
	assert_edit("on \"b\" { volume 0 { disk { size 1M; } disk /dev/x; meta-disk /dev/m; } }",
		    "on b { volume 0 { disk { size 1M; } disk /dev/n; meta-disk internal; } }",
		    drbd_hosts_set_disk, "b", 0, "/dev/n");
	assert_edit("disk /dev/x; on b { }",
		    "disk /dev/x; on b { disk /dev/n; meta-disk internal; }", drbd_hosts_set_disk,
		    "b", 0, "/dev/n");
	assert_edit(A, A, drbd_hosts_set_disk, "b", 0, "/dev/n");
}

static void test_replacement_keeps_id_and_port(void **state)
{
	assert_edit(A B "connection-mesh { hosts a b; }",
		    A "on c { node-id 0; address ipv6 [fd00::3]:7789; } connection-mesh { hosts a "
		      "c; }",
		    drbd_hosts_replace, "b", "c", "fd00::3");
	assert_edit(A "on b { address ipv6 [fd00::2]:9; }", A "on c { address 10.0.0.3:9; }",
		    drbd_hosts_replace, "b", "c", "10.0.0.3");
	assert_edit(A B "connection { host a; host b; }", A B "connection { host a; host b; }",
		    drbd_hosts_replace, "b", "c", "10.0.0.3");
}

static void test_new_host_gets_a_free_id(void **state)
{
	assert_edit(A B,
		    A B "on c { node-id 2; disk /dev/a; address 10.0.0.3:7788; } connection-mesh { "
			"hosts a b c; }",
		    drbd_hosts_add, "a", "c", "10.0.0.3");
	assert_edit(A "on b { }", A "on b { }", drbd_hosts_add, "a", "c", "10.0.0.3");
}

static void test_volumes_of_a_handwritten_file(void **state)
{
	g_autoptr(GString) text =
		g_string_new(FILE_WITH("device /dev/drbd0; disk { fencing x; } on a { disk /dev/a; "
				       "} on b { disk none; }"));

	drbd_volumes_add(text, "r0", 2, 7, "/dev/n");
	drbd_volumes_set_size(text, "r0", 2, 512);
	drbd_volumes_set_size(text, "r0", 2, 1024);
	assert_true(drbd_hosts_set_disk(text, "r0", "b", 2, "none"));
	assert_words(text, FILE_WITH("volume 0 { device /dev/drbd0; } volume 2 { device "
				     "/dev/drbd7; disk /dev/n; meta-disk internal; disk { size 2s; "
				     "} } disk { fencing x; } on a { volume 0 { disk /dev/a; } } "
				     "on b { volume 2 { disk none; } volume 0 { disk none; } }"));
	drbd_volumes_remove(text, "r0", 2);
	drbd_volumes_set_size(text, "r0", 0, 4096);
	assert_words(text, FILE_WITH("volume 0 { disk { size 8s; } device /dev/drbd0; } disk { "
				     "fencing x; } on a { volume 0 { disk { size 8s; } disk "
				     "/dev/a; } } on b { volume 0 { disk none; } }"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_disk_of_each_form),
		cmocka_unit_test(test_replacement_keeps_id_and_port),
		cmocka_unit_test(test_new_host_gets_a_free_id),
		cmocka_unit_test(test_volumes_of_a_handwritten_file),
	};

	return cmocka_run_group_tests_name("hosts", tests, NULL, NULL);
}
