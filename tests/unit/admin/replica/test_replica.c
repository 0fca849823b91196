/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The description of a new DRBD resource: what another node may send, and its sizes. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/admin/replica/replica.h"

static const struct replica example = {
	.id = "0123456789abcdef0123456789abcdef",
	.secret = "feedfacefeedfacefeedfacefeedface",
	.resource = "vm1",
	.vg = "vg0",
	.port = 7789,
	.bandwidth_mib = 50,
	.nhosts = 2,
	.hosts = { { "node1", "192.0.2.1" }, { "node2", "2001:db8::2" } },
	.nvolumes = 2,
	.minors = { 1, 4 },
	.bytes = { UINT64_C(16) << 40, 1048576 + 512 },
};

static int parse_modified(const char *from, const char *to, struct replica *ret_replica)
{
	g_autofree char *line = json_write_line(replica_to_json(&example));
	g_autoptr(GString) text = g_string_new(line);
	json_auto struct json_object *obj = NULL;

	assert_int_equal(g_string_replace(text, from, to, 1), 1);
	obj = json_read_object(text->str, text->len, NULL);
	assert_non_null(obj);
	return replica_from_json(obj, ret_replica, NULL);
}

static void test_round_trip(void **state)
{
	g_autofree char *before = replica_format_config(&example, 8), *after = NULL;
	struct replica replica;

	(void)state;
	assert_int_equal(parse_modified("vm1", "vm1", &replica), 0);
	after = replica_format_config(&replica, 8);
	assert_string_equal(before, after);
}

/* These go into DRBD's configuration, and into arguments of programs. */
static void test_invalid_values(void **state)
{
	static const char *const cases[][2] = {
		{ "vm1", "../vm1" },	  { "vg0", "--force" },	      { "node2", "a { }" },
		{ "192.0.2.1", "1; x" },  { "7789", "70000" },	      { "0123", "||x=" },
		{ "\"hosts\"", "\"h\"" }, { "\"volumes\"", "\"v\"" }, { "1049088", "-1" },
		{ "feed", ";}x{" },
	};
	struct replica replica;

	(void)state;
	for (size_t i = 0; i < G_N_ELEMENTS(cases); i++)
		assert_int_equal(parse_modified(cases[i][0], cases[i][1], &replica), -EINVAL);
}

static void test_backing_size(void **state)
{
	(void)state;
	for (unsigned int i = 0; i < example.nvolumes; i++) {
		const uint64_t sectors = replica_backing_bytes(&example, i) / 512;
		/* DRBD User's Guide, "Estimating Metadata Size" */
		const uint64_t metadata = (sectors + (1 << 18) - 1) / (1 << 18) * 8 + 72;

		assert_true((sectors - metadata) * 512 >= replica_device_bytes(&example, i));
	}
}

static void test_drbd9_config(void **state)
{
	g_autofree char *text = replica_format_config(&example, 9);

	(void)state;
	assert_true(g_regex_match_simple("net {[^}]*fencing resource-and-stonith", text, 0, 0));
	assert_non_null(strstr(text, "auto-promote no;"));
	assert_non_null(strstr(text, "address ipv6 [2001:db8::2]:7789;"));
	assert_non_null(strstr(text, "c-max-rate 50M;"));
}

static void test_secret(void **state)
{
	static const char pattern[] = "net {[^}]*cram-hmac-alg sha256;\\s*shared-secret \"feedface";

	(void)state;
	for (int major = 8; major <= 9; major++) {
		g_autofree char *text = replica_format_config(&example, major);

		assert_true(g_regex_match_simple(pattern, text, 0, 0));
	}
}

static void test_in_place(void **state)
{
	struct replica replica;
	g_autofree char *text = NULL;

	(void)state;
	assert_int_equal(parse_modified("\"kept\":0", "\"kept\":3", &replica), -EINVAL);
	assert_int_equal(parse_modified("\"owner_volume\":0", "\"owner_volume\":2", &replica),
			 -EINVAL);
	assert_int_equal(parse_modified("\"kept\":0,\"owner_volume\":0",
					"\"kept\":1,\"owner_volume\":1", &replica),
			 0);
	assert_int_equal(replica_device_bytes(&replica, 0), example.bytes[0]);
	assert_true(replica_metadata_bytes(&replica, 0) > example.bytes[0] / 32768 + 36 * 1024);
	text = replica_format_config(&replica, 8);
	assert_true(
		g_regex_match_simple("volume 0 {[^}]*meta-disk /dev/vg0/vm1-meta0;", text, 0, 0));
	assert_true(g_regex_match_simple("volume 1 {[^}]*meta-disk internal;", text, 0, 0));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_round_trip),   cmocka_unit_test(test_invalid_values),
		cmocka_unit_test(test_backing_size), cmocka_unit_test(test_drbd9_config),
		cmocka_unit_test(test_in_place),     cmocka_unit_test(test_secret),
	};

	return cmocka_run_group_tests_name("replica", tests, NULL, NULL);
}
