/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Downtime and phases from trace events. */
/* Pure: no I/O, no clock. */
#include "lib/admin/status/timeline.h"

#include <string.h>

#define EVENT(timeline, i) (&g_array_index(timeline, struct event, i))

/* These last until the pre-copy ends. Their STEP may recur, with a detail "DOMAIN: NOTE". */
static const struct {
	const char *name, *step;
} convergence_phases[] = {
	{ "raised limit", "limit-raised" },
	{ "throttling", "precopy-throttled" },
	{ "forced pause", "precopy-paused" },
};

/* A phase lasts from the event FROM to the next event that is named in UNTIL. */
static const struct {
	const char *name, *from, *until[3];
} phases[] = {
	{ "pre-copy", "precopy-begin", { "precopy-done", "precopy-failed" } },
	{ "rollback", "precopy-failed", { "rolled-back", "end" } },
	{ "handoff", "precopy-done", { "handoff-downtime" } },
	{ "checkpoint", "checkpoint-begin", { "checkpoint-stored", "end" } },
	{ "dump", "dump-begin", { "dumped", "end" } },
	{ "store", "dumped", { "checkpoint-written", "end" } },
	{ "fetch", "fetch-begin", { "fetched", "end" } },
	{ "verify", "verify-begin", { "verified", "end" } },
	{ "restore", "restore-begin", { "restored", "end" } },
	{ "shutdown", "shutdown-requested", { "stopped", "end" } },
};

static bool is_step(const struct event *event, const char *step)
{
	return strcmp(event->step, step) == 0;
}

GArray *timeline_new(void)
{
	return g_array_new(FALSE, FALSE, sizeof(struct event));
}

static int compare_events(const void *a, const void *b)
{
	const struct event *left = a, *right = b;

	return (left->wall > right->wall) - (left->wall < right->wall);
}

void timeline_add(GArray *timeline, const char *node, struct json_object *events)
{
	json_for_each (obj, events) {
		const struct event event = {
			.wall = json_get_number(obj, "wall"),
			.node = node,
			.program = json_get_string(obj, "program"),
			.verb = json_get_string(obj, "verb"),
			.step = json_get_string(obj, "step"),
			.detail = json_get_string(obj, "detail"),
		};

		g_array_append_val(timeline, event);
	}
	g_array_sort(timeline, compare_events); /* stable */
}

static bool is_boot(const char *step, const char *detail)
{
	const char *verdict = strrchr(detail, ' ');

	return strcmp(step, "reserved") == 0 || strcmp(step, "stale-discarded") == 0 ||
	       (strcmp(step, "verdict") == 0 && verdict && g_str_has_prefix(verdict, " boot"));
}

bool timeline_is_milestone(const char *step, const char *detail)
{
	static const char *const steps[] = { "downtime",	 "handoff-downtime",
					     "checkpoint-begin", "dump-begin",
					     "restored",	 "resumed",
					     "arrived",		 NULL };

	return g_strv_contains(steps, step) || is_boot(step, detail);
}

/* Returns the N of a DETAIL "DOMAIN: N ms...". DOMAIN may contain colons, but the rest may not. */
static int64_t parse_ms(const char *detail)
{
	const char *colon = strrchr(detail, ':');
	const int64_t ms = colon ? g_ascii_strtoll(colon + 1, NULL, 10) : 0;

	return CLAMP(ms, 0, INT32_MAX);
}

static bool begins_save(const struct event *event)
{
	return is_step(event, "checkpoint-begin") || is_step(event, "dump-begin");
}

struct timeline_summary timeline_summarize(const GArray *timeline)
{
	struct timeline_summary summary = { .downtime_ms = -1 };
	int64_t paused = 0, handoff_ms = 0;
	bool restored = false;

	for (unsigned int i = 0; i < timeline->len; i++) {
		const struct event *event = EVENT(timeline, i);

		if (begins_save(event)) {
			paused = event->wall;
			/* A report may have only the last events of the move before. */
			summary.downtime_ms = -1;
			restored = false;
		} else if (is_step(event, "restored")) {
			restored = true;
			/* A domain that was reserved before the restore has not booted. */
			summary.booted = 0;
			summary.downtime_ms = -1;
		} else if (is_step(event, "arrived")) {
			/* No downtime follows an arrival or a restore if the guest stays paused. */
			summary.downtime_ms = -1;
		} else if (is_step(event, "resumed") && restored && paused) {
			summary.downtime_ms = event->wall - paused;
			summary.resumed = event->wall;
			paused = 0;
		} else if (is_step(event, "handoff-downtime")) {
			handoff_ms = parse_ms(event->detail);
		} else if (is_step(event, "downtime")) {
			summary.downtime_ms = parse_ms(event->detail) + handoff_ms;
			summary.resumed = event->wall;
			handoff_ms = 0;
		} else if (is_boot(event->step, event->detail)) {
			summary.booted = event->wall;
			/* An earlier move's downtime would be mistaken for that of the restart. */
			summary.downtime_ms = -1;
			restored = false;
		}
	}
	return summary;
}

/* Whether EVENT begins a live move: a migrate_to, or the demotion of a COLO guest. */
static bool begins_move(const struct event *event)
{
	return is_step(event, "begin") &&
	       (strcmp(event->verb, "migrate-to") == 0 ||
		(strcmp(event->verb, "demote") == 0 && strcmp(event->program, "ferry-colo") == 0));
}

/* Whether EVENT is from the guest's own agent, and not from that of its disk or gate. */
static bool is_of_guest(const struct event *event)
{
	return strcmp(event->program, "ferry-vm") == 0 ||
	       strcmp(event->program, "ferry-container") == 0;
}

static bool begins_stop(const struct event *event)
{
	return is_step(event, "begin") && strcmp(event->verb, "stop") == 0 && is_of_guest(event);
}

void timeline_keep_last_move(GArray *timeline)
{
	bool migrating = false; /* the next stop completes or recovers a migration */
	unsigned int first = 0;

	for (unsigned int i = 0; i < timeline->len; i++) {
		const struct event *event = EVENT(timeline, i);

		if (begins_move(event) || (begins_stop(event) && !migrating))
			first = i;
		if (begins_move(event) || begins_stop(event))
			migrating = begins_move(event);
	}
	g_array_remove_range(timeline, 0, first);
}

static bool begins_departure(const struct event *event)
{
	return begins_move(event) || begins_stop(event) || begins_save(event);
}

static bool begins_arrival(const struct event *event)
{
	static const char *const verbs[] = { "start", "takeover", "migrate-from", NULL };

	return is_step(event, "restored") || (is_step(event, "begin") && is_of_guest(event) &&
					      g_strv_contains(verbs, event->verb));
}

/*
 * Whether ARRIVAL shows that the guest has been elsewhere since SENT, which is NULL or the event
 * that names the target of its migration, or its checkpoint.
 */
static bool is_other_move(const struct event *sent, const struct event *arrival)
{
	const char *last_word = sent ? strrchr(sent->detail, ' ') : NULL;

	if (!last_word)
		return false;
	if (is_step(sent, "precopy-begin"))
		return strcmp(last_word + 1, arrival->node) != 0;
	if (is_step(arrival, "restored"))
		return strcmp(sent->detail, arrival->detail) != 0;
	return strcmp(arrival->verb, "start") != 0;
}

void timeline_keep_since_return(GArray *timeline)
{
	const char *left = NULL; /* the node that the guest has left, until it arrives somewhere */
	const struct event *sent = NULL;
	unsigned int first = 0, arrival = 0;

	for (unsigned int i = 0; i < timeline->len; i++) {
		const struct event *event = EVENT(timeline, i);

		if (is_step(event, "precopy-begin") || is_step(event, "checkpoint-begin"))
			sent = event;
		if (begins_departure(event)) {
			left = event->node;
		} else if (begins_arrival(event)) {
			if (left)
				arrival = i;
			if (g_strcmp0(left, event->node) == 0 || is_other_move(sent, event))
				first = arrival;
			left = NULL;
		}
	}
	g_array_remove_range(timeline, 0, first);
}

const char *timeline_failure(const char *detail)
{
	const char *reason = strstr(detail, " ms: ");

	return reason && !g_str_has_prefix(detail, "code 0 ") ? reason + strlen(" ms: ") : NULL;
}

/* The first event after FIRST that is named in UNTIL. An "end" must be that of FIRST's action. */
static const struct event *find_end(const GArray *timeline, unsigned int first,
				    const char *const *until)
{
	const struct event *begin = EVENT(timeline, first);

	for (unsigned int i = first + 1; i < timeline->len; i++) {
		const struct event *event = EVENT(timeline, i);
		const bool same_action = strcmp(event->node, begin->node) == 0 &&
					 strcmp(event->verb, begin->verb) == 0 &&
					 strcmp(event->program, begin->program) == 0;

		if (g_strv_contains(until, event->step) && (!is_step(event, "end") || same_action))
			return event;
	}
	return NULL;
}

static struct span *add_span(GArray *spans, const GArray *timeline, const struct event *begin,
			     const struct event *end, const char *phase)
{
	const struct span span = {
		.name = phase ? phase : begin->verb,
		.program = phase ? NULL : begin->program,
		.node = begin->node,
		.begin = begin->wall,
		.end = (end ? end : EVENT(timeline, timeline->len - 1))->wall,
		.finished = end != NULL,
		.failure = end && !phase ? timeline_failure(end->detail) : NULL,
	};

	g_array_append_val(spans, span);
	return &g_array_index(spans, struct span, spans->len - 1);
}

/* Add a span for each kind of measure that the pre-copy from the event FIRST on has needed. */
static void add_convergence(GArray *spans, const GArray *timeline, unsigned int first)
{
	static const char *const until[] = { "precopy-done", "precopy-failed", NULL };
	const struct event *end = find_end(timeline, first, until);

	for (size_t p = 0; p < G_N_ELEMENTS(convergence_phases); p++) {
		struct span *span = NULL;

		for (unsigned int i = first; i < timeline->len && EVENT(timeline, i) != end; i++) {
			const struct event *event = EVENT(timeline, i);
			const char *colon = g_strrstr(event->detail, ": ");

			if (!is_step(event, convergence_phases[p].step))
				continue;
			if (!span)
				span = add_span(spans, timeline, event, end,
						convergence_phases[p].name);
			span->note = colon ? colon + strlen(": ") : NULL;
		}
	}
}

/*
 * Add a span for QEMU's downtime, which ends with the pre-copy at the event DONE. No event marks
 * its beginning, but the target reports its length later.
 */
static void add_switchover(GArray *spans, const GArray *timeline, unsigned int done)
{
	static const char *const until[] = { "downtime", NULL };
	const struct event *end = EVENT(timeline, done);
	const struct event *downtime = find_end(timeline, done, until);
	struct event begin = *end;

	if (!downtime)
		return;
	begin.wall -= parse_ms(downtime->detail);
	add_span(spans, timeline, &begin, end, "switchover");
}

static int compare_spans(const void *a, const void *b)
{
	const struct span *left = a, *right = b;

	return (left->begin > right->begin) - (left->begin < right->begin);
}

GArray *timeline_spans(const GArray *timeline)
{
	static const char *const action_end[] = { "end", NULL };
	GArray *spans = g_array_new(FALSE, FALSE, sizeof(struct span));

	for (unsigned int i = 0; i < timeline->len; i++) {
		const struct event *event = EVENT(timeline, i);

		if (is_step(event, "begin"))
			add_span(spans, timeline, event, find_end(timeline, i, action_end), NULL);
		else if (is_step(event, "precopy-begin"))
			add_convergence(spans, timeline, i);
		else if (is_step(event, "precopy-done"))
			add_switchover(spans, timeline, i);
		for (size_t p = 0; p < G_N_ELEMENTS(phases); p++) {
			const struct event *end;

			if (!is_step(event, phases[p].from))
				continue;
			end = find_end(timeline, i, phases[p].until);
			/*
			 * Only a guest behind a gate has a handoff, the one phase with a single
			 * end. So that phase is left out instead of being shown as unfinished.
			 */
			if (end || phases[p].until[1])
				add_span(spans, timeline, event, end, phases[p].name);
		}
	}
	g_array_sort(spans, compare_spans); /* stable */
	return spans;
}
