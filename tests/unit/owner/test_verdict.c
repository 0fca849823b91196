/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * verdict_of(): every combination of run metadata and owner record against independently stated
 * invariants, and the main scenarios by name.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "lib/owner/verdict.h"

#define A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa" /* the record's nonce */
#define B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define M "11111111111111111111111111111111" /* migration ids */
#define N "22222222222222222222222222222222"
#define ZERO "00000000000000000000000000000000"
#define UUID "11111111-2222-3333-4444-555555555555"
#define OTHER_UUID "11111111-2222-3333-4444-666666666666"

static struct run_meta make_meta(enum run_meta_state state, uint64_t epoch, const char *nonce,
				 const char *claim, const char *migration)
{
	struct run_meta meta = { .state = state, .epoch = epoch };

	strcpy(meta.nonce, nonce);
	strcpy(meta.claim, claim);
	strcpy(meta.migration, migration);
	strcpy(meta.source, migration[0] ? "node1" : "");
	return meta;
}

static struct owner_record make_record(uint64_t epoch, const char *token)
{
	struct owner_record owner = { .seq = 1,
				      .resource = "r0",
				      .domain = "vm1",
				      .uuid = UUID,
				      .epoch = epoch,
				      .node = "node1" };

	strcpy(owner.nonce, epoch ? A : ZERO);
	owner.has_token = token[0] != '\0';
	owner.token.epoch = owner.has_token ? epoch : 0;
	strcpy(owner.token.migration, token);
	return owner;
}

static bool resumes(enum verdict verdict)
{
	return verdict == VERDICT_RUN_CLAIMED || verdict == VERDICT_RUN_ORIGINAL ||
	       verdict == VERDICT_RUN_SUCCESSOR;
}

static void check_reserved(const struct run_meta *meta, const struct owner_record *owner,
			   enum verdict verdict)
{
	bool claimed = owner && owner->epoch > 0 && strcmp(meta->claim, owner->nonce) == 0;

	assert_true(verdict == VERDICT_BOOT || verdict == VERDICT_BOOT_UNCLAIMED ||
		    verdict == VERDICT_RUN_CLAIMED);
	/* A successor exists somewhere, and must not be invalidated unnoticed. */
	assert_int_equal(verdict == VERDICT_BOOT_UNCLAIMED, owner && owner->has_token);
	assert_int_equal(verdict == VERDICT_RUN_CLAIMED, claimed && !owner->has_token);
}

static void check_memory(const struct run_meta *meta, const struct owner_record *owner,
			 enum verdict verdict)
{
	bool own, claimed, final, successor;

	assert_true(verdict != VERDICT_BOOT && verdict != VERDICT_BOOT_UNCLAIMED &&
		    verdict != VERDICT_FOREIGN);
	if (!owner || owner->epoch == 0) { /* the disk has never been used */
		assert_int_equal(verdict, VERDICT_OLD_DISK);
		return;
	}
	own = meta->migration[0] == '\0' && strcmp(meta->nonce, owner->nonce) == 0 &&
	      meta->epoch == owner->epoch;
	claimed = strcmp(meta->claim, owner->nonce) == 0 && meta->epoch + 1 == owner->epoch;
	/* An interrupted owner_seal() */
	own |= meta->nonce[0] && strcmp(meta->claim, owner->nonce) == 0 &&
	       meta->epoch == owner->epoch;
	final = owner->has_token && !owner->token.provisional;
	successor =
		owner->has_token && (final || meta->confirmed) && meta->state == RUN_META_HELD &&
		strcmp(meta->migration, owner->token.migration) == 0 && meta->epoch == owner->epoch;
	if (resumes(verdict))
		assert_true(own || claimed || successor);
	if (successor)
		assert_int_equal(verdict, VERDICT_RUN_SUCCESSOR);
	/* Until the token is final, the source may still need its guest. */
	if ((own || claimed) && !final)
		assert_true(resumes(verdict));
	/* Memory that is newer than the disk is neither resumed nor discarded. */
	if (meta->epoch > owner->epoch)
		assert_int_equal(verdict, VERDICT_OLD_DISK);
	/* After a handoff the original may resume only if it has been held ever since. */
	if (final && resumes(verdict) && !successor)
		assert_true(own && meta->state == RUN_META_HELD);
	/* Discarded only if the disk has a later epoch, or another successor. */
	if (verdict == VERDICT_STALE)
		assert_true((meta->epoch < owner->epoch || final) && !successor);
	/* Memory of epoch 0 never ran on this disk, and is kept for the administrator. */
	if (meta->epoch > 0 && meta->epoch < owner->epoch &&
	    strcmp(meta->claim, owner->nonce) != 0 && strcmp(meta->nonce, owner->nonce) != 0)
		assert_int_equal(verdict, VERDICT_STALE);
	if (verdict == VERDICT_UNDECIDED)
		assert_true(meta->migration[0] && meta->epoch == owner->epoch && !final);
}

static void check(const struct run_meta *meta, const struct owner_record *owner, const char *uuid)
{
	enum verdict verdict = verdict_of(meta, uuid, owner);

	assert_string_not_equal(verdict_name(verdict), "unknown");
	if (meta->state == RUN_META_NONE || !run_meta_valid(meta) ||
	    (owner && strcmp(owner->uuid, uuid) != 0))
		assert_int_equal(verdict, VERDICT_FOREIGN);
	else if (meta->state == RUN_META_RESERVED)
		check_reserved(meta, owner, verdict);
	else
		check_memory(meta, owner, verdict);
}

static void test_every_combination(void **state)
{
	static const char *const nonces[] = { "", A, B }, *const migrations[] = { "", M, N };
	static const uint64_t epochs[] = { 0, 4, 5, 6, 7 };
	unsigned int nvalid = 0;

	(void)state;
	for (enum run_meta_state run_state = RUN_META_NONE; run_state <= RUN_META_RUNNING;
	     run_state++)
		for (size_t i = 0; i < 3 * 3 * 3 * 5 * 2; i++) {
			struct run_meta meta =
				make_meta(run_state, epochs[i / 27 % 5], nonces[i % 3],
					  nonces[i / 3 % 3], migrations[i / 9 % 3]);

			meta.confirmed = i >= 27 * 5;
			check(&meta, NULL, UUID);
			for (size_t token = 0; token < 3 * 2; token++) {
				struct owner_record ran = make_record(5, migrations[token % 3]),
						    fresh = make_record(0, "");

				ran.token.provisional = token >= 3;
				check(&meta, &ran, UUID);
				check(&meta, &ran, OTHER_UUID);
				check(&meta, &fresh, UUID);
				/* A token of another epoch names no successor. */
				ran.token.epoch = 4;
				if (ran.has_token)
					assert_int_not_equal(verdict_of(&meta, UUID, &ran),
							     VERDICT_RUN_SUCCESSOR);
				nvalid += run_meta_valid(&meta);
			}
		}
	assert_true(nvalid > 100); /* the test is not vacuous */
}

static void test_scenarios(void **state)
{
	static const struct {
		const char *name;
		enum run_meta_state run_state;
		uint64_t epoch;
		const char *nonce, *claim, *migration, *token;
		enum verdict expected;
	} cases[] = {
		{ "successful migration", RUN_META_HELD, 5, "", "", M, M, VERDICT_RUN_SUCCESSOR },
		{ "migrated, no token", RUN_META_HELD, 5, "", "", M, "", VERDICT_UNDECIDED },
		{ "migrated, source resumed", RUN_META_HELD, 4, "", "", M, "", VERDICT_STALE },
		{ "token of another migration", RUN_META_HELD, 5, "", "", N, M, VERDICT_STALE },
		{ "running", RUN_META_RUNNING, 5, A, "", "", "", VERDICT_RUN_ORIGINAL },
		{ "duplicate left after a migration", RUN_META_RUNNING, 5, A, "", "", M,
		  VERDICT_STALE },
		{ "held by the gate's stop", RUN_META_HELD, 5, A, "", "", "",
		  VERDICT_RUN_ORIGINAL },
		{ "held, migrated and returned", RUN_META_HELD, 5, A, "", "", M,
		  VERDICT_RUN_ORIGINAL },
		{ "killed between record and resume", RUN_META_HELD, 4, "", A, M, "",
		  VERDICT_RUN_CLAIMED },
		{ "the same, migrated since", RUN_META_HELD, 4, "", A, M, N, VERDICT_STALE },
		{ "killed before the record", RUN_META_HELD, 5, "", B, M, M,
		  VERDICT_RUN_SUCCESSOR },
		{ "diverged", RUN_META_RUNNING, 5, B, "", "", "", VERDICT_OLD_DISK },
		{ "diverged, with a token", RUN_META_HELD, 5, B, "", "", M, VERDICT_OLD_DISK },
		{ "outdated DRBD replica", RUN_META_HELD, 7, "", "", M, "", VERDICT_OLD_DISK },
		{ "boot", RUN_META_RESERVED, 0, "", "", "", "", VERDICT_BOOT },
		{ "boot, killed after the resume", RUN_META_RESERVED, 0, "", A, "", "",
		  VERDICT_RUN_CLAIMED },
		{ "boot with an unclaimed token", RUN_META_RESERVED, 0, "", "", "", M,
		  VERDICT_BOOT_UNCLAIMED },
		{ "not started by Ferry", RUN_META_NONE, 0, "", "", "", "", VERDICT_FOREIGN },
	};

	(void)state;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct run_meta meta = make_meta(cases[i].run_state, cases[i].epoch, cases[i].nonce,
						 cases[i].claim, cases[i].migration);
		struct owner_record owner = make_record(5, cases[i].token);
		enum verdict verdict = verdict_of(&meta, UUID, &owner);

		if (verdict != cases[i].expected)
			fail_msg("%s: %s, expected %s", cases[i].name, verdict_name(verdict),
				 verdict_name(cases[i].expected));
	}
}

static void test_clock_behind(void **state)
{
	(void)state;
	for (enum verdict verdict = 0; verdict < VERDICT_COUNT; verdict++) {
		/* The original, after a hold or a checkpoint. */
		bool own = verdict == VERDICT_RUN_CLAIMED || verdict == VERDICT_RUN_ORIGINAL;

		assert_int_equal(verdict_clock_behind(verdict, false), own);
		assert_int_equal(verdict_clock_behind(verdict, true),
				 own || verdict == VERDICT_RUN_SUCCESSOR ||
					 verdict == VERDICT_FOREIGN);
	}
}

static void test_provisional_token(void **state)
{
	static const struct {
		const char *name;
		enum run_meta_state run_state;
		uint64_t epoch;
		const char *nonce, *claim, *migration;
		bool confirmed;
		enum verdict expected;
	} cases[] = {
		{ "original", RUN_META_RUNNING, 5, A, "", "", false, VERDICT_RUN_ORIGINAL },
		{ "held original", RUN_META_HELD, 5, A, "", "", false, VERDICT_RUN_ORIGINAL },
		{ "claimed", RUN_META_HELD, 4, B, A, "", false, VERDICT_RUN_CLAIMED },
		{ "confirmed", RUN_META_HELD, 5, "", "", M, true, VERDICT_RUN_SUCCESSOR },
		{ "not confirmed", RUN_META_HELD, 5, "", "", M, false, VERDICT_UNDECIDED },
		{ "another migration", RUN_META_HELD, 5, "", "", N, true, VERDICT_UNDECIDED },
		{ "an earlier epoch", RUN_META_HELD, 4, "", "", M, true, VERDICT_STALE },
		{ "reserved", RUN_META_RESERVED, 0, "", "", "", false, VERDICT_BOOT_UNCLAIMED },
	};
	struct owner_record owner = make_record(5, M);

	owner.token.provisional = true;
	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct run_meta meta = make_meta(cases[i].run_state, cases[i].epoch, cases[i].nonce,
						 cases[i].claim, cases[i].migration);
		enum verdict verdict;

		meta.confirmed = cases[i].confirmed;
		verdict = verdict_of(&meta, UUID, &owner);
		if (verdict != cases[i].expected)
			fail_msg("%s: %s, expected %s", cases[i].name, verdict_name(verdict),
				 verdict_name(cases[i].expected));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_combination),
		cmocka_unit_test(test_scenarios),
		cmocka_unit_test(test_clock_behind),
		cmocka_unit_test(test_provisional_token),
	};

	return cmocka_run_group_tests_name("verdict", tests, NULL, NULL);
}
