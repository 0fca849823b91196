/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Run metadata: valid combinations, and the XML form. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/owner/run_metadata.h"

#define NONCE_A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define NONCE_B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define ZERO "00000000000000000000000000000000"

static bool empty(const char *text)
{
	return text[0] == '\0';
}

/* An independent statement of the table in run_metadata.h. */
static bool expect_valid(const struct run_meta *meta)
{
	bool original = meta->epoch > 0 && !empty(meta->nonce) && empty(meta->migration) &&
			empty(meta->source);
	bool migrated = empty(meta->nonce) && !empty(meta->migration) && !empty(meta->source);
	bool unset = meta->epoch == 0 && empty(meta->nonce) && empty(meta->migration) &&
		     empty(meta->source);

	switch (meta->state) {
	case RUN_META_NONE:
		return unset && empty(meta->claim);
	case RUN_META_RESERVED:
		return unset;
	case RUN_META_HELD:
		return original || migrated;
	case RUN_META_RUNNING:
		return original || (unset && empty(meta->claim));
	}
	return false;
}

static void round_trip(const struct run_meta *meta)
{
	char *xml = run_meta_to_xml(meta);
	struct run_meta parsed;

	if (!expect_valid(meta) || meta->state == RUN_META_NONE) {
		assert_null(xml);
		return;
	}
	assert_non_null(xml);
	assert_int_equal(run_meta_from_xml(xml, &parsed, NULL), 0);
	assert_memory_equal(&parsed, meta, sizeof parsed);
	free(xml);
}

static void test_every_combination(void **state)
{
	static const char *const ids[] = { "", NONCE_A }, *const sources[] = { "", "node1" };
	unsigned int nvalid = 0;

	(void)state;
	for (enum run_meta_state run_state = RUN_META_NONE; run_state <= RUN_META_RUNNING;
	     run_state++)
		for (unsigned int i = 0; i < 32; i++) {
			struct run_meta meta;

			memset(&meta, 0, sizeof meta);
			meta.state = run_state;
			meta.epoch = i & 1 ? 3 : 0;
			strcpy(meta.nonce, ids[i >> 1 & 1]);
			strcpy(meta.claim, ids[i >> 2 & 1]);
			strcpy(meta.migration, ids[i >> 3 & 1]);
			strcpy(meta.source, sources[i >> 4 & 1]);
			assert_int_equal(run_meta_valid(&meta), expect_valid(&meta));
			round_trip(&meta);
			nvalid += expect_valid(&meta);
		}
	assert_int_equal(nvalid, 1 + 2 + 6 + 3);
}

static void test_limits(void **state)
{
	struct run_meta meta = { .state = RUN_META_RUNNING,
				 .epoch = UINT64_MAX - 2,
				 .nonce = NONCE_A };

	(void)state;
	assert_true(run_meta_valid(&meta));
	meta.epoch = UINT64_MAX - 1; /* the next two epochs must not overflow */
	assert_false(run_meta_valid(&meta));
	meta.epoch = 3;
	strcpy(meta.nonce, ZERO);
	assert_false(run_meta_valid(&meta));
	strcpy(meta.nonce, "short");
	assert_false(run_meta_valid(&meta));
	meta = (struct run_meta){ .state = RUN_META_HELD,
				  .epoch = 3,
				  .migration = NONCE_A,
				  .source = "../node1" };
	assert_false(run_meta_valid(&meta));
}

static void test_xml(void **state)
{
	static const struct {
		const char *xml;
		int ok;
	} cases[] = {
		{ "<mark state='running' epoch='3' nonce='" NONCE_A "'/>", 1 },
		{ "<f:mark xmlns:f='urn:ferry:mark:1' state='running' epoch='3' nonce='" NONCE_A
		  "'/>",
		  1 },
		{ "<mark state='running' epoch='3' nonce='" NONCE_A "' later='1'/>", 1 },
		{ "<f:mark xmlns:f='urn:somebody' state='running' epoch='3' nonce='" NONCE_A "'/>",
		  0 },
		{ "<stamp state='running' epoch='3' nonce='" NONCE_A "'/>", 0 },
		{ "<mark state='running' epoch='3' nonce='" NONCE_A "' nonce='" NONCE_B "'/>", 0 },
		{ "<mark state='walking' epoch='3' nonce='" NONCE_A "'/>", 0 },
		{ "<mark state='none'/>", 0 },
		{ "<mark state='running' epoch='-3' nonce='" NONCE_A "'/>", 0 },
		{ "<mark state='running' epoch='3x' nonce='" NONCE_A "'/>", 0 },
		{ "<mark state='running' epoch='99999999999999999999' nonce='" NONCE_A "'/>", 0 },
		{ "<mark state='running' nonce='" NONCE_A "'/>", 0 },
		{ "<mark state='running' epoch='3' nonce='" NONCE_A "' paused='user'/>", 1 },
		{ "<mark state='running' epoch='3' nonce='" NONCE_A "' paused='nobody'/>", 0 },
		{ "<mark state='reserved' epoch='0' paused='user'/>", 0 },
		{ "<mark epoch='3' nonce='" NONCE_A "'/>", 0 },
		{ "<mark state='running' epoch='3' nonce='" NONCE_A "'", 0 },
		{ "<!DOCTYPE mark [<!ENTITY n '" NONCE_A "'>]><mark state='running' epoch='3' "
		  "nonce='&n;'/>",
		  0 },
		{ "", 0 },
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct ferry_error err = FERRY_ERROR_INIT;
		struct run_meta meta = { .epoch = 99 };
		int r = run_meta_from_xml(cases[i].xml, &meta, &err);

		if ((r == 0) != cases[i].ok)
			fail_msg("%s: %d %s", cases[i].xml, r, err.text);
		if (r < 0)
			assert_true(err.text[0] != '\0' && meta.epoch == 99);
		else
			assert_true(meta.state == RUN_META_RUNNING && meta.epoch == 3 &&
				    strcmp(meta.nonce, NONCE_A) == 0);
	}
}

/* A pause by the user is migrated with the instance. */
static void test_user_paused(void **state)
{
	struct run_meta meta = { .state = RUN_META_HELD,
				 .epoch = 3,
				 .migration = NONCE_A,
				 .source = "node1",
				 .user_paused = true },
			parsed;
	char *xml = run_meta_to_xml(&meta);

	(void)state;
	assert_non_null(xml);
	assert_int_equal(run_meta_from_xml(xml, &parsed, NULL), 0);
	assert_true(parsed.user_paused);
	free(xml);
	meta.user_paused = false;
	xml = run_meta_to_xml(&meta);
	assert_null(strstr(xml, "paused"));
	free(xml);
	meta = (struct run_meta){ .state = RUN_META_NONE, .user_paused = true };
	assert_false(run_meta_valid(&meta));
}

static void test_held(void **state)
{
	struct run_meta meta = run_meta_held(7, NONCE_A);

	(void)state;
	assert_true(run_meta_valid(&meta));
	assert_true(meta.state == RUN_META_HELD && meta.epoch == 7);
	assert_string_equal(meta.nonce, NONCE_A);
	assert_true(!meta.claim[0] && !meta.migration[0] && !meta.source[0]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_combination),
		cmocka_unit_test(test_limits),
		cmocka_unit_test(test_xml),
		cmocka_unit_test(test_user_paused),
		cmocka_unit_test(test_held),
	};

	return cmocka_run_group_tests_name("run_metadata", tests, NULL, NULL);
}
