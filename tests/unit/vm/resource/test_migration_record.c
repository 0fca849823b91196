/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The migration record: state table and JSON format. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/vm/resource/migration_record.h"

#define NO MIGRATION_STATES

static void test_transitions(void **state)
{
	/* Transposed, so that a misplaced column in the table is not repeated here. */
	static const struct {
		enum migration_event event;
		enum migration_phase to[MIGRATION_STATES]; /* indexed by the current phase */
	} expected[] = {
		{ MIGRATION_EV_BEGIN, { MIGRATION_SENDING, NO, NO, NO, NO, NO } },
		{ MIGRATION_EV_FAILED, { NO, MIGRATION_NONE, NO, NO, NO, NO } },
		{ MIGRATION_EV_SUCCEEDED, { NO, MIGRATION_SENT, NO, NO, NO, NO } },
		{ MIGRATION_EV_COMMITTED,
		  { NO, NO, MIGRATION_COMMITTED, MIGRATION_COMMITTED, NO, NO } },
		{ MIGRATION_EV_NO_REPLICA,
		  { NO, NO, MIGRATION_ROLLING_BACK, NO, MIGRATION_ROLLING_BACK, NO } },
		{ MIGRATION_EV_ROLLED_BACK, { NO, NO, NO, NO, MIGRATION_NONE, NO } },
		{ MIGRATION_EV_WORKER_DIED,
		  { NO, MIGRATION_IN_DOUBT, MIGRATION_SENT, MIGRATION_COMMITTED,
		    MIGRATION_ROLLING_BACK, MIGRATION_IN_DOUBT } },
		{ MIGRATION_EV_CLOSED,
		  { MIGRATION_NONE, NO, MIGRATION_NONE, MIGRATION_NONE, MIGRATION_NONE,
		    MIGRATION_NONE } },
	};

	(void)state;
	assert_int_equal(sizeof expected / sizeof expected[0], MIGRATION_EVENTS);
	for (size_t i = 0; i < sizeof expected / sizeof expected[0]; i++)
		for (enum migration_phase phase = MIGRATION_NONE; phase < MIGRATION_STATES; phase++)
			assert_int_equal(migration_next(phase, expected[i].event),
					 expected[i].to[phase]);
	assert_int_equal(migration_next(MIGRATION_STATES, MIGRATION_EV_BEGIN), MIGRATION_STATES);
	assert_int_equal(migration_next(MIGRATION_NONE, MIGRATION_EVENTS), MIGRATION_STATES);
	assert_int_equal(migration_next((enum migration_phase) - 1, MIGRATION_EV_CLOSED),
			 MIGRATION_STATES);
}

/* COMMITTED is reachable only through SENT, and never from IN_DOUBT. */
static void test_commit_requires_sent(void **state)
{
	bool reached[MIGRATION_STATES] = { [MIGRATION_IN_DOUBT] = true };

	(void)state;
	for (int round = 0; round < MIGRATION_STATES; round++)
		for (enum migration_phase phase = MIGRATION_NONE; phase < MIGRATION_STATES; phase++)
			for (enum migration_event event = 0; event < MIGRATION_EVENTS; event++) {
				enum migration_phase to = migration_next(phase, event);

				/* BEGIN starts another migration, with a new id. */
				if (reached[phase] && to != NO && event != MIGRATION_EV_BEGIN)
					reached[to] = true;
				if (to == MIGRATION_COMMITTED && phase != MIGRATION_COMMITTED)
					assert_int_equal(phase, MIGRATION_SENT);
				if (to == MIGRATION_SENT && phase != MIGRATION_SENT)
					assert_true(phase == MIGRATION_SENDING &&
						    event == MIGRATION_EV_SUCCEEDED);
			}
	assert_false(reached[MIGRATION_SENT] || reached[MIGRATION_COMMITTED]);
}

static const struct migration_record sample = {
	.phase = MIGRATION_SENDING,
	.id = "0123456789abcdef0123456789abcdef",
	.domain = "vm1",
	.uuid = "11111111-2222-3333-4444-555555555555",
	.source = "node1",
	.target = "node2",
	.early = true,
	.epoch = 7,
	.nonce = "fedcba9876543210fedcba9876543210",
	.source_pid = 4711,
	.source_start_time = 123456789012345,
	.begun_ms = 1795236703703,
	.log = { 5120, INT64_MAX },
};

static void test_json_round_trip(void **state)
{
	(void)state;
	for (enum migration_phase phase = MIGRATION_SENDING; phase < MIGRATION_STATES; phase++) {
		struct migration_record record = sample, parsed;
		char *json;

		record.phase = phase;
		record.paused = phase == MIGRATION_SENT;
		record.early = phase != MIGRATION_COMMITTED;
		json = migration_to_json(&record);
		assert_non_null(json);
		assert_int_equal(migration_from_json(json, strlen(json), &parsed, NULL), 0);
		assert_int_equal(parsed.phase, phase);
		assert_string_equal(parsed.id, record.id);
		assert_string_equal(parsed.domain, record.domain);
		assert_string_equal(parsed.uuid, record.uuid);
		assert_string_equal(parsed.source, record.source);
		assert_string_equal(parsed.target, record.target);
		assert_true(parsed.early == record.early);
		assert_string_equal(parsed.nonce, record.nonce);
		assert_true(parsed.epoch == 7 && parsed.source_pid == 4711 &&
			    parsed.source_start_time == record.source_start_time);
		assert_true(parsed.begun_ms == record.begun_ms);
		assert_true(parsed.paused == record.paused);
		assert_true(parsed.log.size == record.log.size && parsed.log.sum == record.log.sum);
		free(json);
	}
}

/* Each edit of a valid record must be rejected, leaving the output untouched. */
static void test_invalid_json(void **state)
{
	static const char *const edits[][2] = {
		{ "\"sending\"", "\"done\"" },
		{ "\"sending\"", "1" },
		{ "\"version\"", "\"Version\"" },
		{ "\"vm1\"", "\"../vm1\"" },
		{ "\"vm1\"", "\"\"" },
		{ "\"node1\"", "\"-node1\"" },
		{ "\"node2\"", "null" },
		{ "true", "\"yes\"" },
		{ "\"fedcba9876543210fedcba9876543210\"", "\"FEDCBA9876543210FEDCBA9876543210\"" },
		{ "0123456789abcdef0123456789abcdef", "0123456789abcdef" },
		{ "11111111-2222", "11111111_2222" },
		{ "4711", "-1" },
		{ "4711", "\"4711\"" },
		{ "4711", "47110000000000" },
		{ "5120", "-1" },
		{ "\"log_sum\"", "\"sum\"" },
		{ "}", "" },
		{ "{", "[" },
	};
	char *json = migration_to_json(&sample);

	(void)state;
	assert_non_null(json);
	for (size_t i = 0; i < sizeof edits / sizeof edits[0]; i++) {
		const char *pos = strstr(json, edits[i][0]);
		struct ferry_error err = FERRY_ERROR_INIT;
		struct migration_record parsed = { .epoch = 99 };
		char text[2048];

		assert_non_null(pos);
		snprintf(text, sizeof text, "%.*s%s%s", (int)(pos - json), json, edits[i][1],
			 pos + strlen(edits[i][0]));
		if (migration_from_json(text, strlen(text), &parsed, &err) == 0)
			fail_msg("accepted: %s", text);
		assert_int_not_equal(err.code, 0);
		assert_true(parsed.epoch == 99);
	}
	assert_true(migration_from_json(json, strlen(json) / 2, &(struct migration_record){ 0 },
					NULL) < 0);
	assert_true(migration_from_json("", 0, &(struct migration_record){ 0 }, NULL) < 0);
	free(json);
}

/* An old record without a log position is still valid. */
static void test_missing_log_position(void **state)
{
	char *json = migration_to_json(&sample), *pos = strstr(json, ",\"log_size\"");
	struct migration_record parsed;

	(void)state;
	assert_non_null(pos);
	strcpy(pos, "}");
	assert_int_equal(migration_from_json(json, strlen(json), &parsed, NULL), 0);
	assert_true(parsed.log.size == 0 && parsed.begun_ms == sample.begun_ms);
	free(json);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_transitions),
		cmocka_unit_test(test_commit_requires_sent),
		cmocka_unit_test(test_json_round_trip),
		cmocka_unit_test(test_invalid_json),
		cmocka_unit_test(test_missing_log_position),
	};

	return cmocka_run_group_tests_name("migration_record", tests, NULL, NULL);
}
