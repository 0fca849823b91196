/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/vm/stop_params.h"

#include <errno.h>
#include <json-c/json.h>
#include <string.h>

#include "helpers/common/cli_priv.h"
#include "helpers/common/cli_usage.h"
#include "helpers/vm/options.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"

#define PARAMS_DIR "/run/ferry/parameters"
#define PARAMS_MAX (1024 * 1024)

static int save(const struct cli *c, const char *path)
{
	struct json_object *saved = json_object_new_object();
	const char *text;
	int r;

	if (!saved)
		return -ENOMEM;
	for (int i = 0; vm_options[i].name; i++)
		if (word_in(VM_STOPPING, vm_options[i].name))
			json_object_object_add(saved, vm_options[i].name,
					       c->given[i] ? json_object_new_string(c->given[i])
							   : NULL);
	text = json_object_to_json_string(saved);
	r = text ? io_make_dirs(PARAMS_DIR, 0700) : -ENOMEM;
	if (r == 0)
		r = io_replace_file(path, text, strlen(text), 0600);
	json_object_put(saved);
	return r;
}

static int load(struct cli *c, const char *path)
{
	static struct json_object *saved; /* C points into it until the program ends */
	struct json_object *value;
	ferry_autofree char *text = NULL;
	int r = io_read_file(path, PARAMS_MAX, &text, NULL);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	saved = json_tokener_parse(text);
	if (!json_object_is_type(saved, json_type_object))
		return -EBADMSG;
	for (int i = 0; vm_options[i].name; i++)
		if (json_object_object_get_ex(saved, vm_options[i].name, &value))
			c->given[i] = json_object_get_string(value);
	return 0;
}

void vm_stop_params_prepare(struct cli *c)
{
	const char *instance = cli_get(c, "instance"), *verb = c->verb->name;
	char path[sizeof PARAMS_DIR + NAME_SIZE];
	int r = 0;

	/* Only the cluster names the node: crm_resource --force-stop means what it says. */
	if (!c->agent || !cli_get(c, "node") || !instance || !name_valid(instance))
		return;
	snprintf(path, sizeof path, PARAMS_DIR "/%s", instance);
	if (strcmp(verb, "migrate-from") == 0)
		r = save(c, path);
	else if (strcmp(verb, "stop") == 0)
		r = load(c, path);
	else if (word_in("start reload", verb) || cli_flag(c, "probe"))
		r = io_remove_file(path);
	if (r < 0)
		log_warning("%s: %s; a stop on this node may use outdated parameters", path,
			    strerror(-r));
}
