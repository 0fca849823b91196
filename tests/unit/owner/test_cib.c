/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The stamp in the CIB, by Pacemaker's own tools on a CIB in a file: an entry is created once, and
 * replaced by who has read it. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/cluster/cluster.h"
#include "lib/owner/cib.h"
#include "lib/util/run.h"

#define UUID "11111111-2222-3333-4444-555555555555"
#define ENTRY "ferry-stamp-" UUID
#define A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define CIB_FILE "/tmp/ferry-cib.XXXXXX"

static char cib[] = CIB_FILE;

/* The one door to other programs passes no environment on; here the tools are told of the file. */
int __real_run(const char *const argv[], const char *const extra_env[], struct ferry_deadline d,
	       struct run_result *ret_result, struct ferry_error *e);
int __wrap_run(const char *const argv[], const char *const extra_env[], struct ferry_deadline d,
	       struct run_result *ret_result, struct ferry_error *e);
int __wrap_run(const char *const argv[], const char *const extra_env[], struct ferry_deadline d,
	       struct run_result *ret_result, struct ferry_error *e)
{
	char file[sizeof cib + 16];
	const char *const env[] = { file, NULL };

	assert_null(extra_env);
	snprintf(file, sizeof file, "CIB_file=%s", cib);
	return __real_run(argv, env, d, ret_result, e);
}

static const char empty[] = "<cib crm_feature_set=\"3.0.14\" validate-with=\"pacemaker-2.10\" "
			    "epoch=\"1\" num_updates=\"0\" admin_epoch=\"0\"><configuration>"
			    "<crm_config><cluster_property_set "
			    "id=\"cib-bootstrap-options\"/></crm_config><nodes/><resources/"
			    "><constraints/></configuration>"
			    "<status><node_state id=\"1\" uname=\"node1\" "
			    "crmd=\"online\"/><node_state id=\"2\" uname=\"node2\" "
			    "crmd=\"offline\"/>"
			    "<node_state id=\"3\" uname=\"node3\" crmd=\"1700000000\"/><node_state "
			    "id=\"4\" uname=\"node4\" crmd=\"0\"/></status></cib>";

static const struct owner_record first = {
	.seq = 1,
	.resource = "vm1",
	.domain = "vm1",
	.uuid = UUID,
	.epoch = 1,
	.nonce = A,
	.node = "node1",
	.saved = true,
	.checkpoint = { .id = B, .store = "/srv/a 'b' \"c\" <d> & e" },
};

static int tool(const char *const argv[])
{
	struct run_result res;
	int status;

	assert_int_equal(run(argv, NULL, deadline_in(60000), &res, NULL), 0);
	status = res.status;
	run_result_clear(&res);
	return status;
}

static int setup(void **state)
{
	int fd = mkstemp(cib);

	(void)state;
	if (fd < 0 || write(fd, empty, sizeof empty - 1) != (ssize_t)sizeof empty - 1)
		return -1;
	return close(fd);
}

static int teardown(void **state)
{
	(void)state;
	unlink(cib);
	strcpy(cib, CIB_FILE);
	return 0;
}

static bool has(const struct owner_record *s)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	struct owner_record have;
	bool there = false;

	assert_int_equal(owner_cib_read(UUID, deadline_in(60000), &there, &have, &e), 0);
	if (!there || !s)
		return there == (s != NULL);
	assert_true(owner_cib_node_has("node1", s, deadline_in(60000)) ==
		    (have.seq == s->seq && strcmp(have.nonce, s->nonce) == 0));
	return have.seq == s->seq && strcmp(have.nonce, s->nonce) == 0 &&
	       strcmp(have.checkpoint.store, s->checkpoint.store) == 0;
}

static int put(const struct owner_record *old, const struct owner_record *s)
{
	struct ferry_error e = FERRY_ERROR_INIT;
	int r = owner_cib_replace(old, s, deadline_in(60000), &e);

	assert_true(r == 0 || e.code != 0);
	return r;
}

static bool no_tools(void)
{
	static const char *const cibadmin[] = { "cibadmin", "--version", NULL };
	struct run_result res;

	if (run(cibadmin, NULL, deadline_in(60000), &res, NULL) == -ENOENT)
		return true;
	run_result_clear(&res);
	return false;
}

/* Words up to Pacemaker 2.1.6, times since; and a node that corosync alone knows. */
static void test_controls(void **state)
{
	(void)state;
	if (no_tools())
		skip();
	assert_true(cluster_controller_online("node1", deadline_in(60000)));
	assert_false(cluster_controller_online("node2", deadline_in(60000)));
	assert_true(cluster_controller_online("node3", deadline_in(60000)));
	assert_false(cluster_controller_online("node4", deadline_in(60000)));
	assert_false(cluster_controller_online("node5", deadline_in(60000)));
	assert_true(cluster_controller_online("node2", deadline_in(0))); /* nobody has told */
}

static void test_entry(void **state)
{
	static const char *const spoilt[] = { "cibadmin", "--delete", "--xpath",
					      "//template[@id='" ENTRY "']/meta_attributes", NULL };
	struct owner_record second = first, third = first, other = first;
	struct ferry_error e = FERRY_ERROR_INIT;
	bool there;

	(void)state;
	if (no_tools())
		skip();
	second.seq = 2;
	third.seq = 3;
	strcpy(third.nonce, B);
	strcpy(other.nonce, B);

	assert_true(has(NULL));
	assert_int_equal(put(NULL, &first), 0);
	assert_true(has(&first));
	assert_int_equal(put(NULL, &other), -ESTALE); /* an entry that must not exist yet */
	assert_int_equal(put(&other, &second), -ESTALE); /* same seq, of another line */
	assert_true(has(&first));
	assert_int_equal(put(&first, &second), 0);
	assert_int_equal(put(&first, &third), -ESTALE); /* the slower one of two */
	assert_true(has(&second));

	assert_int_equal(owner_cib_remove(&second, deadline_in(60000), &e), 0);
	assert_true(has(NULL));
	assert_int_equal(put(&second, &third), -ESTALE);
	assert_int_equal(put(NULL, &third), 0);
	assert_true(has(&third));

	assert_int_equal(tool(spoilt), 0);
	assert_int_equal(owner_cib_read(UUID, deadline_in(60000), &there, &other, &e), -EINVAL);
	assert_non_null(strstr(e.text, "cibadmin --delete"));
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_entry, setup, teardown),
		cmocka_unit_test_setup_teardown(test_controls, setup, teardown),
	};

	return cmocka_run_group_tests_name("cib_stamp", tests, NULL, NULL);
}
