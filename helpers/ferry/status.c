/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry status: a table, JSON, or Prometheus' text format. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "helpers/common/watchdog.h"
#include "helpers/ferry/ferry.h"
#include "lib/admin/job/lock.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

#define WATCH_INTERVAL_MS 2000

static const char *const headings[] = { "GUEST",      "NODE",	  "STATE",    "REDUNDANCY",
					"CHECKPOINT", "DOWNTIME", "ATTENTION" };
#define COLUMNS G_N_ELEMENTS(headings)

struct status {
	struct view view;
	struct guest_state *states; /* one for each of view.guests */
	unsigned int count;
};

static void status_clear(struct status *status)
{
	for (unsigned int i = 0; i < status->count; i++)
		state_clear(&status->states[i]);
	g_free(status->states);
	view_clear(&status->view);
}

static const struct managed_guest *guest_at(const struct status *status, unsigned int i)
{
	return status->view.guests->pdata[i];
}

static const char *kind_name(const struct managed_guest *guest)
{
	if (guest->kind == GUEST_CONTAINER)
		return "container";
	return guest->kind == GUEST_COLO ? "colo" : "vm";
}

/* The table */

static char *format_state(const struct guest_state *state)
{
	if (state->iteration > 1)
		return g_strdup_printf("migrating to %s, iteration %u", state->target,
				       state->iteration);
	if (state->target[0])
		return g_strdup_printf("migrating to %s, %d%%", state->target,
				       state_percent(state));
	return g_strconcat(state_name(state->state), state->impaired ? ", FAILED" : "", NULL);
}

static char *format_redundancy(const struct guest_state *state)
{
	if (state->redundancy == REDUNDANCY_SYNCING)
		return g_strdup_printf("syncing, %d%%", state->sync_percent);
	return g_strdup(state->redundancy == REDUNDANCY_NONE ? "-"
							     : redundancy_name(state->redundancy));
}

/* Whether a node or a store that was not read may have the memory of a guest that is not up. */
static bool may_have_checkpoint(const struct guest_state *state)
{
	return state->saved == SAVED_UNKNOWN &&
	       (state->state == STATE_STOPPED || state->state == STATE_UNKNOWN);
}

static char *format_checkpoint(const struct guest_state *state)
{
	g_autofree char *age = format_duration(MAX(wall_ms() - state->checkpoint_ms, 0));

	if (may_have_checkpoint(state))
		return g_strdup("unknown");
	if (!state->checkpoint_ms)
		return g_strdup("-");
	if (state->checkpoint_stale)
		return g_strdup_printf("stale, on %s", state->checkpoint_node);
	return g_strdup_printf("%s old, on %s", age, state->checkpoint_node);
}

/* Append a cell for each of the headings. */
static void add_row(GPtrArray *cells, const char *id, const struct guest_state *state)
{
	const int64_t downtime_ms = state->history.downtime_ms;
	g_autoptr(GString) attention = g_string_new(NULL);

	for (unsigned int i = 0; i < state->attention->len; i++)
		g_string_append_printf(attention, "%s%s", i ? "; " : "",
				       problems_text(state->attention, i));
	g_ptr_array_add(cells, g_strdup(id));
	g_ptr_array_add(cells, g_strdup(state->node[0] ? state->node : "-"));
	g_ptr_array_add(cells, format_state(state));
	g_ptr_array_add(cells, format_redundancy(state));
	g_ptr_array_add(cells, format_checkpoint(state));
	g_ptr_array_add(cells, downtime_ms < 0 ? g_strdup("-") : format_duration(downtime_ms));
	g_ptr_array_add(cells, g_strdup(attention->len ? attention->str : "-"));
}

static void print_table(const struct status *status)
{
	g_autoptr(GPtrArray) cells = g_ptr_array_new_with_free_func(g_free);
	int widths[COLUMNS] = { 0 };

	for (size_t i = 0; i < COLUMNS; i++)
		g_ptr_array_add(cells, g_strdup(headings[i]));
	for (unsigned int i = 0; i < status->count; i++)
		add_row(cells, guest_at(status, i)->id, &status->states[i]);
	for (unsigned int i = 0; i < cells->len; i++)
		widths[i % COLUMNS] = MAX(widths[i % COLUMNS], (int)strlen(cells->pdata[i]));
	for (unsigned int i = 0; i < cells->len; i++) {
		g_autofree char *cell = printable(cells->pdata[i]);

		if (i % COLUMNS == COLUMNS - 1)
			puts(cell);
		else
			printf("%-*s  ", widths[i % COLUMNS], cell);
	}
	fflush(stdout);
	warn_about_view(&status->view);
}

/* JSON */

static void add_problems(struct json_object *obj, const char *key, const GPtrArray *problems)
{
	struct json_object *array = json_add_array(obj, key);

	ptr_array_for_each (const struct problem, problem, problems)
		json_append(array, json_object_new_string(problem->text));
}

/* Add to REPLICAS the DRBD state that each node reports for the guest's resource. */
static void add_replicas(struct json_object *replicas, const struct view *view,
			 const struct managed_guest *guest)
{
	view_for_each_node (node, view) {
		struct json_object *drbd = state_replica(node, guest), *obj;
		const char *role = json_get_bool(drbd, "primary") ? "primary" : "secondary";

		if (!drbd)
			continue;
		obj = json_add_object(replicas, node->name);
		json_add_string(obj, "role",
				json_get_bool(drbd, "tiebreaker") ? "tiebreaker" : role);
		json_add_bool(obj, "current", json_get_bool(drbd, "current"));
		json_add_string(obj, "problem", json_get_string(drbd, "problem"));
	}
}

static void describe_guest(struct json_object *obj, const struct view *view,
			   const struct managed_guest *guest, const struct guest_state *state)
{
	json_add_string(obj, "guest", guest->id);
	json_add_string(obj, "kind", kind_name(guest));
	json_add_string(obj, "node", state->node);
	json_add_string(obj, "state", state_name(state->state));
	json_add_bool(obj, "failed", state->failed);
	json_add_string(obj, "redundancy", redundancy_name(state->redundancy));
	add_replicas(json_add_object(obj, "replicas"), view, guest);
	if (state->redundancy == REDUNDANCY_SYNCING)
		json_add_int(obj, "sync_percent", state->sync_percent);
	if (state->target[0]) {
		json_add_string(obj, "migration_target", state->target);
		json_add_int(obj, "migration_percent", state_percent(state));
	}
	if (may_have_checkpoint(state))
		json_add_bool(obj, "checkpoint_unknown", true);
	if (state->checkpoint_ms) {
		json_add_int(obj, "checkpoint_time", state->checkpoint_ms / 1000);
		json_add_string(obj, "checkpoint_node", state->checkpoint_node);
		json_add_bool(obj, "checkpoint_stale", state->checkpoint_stale);
	}
	if (state->history.downtime_ms >= 0)
		json_add_int(obj, "downtime_ms", state->history.downtime_ms);
	add_problems(obj, "attention", state->attention);
}

static void answer(const struct cli *cli, const struct status *status)
{
	struct json_object *guests = json_add_array(cli_answer(cli), "guests");

	for (unsigned int i = 0; i < status->count; i++)
		describe_guest(json_append_object(guests), &status->view, guest_at(status, i),
			       &status->states[i]);
	add_problems(cli_answer(cli), "problems", status->view.problems);
}

/* Prometheus */

enum metric {
	RUNNING,
	MISSING,
	FAILED,
	ATTENTION,
	REDUNDANT,
	SYNC,
	MIGRATION,
	CHECKPOINT,
	DOWNTIME,
	METRICS
};

static const char *const metrics[METRICS][2] = {
	[RUNNING] = { "running", "Whether the guest is running or migrating." },
	[MISSING] = { "missing", "Whether it is stopped, although it should be running." },
	[FAILED] = { "failed", "Whether one of its resources has failed." },
	[ATTENTION] = { "attention", "The number of things that need attention." },
	[REDUNDANT] = { "redundant", "Whether another node could start it, with its data." },
	[SYNC] = { "sync_ratio", "The progress of a resync." },
	[MIGRATION] = { "migration_ratio", "The progress of a migration." },
	[CHECKPOINT] = { "checkpoint_timestamp_seconds", "When its checkpoint was made." },
	[DOWNTIME] = { "downtime_seconds", "The downtime of its last move." },
};

/* Returns the value of METRIC, which is negative if the metric does not apply to the guest. */
static double get_metric(enum metric metric, const struct guest_state *state)
{
	const bool saved = state->saved == SAVED_YES;
	const double values[METRICS] = {
		[RUNNING] = state->state == STATE_RUNNING || state->state == STATE_MIGRATING,
		[MISSING] = state->missing,
		[FAILED] = state->failed,
		[ATTENTION] = state->attention->len,
		[REDUNDANT] = state->redundancy == REDUNDANCY_NONE
				      ? -1
				      : state->redundancy == REDUNDANCY_FULL,
		[SYNC] = state->redundancy == REDUNDANCY_SYNCING ? state->sync_percent / 100.0 : -1,
		[MIGRATION] = state->target[0] ? state_percent(state) / 100.0 : -1,
		[CHECKPOINT] = saved ? (double)state->checkpoint_ms / 1000 : -1,
		[DOWNTIME] = (double)state->history.downtime_ms / 1000,
	};

	return values[metric];
}

static void print_header(const char *prefix, const char *name, const char *help)
{
	printf("# HELP %s%s %s\n# TYPE %s%s gauge\n", prefix, name, help, prefix, name);
}

/* IDs and node names are name_valid(), so no label needs escaping. */
static void print_metrics(const struct status *status)
{
	print_header("ferry_guest_", "info", "Where the guest is, and in which state.");
	for (unsigned int i = 0; i < status->count; i++) {
		const struct guest_state *state = &status->states[i];

		printf("ferry_guest_info{guest=\"%s\",kind=\"%s\",node=\"%s\",state=\"%s\"} 1\n",
		       guest_at(status, i)->id, kind_name(guest_at(status, i)),
		       name_valid(state->node) ? state->node : "", state_name(state->state));
	}
	for (enum metric metric = 0; metric < METRICS; metric++) {
		print_header("ferry_guest_", metrics[metric][0], metrics[metric][1]);
		for (unsigned int i = 0; i < status->count; i++)
			if (get_metric(metric, &status->states[i]) >= 0)
				printf("ferry_guest_%s{guest=\"%s\"} %.15g\n", metrics[metric][0],
				       guest_at(status, i)->id,
				       get_metric(metric, &status->states[i]));
	}
	print_header("ferry_", "node_up",
		     "Whether the node is online, and has answered if it was asked.");
	view_for_each_node (node, &status->view) {
		printf("ferry_node_up{node=\"%s\"} %d\n", node->name,
		       node->online && !node->silent);
	}
	print_header("ferry_", "problems", "The number of nodes and daemons that do not answer.");
	printf("ferry_problems %u\n", status->view.problems->len);
}

/* Show the unfinished jobs of all guests, or only DOMAIN's. Returns their number. */
static size_t show_jobs(const struct cli *cli, const struct params *options,
			const struct view *view, const char *domain)
{
	g_autoptr(GArray) entries = view_list_jobs(view);
	struct json_object *jobs = json_add_array(cli_answer(cli), "jobs");
	unsigned int unfinished = 0;

	for (unsigned int i = 0; i < entries->len; i++) {
		const struct job_entry *entry = &g_array_index(entries, struct job_entry, i);
		enum job_state state;
		struct json_object *job;

		if (domain && !g_str_equal(entry->domain, domain))
			continue;
		state = view_job_state(view, entry, deadline_never());
		if (state == JOB_STALE)
			continue;
		unfinished += state != JOB_RUNNING;
		job = job_describe(entry, state);
		log_warning("%s", json_get_string(job, "message"));
		json_append(jobs, job);
	}
	if (options->prometheus) {
		print_header("ferry_", "unfinished_jobs",
			     "The number of commands to finish or undo.");
		printf("ferry_unfinished_jobs %u\n", unfinished);
	}
	return json_array_length(jobs);
}

static int show(const struct cli *cli, const struct params *options, struct ferry_error *err)
{
	ferry_cleanup(status_clear) struct status status = { 0 };
	struct ferry_error cause = FERRY_ERROR_INIT;
	const int r = view_load(&status.view, options->guest, VIEW_READINESS,
				options->watch ? deadline_never() : cli_deadline(cli), &cause);
	const unsigned int migrations = show_cross_migrations(options->guest);

	/* A guest that is being converted has no resource yet. */
	if (r == -ENOENT && show_jobs(cli, options, &status.view, options->guest) > 0)
		return 0;
	if (r < 0 && migrations > 0 && (r == -ENOENT || !cross_is_cluster_node()))
		return 0;
	if (r < 0 && r != -ENOENT && !cross_is_cluster_node())
		return error_set(err, cause.code, -r,
				 "this host is in no cluster, and no guest is migrating to or from "
				 "it; see virsh list");
	if (r < 0)
		return error_copy_as(err, -r, &cause);
	status.count = status.view.guests->len;
	status.states = g_new0(struct guest_state, status.count);
	for (unsigned int i = 0; i < status.count; i++)
		state_get(&status.view, guest_at(&status, i), &status.states[i]);
	if (options->watch)
		fputs(isatty(STDOUT_FILENO) ? "\033[H\033[2J" : "\n", stdout);
	if (cli_json(cli))
		answer(cli, &status);
	else if (options->prometheus)
		print_metrics(&status);
	else
		print_table(&status);
	show_jobs(cli, options, &status.view, options->guest ? status.states[0].name : NULL);
	return 0;
}

int cmd_status(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	int r;

	if (options->watch + options->prometheus + cli_json(cli) > 1)
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "use only one of --watch, --json and --prometheus");
	if (options->watch) {
		watchdog_disarm();
		node_keep_connections();
	}
	while ((r = show(cli, options, err)) == 0 && options->watch && !ferror(stdout))
		deadline_sleep(deadline_never(), WATCH_INTERVAL_MS);
	return r;
}
