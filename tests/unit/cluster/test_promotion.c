/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The cache of a promotion score, and its comparison with the CIB. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <errno.h>
#include <cmocka.h>

#include "lib/cluster/cib_nodes.h"
#include "lib/cluster/cluster.h"
#include "lib/cluster/pacemaker.h"
#include "lib/util/run.h"
#include "lib/util/xml.h"
#include "tests/unit/run_kit.h"

static struct {
	char score[16]; /* "" if there is none */
	int queries, writes, query_result;
	void (*meanwhile)(void); /* what another process does while the answer is on its way */
	void (*after_write)(void); /* likewise, before the next writer has updated its cache */
} cib;

static void on_sleep(void)
{
}

WRAP(int, statefile_read, const struct statefile *file, const char *key, char **ret_text,
     size_t *ret_len, struct ferry_error *err)
{
	return __real_statefile_read(relocate(file), key, ret_text, ret_len, err);
}

WRAP(int, statefile_write, const struct statefile *file, const char *key, const char *text,
     struct ferry_error *err)
{
	return __real_statefile_write(relocate(file), key, text, err);
}

WRAP(bool, statefile_is_recent, const struct statefile *file, const char *key, int64_t seconds)
{
	return __real_statefile_is_recent(relocate(file), key, seconds);
}

WRAP(void, statefile_expire, const struct statefile *file, const char *key)
{
	__real_statefile_expire(relocate(file), key);
}

WRAP(void, statefile_renew, const struct statefile *file, const char *key)
{
	__real_statefile_renew(relocate(file), key);
}

WRAP(int, pacemaker_local_node, struct ferry_deadline deadline, char ret_node[NAME_SIZE],
     struct ferry_error *err)
{
	strcpy(ret_node, "node1");
	return 0;
}

WRAP(int, pacemaker_query, const char *node, const char *xpath, struct ferry_deadline deadline,
     xmlDoc **ret_doc, struct ferry_error *err)
{
	g_autofree char *xml =
		g_strdup_printf("<transient_attributes><instance_attributes>"
				"<nvpair name='" CIB_PROMOTION_PREFIX "disk' value='%s'/>"
				"</instance_attributes></transient_attributes>",
				cib.score);

	cib.queries++;
	if (cib.meanwhile)
		cib.meanwhile();
	if (cib.query_result < 0)
		return cib.query_result;
	return xml_read_doc(xml, strlen(xml), 1000, "CIB", ret_doc, err);
}

static void store(const char *value)
{
	void (*after_write)(void) = cib.after_write;

	g_strlcpy(cib.score, value ? value : "", sizeof cib.score);
	cib.writes++;
	cib.after_write = NULL;
	if (after_write)
		after_write();
}

WRAP(int, run_checked, const char *const argv[], struct ferry_deadline deadline, char **ret_out,
     struct ferry_error *err)
{
	if (g_str_equal(argv[1], "--refresh"))
		return 0;
	assert_string_equal(argv[1], "--name");
	store(argv[4]);
	return 0;
}

WRAP(int, run_checked_env, const char *const argv[], const char *const env[],
     struct ferry_deadline deadline, char **ret_out, struct ferry_error *err)
{
	assert_string_equal(argv[3], argv[4] ? "--update" : "--delete");
	store(argv[4]);
	return 0;
}

static int set(int score)
{
	return cluster_set_promotion("disk", score, deadline_in(10000), NULL);
}

/* The score is 100, and due to be compared with the CIB. */
static int set_up(void **state)
{
	if (run_setup(state) < 0)
		return -1;
	memset(&cib, 0, sizeof cib);
	assert_int_equal(set(100), 0);
	cluster_recheck_promotion("disk");
	cib.writes = 0;
	return 0;
}

static void test_check_is_not_repeated(void **state)
{
	assert_int_equal(set(100), 0);
	assert_int_equal(set(100), 0);
	assert_int_equal(cib.queries, 1);
	assert_int_equal(cib.writes, 0);
}

static void test_busy_cib_rests(void **state)
{
	cib.query_result = -ENOTCONN;
	assert_int_equal(set(100), -ENOTCONN);
	cib.query_result = -ETIMEDOUT;
	assert_int_equal(set(100), -ETIMEDOUT);
	assert_int_equal(set(100), 0);
	assert_int_equal(cib.queries, 2);
	assert_int_equal(cib.writes, 0);
}

static void test_lost_and_deleted(void **state)
{
	cib.score[0] = '\0';
	assert_int_equal(set(100), 0);
	assert_string_equal(cib.score, "100");
	assert_int_equal(set(-1), 0);
	cluster_recheck_promotion("disk");
	assert_int_equal(set(-1), 0);
	assert_string_equal(cib.score, "");
	assert_int_equal(cib.queries, 1);
	assert_int_equal(cib.writes, 2);
}

static void lower(void)
{
	assert_int_equal(set(5), 0);
}

static void invalidate(void)
{
	cluster_invalidate_promotion("disk");
}

/* After MEANWHILE has happened during a check, the next call must write the score. */
static void race(void (*meanwhile)(void), int query_result)
{
	cib.meanwhile = meanwhile;
	cib.query_result = query_result;
	cluster_recheck_promotion("disk");
	assert_int_equal(set(100), query_result);
	cib.writes = 0;
	assert_int_equal(set(100), 0);
	assert_int_equal(cib.writes, 1);
}

static void test_change_during_timeout(void **state)
{
	race(lower, -ETIMEDOUT);
	race(invalidate, -ETIMEDOUT);
}

static void test_change_during_check(void **state)
{
	race(lower, 0);
	race(invalidate, 0);
}

static void test_change_during_restore(void **state)
{
	cib.score[0] = '\0';
	cib.meanwhile = lower;
	assert_int_equal(set(100), 0);
	assert_string_equal(cib.score, "5");
}

static void try_to_delete_score(void)
{
	set(-1);
}

static void test_concurrent_scores(void **state)
{
	cib.after_write = try_to_delete_score;
	assert_int_equal(set(200), 0);
	assert_int_equal(set(200), 0);
	assert_string_equal(cib.score, "200");
	assert_int_equal(set(-1), 0);
	assert_string_equal(cib.score, "");
}

static int set_attribute(const char *value)
{
	return cluster_set_attribute("state", value, false, deadline_in(10000), NULL);
}

static void try_to_delete_attribute(void)
{
	set_attribute(NULL);
}

static void test_concurrent_attributes(void **state)
{
	cib.after_write = try_to_delete_attribute;
	assert_int_equal(set_attribute("degraded"), 1);
	assert_int_equal(set_attribute("degraded"), 0);
	assert_string_equal(cib.score, "degraded");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_check_is_not_repeated, set_up, run_teardown),
		cmocka_unit_test_setup_teardown(test_busy_cib_rests, set_up, run_teardown),
		cmocka_unit_test_setup_teardown(test_lost_and_deleted, set_up, run_teardown),
		cmocka_unit_test_setup_teardown(test_change_during_timeout, set_up, run_teardown),
		cmocka_unit_test_setup_teardown(test_change_during_check, set_up, run_teardown),
		cmocka_unit_test_setup_teardown(test_change_during_restore, set_up, run_teardown),
		cmocka_unit_test_setup_teardown(test_concurrent_scores, set_up, run_teardown),
		cmocka_unit_test_setup_teardown(test_concurrent_attributes, set_up, run_teardown),
	};

	return cmocka_run_group_tests_name("promotion", tests, NULL, NULL);
}
