/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finding room for a new DRBD resource. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/admin/replica/allocate.h"
#include "lib/util/units.h"

static struct replica replica;
static struct replica_survey survey = { .nodes = { "node1", "node2", "node3" } };

static void set(unsigned int host, const char *key, const char *json)
{
	json_object_object_add(survey.replies[host], key, json_tokener_parse(json));
}

static int setup(void **state)
{
	static const char reply[] = "{ 'host': 'h', 'address': '192.0.2.2', 'used': {}, "
				    "'caller': '192.0.2.1', 'drbd_major': 9, 'block_size': 512, "
				    "'free': 25165824, 'extent': 4194304 }";

	(void)state;
	replica = (struct replica){ .vg = "vg0",
				    .nhosts = 2,
				    .nvolumes = 2,
				    .bytes = { 8 * MIB, 8 * MIB } };
	replica_survey_clear(&survey);
	for (unsigned int i = 0; i < 3; i++)
		survey.replies[i] = json_tokener_parse(reply);
	set(0, "address", "null");
	return 0;
}

static void assert_allocated(const char *stem, const char *resource)
{
	assert_int_equal(replica_allocate(&replica, &survey, stem, "vm1", NULL), 0);
	assert_string_equal(replica.resource, resource);
}

static void assert_refused(int result, const char *text)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	assert_int_equal(replica_allocate(&replica, &survey, "vm1", "vm1", &err), result);
	assert_non_null(strstr(err.text, text));
}

static void test_numbers(void **state)
{
	(void)state;
	set(0, "used", "{ 'minor:0': true, 'port:7790': true }");
	set(1, "used", "{ 'minor:2': true, 'port:7789': true }");
	assert_allocated("vm1", "vm1");
	assert_int_equal(replica.minors[0], 1);
	assert_int_equal(replica.minors[1], 3);
	assert_int_equal(replica.port, 7791);
	assert_string_equal(replica.hosts[0].address, "192.0.2.1");
	assert_string_equal(replica.hosts[1].address, "192.0.2.2");
}

static void test_resync_option_needs_all_hosts(void **state)
{
	(void)state;
	for (unsigned int i = 0; i < replica.nhosts; i++) {
		g_autofree char *text = NULL;

		set(i, "has_resync_option", "true");
		assert_allocated("vm1", "vm1");
		text = replica_format_config(&replica, 9);
		assert_int_equal(strstr(text, "resync-without-replication no;") != NULL, i == 1);
	}
}

static void test_names(void **state)
{
	(void)state;
	set(0, "used", "{ 'resource:vm1': true, 'link:vm1_4-drbd0': true }");
	set(1, "used", "{ 'lv:vg0/vm1_2-drbd1': true, 'lv:vg0/vm1_3-meta0': true }");
	assert_allocated("vm1", "vm1_5");
	assert_allocated("all", "all_2");
}

static void test_space(void **state)
{
	(void)state;
	set(1, "free", "8388608");
	assert_refused(-ENOSPC, "node2: volume group vg0 has 8 MiB free, and vm1 needs 24; "
				"extend it, or use another --vg");
	replica.nkept = 2;
	assert_refused(-ENOSPC, "needs 32;");
	set(0, "free", "null");
	assert_refused(-ENOSPC, "node1: volume group vg0 has 0 MiB free, and vm1 needs 12;");
}

static void test_hosts(void **state)
{
	(void)state;
	replica.nhosts = 3;
	set(2, "block_size", "4096");
	assert_refused(-EINVAL, "another sector size on node3");
	replica.has_tiebreaker = true;
	assert_allocated("vm1", "vm1");
	set(1, "drbd_major", "8");
	assert_refused(-EINVAL, "node2 has DRBD 8.4");
	replica.nhosts = 2;
	assert_refused(-EINVAL, "another major version");
	set(1, "used", "null");
	assert_refused(-EPROTO, "node2 has not listed");
	set(1, "caller", "null");
	assert_refused(-EINVAL, "use --network");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_numbers, setup),
		cmocka_unit_test_setup(test_resync_option_needs_all_hosts, setup),
		cmocka_unit_test_setup(test_names, setup),
		cmocka_unit_test_setup(test_space, setup),
		cmocka_unit_test_setup(test_hosts, setup),
	};

	return cmocka_run_group_tests_name("allocate", tests, NULL, NULL);
}
