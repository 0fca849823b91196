/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Who holds which checkpoint: every event on every kind of table, and messages there and back. */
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

static struct catalog_entry held(const char *domain, uint64_t epoch, int64_t made_ms)
{
	struct catalog_entry h = { .epoch = epoch,
				   .made_ms = made_ms,
				   .bytes = 4096,
				   .id = "0123456789abcdef0123456789abcdef",
				   .store = "/var/lib/ferry/checkpoint" };

	snprintf(h.domain, sizeof h.domain, "%s", domain);
	return h;
}

/* What NODE (its id is the digit at its end) tells: N checkpoints of vm1, of the epochs FROM and
 * up. */
static struct catalog_message holds(const char *node, uint64_t from, size_t n, bool first)
{
	struct catalog_message m = { .kind = CATALOG_ANNOUNCE,
				     .port = 7480,
				     .first = first,
				     .n = n };

	snprintf(m.node, sizeof m.node, "%s", node);
	for (size_t i = 0; i < n; i++)
		m.held[i] = held("vm1", from + i, 0);
	return m;
}

static int next(struct catalog *t, enum catalog_what what, uint32_t nodeid,
		const struct catalog_message *m)
{
	const struct catalog_event ev = { what, nodeid, 100, m };

	return catalog_apply(t, &ev, NULL);
}

static void test_members(void **state)
{
	struct catalog_message one = holds("node1", 1, 1, true), two = holds("node2", 2, 2, true);
	struct catalog_found found[4];
	struct catalog t = { 0 };

	(void)state;
	assert_int_equal(next(&t, CATALOG_MESSAGE, 1, &one), -ENOENT); /* nobody's */
	assert_int_equal(next(&t, CATALOG_LEAVE, 1, NULL), 0);
	assert_int_equal(next(&t, CATALOG_JOIN, 1, NULL), 0);
	assert_int_equal(next(&t, CATALOG_JOIN, 1, NULL), 0); /* told twice */
	assert_int_equal(next(&t, CATALOG_JOIN, 2, NULL), 0);
	assert_int_equal(t.n, 2);
	assert_int_equal(next(&t, CATALOG_MESSAGE, 1, &one), 0);
	assert_int_equal(next(&t, CATALOG_MESSAGE, 2, &two), 0);
	assert_int_equal(catalog_locate(&t, "vm1", found, 4), 3);
	assert_string_equal(found[0].member->node, "node2");
	assert_int_equal(found[0].held->epoch, 3);
	assert_int_equal(found[2].held->epoch, 1);
	assert_int_equal(catalog_locate(&t, "vm2", found, 4), 0);
	/* What has left has nothing that could be fetched. */
	assert_int_equal(next(&t, CATALOG_LEAVE, 2, NULL), 0);
	assert_int_equal(catalog_locate(&t, "vm1", found, 4), 1);
	assert_string_equal(found[0].member->node, "node1");
	catalog_clear(&t);
	assert_int_equal(t.n, 0);
}

static void test_told_anew(void **state)
{
	struct catalog_message m = holds("node1", 1, 2, true), more = holds("node1", 10, 3, false),
			       none = holds("node1", 0, 0, true);
	struct catalog_found found[8];
	struct catalog t = { 0 };

	(void)state;
	next(&t, CATALOG_JOIN, 1, NULL);
	assert_int_equal(next(&t, CATALOG_MESSAGE, 1, &m), 0);
	assert_int_equal(next(&t, CATALOG_MESSAGE, 1, &more), 0);
	assert_int_equal(catalog_locate(&t, "vm1", found, 8), 5);
	assert_int_equal(next(&t, CATALOG_MESSAGE, 1, &m), 0);
	assert_int_equal(catalog_locate(&t, "vm1", found, 8), 2);
	assert_int_equal(next(&t, CATALOG_MESSAGE, 1, &none), 0);
	assert_int_equal(catalog_locate(&t, "vm1", found, 8), 0);
	catalog_clear(&t);
}

static void test_forget(void **state)
{
	struct catalog_message one = holds("node1", 1, 4, true), two = holds("node2", 3, 4, true);
	struct catalog_message forget = { .kind = CATALOG_EXPIRE, .domain = "vm1", .epoch = 4 };
	struct catalog_found found[8];
	struct catalog t = { 0 };

	(void)state;
	one.held[0] = held("vm10", 1, 0);
	next(&t, CATALOG_JOIN, 1, NULL);
	next(&t, CATALOG_JOIN, 2, NULL);
	next(&t, CATALOG_MESSAGE, 1, &one);
	next(&t, CATALOG_MESSAGE, 2, &two);
	assert_int_equal(next(&t, CATALOG_MESSAGE, 1, &forget), 0);
	assert_int_equal(catalog_locate(&t, "vm1", found, 8), 2);
	assert_int_equal(found[1].held->epoch, 5);
	assert_int_equal(catalog_locate(&t, "vm10", found, 8), 1);
	catalog_clear(&t);
}

static void test_bounds(void **state)
{
	struct catalog_message m = holds("node1", 1, CATALOG_PART, true);
	struct catalog_found found[3];
	struct catalog t = { 0 };
	int r = 0;

	(void)state;
	for (uint32_t i = 1; i <= CATALOG_MEMBERS_MAX; i++)
		assert_int_equal(next(&t, CATALOG_JOIN, i, NULL), 0);
	assert_int_equal(next(&t, CATALOG_JOIN, CATALOG_MEMBERS_MAX + 1, NULL), -ENOSPC);
	for (int i = 0; i < CATALOG_EACH_MAX / CATALOG_PART; i++) {
		assert_int_equal(r, 0);
		r = next(&t, CATALOG_MESSAGE, 1, &m);
		m.first = false;
	}
	assert_int_equal(next(&t, CATALOG_MESSAGE, 1, &m), -ENOSPC);
	assert_int_equal(t.members[0].n, CATALOG_EACH_MAX);
	/* The best of many, where there is room for few. */
	assert_int_equal(catalog_locate(&t, "vm1", found, 3), 3);
	assert_int_equal(found[0].held->epoch, CATALOG_PART);
	assert_int_equal(found[2].held->epoch, CATALOG_PART);
	catalog_clear(&t);
}

/* Where the connections of a member may come from, until it has left or told otherwise. */
static void test_addresses(void **state)
{
	struct catalog_message one = holds("node1", 1, 1, true), more = holds("node1", 2, 1, false),
			       two = holds("node2", 1, 0, true);
	struct catalog t = { 0 };

	(void)state;
	one.from = (struct catalog_from){ 2, { "10.1.0.1", "fd00::1" } };
	two.from = (struct catalog_from){ 1, { "10.1.0.2" } };
	strcpy(two.address, "10.2.0.2");
	next(&t, CATALOG_JOIN, 1, NULL);
	next(&t, CATALOG_JOIN, 2, NULL);
	next(&t, CATALOG_MESSAGE, 1, &one);
	next(&t, CATALOG_MESSAGE, 2, &two);
	next(&t, CATALOG_MESSAGE, 1, &more);
	assert_true(catalog_has_address(&t, "10.1.0.1") && catalog_has_address(&t, "fd00::1") &&
		    catalog_has_address(&t, "10.1.0.2") && catalog_has_address(&t, "10.2.0.2"));
	assert_false(catalog_has_address(&t, "10.1.0.3") || catalog_has_address(&t, "") ||
		     catalog_has_address(&t, "10.1.0.10"));
	next(&t, CATALOG_LEAVE, 2, NULL);
	one.from.n = 1;
	next(&t, CATALOG_MESSAGE, 1, &one);
	assert_false(catalog_has_address(&t, "10.1.0.2") || catalog_has_address(&t, "fd00::1"));
	catalog_clear(&t);
}

static void test_latest(void **state)
{
	struct catalog_message m = holds("node1", 1, 3, true);
	struct catalog_found found[3];
	struct catalog t = { 0 };

	(void)state;
	m.held[0] = held("vm1", 7, 10);
	m.held[1] = held("vm1", 7, 30);
	m.held[2] = held("vm1", 6, 99);
	next(&t, CATALOG_JOIN, 1, NULL);
	next(&t, CATALOG_MESSAGE, 1, &m);
	assert_int_equal(catalog_locate(&t, "vm1", found, 3), 3);
	assert_int_equal(found[0].held->made_ms, 30);
	assert_int_equal(found[1].held->made_ms, 10);
	assert_int_equal(found[2].held->made_ms, 99);
	catalog_clear(&t);
}

static void test_there_and_back(void **state)
{
	struct catalog_message m = holds("node1", UINT64_MAX - 100, CATALOG_PART, true), back;
	struct catalog_message forget = { .kind = CATALOG_EXPIRE, .domain = "vm1", .epoch = 77 };

	(void)state;
	strcpy(m.address, "10.1.0.7");
	m.from.n = CATALOG_FROM_MAX;
	for (int i = 0; i < CATALOG_FROM_MAX; i++)
		strcpy(m.from.address[i], "2001:db8:1111:2222:3333:4444:5555:6666");
	memset(m.held[0].store, '"', sizeof m.held[0].store - 1); /* as long as it can be */
	m.held[0].store[0] = '/';
	for (int i = 0; i < 2; i++) {
		ferry_autofree char *text = NULL;

		assert_int_equal(catalog_to_json(i ? &forget : &m, &text, NULL), 0);
		assert_int_equal(catalog_from_json(text, strlen(text), &back, NULL), 0);
		assert_memory_equal(&back, i ? &forget : &m, sizeof back);
	}
	for (int i = 1; i < CATALOG_PART; i++)
		m.held[i] = m.held[0];
	{
		ferry_autofree char *text = NULL;

		assert_int_equal(catalog_to_json(&m, &text, NULL), 0);
	}
}

/* A later Ferry may tell more addresses: the rest of its message is of use all the same. */
static void test_more_addresses(void **state)
{
	char text[1024] = "{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":1,"
			  "\"first\":true,\"held\":[],\"from\":[\"10.1.0.1\"";
	struct catalog_message m;

	(void)state;
	for (int i = 0; i < CATALOG_FROM_MAX; i++)
		strcat(text, ",\"10.1.0.2\"");
	strcat(text, "]}");
	assert_int_equal(catalog_from_json(text, strlen(text), &m, NULL), 0);
	assert_int_equal(m.from.n, CATALOG_FROM_MAX);
	assert_string_equal(m.from.address[0], "10.1.0.1");
}

static void refused(const char *text, int r, const char *why)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	struct catalog_message m;

	assert_int_equal(catalog_from_json(text, strlen(text), &m, &e), r);
	if (!strstr(e.text, why))
		fail_msg("%s: \"%s\", not \"%s\"", text, e.text, why);
}

static void test_refused(void **state)
{
	struct catalog_message m = holds("../node1", 1, 1, true);
	char *text = NULL;

	(void)state;
	refused("", -EINVAL, "not one JSON object");
	refused("{}", -EINVAL, "kind");
	refused("{\"kind\":\"sings\"}", -ENOTSUP, "sings");
	refused("{\"kind\":\"forget\",\"domain\":\"../vm1\",\"epoch\":1}", -EINVAL, "domain");
	refused("{\"kind\":\"forget\",\"domain\":\"vm1\",\"epoch\":-1}", -EINVAL, "epoch");
	refused("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"a "
		"b\",\"port\":1,\"first\":true,\"held\":[]}",
		-EINVAL, "address");
	refused("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":65536,\"first\":true,"
		"\"held\":[]}",
		-EINVAL, "port");
	refused("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":1,\"held\":[]}",
		-EINVAL, "first");
	refused("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":1,\"first\":true,"
		"\"from\":7,\"held\":[]}",
		-EINVAL, "from");
	refused("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":1,\"first\":true,"
		"\"from\":[7],\"held\":[]}",
		-EINVAL, "no address");
	refused("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":1,\"first\":true,"
		"\"from\":[\"node1\"],\"held\":[]}",
		-EINVAL, "no address");
	refused("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":1,\"first\":true,"
		"\"held\":[1]}",
		-EINVAL, "no object");
	refused("{\"kind\":\"holds\",\"node\":\"n\",\"address\":\"\",\"port\":1,\"first\":true,"
		"\"held\":[{}]}",
		-EINVAL, "domain");
	assert_int_equal(catalog_to_json(&m, &text, NULL), -EINVAL);
	m = holds("node1", 1, 1, true);
	strcpy(m.held[0].store, "volume:r0/1");
	assert_int_equal(catalog_to_json(&m, &text, NULL), -EINVAL);
	assert_null(text);
}

static int read_answer(const char *text, struct catalog_location *ret, size_t max, size_t *ret_n)
{
	struct json_object *o = json_tokener_parse(text);
	int r = catalog_locations_read(o, ret, max, ret_n, NULL);

	json_object_put(o);
	return r;
}

/* What ferryd answers is another process's word. */
static void test_answer(void **state)
{
#define ONE(node, address, store) \
	"{\"node\":\"" node "\",\"address\":\"" address "\",\"port\":7480,\"domain\":\"vm1\"," \
	"\"id\":\"00112233445566778899aabbccddeeff\",\"epoch\":7,\"made_ms\":5,\"bytes\":4096," \
	"\"store\":\"" store "\"}"
	struct catalog_location h[2];
	size_t n = 9;

	(void)state;
	assert_int_equal(read_answer("{\"held\":[]}", h, 2, &n), 0);
	assert_int_equal(n, 0);
	assert_int_equal(read_answer("{\"held\":[" ONE("node1", "10.1.0.1",
						       "/srv/c") "," ONE("node2", "node2",
									 "/srv/c") "]}",
				     h, 1, &n),
			 0);
	assert_int_equal(n, 1);
	assert_string_equal(h[0].node, "node1");
	assert_string_equal(h[0].address, "10.1.0.1");
	assert_int_equal(h[0].entry.epoch, 7);
	n = 9;
	assert_int_equal(read_answer("{}", h, 2, &n), -EINVAL);
	assert_int_equal(read_answer("{\"held\":[1]}", h, 2, &n), -EINVAL);
	assert_int_equal(read_answer("{\"held\":[" ONE("../node1", "10.1.0.1", "/srv/c") "]}", h, 2,
				     &n),
			 -EINVAL);
	assert_int_equal(read_answer("{\"held\":[" ONE("node1", "-x", "/srv/c") "]}", h, 2, &n),
			 -EINVAL);
	assert_int_equal(read_answer("{\"held\":[" ONE("node1", "node1", "srv") "]}", h, 2, &n),
			 -EINVAL);
	assert_int_equal(n, 9);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_members),	  cmocka_unit_test(test_told_anew),
		cmocka_unit_test(test_forget),	  cmocka_unit_test(test_bounds),
		cmocka_unit_test(test_latest),	  cmocka_unit_test(test_there_and_back),
		cmocka_unit_test(test_refused),	  cmocka_unit_test(test_answer),
		cmocka_unit_test(test_addresses), cmocka_unit_test(test_more_addresses),
	};

	return cmocka_run_group_tests_name("holdings", tests, NULL, NULL);
}
