/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry adopt: the options and output of lib/admin/adopt/adopt.h. */
#include "lib/admin/adopt/adopt.h"

#include <errno.h>

#include "helpers/ferry/ferry.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

static void show_step(void *cli, const struct job_step *step)
{
	say(cli, "Step: %s\n", step->description);
}

static void show_changes(const struct cli *cli, const struct adoption *adoption)
{
	struct json_object *array = json_add_array(cli_answer(cli), "changes");

	say(cli, "%s %s:\n", adoption->dry_run ? "Would adopt" : "To adopt", adoption->guest->id);
	for (unsigned int i = 0; i < adoption->changes->len; i++) {
		g_autofree char *text = printable(adoption->changes->pdata[i]);

		say(cli, "  %s\n", text);
		json_append(array, json_object_new_string(text));
	}
}

static int plan_and_confirm(const struct cli *cli, const struct params *options,
			    struct adoption *adoption, struct ferry_error *err)
{
	g_auto(GStrv) params = NULL;
	int r = parse_vm_params(cli, options->params, &params, err);

	if (r < 0)
		return r;
	if (layout_param(params, "config"))
		return cli_refuse(cli, "params", err, "config cannot be changed");
	r = adoption_plan(adoption, params, err);
	for (unsigned int i = 0; i < adoption->lost->len; i++) {
		g_autofree char *text = printable(adoption->lost->pdata[i]);

		log_warning("%s: %s", adoption->guest->id, text);
	}
	if (r < 0)
		return r;
	show_changes(cli, adoption);
	if (adoption->lost->len > 0 && !options->force)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "%s has settings that would be lost; replace them with --params, "
				 "and add --force",
				 adoption->guest->id);
	if (options->dry_run || options->yes)
		return 0;
	if (!isatty(STDIN_FILENO))
		return error_set(err, OCF_ERR_ARGS, ENOTTY,
				 "nothing was changed; add --yes to do this");
	return ask_to_continue(err);
}

static int adopt(const struct cli *cli, const struct params *options, struct adoption *adoption,
		 struct ferry_error *err)
{
	const char *name = options->guest;
	int r = adoption_open(adoption, err);

	if (r < 0)
		return r;
	if (adoption->guest->kind == GUEST_VIRTUALDOMAIN) {
		r = plan_and_confirm(cli, options, adoption, err);
		if (r < 0)
			return r;
	} else if (adoption->in_maintenance) {
		say(cli, "%s the adoption of %s.\n",
		    options->dry_run ? "Would finish" : "Finishing", name);
	} else {
		say(cli, "%s is one of Ferry's guests already.\n", name);
		return 0;
	}
	r = adoption_run(adoption, err);
	if (r < 0 && adoption->in_maintenance)
		log_warning("%s is left in maintenance; fix the cause, and run this command again",
			    name);
	if (r == 0 && !options->dry_run)
		say(cli, "%s is managed by Ferry. Next: ferry check %s\n", name, name);
	return r;
}

int cmd_adopt(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	ferry_cleanup(adoption_clear) struct adoption adoption = {
		.name = options->guest,
		.firmware_from = options->firmware_from,
		.assume_shared = options->assume_shared,
		.dry_run = options->dry_run,
		.deadline = cli_deadline(cli),
		.announce = show_step,
		.arg = (void *)cli,
		.lock = JOB_LOCK_INIT,
	};
	int r = adopt(cli, options, &adoption, err);

	if (r == -EHOSTUNREACH)
		warn_about_view(&adoption.view);
	return r;
}
