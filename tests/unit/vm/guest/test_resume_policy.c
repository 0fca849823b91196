/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The JSON form of the resume policy. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/vm/guest/resume_policy.h"

#define ID "0123456789abcdef0123456789abcdef"

static void test_round_trip(void **state)
{
	static const struct resume_policy cases[] = {
		{ .store = "" },
		{ .stale_fails = true },
		{ .stale_fails = true, .keep_clock = true, .store = "volume:r0/1" },
		{ .keep_clock = true, .store = "/srv/c \"x\"", .id = ID },
		{ .replicated = true, .store = "/srv/c", .id = ID },
		{ .downtime_ms = 300 },
		{ .store = "/srv/c",
		  .id = ID,
		  .from = "qemu+ssh://node2/system?no_tty=1",
		  .from_id = ID },
	};
	struct resume_policy policy;

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		char *text = resume_policy_to_json(&cases[i]);

		assert_non_null(text);
		assert_int_equal(resume_policy_from_json(text, strlen(text), &policy, NULL), 0);
		assert_true(policy.stale_fails == cases[i].stale_fails);
		assert_true(policy.keep_clock == cases[i].keep_clock);
		assert_true(policy.replicated == cases[i].replicated);
		assert_true(policy.downtime_ms == cases[i].downtime_ms);
		assert_string_equal(policy.store, cases[i].store);
		assert_string_equal(policy.id, cases[i].id);
		assert_string_equal(policy.from, cases[i].from);
		assert_string_equal(policy.from_id, cases[i].from_id);
		for (size_t len = 0; len + 1 < strlen(text); len++)
			assert_int_equal(resume_policy_from_json(text, len, &policy, NULL),
					 -EINVAL);
		free(text);
	}
}

static void test_older_version(void **state)
{
	static const char text[] = "{\"stale_fails\":1,\"store\":\"\",\"id\":\"\"}";
	struct resume_policy policy = { .keep_clock = true };

	(void)state;
	assert_int_equal(resume_policy_from_json(text, strlen(text), &policy, NULL), 0);
	assert_true(policy.stale_fails);
	assert_false(policy.keep_clock);
}

static void test_invalid(void **state)
{
	static const char *const bad[] = {
		"{}",
		"[]",
		"{\"stale_fails\":2,\"store\":\"\",\"id\":\"\"}",
		"{\"stale_fails\":0,\"store\":\"srv\",\"id\":\"" ID "\"}",
		"{\"stale_fails\":0,\"store\":\"/srv\",\"id\":\"../x\"}",
		"{\"stale_fails\":0,\"store\":\"\",\"id\":\"" ID "\"}",
		"{\"stale_fails\":0,\"store\":\"/srv\"}",
		"{\"stale_fails\":\"0\",\"store\":\"\",\"id\":\"\"}",
		"{\"stale_fails\":0,\"store\":\"/srv\",\"id\":\"" ID "\",\"from\":\"node2\",\"from_"
		"id\":\"" ID "\"}",
		"{\"stale_fails\":0,\"store\":\"/srv\",\"id\":\"" ID "\",\"from\":\"qemu+tls://"
		"node2/system\"}",
		"{\"stale_fails\":0,\"keep_clock\":2,\"store\":\"\",\"id\":\"\"}",
	};
	struct resume_policy policy;

	(void)state;
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		if (resume_policy_from_json(bad[i], strlen(bad[i]), &policy, NULL) != -EINVAL)
			fail_msg("'%s' was accepted", bad[i]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_round_trip),
		cmocka_unit_test(test_older_version),
		cmocka_unit_test(test_invalid),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
