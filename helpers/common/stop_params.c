/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Carries the current parameters from migrate_from to stop; stop_params.h says why. */
#include "helpers/common/stop_params.h"

#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/statefile.h"

static const struct statefile params_file = { STATEFILE_RUN "/parameters", "", name_valid };

/* Reads the environment, because migrate-from itself does not take all parameters of stop. */
static void save_params(const struct param *table, unsigned int stop, const char *instance,
			struct ferry_error *err)
{
	json_auto struct json_object *saved = json_object_new_object();

	for (const struct param *param = table; saved && param->name; param++) {
		const char *value = param_getenv(param);

		if (param_applies(param, stop))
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

void stop_params_prepare(struct cli *cli, const struct param *table, const struct stop_verbs *verbs)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	const char *instance = cli_get(cli, "instance");
	unsigned int verb = cli_verb_id(cli);

	/* Only the cluster passes the node; crm_resource --force-stop uses its own parameters. */
	if (!cli_get(cli, "node") || !instance || !name_valid(instance))
		return;
	if (verb == verbs->migrate_from)
		save_params(table, verbs->stop, instance, &err);
	else if (verb == verbs->stop)
		load_params(cli, table, instance, &err);
	else if ((verb & verbs->start_or_reload) || cli_get(cli, "probe"))
		statefile_remove(&params_file, instance, &err);
	if (err.code)
		log_warning("%s; a stop on this node may use outdated parameters", err.text);
}
