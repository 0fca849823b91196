/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Xen's list of domains as proof that one is not running. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/vm/domain/xl_list.h"
#include "tests/unit/fixture.h"

#define UUID "a8282f87-25c0-42d0-8974-2ae778942970"
#define HEAD "Name ID Mem\nDomain-0 0 1536 1 r----- 95.0 00000000-0000-0000-0000-000000000000 - -\n"
#define LINE(name, state) name "   7   128     1     " state "       4.4 " UUID "    -    -\n"

static struct xl_domain domain;

static int find(const char *text, int id, const char *name, const char *uuid)
{
	return xl_list_find(text, &(struct xl_query){ id, name, uuid }, &domain);
}

static void test_recorded(void **state)
{
	char *text = fixture_read("xen/list-4.17.txt", NULL);

	(void)state;
	assert_int_equal(find(text, 0, "vm1", NULL), 1);
	assert_string_equal(domain.uuid, UUID);
	assert_int_equal(domain.memory_mib, 128);
	assert_int_equal(find(text, domain.id, NULL, NULL), 1);
	assert_int_equal(find(text, 0, "renamed", UUID), 1);
	assert_int_equal(find(text, 0, "vm", NULL), 0);
	assert_int_equal(find(text, 0, "Domain-0", NULL), 0);
	free(text);
}

static void test_states(void **state)
{
	static const struct {
		const char *text;
		enum xl_state state;
	} cases[] = {
		{ HEAD LINE("my vm 1", "------"), XL_RUNNING },
		{ HEAD LINE("my vm 1", "-b----"), XL_RUNNING },
		{ HEAD LINE("my vm 1", "--p---"), XL_PAUSED },
		{ HEAD LINE("my vm 1", "---ss-"), XL_SUSPENDED },
		{ HEAD LINE("my vm 1", "---sr-"), XL_SHUT_DOWN },
		{ HEAD LINE("my vm 1", "---s--"), XL_SHUT_DOWN },
		{ HEAD LINE("my vm 1", "--pssd"), XL_SHUT_DOWN },
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		assert_int_equal(find(cases[i].text, 0, "my vm 1", NULL), 1);
		assert_int_equal(domain.id, 7);
		assert_int_equal(domain.state, cases[i].state);
	}
}

/* A domain that is being created has no name yet either. */
static void test_zombie(void **state)
{
	(void)state;
	assert_int_equal(find(HEAD LINE("(null)", "--ps-d"), 7, "vm1", UUID), 0);
	assert_int_equal(find(HEAD LINE("(null)", "--p---"), 0, "vm1", UUID), 1);
}

static void test_no_proof(void **state)
{
	static const char *const texts[] = {
		"",
		"Name ID Mem\n",
		HEAD "vm2 7 128",
		HEAD "vm2 in another format\n",
		"Name ID Mem\n" LINE("vm2", "-b----"),
	};

	(void)state;
	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		assert_int_equal(find(texts[i], 0, "vm1", NULL), -EPROTO);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_recorded),
		cmocka_unit_test(test_states),
		cmocka_unit_test(test_zombie),
		cmocka_unit_test(test_no_proof),
	};

	return cmocka_run_group_tests_name("xl_list", tests, NULL, NULL);
}
