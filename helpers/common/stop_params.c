/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Carries the current parameters from migrate_from to stop; stop_params.h says why. */
#include "helpers/common/stop_params.h"

#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"

static const struct statefile params_file = { STATEFILE_RUN "/parameters", "", name_valid };

/* Reads the environment, because migrate-from itself does not take all parameters of stop. */
static void save_params(const struct cli_program *program, unsigned int stop, const char *instance,
			struct ferry_error *err)
{
	json_auto struct json_object *saved = json_object_new_object();

	for (const struct param *param = program->params; saved && param->name; param++) {
		const char *value = param_getenv(param);

		if (param_applies(program, param, stop))
			json_object_object_add(saved, param->name,
					       value ? json_object_new_string(value) : NULL);
	}
	statefile_write_json(&params_file, instance, saved, err);
}

static void load_params(struct cli *cli, const struct param *table, const char *instance,
			struct ferry_error *err)
{
	/* Static, because CLI points into it until exit. */
	static struct json_object *saved;
	struct json_object *value;

	if (statefile_read_json(&params_file, instance, &saved, err) < 0)
		return;
	for (const struct param *param = table; param->name; param++)
		if (json_object_object_get_ex(saved, param->name, &value))
			cli_set(cli, param->name, json_object_get_string(value));
}

void stop_params_prepare(struct cli *cli, const struct cli_program *program)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	const char *instance = cli_get(cli, "instance");

	/* Only the cluster passes the node; crm_resource --force-stop uses its own parameters. */
	if (!cli_get(cli, "node") || !instance || !name_valid(instance))
		return;
	if (cli_verb_is(cli, "migrate-from"))
		save_params(program, cli_find_verb(program, "stop")->id, instance, &err);
	else if (cli_verb_is(cli, "stop"))
		load_params(cli, program->params, instance, &err);
	else if (cli_verb_is(cli, "start") || cli_verb_is(cli, "reload") || cli_get(cli, "probe"))
		statefile_remove(&params_file, instance, &err);
	if (err.code)
		log_warning("%s; a stop on this node may use outdated parameters", err.text);
}
