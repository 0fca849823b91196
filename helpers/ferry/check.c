/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry check: the output of lib/admin/move/predict.h. */
#include <errno.h>

#include "helpers/ferry/ferry.h"

struct json_object *show_findings(const struct cli *cli, struct check_result *result,
				  enum severity minimum)
{
	static const char *const names[] = { [SEVERITY_OK] = "ok",
					     [SEVERITY_WARNING] = "warning",
					     [SEVERITY_ERROR] = "error" };
	struct json_object *array = json_object_new_array();
	const struct finding *finding;

	for (size_t i = 0; (finding = findings_entry(&result->findings, i)); i++) {
		const char *text = finding->message.text;
		struct json_object *obj = json_append_object(array);

		if (finding->severity >= minimum)
			say_line(cli, "%-8s %-10s %s", names[finding->severity], finding->topic,
				 text);
		json_add_string(obj, "severity", names[finding->severity]);
		json_add_string(obj, "topic", finding->topic);
		json_add_string(obj, "text", text);
	}
	return array;
}

char *describe_outcome(const struct check_result *result)
{
	static const char *const verbs[] = {
		[OUTCOME_LIVE] = "migrate live",
		[OUTCOME_CHECKPOINT] = "move by checkpoint",
		[OUTCOME_REBOOT] = "move with a reboot",
		[OUTCOME_FAILS] = "fail to move",
		[OUTCOME_STOPS] = "be stopped instead of moving",
		[OUTCOME_STAYS] = "not move",
	};

	return g_strdup_printf("%s from %s to %s", verbs[result->outcome], result->source,
			       result->target);
}

int cmd_check(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	struct check_result result = { 0 };
	state_auto struct guest_state state = { 0 };
	view_auto struct view view = { 0 };
	g_autofree char *outcome = NULL;
	int r = load_guest(cli, &view, options->guest, VIEW_LIVE, err);

	if (r < 0)
		return r;
	state_get(&view, view.guest, &state);
	warn_about_view(&view);
	warn_about_job(cli, view.configuration, state.name);
	r = predict_move(&view, options->target, cli_deadline(cli), &result, err);
	if (r < 0)
		return r;
	json_add(cli_answer(cli), "findings", show_findings(cli, &result, SEVERITY_OK));
	json_add_string(cli_answer(cli), "source", result.source);
	json_add_string(cli_answer(cli), "target", result.target);
	json_add_string(cli_answer(cli), "outcome", outcome_name(result.outcome));
	outcome = describe_outcome(&result);
	if (result.outcome > OUTCOME_CHECKPOINT)
		return error_fail(err, EINVAL, "%s would %s", view.guest->id, outcome);
	say(cli, "%s would %s.\n", view.guest->id, outcome);
	return 0;
}
