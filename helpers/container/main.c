/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferry-container and ocf:ferry:container: verbs and actions. */
#include <errno.h>

#include "helpers/common/stop_params.h"
#include "helpers/container/params.h"
#include "lib/cluster/cluster.h"
#include "lib/container/actions.h"
#include "lib/owner/lineage.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

/* An attempt holds the container's lock, which must be free before Pacemaker's stop times out. */
#define DISCARD_ATTEMPT_MS 60000

static void collect_all(const struct cli *cli, struct params *params, struct findings *findings)
{
	if (!cli_get(cli, "image") && !cli_get(cli, "bundle"))
		error_set(findings_next(findings), OCF_ERR_CONFIGURED, EINVAL,
			  "neither image nor bundle is set; give a podman image or the directory "
			  "of an OCI bundle");
	container_params_collect(cli, params, findings);
	container_check_params(&params->container, findings);
}

static int read_strict(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	collect_all(cli, params, &findings);
	return findings_report(&findings, err);
}

/*
 * Read the parameters, and fail only if there is no valid name. Other problems are reported in
 * INVALID, because the container must be monitored and stopped in spite of them.
 */
static int read_lenient(const struct cli *cli, struct params *params, struct ferry_error *invalid,
			struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	container_params_collect(cli, params, &findings);
	if (!params->container.name)
		return findings_report(&findings, err);
	findings_report(&findings, invalid);
	return 0;
}

static int verb_start(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return container_run(CONTAINER_START, &params->container, err);
}

static int verb_migrate_to(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return container_run(CONTAINER_MIGRATE_TO, &params->container, err);
}

static int verb_migrate_from(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return container_run(CONTAINER_MIGRATE_FROM, &params->container, err);
}

static int verb_stop(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct ferry_error invalid = FERRY_ERROR_INIT;
	int r = read_lenient(cli, params, &invalid, err);

	if (r < 0)
		return r;
	if (invalid.code)
		log_warning("%s; stopping the container anyway", invalid.text);
	return container_run(CONTAINER_STOP, &params->container, err);
}

static int verb_monitor(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct ferry_error invalid = FERRY_ERROR_INIT;
	int r = read_lenient(cli, params, &invalid, err);

	if (r < 0)
		return r;
	r = container_monitor(&params->container, cli_exit_code(cli), err);
	if (params->container.probe)
		lineage_note_join(params->container.deadline);
	if (r < 0 || !invalid.code)
		return r;
	if (*cli_exit_code(cli) == OCF_NOT_RUNNING)
		return error_copy(err, &invalid);
	*cli_exit_code(cli) = OCF_DEGRADED;
	error_set(err, OCF_DEGRADED, 0, "%s", invalid.text);
	return 0;
}

static int verb_reload(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return read_lenient(cli, params, NULL, err);
}

static int verb_validate(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	collect_all(cli, params, &findings);
	container_check_saveable(&params->container, &findings);
	if (params->level >= 5 && findings_count(&findings) == 0)
		container_check_host(&params->container, params->level >= 10, &findings);
	return findings_report(&findings, err);
}

static int verb_discard(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;
	struct ferry_deadline last_attempt;
	struct container_opts opts;
	char node[NAME_SIZE];
	int r;

	container_params_collect(cli, params, &findings);
	r = findings_report(&findings, err);
	if (r < 0)
		return r;
	if (!params->yes)
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "the container's memory will be lost; confirm with --yes");
	/* Pacemaker does not call this verb, so nothing has passed the node's name. */
	opts = params->container;
	opts.node = cluster_node_of_host(NULL, opts.node, opts.deadline, node);
	last_attempt = deadline_half(opts.deadline);
	for (bool is_first = true;; is_first = false) {
		opts.deadline = deadline_min(params->container.deadline, DISCARD_ATTEMPT_MS);
		r = container_run(CONTAINER_DISCARD, &opts, err);
		if (r != -EINPROGRESS || !deadline_retry(last_attempt, CONTAINER_RETRY_MS))
			return r;
		error_clear(err);
		if (is_first)
			log_info("%s: waiting for the cluster to finish its actions", opts.name);
	}
}

static const struct cli_verb verbs[] = {
	{
		.name = "start",
		.id = V_START,
		.run = verb_start,
		.shortdesc = "Restore the container from its checkpoint, or else create it",
		.longdesc = "Verify the checkpoint, claim a new epoch and restore the container. "
			    "Without a valid checkpoint, create it afresh. A container that is "
			    "running already with these parameters is adopted; any other of that "
			    "name fails the start. Then wait until it is healthy.\n"
			    "The owner record is in the CIB, so Pacemaker must be running, with "
			    "quorum. A restore is abandoned when a third of the timeout (at most "
			    "two minutes) remains.",
	},
	{
		.name = "stop",
		.id = V_STOP,
		.flags = VERB_LENIENT,
		.run = verb_stop,
		.shortdesc = "Shut down, checkpoint or destroy the container",
		.longdesc = "Stop the container according to --stop-mode, and remove it from its "
			    "runtime. Saving may take two thirds of the timeout. A dump that a "
			    "failed action has left is saved in every mode. A paused container is "
			    "unpaused first. A call of the runtime that fails is repeated until "
			    "the timeout, and a failed dump once.",
	},
	{
		.name = "monitor",
		.id = V_MONITOR,
		.flags = VERB_QUIET | VERB_LENIENT,
		.run = verb_monitor,
		.shortdesc = "Check whether the container is running and healthy",
		.longdesc = "Exit with 0 if the container is running, with 7 if it is not, and "
			    "with 1 if --monitor-cmd fails, or its health check has failed more "
			    "often than its retries allow. Exit with 190 (degraded) if these "
			    "cannot be run because it is paused.",
	},
	{
		.name = "migrate-to",
		.id = V_MIGRATE_TO,
		.run = verb_migrate_to,
		.shortdesc = "Dump the container for another node",
		.longdesc = "Dump the container to --checkpoint-store, and send the dump to "
			    "--target unless the store is shared. If that fails, the container "
			    "runs on, or is restored on this node.",
	},
	{
		.name = "migrate-from",
		.id = V_MIGRATE_FROM,
		.run = verb_migrate_from,
		.shortdesc = "Like start, but fail unless the container is restored",
	},
	{
		.name = "reload",
		.id = V_RELOAD,
		.flags = VERB_QUIET | VERB_LENIENT,
		.run = verb_reload,
		.shortdesc = "Warn about invalid reloadable parameters",
	},
	{
		.name = "validate",
		.id = V_VALIDATE,
		.flags = VERB_QUIET | VERB_SLOW,
		.run = verb_validate,
		.shortdesc = "Validate the parameters and, from level 5, the host",
		.longdesc = "Validate the parameters. At --level 5, also check the programs, the "
			    "image or bundle and the checkpoint store. At --level 10, also have "
			    "the runtime dump and restore a small trial container with an "
			    "established TCP connection. That finds a CRIU that does not work with "
			    "this kernel or runtime, but "
			    "not what CRIU cannot dump in your container. Run it on every node.",
	},
	{
		.name = "discard",
		.id = V_DISCARD,
		.run = verb_discard,
		.flags = VERB_SLOW,
		.shortdesc = "Delete the checkpoints of a stopped container; requires --yes",
		.longdesc = "Stop the resource first. Pacemaker must be running on this node and "
			    "have quorum, so that no other node can restore the container. The "
			    "command waits until the cluster has finished its actions.",
	},
	{ 0 },
};

static const struct cli_action actions[] = {
	{ .name = "start", .verb = V_START, .timeout = 300 },
	{ .name = "stop", .verb = V_STOP, .timeout = 300 },
	{ .name = "monitor", .verb = V_MONITOR, .timeout = 30, .interval = 10 },
	{ .name = "status", .verb = V_MONITOR },
	{ .name = "migrate_to", .verb = V_MIGRATE_TO, .timeout = 300 },
	{ .name = "migrate_from", .verb = V_MIGRATE_FROM, .timeout = 300 },
	{ .name = "reload-agent", .verb = V_RELOAD, .timeout = 20 },
	{ .name = "validate-all", .verb = V_VALIDATE, .timeout = 60 },
	{ 0 },
};

/* A stop fails for its parameters only if there is no valid name, and so no container. */
static bool is_stopped(const struct cli *cli)
{
	struct params params;

	return read_lenient(cli, &params, NULL, NULL) < 0;
}

static const struct cli_agent agent = {
	.name = "container",
	.actions = actions,
	.is_stopped = is_stopped,
	.prepare = stop_params_prepare,
	.shortdesc = "Manages a podman or OCI container, with checkpoints and migration",
	.longdesc = "Manages a podman container or an OCI bundle, and uses CRIU to preserve its "
		    "processes, open files and TCP connections when Pacemaker moves it.\n"
		    "On DRBD, order it after the Filesystem, and set stop_mode=checkpoint and a "
		    "checkpoint_store in that file system. On shared storage, also set the "
		    "meta-attribute allow-migrate=true. ferry configure --container writes either "
		    "configuration. The resource cannot be cloned.\n"
		    "A checkpoint is verified before CRIU reads it, and is restored at most once. "
		    "Dumps pass through /var/lib/ferry/container, which needs free space for the "
		    "container's memory; podman needs as much again for its own copy.\n"
		    "After a change of the image, config.json, run_opts, run_cmd, ip or gateway, a "
		    "stop shuts the container down instead of saving it, so that the next start "
		    "applies the change.",
};

static const struct cli_program program = {
	.name = "ferry-container",
	.shortdesc = "Start, stop, migrate and checkpoint a container",
	.params = container_param_table,
	.verbs = verbs,
	.default_verbs = ~V_DISCARD,
	.strict_verbs = V_START | V_MIGRATE_TO | V_MIGRATE_FROM,
	.params_size = sizeof(struct params),
	.read_params = read_strict,
	.agent = &agent,
};

int main(int argc, char **argv)
{
	return cli_main(&program, argc, argv);
}
