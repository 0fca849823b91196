/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parsing and validation of drbdadm's XML dump. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/drbd/conf.h"
#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "tests/unit/fixture.h"

static void load_fixture(const char *fixture, const char *resource, struct drbd_conf *conf)
{
	ferry_autofree char *xml = NULL;
	struct ferry_error err = FERRY_ERROR_INIT;
	size_t len;

	xml = fixture_read(fixture, &len);
	if (drbd_conf_parse(xml, len, resource, NULL, conf, &err) < 0)
		fail_msg("%s", err.text);
}

static void test_84(void **state)
{
	struct drbd_conf conf;

	(void)state;
	load_fixture("drbd/dump-xml-8.4.xml", "r1", &conf);
	assert_string_equal(conf.resource, "r1");
	assert_int_equal(conf.nhosts, 2);
	assert_string_equal(conf.hosts[0], "node1");
	assert_string_equal(conf.hosts[1], "node2");
	assert_int_equal(conf.nvolumes, 1);
	assert_int_equal(conf.volumes[0], 0);
	assert_int_equal(conf.minors[0], 1);
	assert_int_equal(conf.protocol, 'C');
	assert_string_equal(conf.fencing, "resource-and-stonith");
	assert_false(conf.allow_two_primaries);
	assert_string_equal(conf.fence_peer, "/usr/lib/drbd/crm-fence-peer.sh --timeout 30 "
					     "--dc-timeout 60; rc=$?; "
					     "test $(crm_node -q) = 1 && exit $rc");
	assert_int_equal(drbd_conf_check(&conf, false, NULL), 0);
}

static void test_9(void **state)
{
	struct drbd_conf conf;

	(void)state;
	load_fixture("drbd/dump-xml-9.xml", "web", &conf);
	assert_int_equal(conf.nhosts, 2);
	assert_int_equal(conf.ntiebreakers, 1);
	assert_int_equal(conf.nvolumes, 2);
	assert_int_equal(conf.volumes[1], 5);
	assert_int_equal(conf.minors[1], 15);
	assert_int_equal(conf.protocol, 'C'); /* these three are in <common> */
	assert_string_equal(conf.fencing, "resource-and-stonith");
	assert_string_equal(conf.fence_peer, "/usr/lib/drbd/crm-fence-peer.9.sh");
	assert_true(conf.auto_promote_set);
	assert_false(conf.auto_promote);
	assert_int_equal(drbd_conf_check(&conf, true, NULL), 0);
}

static void assert_rejected(const struct drbd_conf *conf, bool drbd9, const char *message)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	assert_int_equal(drbd_conf_check(conf, drbd9, &err), -EINVAL);
	assert_int_equal(err.code, OCF_ERR_INSTALLED);
	assert_non_null(strstr(err.text, message));
}

/* The fixture has DRBD 9's defaults, except for allow-two-primaries on one connection. */
static void test_two_primaries_in_a_connection(void **state)
{
	struct drbd_conf conf;

	(void)state;
	load_fixture("drbd/dump-xml-9.xml", "shared", &conf);
	assert_true(conf.allow_two_primaries);
	assert_rejected(&conf, true, "allow-two-primaries yes");
	conf.allow_two_primaries = false;
	assert_false(conf.auto_promote_set);
	assert_rejected(&conf, true, "auto-promote unset");
	assert_int_equal(drbd_conf_check(&conf, false, NULL), 0); /* 8.4 has no auto-promote */
}

static void test_each_rule(void **state)
{
	struct drbd_conf good, conf;

	(void)state;
	load_fixture("drbd/dump-xml-9.xml", "web", &good);
	conf = good;
	conf.protocol = 'A';
	assert_rejected(&conf, true, "protocol A");
	conf = good;
	conf.protocol = 'B';
	assert_rejected(&conf, true, "protocol B");
	conf = good;
	strcpy(conf.fencing, "dont-care");
	assert_rejected(&conf, true, "in net");
	assert_rejected(&conf, false, "in disk");
	conf = good;
	strcpy(conf.fencing, "resource-only");
	assert_rejected(&conf, true, "fencing resource-only");
	conf = good;
	conf.fence_peer[0] = '\0';
	assert_rejected(&conf, true, "fence-peer");
	conf = good;
	strcpy(conf.fence_peer, "/usr/lib/drbd/crm-fence-peer.sh --timeout 30");
	assert_rejected(&conf, false, "quorum");
	conf = good;
	conf.auto_promote = true;
	assert_rejected(&conf, true, "auto-promote yes");
}

static void test_unknown_resource(void **state)
{
	ferry_autofree char *xml = NULL;
	struct ferry_error err = FERRY_ERROR_INIT;
	struct drbd_conf conf;
	size_t len;

	(void)state;
	xml = fixture_read("drbd/dump-xml-8.4.xml", &len);
	assert_int_equal(drbd_conf_parse(xml, len, "r2", NULL, &conf, &err), -ENOENT);
	assert_int_equal(err.code, OCF_ERR_INSTALLED);
	assert_non_null(strstr(err.text, "r2"));
}

static void test_host_sections(void **state)
{
	size_t len;
	ferry_autofree char *xml = fixture_read("drbd/dump-xml-on.xml", &len);
	struct drbd_conf conf;

	(void)state;
	assert_int_equal(drbd_conf_parse(xml, len, "r", "b", &conf, NULL), 0);
	assert_int_equal(conf.nhosts, 3);
	assert_string_equal(conf.address, "10.0.0.1");
	assert_string_equal(conf.fencing, "dont-care");
	assert_int_equal(drbd_conf_parse(xml, len, "r", "c", &conf, NULL), 0);
	assert_string_equal(conf.fencing, "resource-and-stonith");
}

/* Truncated input is always rejected. */
static void test_truncated(void **state)
{
	ferry_autofree char *xml = NULL;
	struct drbd_conf conf;
	size_t len;

	(void)state;
	xml = fixture_read("drbd/dump-xml-8.4.xml", &len);
	while (xml[len - 1] == '\n')
		len--;
	for (size_t n = 0; n < len; n += 7)
		assert_true(drbd_conf_parse(xml, n, "r0", NULL, &conf, NULL) < 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_84),
		cmocka_unit_test(test_9),
		cmocka_unit_test(test_two_primaries_in_a_connection),
		cmocka_unit_test(test_each_rule),
		cmocka_unit_test(test_unknown_resource),
		cmocka_unit_test(test_host_sections),
		cmocka_unit_test(test_truncated),
	};

	return cmocka_run_group_tests_name("drbd_conf", tests, NULL, NULL);
}
