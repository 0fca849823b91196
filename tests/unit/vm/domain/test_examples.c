/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The files in doc/examples must pass Ferry's validation. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/drbd/conf.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/run.h"
#include "lib/vm/domain/domxml.h"

static const char *example(const char *name)
{
	static char path[4096];
	const char *top = getenv("FERRY_SRCDIR");

	snprintf(path, sizeof path, "%s/doc/examples/%s", top ? top : ".", name);
	return path;
}

static int check_gated(const struct domxml *def, const char *resource, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	domxml_check_gated(def, resource, &findings);
	return findings_report(&findings, err);
}

static void test_domain(void **state)
{
	static struct domxml def; /* too large for the stack */
	ferry_autofree char *xml = NULL;
	struct ferry_error err = FERRY_ERROR_INIT;
	size_t len = 0;

	(void)state;
	assert_int_equal(io_read_file(example("vm1.xml"), DOMXML_MAX, &xml, &len), 0);
	if (domxml_parse(xml, len, &def, &err) < 0 || check_gated(&def, "r0", &err) < 0)
		fail_msg("%s", err.text);
	assert_string_equal(def.name, "vm1");
	assert_int_equal(def.ndisks, 1);
	assert_int_equal(def.meta.state, RUN_META_NONE);
	assert_int_not_equal(check_gated(&def, "r1", NULL), 0);
}

/* Run SCRIPT on r0.res. VERSION sets the module version that drbdadm assumes. */
static void dump_config(const char *script, const char *version, struct run_result *result)
{
	const char *argv[] = { "sh", "-c", script, "sh", example("r0.res"), NULL };
	const char *const env[] = { version, NULL };
	struct ferry_error err = FERRY_ERROR_INIT;
	const char *all = getenv("FERRY_ALL_TOOLS");

	if (access("/usr/sbin/drbdadm", X_OK) < 0 && access("/sbin/drbdadm", X_OK) < 0) {
		if (all && strcmp(all, "1") == 0)
			fail_msg("drbdadm is not installed: apt-get install drbd-utils");
		print_message("# drbdadm is not installed: apt-get install drbd-utils\n");
		skip();
	}
	if (run(argv, env, deadline_in(30000), result, &err) < 0)
		fail_msg("%s", err.text);
	if (result->status != 0)
		fail_msg("drbdadm refuses r0.res: %s", result->err);
}

static void check_config(const struct run_result *result, bool drbd9, struct drbd_conf *ret_conf)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	if (drbd_conf_parse(result->out, result->out_len, "r0", NULL, ret_conf, &err) < 0 ||
	    drbd_conf_check(ret_conf, drbd9, &err) < 0)
		fail_msg("%s", err.text);
	assert_int_equal(ret_conf->nhosts, 2);
	assert_string_equal(ret_conf->hosts[0], "node1");
	assert_string_equal(ret_conf->hosts[1], "node2");
	assert_int_equal(ret_conf->nvolumes, 1);
	assert_int_equal(ret_conf->volumes[0], 0);
}

static void test_disk_84(void **state)
{
	struct drbd_conf conf;
	struct run_result result;

	(void)state;
	dump_config("exec drbdadm -c \"$1\" dump-xml", "DRBD_DRIVER_VERSION_OVERRIDE=8.4.11",
		    &result);
	check_config(&result, false, &conf);
	assert_non_null(strstr(conf.fence_peer, "/ferry-fence fence-peer"));
	assert_non_null(strstr(result.out, "/ferry-fence unfence-peer"));
	run_result_clear(&result);
}

/* Convert the file with the sed command given in its own comment. */
static void test_disk_9(void **state)
{
	static const char script[] = "how=$(sed -n 's/^#\\t\\(sed .*\\) r0\\.res >.*/\\1/p' "
				     "\"$1\")\n"
				     "test -n \"$how\" || { echo 'no sed command found' >&2; exit "
				     "1; }\n"
				     "d=$(mktemp -d) && trap 'rm -rf \"$d\"' EXIT\n"
				     "eval \"$how\" '\"$1\"' >\"$d/r0.res\"\n"
				     "drbdadm -c \"$d/r0.res\" dump-xml";
	struct drbd_conf conf;
	struct run_result result;

	(void)state;
	dump_config(script, "DRBD_DRIVER_VERSION_OVERRIDE=9.1.0", &result);
	check_config(&result, true, &conf);
	assert_true(conf.auto_promote_set);
	assert_false(conf.auto_promote);
	assert_non_null(strstr(conf.fence_peer, "/ferry-fence fence-peer"));
	assert_non_null(strstr(result.out, "/ferry-fence unfence-peer"));
	assert_null(strstr(result.out, "fence-peer.sh"));
	assert_non_null(strstr(result.out, "name=\"quorum\" value=\"off\""));
	run_result_clear(&result);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_domain),
		cmocka_unit_test(test_disk_84),
		cmocka_unit_test(test_disk_9),
	};

	return cmocka_run_group_tests_name("examples", tests, NULL, NULL);
}
