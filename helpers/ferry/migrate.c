/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry migrate, evacuate and cancel: the output of lib/admin/move/move.h. */
#include <errno.h>
#include <string.h>

#include "helpers/ferry/ferry.h"
#include "helpers/ferry/progress.h"
#include "lib/admin/job/lock.h"
#include "lib/util/log.h"

static volatile sig_atomic_t interrupted;

struct meter {
	const char *guest, *target;
	const char *phase; /* the phase that was shown last */
	int64_t shown_ms;
};

/* Update one line in place on a terminal. Otherwise print each phase, and the bar at intervals. */
static void show_progress(void *arg, const struct guest_state *state)
{
	struct meter *meter = arg;
	const char *phase = interrupted ? "cancelling" : progress_get_phase(state, meter->target);
	g_autofree char *bar = state->total > 0 ? progress_format_precopy(state) : NULL;
	g_autofree char *text = g_strjoin(" ", phase, bar, NULL);

	if (!isatty(STDERR_FILENO) && phase == meter->phase &&
	    (!bar || now_ms() - meter->shown_ms < PROGRESS_LOG_INTERVAL_MS))
		return;
	meter->phase = phase;
	meter->shown_ms = now_ms();
	progress_show(meter->guest, text);
}

static int report_arrival(const struct cli *cli, const char *id, const struct move_result *result,
			  bool may_reboot, struct json_object *answer, struct ferry_error *err)
{
	g_autofree char *downtime = format_duration(result->downtime_ms);
	const char *state = move_result_state(result);

	json_add_bool(answer, "rebooted", result->rebooted);
	if (result->downtime_ms >= 0)
		json_add_int(answer, "downtime_ms", result->downtime_ms);
	if (result->rebooted)
		say(cli, "%s is %s on %s, after a reboot.\n", id, state, result->node);
	else if (result->downtime_ms >= 0)
		say(cli, "%s is %s on %s; downtime %s.\n", id, state, result->node, downtime);
	else
		say(cli, "%s is %s on %s.\n", id, state, result->node);
	show_pin(cli, id, result);
	if (result->rebooted && !may_reboot)
		return error_fail(err, EIO, "%s has lost its memory; see ferry log %s", id, id);
	return 0;
}

/* Check and move the guest NAME. The output for --json is added to ANSWER. */
static int migrate(const struct cli *cli, const struct params *options, const char *name,
		   struct json_object *answer, struct ferry_error *err)
{
	struct check_result check = { 0 };
	struct meter meter = { .target = check.target };
	struct move_opts opts = { .deadline = cli_deadline(cli),
				  .progress = show_progress,
				  .arg = &meter,
				  .interrupted = &interrupted };
	view_auto struct view view = { 0 };
	state_auto struct guest_state state = { 0 };
	g_autofree char *outcome = NULL;
	struct move_result result;
	int r = load_guest(cli, &view, name, VIEW_LIVE, err);

	if (r < 0)
		return r;
	opts.guest = view.guest->id;
	meter.guest = opts.guest;
	json_add_string(answer, "guest", opts.guest);
	state_get(&view, view.guest, &state);
	r = job_check_unlocked(view.configuration, state.name, opts.deadline, err);
	if (r < 0)
		return r;
	r = predict_move(&view, options->target, opts.deadline, &check, err);
	if (r < 0)
		return r;
	json_add(answer, "findings", show_findings(cli, &check, SEVERITY_WARNING));
	json_add_string(answer, "outcome", outcome_name(check.outcome));
	outcome = describe_outcome(&check);
	if (check.outcome >= OUTCOME_STOPS || (check.outcome >= OUTCOME_REBOOT && !options->force))
		return error_fail(err, EINVAL, "%s would %s; nothing was changed%s", opts.guest,
				  outcome,
				  check.outcome < OUTCOME_STOPS ? ", but --force would try" : "");
	if (interrupted)
		return error_fail(err, ECANCELED, "cancelled; nothing was changed");
	say(cli, "%s %s %s.\n", opts.guest,
	    options->dry_run || check.outcome == OUTCOME_FAILS ? "would" : "will", outcome);
	if (options->dry_run)
		return 0;

	r = move_run(&opts, check.target, &result, err);
	progress_end();
	json_add_string(answer, "node", result.node);
	if (r < 0) {
		show_pin(cli, opts.guest, &result);
		return r;
	}
	return report_arrival(cli, opts.guest, &result, check.outcome == OUTCOME_REBOOT, answer,
			      err);
}

int cmd_migrate(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	static const char *const only_to_cluster[] = { "vg",	 "pool",	 "map_network",
						       "peer",	 "network",	 "bandwidth",
						       "params", "assume_shared" };

	if (options->to_cluster)
		return migrate_to_cluster(cli, options, err);
	for (size_t i = 0; i < G_N_ELEMENTS(only_to_cluster); i++)
		if (cli_get(cli, only_to_cluster[i]))
			return cli_refuse(cli, only_to_cluster[i], err, "only with --to-cluster");
	progress_catch_signals(&interrupted);
	return migrate(cli, options, options->guest, cli_answer(cli), err);
}

/* Add copies of the IDs of the guests on --source to IDS. */
static int list_guests(const struct params *options, struct ferry_deadline deadline, GPtrArray *ids,
		       struct ferry_error *err)
{
	view_auto struct view view = { 0 };
	int r = view_load(&view, NULL, VIEW_LIVE, deadline, err);

	if (r < 0)
		return r;
	if (!view_require_node(&view, options->source, err) ||
	    (options->target && !view_require_node(&view, options->target, err)))
		return -ENOENT;
	ptr_array_for_each (const struct managed_guest, guest, view.guests) {
		state_auto struct guest_state state = { 0 };

		state_get(&view, guest, &state);
		if (strcmp(state.node, options->source) == 0)
			g_ptr_array_add(ids, g_strdup(guest->id));
	}
	return 0;
}

int cmd_evacuate(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	g_autoptr(GPtrArray) ids = g_ptr_array_new_with_free_func(g_free);
	g_autoptr(GPtrArray) tried = g_ptr_array_new_with_free_func(g_free);
	struct json_object *answers = json_add_array(cli_answer(cli), "guests");
	unsigned int failures = 0, left;
	int r = cli_read_params(cli, options, err);

	if (r < 0)
		return r;
	r = list_guests(options, cli_deadline(cli), ids, err);
	if (r < 0)
		return r;
	progress_catch_signals(&interrupted);
	for (unsigned int i = 0; i < ids->len && !interrupted;) {
		struct ferry_error cause = FERRY_ERROR_INIT;
		struct json_object *answer;

		if (id_list_has(tried, ids->pdata[i])) {
			i++;
			continue;
		}
		g_ptr_array_add(tried, g_strdup(ids->pdata[i]));
		answer = json_append_object(answers);
		if (migrate(cli, options, ids->pdata[i], answer, &cause) < 0) {
			log_error("%s", cause.text);
			json_add_string(answer, "reason", cause.text);
			failures++;
		}
		/* List the guests again, because a colocation may have taken others along. */
		g_ptr_array_set_size(ids, 0);
		r = list_guests(options, cli_deadline(cli), ids, err);
		if (r < 0)
			return r;
		i = 0;
	}
	left = options->dry_run ? failures : ids->len;
	if (left > 0)
		return error_fail(err, EBUSY, "%s %s %u of its guests", options->source,
				  options->dry_run ? "would keep" : "still has", left);
	if (failures > 0)
		return error_fail(err, EIO, "%u of the moves have failed; see ferry status",
				  failures);
	if (!options->dry_run)
		say(cli, "%s runs none of Ferry's guests. It is not in standby.\n",
		    options->source);
	return 0;
}

int cmd_cancel(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	g_autofree char *leaving = NULL;
	struct move_opts opts = { .deadline = cli_deadline(cli) };
	struct move_result result;
	int r;

	signal(SIGHUP, SIG_IGN);
	leaving = find_cross_migration(options->guest);
	if (leaving) {
		r = cross_cancel(leaving, opts.deadline, err);
		if (r < 0)
			return r;
		say(cli, "Cancelled. %s stays on this host.\n", options->guest);
		return 0;
	}
	if (!cross_is_cluster_node())
		return error_fail(err, ESRCH, "%s is not migrating", options->guest);
	opts.guest = options->guest;
	r = move_cancel(&opts, &result, err);
	if (r < 0)
		return r;
	json_add_string(cli_answer(cli), "node", result.node);
	say(cli, "Cancelled. %s is %s on %s.\n", options->guest, move_result_state(&result),
	    result.node);
	show_pin(cli, options->guest, &result);
	return 0;
}
