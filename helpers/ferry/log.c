/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry log: a guest's last move, as a bar for each action and phase. */
#include <string.h>

#include "helpers/ferry/ferry.h"
#include "lib/vm/resource/migration_file.h"

#define BAR_WIDTH 40

static bool is_cancelled(const struct span *span)
{
	return span->failure && strstr(span->failure, MIGRATION_CANCELLED);
}

static const char *describe_end(const struct span *span)
{
	if (span->failure)
		return is_cancelled(span) ? "  cancelled" : "  FAILED";
	return span->finished ? "" : "  unfinished";
}

/* Print SPAN as a bar on an axis that begins at START and is TOTAL ms long. */
static void show_span(const struct cli *cli, const struct span *span, int64_t start, int64_t total,
		      int node_width)
{
	const double scale = BAR_WIDTH / (double)MAX(total, 1);
	const int from = MIN((int)((double)(span->begin - start) * scale), BAR_WIDTH - 1);
	const int to = CLAMP((int)((double)(span->end - start) * scale + 0.5), from + 1, BAR_WIDTH);
	const char *agent = span->program ? span->program + strcspn(span->program, "-") : "";
	g_autofree char *label = g_strdup_printf("%s %s", agent[0] ? agent + 1 : " ", span->name);
	g_autofree char *duration = format_duration(span->end - span->begin);
	char bar[BAR_WIDTH + 1] = "";

	memset(bar, ' ', BAR_WIDTH);
	memset(bar + from, span->program ? '=' : '#', (size_t)(to - from));
	say_line(cli, "%-*s  %-22s |%s| %8s%s%s%s", node_width, span->node, label, bar,
		 span->finished ? duration : "", describe_end(span), span->note ? "  " : "",
		 span->note ? span->note : "");
}

static void describe_span(struct json_object *obj, const struct span *span)
{
	json_add_string(obj, "node", span->node);
	json_add_string(obj, span->program ? "action" : "phase", span->name);
	if (span->program)
		json_add_string(obj, "program", span->program);
	json_add_int(obj, "begin", span->begin);
	if (span->finished)
		json_add_int(obj, "end", span->end);
	if (span->failure)
		json_add_string(obj, "failure", span->failure);
	if (span->note)
		json_add_string(obj, "note", span->note);
}

static void show_spans(const struct cli *cli, const GArray *spans, int node_width)
{
	struct json_object *array = json_add_array(cli_answer(cli), "spans");
	const struct span *first = (const struct span *)spans->data;
	int64_t end = first->begin;

	for (const struct span *span = first; span < first + spans->len; span++)
		end = MAX(end, span->end);
	for (const struct span *span = first; span < first + spans->len; span++) {
		show_span(cli, span, first->begin, end - first->begin, node_width);
		describe_span(json_append_object(array), span);
	}
	for (const struct span *span = first; span < first + spans->len; span++)
		if (span->failure && !is_cancelled(span))
			say_line(cli, "Failed on %s: %s", span->node, span->failure);
}

static void show_events(const struct cli *cli, const GArray *timeline, int node_width)
{
	const struct event *first = (const struct event *)timeline->data;

	for (const struct event *event = first; event < first + timeline->len; event++)
		say_line(cli, "%8.3f  %-*s  %s %s: %s %s",
			 (double)(event->wall - first->wall) / 1000, node_width, event->node,
			 event->program, event->verb, event->step, event->detail);
}

static void show_title(const struct cli *cli, const char *id, int64_t wall)
{
	g_autoptr(GDateTime) time = g_date_time_new_from_unix_local(wall / 1000);
	g_autofree char *text = time ? g_date_time_format(time, "%F %T") : g_strdup("?");

	say(cli, "%s, from %s:\n", id, text);
}

int cmd_log(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	g_autoptr(GArray) timeline = NULL, spans = NULL;
	view_auto struct view view = { 0 };
	struct timeline_summary summary;
	int node_width = 0;
	int r = view_load(&view, options->guest, VIEW_LOG, cli_deadline(cli), err);

	if (r < 0)
		return r;
	warn_about_view(&view);
	timeline = state_timeline(&view, view.guest);
	timeline_keep_last_move(timeline);
	spans = timeline_spans(timeline);
	if (spans->len == 0) {
		say(cli, "No node has a trace of %s.\n", view.guest->id);
		return 0;
	}
	view_for_each_node (node, &view)
		node_width = MAX(node_width, (int)strlen(node->name));
	show_title(cli, view.guest->id, g_array_index(spans, struct span, 0).begin);
	show_spans(cli, spans, node_width);
	summary = timeline_summarize(timeline);
	if (summary.downtime_ms >= 0) {
		g_autofree char *downtime = format_duration(summary.downtime_ms);

		say(cli, "Downtime: %s\n", downtime);
		json_add_int(cli_answer(cli), "downtime_ms", summary.downtime_ms);
	}
	if (options->verbose)
		show_events(cli, timeline, node_width);
	return 0;
}
