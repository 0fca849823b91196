/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Downtime and phases from trace events. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/admin/status/timeline.h"

struct row {
	int64_t wall;
	const char *node, *verb, *step, *detail;
};

static GArray *make_timeline(const struct row *rows, size_t count)
{
	GArray *timeline = timeline_new();

	for (const struct row *row = rows; row < rows + count; row++) {
		const struct event event = { row->wall, row->node, "ferry-vm",
					     row->verb, row->step, row->detail };

		g_array_append_val(timeline, event);
	}
	return timeline;
}

#define TIMELINE(...) \
	make_timeline((const struct row[]){ __VA_ARGS__ }, \
		      sizeof((const struct row[]){ __VA_ARGS__ }) / sizeof(struct row))

static void test_live_downtime_includes_the_handoff(void **state)
{
	g_autoptr(GArray) timeline =
		TIMELINE({ 10, "a", "start", "reserved", "x" },
			 { 20, "b", "takeover", "handoff-downtime", "x: 1: 130 ms" },
			 { 21, "b", "takeover", "resumed", "x: 1" },
			 { 29, "b", "migrate-from", "arrived", "x: 1 from a" },
			 { 30, "b", "migrate-from", "downtime",
			   "x: 1: 200 ms, migration_downtime 300 ms" });
	const struct timeline_summary summary = timeline_summarize(timeline);

	(void)state;
	assert_int_equal(summary.downtime_ms, 330);
	assert_true(summary.resumed > summary.booted);
}

static void test_checkpoint_downtime(void **state)
{
	g_autoptr(GArray) timeline = TIMELINE({ 1000, "a", "stop", "checkpoint-begin", "" },
					      { 3000, "b", "start", "restored", "" },
					      { 3500, "b", "start", "resumed", "" },
					      { 9000, "b", "start", "resumed", "" });

	(void)state;
	assert_int_equal(timeline_summarize(timeline).downtime_ms, 2500);
}

static void test_saved_guest_has_no_downtime(void **state)
{
	g_autoptr(GArray) timeline = TIMELINE({ 30, "b", "migrate-from", "downtime", "x: 200 ms" },
					      { 1000, "b", "stop", "checkpoint-begin", "" });

	(void)state;
	assert_int_equal(timeline_summarize(timeline).downtime_ms, -1);
}

/* Node b is offline. The guest has moved there and back, which must not look like one move. */
static void test_missing_node(void **state)
{
	g_autoptr(GArray) saved = TIMELINE({ 1000, "a", "stop", "checkpoint-begin", "" },
					   { 59000, "a", "start", "restored", "" },
					   { 59500, "a", "start", "resumed", "" });
	g_autoptr(GArray) live =
		TIMELINE({ 10, "a", "migrate-to", "begin", "" }, { 20, "a", "stop", "begin", "" },
			 { 900, "a", "takeover", "begin", "" },
			 { 910, "a", "migrate-from", "begin", "" });
	g_autoptr(GArray) elsewhere = TIMELINE({ 1000, "a", "stop", "checkpoint-begin", "" },
					       { 3000, "c", "start", "restored", "" },
					       { 3500, "c", "start", "resumed", "" });

	(void)state;
	timeline_keep_since_return(saved);
	assert_int_equal(timeline_summarize(saved).downtime_ms, -1);
	timeline_keep_since_return(live);
	assert_int_equal(g_array_index(live, struct event, 0).wall, 900);
	timeline_keep_since_return(elsewhere);
	assert_int_equal(timeline_summarize(elsewhere).downtime_ms, 2500);
}

/* The guest has gone on from the offline node b to a third node. */
static void test_missing_node_between(void **state)
{
	g_autoptr(GArray) saved = TIMELINE({ 1000, "a", "stop", "checkpoint-begin", "vm1 11" },
					   { 58000, "c", "start", "begin", "" },
					   { 59000, "c", "start", "restored", "vm1 22" });
	g_autoptr(GArray) live = TIMELINE({ 10, "a", "migrate-to", "begin", "" },
					  { 20, "a", "migrate-to", "precopy-begin", "vm1 to b" },
					  { 900, "c", "takeover", "begin", "" });
	g_autoptr(GArray) direct = TIMELINE({ 10, "a", "migrate-to", "begin", "" },
					    { 20, "a", "migrate-to", "precopy-begin", "vm1 to c" },
					    { 30, "c", "takeover", "begin", "" },
					    { 40, "c", "stop", "checkpoint-begin", "vm1 11" },
					    { 50, "a", "start", "begin", "" },
					    { 60, "a", "start", "restored", "vm1 11" });

	(void)state;
	timeline_keep_since_return(saved);
	assert_int_equal(g_array_index(saved, struct event, 0).wall, 58000);
	timeline_keep_since_return(live);
	assert_int_equal(g_array_index(live, struct event, 0).wall, 900);
	timeline_keep_since_return(direct);
	assert_int_equal(direct->len, 6);
}

static void test_boot_ends_the_downtime_of_a_move(void **state)
{
	g_autoptr(GArray) timeline = TIMELINE({ 30, "b", "migrate-from", "downtime", "x: 200 ms" },
					      { 9000, "b", "start", "reserved", "x" });

	(void)state;
	assert_int_equal(timeline_summarize(timeline).downtime_ms, -1);
}

static void test_stale_checkpoint_is_a_boot(void **state)
{
	g_autoptr(GArray) timeline = TIMELINE({ 1000, "a", "stop", "checkpoint-begin", "" },
					      { 3000, "b", "start", "restored", "" },
					      { 3100, "b", "start", "stale-discarded", "" },
					      { 3500, "b", "start", "resumed", "" });
	const struct timeline_summary summary = timeline_summarize(timeline);

	(void)state;
	assert_int_equal(summary.downtime_ms, -1);
	assert_int_equal(summary.booted, 3100);
}

static void test_last_move(void **state)
{
	g_autoptr(GArray) timeline =
		TIMELINE({ 1, "b", "stop", "begin", "" }, { 10, "a", "migrate-to", "begin", "" },
			 { 11, "a", "migrate-to", "precopy-begin", "" },
			 { 12, "a", "migrate-to", "precopy-failed", "" },
			 { 13, "b", "migrate-to", "end", "code 0 after 1 ms" },
			 { 14, "a", "migrate-to", "end", "code 1 after 4 ms: no route" },
			 { 20, "a", "stop", "begin", "" });
	g_autoptr(GArray) spans = NULL;
	const struct span *span;

	(void)state;
	timeline_keep_last_move(timeline);
	spans = timeline_spans(timeline);
	span = (const struct span *)spans->data;
	assert_int_equal(spans->len, 4);
	assert_int_equal(span[0].end, 14);
	assert_string_equal(span[0].failure, "no route");
	assert_string_equal(span[1].name, "pre-copy");
	assert_string_equal(span[2].name, "rollback");
	assert_false(span[3].finished);
}

static void test_nodes_are_merged_by_time(void **state)
{
	json_auto struct json_object *source =
		json_tokener_parse("[{'wall':100,'step':'dump-begin'}]");
	json_auto struct json_object *target = json_tokener_parse(
		"[{'wall':300,'step':'restored'},{'wall':350,'step':'resumed'}]");
	g_autoptr(GArray) timeline = timeline_new();

	(void)state;
	timeline_add(timeline, "b", target);
	timeline_add(timeline, "silent", NULL);
	timeline_add(timeline, "a", source);
	assert_int_equal(timeline_summarize(timeline).downtime_ms, 250);
}

static void test_paused_guest_has_no_downtime(void **state)
{
	g_autoptr(GArray) live = TIMELINE({ 30, "b", "migrate-from", "downtime", "x: 200 ms" },
					  { 90, "a", "migrate-from", "arrived", "" });
	g_autoptr(GArray) saved = TIMELINE({ 30, "b", "migrate-from", "downtime", "x: 200 ms" },
					   { 50, "b", "stop", "checkpoint-begin", "" },
					   { 90, "a", "start", "restored", "" });

	(void)state;
	assert_true(timeline_is_milestone("arrived", ""));
	assert_int_equal(timeline_summarize(live).downtime_ms, -1);
	assert_int_equal(timeline_summarize(saved).downtime_ms, -1);
}

static void test_convergence_and_switchover(void **state)
{
	g_autoptr(GArray) timeline =
		TIMELINE({ 10, "a", "migrate-to", "precopy-begin", "" },
			 { 11, "a", "migrate-to", "precopy-throttled", "x: 20%" },
			 { 12, "a", "migrate-to", "precopy-throttled", "x: 30%" },
			 { 13, "a", "migrate-to", "precopy-failed", "" },
			 { 14, "a", "migrate-to", "rolled-back", "" },
			 { 20, "a", "migrate-to", "precopy-begin", "" },
			 { 30, "a", "migrate-to", "limit-raised", "x: 1: 60 ms" },
			 { 41, "a", "migrate-to", "precopy-paused", "x: 9 MiB left" },
			 { 90, "a", "migrate-to", "precopy-done", "" },
			 { 99, "b", "migrate-from", "downtime", "x: 50 ms" });
	g_autoptr(GArray) spans = timeline_spans(timeline);
	g_autoptr(GString) text = g_string_new(NULL);

	(void)state;
	for (unsigned int i = 0; i < spans->len; i++) {
		const struct span *span = &g_array_index(spans, struct span, i);

		g_string_append_printf(text, "%s %d-%d %s|", span->name, (int)span->begin,
				       (int)span->end, span->note ? span->note : "");
	}
	assert_string_equal(text->str, "pre-copy 10-13 |throttling 11-13 30%|rollback 13-14 |"
				       "pre-copy 20-90 |raised limit 30-90 60 ms|switchover 40-90 |"
				       "forced pause 41-90 9 MiB left|");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_live_downtime_includes_the_handoff),
		cmocka_unit_test(test_checkpoint_downtime),
		cmocka_unit_test(test_saved_guest_has_no_downtime),
		cmocka_unit_test(test_missing_node),
		cmocka_unit_test(test_missing_node_between),
		cmocka_unit_test(test_boot_ends_the_downtime_of_a_move),
		cmocka_unit_test(test_stale_checkpoint_is_a_boot),
		cmocka_unit_test(test_last_move),
		cmocka_unit_test(test_nodes_are_merged_by_time),
		cmocka_unit_test(test_paused_guest_has_no_downtime),
		cmocka_unit_test(test_convergence_and_switchover),
	};

	return cmocka_run_group_tests_name("timeline", tests, NULL, NULL);
}
