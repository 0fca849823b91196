/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry recover: explain what has failed, and show the steps of move_recover(). */
#include <errno.h>

#include "helpers/ferry/ferry.h"
#include "lib/admin/status/checkpoints.h"
#include "lib/util/log.h"

struct recovery {
	const struct cli *cli;
	bool dry_run;
	struct json_object *steps;
};

static void show_step(void *arg, const char *command)
{
	const struct recovery *recovery = arg;

	say_line(recovery->cli, "%s: %s", recovery->dry_run ? "Would do" : "Doing", command);
	json_append(recovery->steps, json_object_new_string(command));
}

static void explain(const struct cli *cli, const char *id, const struct guest_state *state)
{
	g_autofree char *memory = checkpoints_describe(state);

	ptr_array_for_each (const struct problem, problem, state->attention) {
		/* Leave out the advice to run this very command. */
		if (!g_str_has_prefix(problem->text, "run: "))
			say_line(cli, "%s", problem->text);
	}
	if (state->state == STATE_HELD)
		say(cli, "%s is paused on %s, with its memory.\n", id, state->node);
	else if (state->node[0])
		say(cli, "%s is %s on %s.\n", id, state_name(state->state), state->node);
	else if (state->incomplete)
		say(cli, "%s is not known to be running; %s.\n", id, memory);
	else
		say(cli, "%s is not running; %s.\n", id, memory);
}

static int recover_in_cluster(const struct cli *cli, const struct params *options,
			      struct ferry_error *err)
{
	struct recovery recovery = { .cli = cli };
	struct move_opts opts = { .deadline = cli_deadline(cli),
				  .step = show_step,
				  .arg = &recovery };
	state_auto struct guest_state state = { 0 };
	view_auto struct view view = { 0 };
	struct move_result result;
	bool in_doubt, has_failure, has_extra_domain;
	int r = load_guest(cli, &view, options->guest, VIEW_LIVE | VIEW_READINESS, err);

	if (r < 0)
		return r;
	opts.guest = view.guest->id;
	opts.dry_run = recovery.dry_run = options->dry_run;
	opts.discard = options->discard;
	state_get(&view, view.guest, &state);
	warn_about_view(&view);
	warn_about_job(cli, view.configuration, state.name);
	explain(cli, opts.guest, &state);
	in_doubt = state.state == STATE_HELD && state.in_doubt;
	if (options->discard && !in_doubt)
		log_warning("--discard: %s has no migration in doubt, so nothing is discarded; see "
			    "\"Memory that is refused\" in " DRBD_REPAIR_GUIDE,
			    opts.guest);
	recovery.steps = json_add_array(cli_answer(cli), "steps");
	has_failure = state.failed_parts->len > 0 || state.failed || state.noted_node[0];
	has_extra_domain = state.stale_node[0] || state.copies > 1;
	if (!has_failure && !has_extra_domain && !in_doubt && !state.settling) {
		r = move_check_recovered(view.guest, &state, err);
		if (r < 0)
			return r;
		say(cli, "%s\n",
		    state.attention->len > 0 ? "Pacemaker has no failure to clean up."
					     : "Nothing has failed.");
		return 0;
	}

	r = move_recover(&opts, &result, err);
	if (r < 0 || options->dry_run)
		return r;
	json_add_string(cli_answer(cli), "node", result.node);
	if (result.node[0])
		say(cli, "Recovered. %s is %s on %s%s.\n", opts.guest, move_result_state(&result),
		    result.node, result.rebooted ? ", after a reboot" : "");
	else
		say(cli, "The failures are cleaned up, but %s is not running; see ferry status.\n",
		    opts.guest);
	show_pin(cli, opts.guest, &result);
	return 0;
}

/* Recover the cross-cluster migrations of all DOMAINS, continuing after a failure. */
static int recover_all(const struct cli *cli, const struct params *options, char **domains,
		       struct ferry_error *err)
{
	unsigned int failures = 0;

	for (char **domain = domains; *domain; domain++) {
		struct ferry_error cause = FERRY_ERROR_INIT;

		if (recover_cross_cluster(cli, options, *domain, &cause) < 0) {
			log_error("%s", cause.text);
			failures++;
		}
	}
	if (failures == 0)
		return 0;
	return error_fail(err, EIO, "%u of the migrations are still unfinished", failures);
}

int cmd_recover(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	g_auto(GStrv) unfinished = NULL;
	int r;

	unfinished = cross_list(options->guest);
	if (!options->guest && unfinished[0] && !options->discard && !options->force)
		return recover_all(cli, options, unfinished, err);
	r = cli_require(cli, "guest", err);
	if (r < 0)
		return r;
	if (unfinished[0]) {
		g_autofree char *migrating = find_cross_migration(options->guest);

		if (migrating || options->discard || !cross_is_cluster_node())
			return recover_cross_cluster(cli, options, unfinished[0], err);
		/* This cluster manages the guest again, so also look for other failures. */
		r = recover_cross_cluster(cli, options, unfinished[0], err);
		if (r < 0 && !options->force)
			call_or_warn(recover_in_cluster, cli, options);
		if (r < 0 || options->force)
			return r;
	}
	if (options->force)
		return cli_refuse(cli, "force", err,
				  "%s has no unfinished cross-cluster migration here",
				  options->guest);
	if (!cross_is_cluster_node()) {
		say(cli, "%s has no unfinished migration on this host.\n", options->guest);
		return 0;
	}
	return recover_in_cluster(cli, options, err);
}
