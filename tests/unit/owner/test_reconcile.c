/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Every combination of CIB record, sidecar file and run metadata. An instance resumes only if both
 * records name it; otherwise it is stale or boots, and the next epoch is later than any known.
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

#define NONCE_A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define NONCE_B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define NONCE_C "cccccccccccccccccccccccccccccccc"
#define UUID "11111111-2222-3333-4444-555555555555"
#define OTHER_UUID "11111111-2222-3333-4444-666666666666"

static struct owner_record make_record(uint64_t epoch, const char *nonce, bool has_sidecar)
{
	struct owner_record owner = { .seq = 1,
				      .resource = "vm1",
				      .domain = "vm1",
				      .uuid = UUID,
				      .epoch = epoch,
				      .node = "node1",
				      .has_sidecar = has_sidecar };

	strcpy(owner.nonce, nonce);
	return owner;
}

static const struct run_meta reserved = { .state = RUN_META_RESERVED };

static void check_pair(const struct owner_record *cib, const struct owner_record *file,
		       const struct run_meta *meta)
{
	bool cib_only = cib && !cib->has_sidecar && !file, both = cib && cib->has_sidecar && file;
	bool cib_is_own = cib && cib->epoch == meta->epoch && strcmp(cib->nonce, meta->nonce) == 0;
	bool file_is_own =
		file && file->epoch == meta->epoch && strcmp(file->nonce, meta->nonce) == 0;
	struct owner_record owner;
	char conflict[OWNER_REASON_SIZE];
	bool found = owner_reconcile(cib, file, meta, UUID, &owner, conflict, sizeof conflict);
	enum verdict verdict = verdict_of(meta, UUID, found ? &owner : NULL);

	if (meta->state == RUN_META_RESERVED) {
		assert_int_equal(verdict, VERDICT_BOOT);
	} else if (cib_is_own && (cib_only || (both && file_is_own))) {
		assert_int_equal(verdict, VERDICT_RUN_ORIGINAL);
		assert_string_equal(conflict, "");
	} else {
		assert_int_equal(verdict, VERDICT_STALE);
		assert_true(conflict[0] || cib_only || both);
	}
	assert_true(found || (!cib && !file && meta->epoch == 0));
	if (found)
		assert_true(owner.epoch >= meta->epoch && (!cib || owner.epoch >= cib->epoch) &&
			    (!file || owner.epoch >= file->epoch));
}

/* Epochs 3, 4 and 5, each with two unique nonces, as if two nodes had claimed it. */
static void test_every_pair(void **state)
{
	struct owner_record records[12];
	struct run_meta metas[7] = { reserved };
	char nonce[NONCE_SIZE];

	(void)state;
	for (unsigned int i = 0; i < 6; i++) {
		memset(nonce, 'a' + (int)i, NONCE_LEN);
		nonce[NONCE_LEN] = '\0';
		records[2 * i] = make_record(3 + i / 2, nonce, false);
		records[2 * i + 1] = make_record(3 + i / 2, nonce, true);
		metas[i + 1] = run_meta_held(3 + i / 2, nonce);
	}
	for (size_t c = 0; c <= 12; c++)
		for (size_t f = 0; f <= 12; f++)
			for (size_t m = 0; m < 7; m++)
				check_pair(c < 12 ? &records[c] : NULL, f < 12 ? &records[f] : NULL,
					   &metas[m]);
}

/* Killed between writing the CIB and the file: only the claiming instance may resume. */
static void test_interrupted_claim(void **state)
{
	struct owner_record owner, cib = make_record(4, NONCE_B, true),
				   file = make_record(3, NONCE_A, true);
	struct run_meta meta = run_meta_held(3, NONCE_A);
	char conflict[OWNER_REASON_SIZE];

	(void)state;
	assert_true(owner_reconcile(&cib, &file, &meta, UUID, &owner, conflict, sizeof conflict));
	assert_int_equal(verdict_of(&meta, UUID, &owner), VERDICT_STALE);
	strcpy(meta.claim, NONCE_B);
	assert_true(owner_reconcile(&cib, &file, &meta, UUID, &owner, conflict, sizeof conflict));
	assert_int_equal(verdict_of(&meta, UUID, &owner), VERDICT_RUN_CLAIMED);
	file.epoch = 2;
	assert_true(owner_reconcile(&cib, &file, &meta, UUID, &owner, conflict, sizeof conflict));
	assert_int_equal(verdict_of(&meta, UUID, &owner), VERDICT_STALE);
}

/* The file must catch up before the run metadata advances, or it would be two epochs behind. */
static void test_claim_interrupted_twice(void **state)
{
	struct owner_record owner, cib = make_record(5, NONCE_C, true),
				   file = make_record(3, NONCE_A, true);
	struct run_meta meta = run_meta_held(4, NONCE_B);
	char conflict[OWNER_REASON_SIZE];

	(void)state;
	strcpy(meta.claim, NONCE_C);
	assert_true(owner_reconcile(&cib, &file, &meta, UUID, &owner, conflict, sizeof conflict));
	assert_int_equal(verdict_of(&meta, UUID, &owner), VERDICT_STALE);
	file = make_record(4, NONCE_B, true);
	assert_true(owner_reconcile(&cib, &file, &meta, UUID, &owner, conflict, sizeof conflict));
	assert_int_equal(verdict_of(&meta, UUID, &owner), VERDICT_RUN_CLAIMED);
	cib = file; /* killed before writing the CIB */
	assert_true(owner_reconcile(&cib, &file, &meta, UUID, &owner, conflict, sizeof conflict));
	assert_int_equal(verdict_of(&meta, UUID, &owner), VERDICT_RUN_ORIGINAL);
}

static void test_conflict_messages(void **state)
{
	struct owner_record owner, old = make_record(3, NONCE_A, true),
				   last = make_record(4, NONCE_B, true), foreign = last;
	struct run_meta meta = run_meta_held(3, NONCE_A);
	char conflict[OWNER_REASON_SIZE];

	(void)state;
	owner_reconcile(NULL, NULL, &meta, UUID, &owner, conflict, sizeof conflict);
	assert_non_null(strstr(conflict, "CIB has no owner record"));
	owner_reconcile(&old, &last, &meta, UUID, &owner, conflict, sizeof conflict);
	assert_non_null(strstr(conflict, "CIB was rolled back"));
	owner_reconcile(&old, NULL, &meta, UUID, &owner, conflict, sizeof conflict);
	assert_non_null(strstr(conflict, "another disk"));
	meta = run_meta_held(4, NONCE_B);
	owner_reconcile(&last, &old, &meta, UUID, &owner, conflict, sizeof conflict);
	assert_non_null(strstr(conflict, "disk restored from a backup"));
	strcpy(foreign.uuid, OTHER_UUID);
	owner_reconcile(&last, &foreign, &meta, UUID, &owner, conflict, sizeof conflict);
	assert_string_not_equal(conflict, "");
	assert_int_equal(verdict_of(&meta, UUID, &owner), VERDICT_STALE);
}

/* on_stale=fail must learn of the last checkpoint even if that is stale. */
static void test_checkpoint_survives_conflict(void **state)
{
	struct owner_record owner, cib = make_record(4, NONCE_B, true),
				   file = make_record(3, NONCE_A, true);
	char conflict[OWNER_REASON_SIZE];

	(void)state;
	cib.saved = true;
	strcpy(cib.checkpoint.id, NONCE_A);
	assert_true(
		owner_reconcile(&cib, &file, &reserved, UUID, &owner, conflict, sizeof conflict));
	assert_true(owner.saved);
	assert_string_equal(owner.checkpoint.id, NONCE_A);
}

static void test_may_replace(void **state)
{
	struct owner_record current = make_record(4, NONCE_A, false),
			    next = make_record(4, NONCE_B, false);

	(void)state;
	assert_true(owner_may_replace(NULL, &next));
	assert_false(owner_may_replace(&current, &next)); /* lost the race */
	next.epoch = 3;
	assert_false(owner_may_replace(&current, &next));
	next.epoch = 5;
	assert_true(owner_may_replace(&current, &next));
	next = current;
	assert_false(owner_may_replace(&current, &next));
	next.saved = true;
	assert_true(owner_may_replace(&current, &next));
	current.saved = true;
	assert_false(owner_may_replace(&current, &next));
	strcpy(next.nonce, NONCE_B);
	current.saved = false;
	assert_false(owner_may_replace(&current, &next));
}

int main(void)
{
	static const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_pair),
		cmocka_unit_test(test_interrupted_claim),
		cmocka_unit_test(test_claim_interrupted_twice),
		cmocka_unit_test(test_conflict_messages),
		cmocka_unit_test(test_checkpoint_survives_conflict),
		cmocka_unit_test(test_may_replace),
	};

	return cmocka_run_group_tests_name("reconcile", tests, NULL, NULL);
}
