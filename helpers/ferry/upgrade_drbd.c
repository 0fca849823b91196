/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry upgrade-drbd: prepare this node's DRBD resources for DRBD 9 (lib/drbd/upgrade.h). */
#include <errno.h>
#include <string.h>

#include "helpers/ferry/ferry.h"
#include "lib/drbd/drbd.h"
#include "lib/drbd/files.h"
#include "lib/drbd/upgrade.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/run.h"

static void announce(void *arg, const char *resource, const char *change)
{
	say(arg, "%s: %s\n", resource, change);
}

static int unload_module(struct ferry_deadline deadline, struct ferry_error *err)
{
	g_autofree char *events = NULL;
	int r = RUN(deadline, &events, err, drbd_setup_program(), "events2", "--now", "all");

	if (r < 0)
		return r;
	if (strstr(events, "exists resource"))
		return error_fail(err, EBUSY,
				  for_shell("DRBD 8.4 is in use; first run: crm node standby && "
					    "crm_resource --wait"));
	return RUN(deadline, NULL, err, "modprobe", "--remove", "drbd");
}

/* Load DRBD 9 in place of 8.4. A dry run needs this too, as drbdadm follows the loaded module. */
static int load_drbd9(struct ferry_deadline deadline, struct ferry_error *err)
{
	int r;

	if (drbd_module_major() == 8) {
		r = unload_module(deadline, err);
		if (r < 0)
			return r;
	}
	r = drbd_load_module(deadline, err);
	if (r < 0 || drbd_module_major() >= 9)
		return r;
	return error_set(err, OCF_ERR_INSTALLED, ENODEV,
			 "modprobe loads DRBD 8.4; first install DRBD 9 for the running kernel");
}

static bool has_ferry_handler(const char *resource)
{
	g_autofree char *text = NULL;

	return drbd_files_extract(NULL, resource, &text, NULL) == 0 &&
	       g_regex_match_simple("^[^#\\n]*ferry-fence fence-peer", text, G_REGEX_MULTILINE, 0);
}

/* Upgrade each DRBD resource that has Ferry's fence-peer handler, continuing after a failure. */
static int upgrade_all(struct drbd_upgrade_opts *opts, struct ferry_error *err)
{
	g_auto(GStrv) resources = drbd_files_list_resources();
	unsigned int failed = 0;

	for (char **name = resources; *name; name++) {
		struct ferry_error cause = FERRY_ERROR_INIT;
		int r;

		if (!has_ferry_handler(*name)) {
			log_warning("%s is not Ferry's; to upgrade it too, run: ferry upgrade-drbd "
				    "%s",
				    *name, *name);
			continue;
		}
		opts->resource = *name;
		r = drbd_upgrade(opts, &cause);
		/* -ENXIO means that the resource is not configured for this host. */
		if (r == 0 || r == -ENXIO)
			continue;
		log_warning("%s: %s", *name, cause.text);
		failed++;
	}
	if (failed > 0)
		return error_fail(err, EIO, "%u of the resources could not be upgraded", failed);
	return 0;
}

int cmd_upgrade_drbd(const struct cli *cli, struct params *options, struct ferry_error *err)
{
	struct drbd_upgrade_opts opts = { .deadline = cli_deadline(cli),
					  .announce = announce,
					  .arg = (void *)cli };
	int r = load_drbd9(opts.deadline, err);

	if (r < 0)
		return r;
	opts.resource = options->resource;
	opts.dry_run = options->dry_run;
	if (options->resource)
		r = error_wrap(err, drbd_upgrade(&opts, err), "%s", options->resource);
	else
		r = upgrade_all(&opts, err);
	if (r == 0 && !options->dry_run)
		say(cli, for_shell("Done. If a start has failed here, run crm resource cleanup. "
				   "Then run: crm node online\n"));
	return r;
}
