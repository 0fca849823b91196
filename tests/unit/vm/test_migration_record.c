/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The record of a move: every cell of its table, and its JSON. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "lib/vm/migration_record.h"

#define NO MIGRATION_STATES

static void test_every_cell(void **state)
{
	/* By event, so that no slip of a column in the table is repeated here. */
	static const struct {
		enum migration_event ev;
		enum migration_phase to[MIGRATION_STATES]; /* from none, sending, sent, certified,
						    returning, lost-sight */
	} want[] = {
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
	assert_int_equal(sizeof want / sizeof want[0], MIGRATION_EVENTS);
	for (size_t i = 0; i < sizeof want / sizeof want[0]; i++)
		for (enum migration_phase p = MIGRATION_NONE; p < MIGRATION_STATES; p++)
			assert_int_equal(migration_next(p, want[i].ev), want[i].to[p]);
	assert_int_equal(migration_next(MIGRATION_STATES, MIGRATION_EV_BEGIN), MIGRATION_STATES);
	assert_int_equal(migration_next(MIGRATION_NONE, MIGRATION_EVENTS), MIGRATION_STATES);
	assert_int_equal(migration_next((enum migration_phase) - 1, MIGRATION_EV_CLOSED),
			 MIGRATION_STATES);
}

/* However the events come: certified only by way of sent, and nothing that lost sight is ever
 * certified. */
static void test_what_can_be_certified(void **state)
{
	bool reached[MIGRATION_STATES] = { [MIGRATION_IN_DOUBT] = true };

	(void)state;
	for (int round = 0; round < MIGRATION_STATES; round++)
		for (enum migration_phase p = MIGRATION_NONE; p < MIGRATION_STATES; p++)
			for (enum migration_event ev = 0; ev < MIGRATION_EVENTS; ev++) {
				enum migration_phase to = migration_next(p, ev);

				/* A new move has a new id: what was lost sight of ended there. */
				if (reached[p] && to != NO && ev != MIGRATION_EV_BEGIN)
					reached[to] = true;
				if (to == MIGRATION_COMMITTED && p != MIGRATION_COMMITTED)
					assert_int_equal(p, MIGRATION_SENT);
				if (to == MIGRATION_SENT && p != MIGRATION_SENT)
					assert_true(p == MIGRATION_SENDING &&
						    ev == MIGRATION_EV_SUCCEEDED);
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
	.epoch = 7,
	.nonce = "fedcba9876543210fedcba9876543210",
	.qemu_pid = 4711,
	.qemu_start = 123456789012345,
	.begun_ms = 1795236703703,
	.log = { 5120, INT64_MAX },
};

static void test_json_and_back(void **state)
{
	(void)state;
	for (enum migration_phase p = MIGRATION_SENDING; p < MIGRATION_STATES; p++) {
		struct migration_record m = sample, back;
		char *json;

		m.phase = p;
		m.paused = p == MIGRATION_SENT;
		json = migration_to_json(&m);
		assert_non_null(json);
		assert_int_equal(migration_from_json(json, strlen(json), &back, NULL), 0);
		assert_int_equal(back.phase, p);
		assert_string_equal(back.id, m.id);
		assert_string_equal(back.domain, m.domain);
		assert_string_equal(back.uuid, m.uuid);
		assert_string_equal(back.source, m.source);
		assert_string_equal(back.target, m.target);
		assert_string_equal(back.nonce, m.nonce);
		assert_true(back.epoch == 7 && back.qemu_pid == 4711 &&
			    back.qemu_start == m.qemu_start);
		assert_true(back.begun_ms == m.begun_ms);
		assert_true(back.paused == m.paused);
		assert_true(back.log.size == m.log.size && back.log.sum == m.log.sum);
		free(json);
	}
}

/* Each change to a good record must be refused, and leave the answer untouched. */
static void test_refused(void **state)
{
	static const char *const change[][2] = {
		{ "\"sending\"", "\"done\"" },
		{ "\"sending\"", "1" },
		{ "\"version\"", "\"Version\"" },
		{ "\"vm1\"", "\"../vm1\"" },
		{ "\"vm1\"", "\"\"" },
		{ "\"node1\"", "\"-node1\"" },
		{ "\"node2\"", "null" },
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
	for (size_t i = 0; i < sizeof change / sizeof change[0]; i++) {
		const char *at = strstr(json, change[i][0]);
		struct ferry_error e = FERRY_ERROR_INIT;
		struct migration_record back = { .epoch = 99 };
		char text[2048];

		assert_non_null(at);
		snprintf(text, sizeof text, "%.*s%s%s", (int)(at - json), json, change[i][1],
			 at + strlen(change[i][0]));
		if (migration_from_json(text, strlen(text), &back, &e) == 0)
			fail_msg("accepted: %s", text);
		assert_int_not_equal(e.code, 0);
		assert_true(back.epoch == 99);
	}
	assert_true(migration_from_json(json, strlen(json) / 2, &(struct migration_record){ 0 },
					NULL) < 0);
	assert_true(migration_from_json("", 0, &(struct migration_record){ 0 }, NULL) < 0);
	free(json);
}

/* Written before there was a place in the log: nothing can be proved by it, and it is still a
 * record. */
static void test_without_log(void **state)
{
	char *json = migration_to_json(&sample), *at = strstr(json, ",\"log_size\"");
	struct migration_record back;

	(void)state;
	assert_non_null(at);
	strcpy(at, "}");
	assert_int_equal(migration_from_json(json, strlen(json), &back, NULL), 0);
	assert_true(back.log.size == 0 && back.begun_ms == sample.begun_ms);
	free(json);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_cell),    cmocka_unit_test(test_what_can_be_certified),
		cmocka_unit_test(test_json_and_back), cmocka_unit_test(test_refused),
		cmocka_unit_test(test_without_log),
	};

	return cmocka_run_group_tests_name("move", tests, NULL, NULL);
}
