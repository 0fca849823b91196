/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Extraction of one resource from a broken configuration, and parsing of the kernel log. */
#include <errno.h>
#include <glib.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/drbd/files.h"
#include "lib/drbd/find.h"
#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"
#include "tests/unit/fixture.h"

static char *extract(const char *resource)
{
	char *text = NULL;

	assert_int_equal(drbd_files_extract(fixture_path("drbd/etc/drbd.conf"), resource, &text,
					    NULL),
			 0);
	return text;
}

static void check_good(const char *version)
{
	ferry_autofree char *text = extract("good");
	const char *const argv[] = { "sh", "-c", "printf %s \"$0\" | drbdadm -c - dump-xml", text,
				     NULL };
	const char *const env[] = { version, "__DRBD_NODE__=b", NULL }; /* without b's address */
	struct run_result res;
	struct drbd_conf conf;

	assert_int_equal(run(argv, env, deadline_in(60000), &res, NULL), 0);
	if (res.status != 0)
		fail_msg("%s", res.err);
	assert_int_equal(drbd_conf_parse(res.out, res.out_len, "good", "c", &conf, NULL), -ENOENT);
	assert_int_equal(drbd_conf_parse(res.out, res.out_len, "good", "b", &conf, NULL), 0);
	run_result_clear(&res);
	assert_int_equal(conf.protocol, 'B');
	assert_int_equal(conf.minors[0], 5);
	assert_string_equal(conf.disks[0], "/dev/b");
	assert_string_equal(conf.address, "192.0.2.2");
}

static void test_among_broken_resources(void **state)
{
	const char *all = getenv("FERRY_ALL_TOOLS");

	(void)state;
	if (access("/sbin/drbdadm", X_OK) < 0 && !(all && strcmp(all, "1") == 0))
		skip();
	check_good("DRBD_DRIVER_VERSION_OVERRIDE=8.4.11");
	check_good("DRBD_DRIVER_VERSION_OVERRIDE=9.1.0");
}

static void test_own_typo_is_kept(void **state)
{
	ferry_autofree char *text = extract("closed-early");

	(void)state;
	assert_non_null(strstr(text, "{ } net { protocol C; } }\n"));
}

static void test_mistyped_neighbour_is_left_out(void **state)
{
	ferry_autofree char *text = extract("neighbour");

	(void)state;
	assert_non_null(strstr(text, "neighbour { net { protocol C; } }"));
	assert_null(strstr(text, "mistyped"));
}

static void test_relative_template(void **state)
{
	ferry_autofree char *text = extract("templated");

	(void)state;
	assert_null(strstr(text, "template-file"));
	assert_string_equal(strstr(text, "\ncommon"), "\ncommon { net { protocol A; } }\n");
}

static void test_unknown_resource_is_local(void **state)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	char *text = NULL;

	(void)state;
	assert_int_equal(drbd_files_extract(fixture_path("drbd/etc/drbd.conf"), "x", &text, &err),
			 -ENOENT);
	assert_int_equal(err.code, OCF_ERR_INSTALLED);
}

/* check_good() reads the lower resource. */
static void test_stacked(void **state)
{
	char *text = NULL;

	(void)state;
	assert_int_equal(drbd_files_extract(fixture_path("drbd/etc/drbd.conf"), "upper", &text,
					    NULL),
			 -ENOTSUP);
}

/* Read the resource with BODY as this host would. The temporary file needs root. */
static int read_here(const char *version, const char *body, struct drbd_conf *ret_conf)
{
	g_autofree char *xml = NULL;
	g_autofree char *override = g_strconcat("DRBD_DRIVER_VERSION_OVERRIDE=", version, NULL);
	const char *const env[] = { override, strstr(body, "on a") ? "__DRBD_NODE__=a" : NULL,
				    NULL };
	char text[1024];

	if (access("/sbin/drbdadm", X_OK) < 0 || geteuid() != 0)
		skip();
	snprintf(text, sizeof text, "global { disable-ip-verification; } resource r { %s }", body);
	assert_int_equal(drbd_files_dump(text, "r", env, deadline_in(60000), &xml, NULL), 0);
	return drbd_conf_parse(xml, strlen(xml), "r", "a", ret_conf, NULL);
}

#define DEVICE "device minor 1; disk /dev/a; meta-disk internal; "
#define HOSTS "on a { address 192.0.2.1:7788; } on b { address 192.0.2.2:7788; }"
#define STONITH "disk { fencing resource-and-stonith; } "

static void test_fencing_of_volume(void **state)
{
	const char *only = "volume 0 { " DEVICE STONITH "} " HOSTS;
	const char *weaker = "volume 0 { " DEVICE STONITH "} "
			     "volume 1 { device minor 2; disk /dev/b; meta-disk internal; } " HOSTS;
	struct drbd_conf conf;

	(void)state;
	assert_int_equal(read_here("8.4.11", only, &conf), 0);
	assert_string_equal(conf.fencing, "resource-and-stonith");
	assert_int_equal(read_here("8.4.11", weaker, &conf), 0);
	assert_string_equal(conf.fencing, "dont-care");
}

static void test_floating(void **state)
{
	static const char *const versions[] = { "8.4.11", "9.1.0" };
	static const char *const names[] = { "203.0.113.1", "203.0.113.1:7788", "fd00::9",
					     "ipv6 [fd00::9]:7788" };
	const char *here = DEVICE "floating 203.0.113.1:7788; "
				  "floating 127.0.0.1:7788 { disk /dev/b; }";
	const char *elsewhere = DEVICE "floating 203.0.113.1:7788; floating 203.0.113.2:7788;";
	const char *nodes = "<nodes><node uname='n'><instance_attributes>"
			    "<nvpair name='ferry-addresses' value='fd00::9 203.0.113.1'/>"
			    "</instance_attributes></node></nodes>";
	xml_autodoc xmlDoc *doc = NULL;
	struct drbd_conf conf;

	(void)state;
	for (size_t i = 0; i < G_N_ELEMENTS(versions); i++) {
		assert_int_equal(read_here(versions[i], here, &conf), 0);
		assert_string_equal(conf.disks[0], "/dev/b");
		assert_string_equal(conf.hosts[0], names[0]);
		assert_int_equal(read_here(versions[i], elsewhere, &conf), -ENOENT);
	}
	assert_int_equal(xml_read_doc(nodes, strlen(nodes), 1024, "nodes", &doc, NULL), 0);
	for (size_t i = 0; i < G_N_ELEMENTS(names); i++)
		assert_non_null(cib_node_of_host(xmlDocGetRootElement(doc), names[i]));
	assert_null(cib_node_of_host(xmlDocGetRootElement(doc), "203.0.113.10"));
}

#define CONNECT "<6>[ 1.0] drbd r1: conn( StandAlone -> Unconnected ) \n"
#define BIND(err) "<3>[ 1.0] drbd r1: bind before listen failed, err = " err "\n"
#define SPLIT(device) \
	"<1>[ 2.0] " device ": Split-Brain detected but unresolved, dropping connection!\n"

static void test_last_attempt(void **state)
{
	static const struct {
		const char *log;
		enum drbd_attempt expected;
	} cases[] = {
		{ CONNECT BIND("-99"), DRBD_ATTEMPT_NO_ADDRESS },
		{ CONNECT BIND("-98"), DRBD_ATTEMPT_OTHER },
		{ CONNECT "<3>drbd r1: Authentication of peer failed\n",
		  DRBD_ATTEMPT_WRONG_SECRET },
		{ CONNECT "<3>drbd r1: Authentication of peer failed, trying again.\n",
		  DRBD_ATTEMPT_OTHER },
		{ BIND("-99") CONNECT, DRBD_ATTEMPT_OTHER },
		{ "<6>drbd r10: conn( StandAlone -> Unconnected )", DRBD_ATTEMPT_UNKNOWN },
		{ CONNECT SPLIT("block drbd1"), DRBD_ATTEMPT_SPLIT_BRAIN },
		{ CONNECT SPLIT("drbd r1/0 drbd1"), DRBD_ATTEMPT_SPLIT_BRAIN },
		{ CONNECT SPLIT("drbd r1/0 drbd1 node2"), DRBD_ATTEMPT_SPLIT_BRAIN },
		{ CONNECT SPLIT("block drbd10"), DRBD_ATTEMPT_OTHER },
		{ SPLIT("block drbd1") CONNECT, DRBD_ATTEMPT_OTHER },
		{ SPLIT("drbd r1/0 drbd1") "<6>drbd r1 node2: conn( StandAlone -> Unconnected )\n",
		  DRBD_ATTEMPT_OTHER },
	};
	struct drbd_state drbd = { .resource = "r1",
				   .nvolumes = 1,
				   .volumes[0].minor = 1,
				   .npeers = 1,
				   .peers[0] = { .name = "node2", .connection = "StandAlone" } };

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		assert_int_equal(drbd_find_attempt(cases[i].log, &drbd), cases[i].expected);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_among_broken_resources),
		cmocka_unit_test(test_own_typo_is_kept),
		cmocka_unit_test(test_mistyped_neighbour_is_left_out),
		cmocka_unit_test(test_relative_template),
		cmocka_unit_test(test_unknown_resource_is_local),
		cmocka_unit_test(test_stacked),
		cmocka_unit_test(test_fencing_of_volume),
		cmocka_unit_test(test_floating),
		cmocka_unit_test(test_last_attempt),
	};

	return cmocka_run_group_tests_name("drbd_files", tests, NULL, NULL);
}
