/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry remove: take a guest out of the cluster's configuration. */
#include "lib/resources/remove.h"

#include <errno.h>

#include "helpers/ferry/colo.h"
#include "helpers/ferry/ferry.h"
#include "lib/resources/manage.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/xml.h"

int cmd_remove(const struct cli *cli, int *ret_code, struct ferry_error *err)
{
	xml_autodoc xmlDoc *cib = NULL;
	ferry_cleanup(removal_clear) struct removal removal = { 0 };
	struct ferry_options options = { 0 };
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

	if (!options.dry_run) {
		if (active && !options.yes)
			return error_set(err, OCF_ERR_ARGS, EBUSY,
					 "%s is running; add --yes to stop it", removal.vm);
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
	if (!options.dry_run)
		colo_release(cli, xmlDocGetRootElement(cib), removal.vm);
	return 0;
}
