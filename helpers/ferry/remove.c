/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry remove: take a guest out of the cluster's configuration. */
#include "lib/resources/remove.h"

#include <errno.h>
#include <string.h>

#include "helpers/ferry/colo.h"
#include "helpers/ferry/ferry.h"
#include "lib/cluster/cib_nodes.h"
#include "lib/container/container.h"
#include "lib/resources/manage.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"

/* NULL if the resource ID is no container. */
static const xmlNode *find_container(const xmlNode *cib, const char *id)
{
	g_autofree char *xpath =
		g_strdup_printf("resources//primitive[@id='%s'][@type='container']", id);

	return xml_xpath_node(cib, xpath);
}

/* Whoever uses its files next needs what it has only in memory, and makes a checkpoint unsafe. */
static int prevent_checkpoint(const struct cli *cli, const xmlNode *container,
			      struct ferry_error *err)
{
	int r;

	if (strcmp(cib_param(container, "stop_mode"), "checkpoint") != 0)
		return 0;
	r = resources_set_param(cib_attr(container, "id"), "stop_mode", "shutdown",
				cli_deadline(cli), err);
	/* The stop gets the new value only after Pacemaker's reload. */
	return r < 0 ? r : resources_await_idle(cli_deadline(cli), err);
}

static void report_checkpoint(const struct cli *cli, const xmlNode *container)
{
	const char *name = cib_param(container, "name");
	struct owner_checkpoint saved;

	if (!name[0])
		name = cib_attr(container, "id");
	if (container_find_saved(name, cli_deadline(cli), &saved, NULL) == 0 && saved.id[0])
		log_warning("%s was saved, not shut down, so its files lack what it had only in "
			    "memory; its checkpoint is kept in %s",
			    name, saved.store);
}

int cmd_remove(const struct cli *cli, int *ret_code, struct ferry_error *err)
{
	xml_autodoc xmlDoc *cib = NULL;
	ferry_cleanup(removal_clear) struct removal removal = { 0 };
	struct ferry_options options = { 0 };
	const xmlNode *container;
	const char *id;
	bool active = false;
	int r = cli_read_params(cli, &options, err);

	(void)ret_code;
	if (r < 0)
		return r;
	r = resources_read_configuration(cli_deadline(cli), &cib, err);
	if (r < 0)
		return r;
	id = find_guest_by_name(cib, options.guest);
	r = resources_plan_remove(xmlDocGetRootElement(cib), id ? id : options.guest, &removal,
				  err);
	if (r < 0)
		return r;
	r = removal_check(&removal, cli_deadline(cli), &active, err);
	if (r < 0)
		return r;

	container = find_container(xmlDocGetRootElement(cib), removal.vm);
	if (!options.dry_run) {
		if (active && !options.yes)
			return error_set(err, OCF_ERR_ARGS, EBUSY,
					 "%s is running; add --yes to stop it", removal.vm);
		r = active && container ? prevent_checkpoint(cli, container, err) : 0;
		if (r == 0)
			r = removal_run(&removal, cli_deadline(cli), err);
		if (r < 0) {
			log_warning("%s may be left stopped; run ferry remove again to finish",
				    removal.vm);
			return r;
		}
	}
	report_ids(cli, options.dry_run ? "Would stop and remove" : "Removed resources",
		   "resources", removal.resources);
	report_ids(cli, options.dry_run ? "Would remove constraints" : "Removed constraints",
		   "constraints", removal.constraints);
	if (!options.dry_run && container)
		report_checkpoint(cli, container);
	if (!options.dry_run)
		colo_release(cli, xmlDocGetRootElement(cib), removal.vm);
	return 0;
}
