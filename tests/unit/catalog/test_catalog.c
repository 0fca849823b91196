/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Catalog updates and queries, and the JSON form of messages and locations. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "lib/catalog/location.h"
#include "lib/util/cleanup.h"

static struct catalog_entry make_entry(const char *domain, uint64_t epoch, int64_t made_ms)
{
	struct catalog_entry entry = { .epoch = epoch,
				       .made_ms = made_ms,
				       .bytes = 4096,
				       .id = "0123456789abcdef0123456789abcdef",
				       .store = "/var/lib/ferry/checkpoint" };

	snprintf(entry.domain, sizeof entry.domain, "%s", domain);
	return entry;
}

/* NODE announces N checkpoints of vm1 with consecutive epochs. */
static struct catalog_message make_announce(const char *node, uint64_t first_epoch, size_t n,
					    bool first)
{
	struct catalog_message msg = { .kind = CATALOG_ANNOUNCE,
				       .port = 7480,
				       .first = first,
				       .n = n };

	snprintf(msg.node, sizeof msg.node, "%s", node);
	for (size_t i = 0; i < n; i++)
		msg.entries[i] = make_entry("vm1", first_epoch + i, 0);
	return msg;
}

static int apply(struct catalog *catalog, enum catalog_event_type type, uint32_t nodeid,
		 const struct catalog_message *msg)
{
	const struct catalog_event event = { type, nodeid, 100, msg };

	return catalog_apply(catalog, &event, NULL);
}

static void test_members(void **state)
{
	struct catalog_message one = make_announce("node1", 1, 1, true),
			       two = make_announce("node2", 2, 2, true);
	struct catalog_match found[4];
	struct catalog catalog = { 0 };

	(void)state;
	assert_int_equal(apply(&catalog, CATALOG_MESSAGE, 1, &one), -ENOENT); /* not a member */
	assert_int_equal(apply(&catalog, CATALOG_LEAVE, 1, NULL), 0);
	assert_int_equal(apply(&catalog, CATALOG_JOIN, 1, NULL), 0);
	assert_int_equal(apply(&catalog, CATALOG_JOIN, 1, NULL), 0); /* duplicate */
	assert_int_equal(apply(&catalog, CATALOG_JOIN, 2, NULL), 0);
	assert_int_equal(catalog.n, 2);
	assert_int_equal(apply(&catalog, CATALOG_MESSAGE, 1, &one), 0);
	assert_int_equal(apply(&catalog, CATALOG_MESSAGE, 2, &two), 0);
	assert_int_equal(catalog_locate(&catalog, "vm1", found, 4), 3);
	assert_string_equal(found[0].member->node, "node2");
	assert_int_equal(found[0].entry->epoch, 3);
	assert_int_equal(found[2].entry->epoch, 1);
	assert_int_equal(catalog_locate(&catalog, "vm2", found, 4), 0);
	/* The entries of a member that left are dropped. */
	assert_int_equal(apply(&catalog, CATALOG_LEAVE, 2, NULL), 0);
	assert_int_equal(catalog_locate(&catalog, "vm1", found, 4), 1);
	assert_string_equal(found[0].member->node, "node1");
	catalog_clear(&catalog);
	assert_int_equal(catalog.n, 0);
}

static void test_announce_replaces(void **state)
{
	struct catalog_message msg = make_announce("node1", 1, 2, true),
			       more = make_announce("node1", 10, 3, false),
			       none = make_announce("node1", 0, 0, true);
	struct catalog_match found[8];
	struct catalog catalog = { 0 };

	(void)state;
	apply(&catalog, CATALOG_JOIN, 1, NULL);
	assert_int_equal(apply(&catalog, CATALOG_MESSAGE, 1, &msg), 0);
	assert_int_equal(apply(&catalog, CATALOG_MESSAGE, 1, &more), 0);
	assert_int_equal(catalog_locate(&catalog, "vm1", found, 8), 5);
	assert_int_equal(apply(&catalog, CATALOG_MESSAGE, 1, &msg), 0);
	assert_int_equal(catalog_locate(&catalog, "vm1", found, 8), 2);
	assert_int_equal(apply(&catalog, CATALOG_MESSAGE, 1, &none), 0);
	assert_int_equal(catalog_locate(&catalog, "vm1", found, 8), 0);
	catalog_clear(&catalog);
}

static void test_expire(void **state)
{
	struct catalog_message one = make_announce("node1", 1, 4, true),
			       two = make_announce("node2", 3, 4, true);
	struct catalog_message expire = { .kind = CATALOG_EXPIRE, .domain = "vm1", .epoch = 4 };
	struct catalog_match found[8];
	struct catalog catalog = { 0 };

	(void)state;
	one.entries[0] = make_entry("vm10", 1, 0);
	apply(&catalog, CATALOG_JOIN, 1, NULL);
	apply(&catalog, CATALOG_JOIN, 2, NULL);
	apply(&catalog, CATALOG_MESSAGE, 1, &one);
	apply(&catalog, CATALOG_MESSAGE, 2, &two);
	assert_int_equal(apply(&catalog, CATALOG_MESSAGE, 1, &expire), 0);
	assert_int_equal(catalog_locate(&catalog, "vm1", found, 8), 2);
	assert_int_equal(found[1].entry->epoch, 5);
	assert_int_equal(catalog_locate(&catalog, "vm10", found, 8), 1);
	catalog_clear(&catalog);
}

static void test_limits(void **state)
{
	struct catalog_message msg = make_announce("node1", 1, CATALOG_MESSAGE_ENTRIES, true);
	struct catalog_match found[3];
	struct catalog catalog = { 0 };
	int r = 0;

	(void)state;
	for (uint32_t i = 1; i <= CATALOG_MEMBERS_MAX; i++)
		assert_int_equal(apply(&catalog, CATALOG_JOIN, i, NULL), 0);
	assert_int_equal(apply(&catalog, CATALOG_JOIN, CATALOG_MEMBERS_MAX + 1, NULL), -ENOSPC);
	for (int i = 0; i < CATALOG_MEMBER_ENTRIES / CATALOG_MESSAGE_ENTRIES; i++) {
		assert_int_equal(r, 0);
		r = apply(&catalog, CATALOG_MESSAGE, 1, &msg);
		msg.first = false;
	}
	assert_int_equal(apply(&catalog, CATALOG_MESSAGE, 1, &msg), -ENOSPC);
	assert_int_equal(catalog.members[0].n, CATALOG_MEMBER_ENTRIES);
	/* A truncated result contains the newest entries. */
	assert_int_equal(catalog_locate(&catalog, "vm1", found, 3), 3);
	assert_int_equal(found[0].entry->epoch, CATALOG_MESSAGE_ENTRIES);
	assert_int_equal(found[2].entry->epoch, CATALOG_MESSAGE_ENTRIES);
	catalog_clear(&catalog);
}

/* Source addresses are valid until the member leaves or announces others. */
static void test_addresses(void **state)
{
	struct catalog_message one = make_announce("node1", 1, 1, true),
			       more = make_announce("node1", 2, 1, false),
			       two = make_announce("node2", 1, 0, true);
	struct catalog catalog = { 0 };

	(void)state;
	one.sources = (struct catalog_sources){ 2, { "10.1.0.1", "fd00::1" } };
	two.sources = (struct catalog_sources){ 1, { "10.1.0.2" } };
	strcpy(two.address, "10.2.0.2");
	apply(&catalog, CATALOG_JOIN, 1, NULL);
	apply(&catalog, CATALOG_JOIN, 2, NULL);
	apply(&catalog, CATALOG_MESSAGE, 1, &one);
	apply(&catalog, CATALOG_MESSAGE, 2, &two);
	apply(&catalog, CATALOG_MESSAGE, 1, &more);
	assert_true(catalog_has_address(&catalog, "10.1.0.1") &&
		    catalog_has_address(&catalog, "fd00::1") &&
		    catalog_has_address(&catalog, "10.1.0.2") &&
		    catalog_has_address(&catalog, "10.2.0.2"));
	assert_false(catalog_has_address(&catalog, "10.1.0.3") ||
		     catalog_has_address(&catalog, "") ||
		     catalog_has_address(&catalog, "10.1.0.10"));
	apply(&catalog, CATALOG_LEAVE, 2, NULL);
	one.sources.n = 1;
	apply(&catalog, CATALOG_MESSAGE, 1, &one);
	assert_false(catalog_has_address(&catalog, "10.1.0.2") ||
		     catalog_has_address(&catalog, "fd00::1"));
	catalog_clear(&catalog);
}

static void test_order(void **state)
{
	struct catalog_message msg = make_announce("node1", 1, 3, true);
	struct catalog_match found[3];
	struct catalog catalog = { 0 };

	(void)state;
	msg.entries[0] = make_entry("vm1", 7, 10);
	msg.entries[1] = make_entry("vm1", 7, 30);
	msg.entries[2] = make_entry("vm1", 6, 99);
	apply(&catalog, CATALOG_JOIN, 1, NULL);
	apply(&catalog, CATALOG_MESSAGE, 1, &msg);
	assert_int_equal(catalog_locate(&catalog, "vm1", found, 3), 3);
	assert_int_equal(found[0].entry->made_ms, 30);
	assert_int_equal(found[1].entry->made_ms, 10);
	assert_int_equal(found[2].entry->made_ms, 99);
	catalog_clear(&catalog);
}

static void test_round_trip(void **state)
{
	struct catalog_message msg = make_announce("node1", UINT64_MAX - 100,
						   CATALOG_MESSAGE_ENTRIES, true),
			       parsed;
	struct catalog_message expire = { .kind = CATALOG_EXPIRE,
					  .domain = "vm1",
					  .uuid = "22222222-2222-3333-4444-555555555555",
					  .epoch = 77 };

	(void)state;
	strcpy(msg.address, "10.1.0.7");
	msg.sources.n = CATALOG_SOURCES_MAX;
	for (int i = 0; i < CATALOG_SOURCES_MAX; i++)
		strcpy(msg.sources.address[i], "2001:db8:1111:2222:3333:4444:5555:6666");
	memset(msg.entries[0].store, '"', sizeof msg.entries[0].store - 1); /* longest encoding */
	msg.entries[0].store[0] = '/';
	for (int i = 0; i < 2; i++) {
		ferry_autofree char *text = NULL;

		assert_int_equal(catalog_to_json(i ? &expire : &msg, &text, NULL), 0);
		assert_int_equal(catalog_from_json(text, strlen(text), &parsed, NULL), 0);
		assert_memory_equal(&parsed, i ? &expire : &msg, sizeof parsed);
	}
	for (int i = 1; i < CATALOG_MESSAGE_ENTRIES; i++)
		msg.entries[i] = msg.entries[0];
	{
		ferry_autofree char *text = NULL;

		assert_int_equal(catalog_to_json(&msg, &text, NULL), 0);
	}
}

/* Excess addresses from a newer version do not invalidate its message. */
static void test_more_addresses(void **state)
{
	char text[1024] = "{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":1,"
			  "\"first\":true,\"held\":[],\"from\":[\"10.1.0.1\"";
	struct catalog_message msg;

	(void)state;
	for (int i = 0; i < CATALOG_SOURCES_MAX; i++)
		strcat(text, ",\"10.1.0.2\"");
	strcat(text, "]}");
	assert_int_equal(catalog_from_json(text, strlen(text), &msg, NULL), 0);
	assert_int_equal(msg.sources.n, CATALOG_SOURCES_MAX);
	assert_string_equal(msg.sources.address[0], "10.1.0.1");
}

static void assert_rejected(const char *text, int r, const char *expected)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct catalog_message msg;

	assert_int_equal(catalog_from_json(text, strlen(text), &msg, &err), r);
	if (!strstr(err.text, expected))
		fail_msg("%s: \"%s\", not \"%s\"", text, err.text, expected);
}

static void test_invalid_messages(void **state)
{
	struct catalog_message msg = make_announce("../node1", 1, 1, true);
	char *text = NULL;

	(void)state;
	assert_rejected("", -EINVAL, "not one JSON object");
	assert_rejected("{}", -EINVAL, "kind");
	assert_rejected("{\"kind\":\"sings\"}", -ENOTSUP, "sings");
	assert_rejected("{\"kind\":\"forget\",\"domain\":\"../vm1\",\"epoch\":1}", -EINVAL,
			"domain");
	assert_rejected("{\"kind\":\"forget\",\"domain\":\"vm1\",\"epoch\":-1}", -EINVAL, "epoch");
	assert_rejected("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"a "
			"b\",\"port\":1,\"first\":true,\"held\":[]}",
			-EINVAL, "address");
	assert_rejected("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":65536,"
			"\"first\":true,"
			"\"held\":[]}",
			-EINVAL, "port");
	assert_rejected("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":1,\"held\":[]"
			"}",
			-EINVAL, "first");
	assert_rejected("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":1,\"first\":"
			"true,"
			"\"from\":7,\"held\":[]}",
			-EINVAL, "from");
	assert_rejected("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":1,\"first\":"
			"true,"
			"\"from\":[7],\"held\":[]}",
			-EINVAL, "invalid address");
	assert_rejected("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":1,\"first\":"
			"true,"
			"\"from\":[\"node1\"],\"held\":[]}",
			-EINVAL, "invalid address");
	assert_rejected("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":1,\"first\":"
			"true,"
			"\"held\":[1]}",
			-EINVAL, "not an object");
	assert_rejected("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":1,\"first\":"
			"true,"
			"\"held\":[{}]}",
			-EINVAL, "domain");
	assert_int_equal(catalog_to_json(&msg, &text, NULL), -EINVAL);
	msg = make_announce("node1", 1, 1, true);
	strcpy(msg.entries[0].store, "volume:r0/1");
	assert_int_equal(catalog_to_json(&msg, &text, NULL), -EINVAL);
	assert_null(text);
}

static int parse_reply(const char *text, struct catalog_location *ret, size_t max, size_t *ret_n)
{
	struct json_object *reply = json_tokener_parse(text);
	int r = catalog_locations_read(reply, ret, max, ret_n, NULL);

	json_object_put(reply);
	return r;
}

/* The reply comes from another process, so it must be validated. */
static void test_locate_reply(void **state)
{
#define LOCATION(node, address, store) \
	"{\"node\":\"" node "\",\"address\":\"" address "\",\"port\":7480,\"domain\":\"vm1\"," \
	"\"id\":\"00112233445566778899aabbccddeeff\",\"epoch\":7,\"made_ms\":5,\"bytes\":4096," \
	"\"store\":\"" store "\"}"
	struct catalog_location locs[2];
	size_t n = 9;

	(void)state;
	assert_int_equal(parse_reply("{\"held\":[]}", locs, 2, &n), 0);
	assert_int_equal(n, 0);
	assert_int_equal(parse_reply("{\"held\":[" LOCATION("node1", "10.1.0.1",
							    "/srv/c") "," LOCATION("node2", "node2",
										   "/srv/c") "]}",
				     locs, 1, &n),
			 0);
	assert_int_equal(n, 1);
	assert_string_equal(locs[0].node, "node1");
	assert_string_equal(locs[0].address, "10.1.0.1");
	assert_int_equal(locs[0].entry.epoch, 7);
	n = 9;
	assert_int_equal(parse_reply("{}", locs, 2, &n), -EINVAL);
	assert_int_equal(parse_reply("{\"held\":[1]}", locs, 2, &n), -EINVAL);
	assert_int_equal(parse_reply("{\"held\":[" LOCATION("../node1", "10.1.0.1", "/srv/c") "]}",
				     locs, 2, &n),
			 -EINVAL);
	assert_int_equal(parse_reply("{\"held\":[" LOCATION("node1", "-x", "/srv/c") "]}", locs, 2,
				     &n),
			 -EINVAL);
	assert_int_equal(parse_reply("{\"held\":[" LOCATION("node1", "node1", "srv") "]}", locs, 2,
				     &n),
			 -EINVAL);
	assert_int_equal(n, 9);
}

static void test_long_list(void **state)
{
	static const struct catalog_entry entries[2 * CATALOG_MESSAGE_ENTRIES];
	const size_t n = sizeof entries / sizeof *entries;
	struct catalog catalog = { 0 };

	(void)state;
	assert_int_equal(apply(&catalog, CATALOG_JOIN, 1, NULL), 0);
	for (size_t offset = 0; offset < n; offset += CATALOG_MESSAGE_ENTRIES) {
		struct catalog_message msg = make_announce("node1", 0, 0, false);

		catalog_fill_announce(&msg, entries, n, offset);
		assert_int_equal(apply(&catalog, CATALOG_MESSAGE, 1, &msg), 0);
		assert_int_equal(catalog.members[0].partial, offset == 0);
	}
	assert_int_equal(catalog.members[0].n, n);
	catalog_clear(&catalog);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_long_list),
		cmocka_unit_test(test_members),
		cmocka_unit_test(test_announce_replaces),
		cmocka_unit_test(test_expire),
		cmocka_unit_test(test_limits),
		cmocka_unit_test(test_order),
		cmocka_unit_test(test_round_trip),
		cmocka_unit_test(test_invalid_messages),
		cmocka_unit_test(test_locate_reply),
		cmocka_unit_test(test_addresses),
		cmocka_unit_test(test_more_addresses),
	};

	return cmocka_run_group_tests_name("catalog", tests, NULL, NULL);
}
