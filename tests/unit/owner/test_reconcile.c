/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Shared storage: a stamp in the CIB and one beside the disk. Every pair of them against every
 * memory: it runs only where both name its own run; all else is stale or boots, and the next run is
 * later than all that are known.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "lib/owner/reconcile.h"
#include "lib/owner/verdict.h"

#define A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define C "cccccccccccccccccccccccccccccccc"
#define UUID "11111111-2222-3333-4444-555555555555"
#define OTHER_UUID "11111111-2222-3333-4444-666666666666"

static struct owner_record owner(uint64_t epoch, const char *nonce, bool beside)
{
	struct owner_record s = { .seq = 1,
				  .resource = "vm1",
				  .domain = "vm1",
				  .uuid = UUID,
				  .epoch = epoch,
				  .node = "node1",
				  .beside = beside };

	strcpy(s.nonce, nonce);
	return s;
}

static const struct run_meta reserved = { .state = RUN_META_RESERVED };

static void check_pair(const struct owner_record *cib, const struct owner_record *file,
		       const struct run_meta *m)
{
	bool alone = cib && !cib->beside && !file, both = cib && cib->beside && file;
	bool cib_is_own = cib && cib->epoch == m->epoch && strcmp(cib->nonce, m->nonce) == 0;
	bool file_is_own = file && file->epoch == m->epoch && strcmp(file->nonce, m->nonce) == 0;
	struct owner_record s;
	char why[160];
	bool there = owner_reconcile(cib, file, m, UUID, &s, why, sizeof why);
	enum verdict v = verdict_of(m, UUID, there ? &s : NULL);

	if (m->state == RUN_META_RESERVED) {
		assert_int_equal(v, VERDICT_BOOT);
	} else if (cib_is_own && (alone || (both && file_is_own))) {
		assert_int_equal(v, VERDICT_RUN_ORIGINAL);
		assert_string_equal(why, "");
	} else {
		assert_int_equal(v, VERDICT_STALE);
		assert_true(why[0] || alone || both);
	}
	assert_true(there || (!cib && !file && m->epoch == 0));
	if (there)
		assert_true(s.epoch >= m->epoch && (!cib || s.epoch >= cib->epoch) &&
			    (!file || s.epoch >= file->epoch));
}

/* Runs 3, 4 and 5, each once more as another node might have claimed it: a nonce is never used
 * twice. */
static void test_every_pair(void **state)
{
	struct owner_record stamps[12];
	struct run_meta marks[7] = { reserved };
	char nonce[NONCE_SIZE];

	(void)state;
	for (unsigned int i = 0; i < 6; i++) {
		memset(nonce, 'a' + (int)i, NONCE_LEN);
		nonce[NONCE_LEN] = '\0';
		stamps[2 * i] = owner(3 + i / 2, nonce, false);
		stamps[2 * i + 1] = owner(3 + i / 2, nonce, true);
		marks[i + 1] = run_meta_held(3 + i / 2, nonce);
	}
	for (size_t c = 0; c <= 12; c++)
		for (size_t f = 0; f <= 12; f++)
			for (size_t m = 0; m < 7; m++)
				check_pair(c < 12 ? &stamps[c] : NULL, f < 12 ? &stamps[f] : NULL,
					   &marks[m]);
}

/* Killed between the CIB and the file: the memory that the run was claimed for goes on, no other
 * does. */
static void test_cut_short(void **state)
{
	struct owner_record s, cib = owner(4, B, true), file = owner(3, A, true);
	struct run_meta m = run_meta_held(3, A);
	char why[160];

	(void)state;
	assert_true(owner_reconcile(&cib, &file, &m, UUID, &s, why, sizeof why));
	assert_int_equal(verdict_of(&m, UUID, &s), VERDICT_STALE);
	strcpy(m.claim, B);
	assert_true(owner_reconcile(&cib, &file, &m, UUID, &s, why, sizeof why));
	assert_int_equal(verdict_of(&m, UUID, &s), VERDICT_RUN_CLAIMED);
	file.epoch = 2;
	assert_true(owner_reconcile(&cib, &file, &m, UUID, &s, why, sizeof why));
	assert_int_equal(verdict_of(&m, UUID, &s), VERDICT_STALE);
}

/* Killed so twice: the file catches up before the mark goes on, else it would be two runs behind.
 */
static void test_cut_short_again(void **state)
{
	struct owner_record s, cib = owner(5, C, true), file = owner(3, A, true);
	struct run_meta m = run_meta_held(4, B);
	char why[160];

	(void)state;
	strcpy(m.claim, C);
	assert_true(owner_reconcile(&cib, &file, &m, UUID, &s, why, sizeof why));
	assert_int_equal(verdict_of(&m, UUID, &s), VERDICT_STALE);
	file = owner(4, B, true);
	assert_true(owner_reconcile(&cib, &file, &m, UUID, &s, why, sizeof why));
	assert_int_equal(verdict_of(&m, UUID, &s), VERDICT_RUN_CLAIMED);
	cib = file; /* killed before the CIB */
	assert_true(owner_reconcile(&cib, &file, &m, UUID, &s, why, sizeof why));
	assert_int_equal(verdict_of(&m, UUID, &s), VERDICT_RUN_ORIGINAL);
}

static void test_reasons(void **state)
{
	struct owner_record s, old = owner(3, A, true), last = owner(4, B, true), foreign = last;
	struct run_meta m = run_meta_held(3, A);
	char why[160];

	(void)state;
	owner_reconcile(NULL, NULL, &m, UUID, &s, why, sizeof why);
	assert_non_null(strstr(why, "knows of no run"));
	owner_reconcile(&old, &last, &m, UUID, &s, why, sizeof why);
	assert_non_null(strstr(why, "configuration was set back"));
	owner_reconcile(&old, NULL, &m, UUID, &s, why, sizeof why);
	assert_non_null(strstr(why, "another disk"));
	m = run_meta_held(4, B);
	owner_reconcile(&last, &old, &m, UUID, &s, why, sizeof why);
	assert_non_null(strstr(why, "disk restored from a backup"));
	strcpy(foreign.uuid, OTHER_UUID);
	owner_reconcile(&last, &foreign, &m, UUID, &s, why, sizeof why);
	assert_string_not_equal(why, "");
	assert_int_equal(verdict_of(&m, UUID, &s), VERDICT_STALE);
}

/* Where memory was saved last is told even if it is not believed: on_stale=fail must hear of it. */
static void test_saved_is_told(void **state)
{
	struct owner_record s, cib = owner(4, B, true), file = owner(3, A, true);
	char why[160];

	(void)state;
	cib.saved = true;
	strcpy(cib.checkpoint.id, A);
	assert_true(owner_reconcile(&cib, &file, &reserved, UUID, &s, why, sizeof why));
	assert_true(s.saved);
	assert_string_equal(s.checkpoint.id, A);
}

static void test_follows(void **state)
{
	struct owner_record have = owner(4, A, false), next = owner(4, B, false);

	(void)state;
	assert_true(owner_may_replace(NULL, &next));
	assert_false(owner_may_replace(&have, &next)); /* the other node was faster */
	next.epoch = 3;
	assert_false(owner_may_replace(&have, &next));
	next.epoch = 5;
	assert_true(owner_may_replace(&have, &next));
	next = have;
	assert_false(owner_may_replace(&have, &next));
	next.saved = true;
	assert_true(owner_may_replace(&have, &next));
	have.saved = true;
	assert_false(owner_may_replace(&have, &next));
	strcpy(next.nonce, B);
	have.saved = false;
	assert_false(owner_may_replace(&have, &next));
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_pair),	cmocka_unit_test(test_cut_short),
		cmocka_unit_test(test_cut_short_again), cmocka_unit_test(test_reasons),
		cmocka_unit_test(test_saved_is_told),	cmocka_unit_test(test_follows),
	};

	return cmocka_run_group_tests_name("twin_stamp", tests, NULL, NULL);
}
