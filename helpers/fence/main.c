/* SPDX-License-Identifier: GPL-2.0-or-later */
/* DRBD's fence-peer and unfence-peer handlers for a Pacemaker cluster: ferry-fence(8). */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>

#include "helpers/common/background.h"
#include "helpers/common/cli.h"
#include "helpers/common/watchdog.h"
#include "lib/drbd/drbd.h"
#include "lib/fence/fence.h"
#include "lib/fence/file.h"
#include "lib/owner/by_disk.h"
#include "lib/owner/lineage.h"
#include "lib/owner/shared.h"
#include "lib/util/cleanup.h"
#include "lib/util/detach.h"
#include "lib/util/ids.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

#define EXIT_PEER_OUTDATED 4 /* drbd.conf(5), fence-peer */
#define DRBD_NODE_ID_MAX 31

static bool peer_excluded;

/* cli_verb.id */
enum {
	V_FENCE_PEER = 1 << 0,
	V_UNFENCE_PEER = 1 << 1,
	V_RECONCILE = 1 << 2,
	V_OUTDATE_PEER = 1 << 3,
	V_EXCLUDE = 1 << 4,
	V_AFTER_RESYNC = 1 << 5,
	V_BEFORE_RESYNC = 1 << 6,
	V_OUTDATE_CIB = 1 << 7,
	V_QUORUM_LOST = 1 << 8,
};

struct params {
	struct fence_opts fence;
	int64_t promotion_timeout_s;
	bool yes;
};

static const struct param param_table[] = {
	{
		.name = "drbd_resource",
		PARAM_STRING(fence.resource, param_name),
		.required_by = V_RECONCILE | V_OUTDATE_PEER | V_EXCLUDE,
		.shortdesc = "DRBD resource name; the handlers default to $DRBD_RESOURCE",
	},
	{
		.name = "promotion_timeout",
		PARAM_INT(promotion_timeout_s, 1, 86400),
		.default_value = "75",
		.verbs = V_FENCE_PEER,
		.metavar = "SECONDS",
		.shortdesc = "How long a promotion waits for fencing",
		.longdesc = "How long fence-peer lets a promotion wait for the fencing of a lost "
			    "peer before refusing it. Keep this below the timeout of the promote "
			    "operation.",
	},
	{
		PARAM_YES("Accept the loss of what only the peer has"),
		.verbs = V_OUTDATE_PEER | V_OUTDATE_CIB,
	},
	{ 0 },
};

static int read_params(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct fence_opts *opts = &params->fence;
	int r;

	*opts = (struct fence_opts){
		.resource = getenv("DRBD_RESOURCE"),
		.host = cli_node(cli),
		.peer_node_id = -1,
		.deadline = cli_deadline(cli),
	};
	r = cli_read_params(cli, params, err);
	if (r < 0)
		return r;
	if (!opts->resource || !name_valid(opts->resource))
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "DRBD_RESOURCE='%.60s': invalid resource name; use "
				 "--drbd-resource",
				 opts->resource ? opts->resource : "");
	return 0;
}

/* drbdadm names the peer in DRBD_PEERS with DRBD 8.4, and by its node-id with DRBD 9. */
static int read_peer(struct fence_opts *opts, struct ferry_error *err)
{
	const char *id = getenv("DRBD_PEER_NODE_ID");
	char name[32], *end;
	long n;

	if (!id) {
		opts->peer_host = getenv("DRBD_PEERS");
		return 0;
	}
	n = strtol(id, &end, 10);
	if (end == id || *end || n < 0 || n > DRBD_NODE_ID_MAX)
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "DRBD_PEER_NODE_ID='%.20s': expected 0 to %d", id,
				 DRBD_NODE_ID_MAX);
	opts->peer_node_id = (int)n;
	snprintf(name, sizeof name, "DRBD_NODE_ID_%d", opts->peer_node_id);
	opts->peer_host = getenv(name);
	return 0;
}

typedef int action_fn(const struct fence_opts *opts, struct ferry_error *err);

/* Run ACTION without a time limit, and log to syslog, because nobody reads a handler's stderr. */
static int run_handler(action_fn *action, const struct fence_opts *opts, struct ferry_error *err)
{
	int r;

	watchdog_disarm();
	log_set_sink(log_to_syslog, NULL);
	r = action(opts, err);
	if (r < 0)
		log_msg(r == -ECANCELED ? LOG_LEVEL_INFO : LOG_LEVEL_ERROR, "%s: %s",
			opts->resource, err->text);
	return r;
}

struct job {
	action_fn *action;
	struct fence_opts opts;
};

static int run_job(void *arg, struct detached *self, struct ferry_error *err)
{
	const struct job *job = arg;
	int r = background_redirect(err);

	if (r < 0)
		return r;
	signal(SIGTERM, SIG_DFL);
	fence_file_lock(job->opts.resource, FENCE_FILE_ACTIVE); /* until exit */
	detach_succeed(self);
	return run_handler(job->action, &job->opts, err);
}

static int run_in_background(action_fn *action, struct params *params, struct ferry_error *err)
{
	return detach_run(run_job, &(struct job){ action, params->fence }, err);
}

static int verb_fence_peer(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	int r = read_peer(&params->fence, err);

	if (r < 0)
		return r;
	params->fence.deadline = deadline_in(params->promotion_timeout_s * 1000);
	fence_file_lock(params->fence.resource, FENCE_FILE_ACTIVE); /* until exit */
	r = run_handler(fence_peer, &params->fence, err);
	if (r < 0)
		return r;
	peer_excluded = true;
	*cli_exit_code(cli) = EXIT_PEER_OUTDATED;
	return 0;
}

/*
 * This runs in the background, because DRBD calls it from its worker thread, which replicates
 * nothing until the handler returns.
 */
static int verb_unfence_peer(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return run_in_background(fence_end_resync, params, err);
}

static int verb_before_resync(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	int r = read_peer(&params->fence, err);

	if (r < 0)
		return r;
	if (!fence_resync_waits(&params->fence))
		return run_in_background(fence_before_resync, params, err);
	return run_handler(fence_before_resync, &params->fence, err);
}

static int verb_after_resync(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return run_in_background(fence_check_resync, params, err);
}

/*
 * This must not run in the background. DRBD 9 calls it from the thread that would resume I/O after
 * a reconnection, so I/O stays suspended until the ban is written.
 */
static int verb_quorum_lost(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return run_handler(fence_exclude, &params->fence, err);
}

static int verb_reconcile(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return run_in_background(fence_reconcile, params, err);
}

static int verb_exclude(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	return fence_exclude(&params->fence, err);
}

/*
 * Make saved memory stale before the resource continues with older data. An owner record on DRBD
 * returns to its older state together with the data, but one in the CIB does not.
 */
static int revoke_memory(const struct fence_opts *opts, struct ferry_error *err)
{
	struct drbd_conf conf;
	int r = drbd_conf_load(opts->resource, opts->deadline, &conf, err);

	if (r < 0)
		return r;
	/* This CIB is about to outrank the peer's, which may have newer records of other guests. */
	r = lineage_make_current(opts->deadline, err);
	if (r < 0)
		return r;
	return owner_revoke_by_drbd(&conf, opts->deadline, err);
}

static int verb_outdate_peer(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	int r;

	if (!params->yes)
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "%s: writes that only the peer has will be lost; confirm with "
				 "--yes",
				 params->fence.resource);
	r = fence_outdate_peer(&params->fence, revoke_memory, err);
	return error_wrap(err, r, "%s", params->fence.resource);
}

static int verb_outdate_cib(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	int r = cli_read_params(cli, params, err);

	if (r < 0)
		return r;
	if (!params->yes)
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "changes to the CIB that only an absent node has will be lost, "
				 "and so may saved memory; confirm with --yes");
	r = owner_shared_check_quorum(err);
	if (r < 0)
		return r;
	r = lineage_make_current(cli_deadline(cli), err);
	if (r < 0)
		return r;
	return cluster_outrank_absent(cli_deadline(cli), err);
}

static const struct cli_verb verbs[] = {
	{
		.name = "fence-peer",
		.id = V_FENCE_PEER,
		.run = verb_fence_peer,
		.shortdesc = "DRBD handler: wait until the peer cannot be promoted",
		.longdesc = "DRBD's fence-peer handler: wait until the peer cannot be promoted. "
			    "Refuses a promotion if this node is banned, if the peer is promoted, "
			    "or if the disk is only Consistent. Not limited by --timeout.",
	},
	{
		.name = "unfence-peer",
		.id = V_UNFENCE_PEER,
		.flags = VERB_QUIET,
		.run = verb_unfence_peer,
		.shortdesc = "DRBD handler: remove the ban once the peer is in sync",
		.longdesc = "DRBD's unfence-peer handler: remove this node's ban on its peers if "
			    "all replicas are in sync. Runs in the background.",
	},
	{
		.name = "before-resync-source",
		.id = V_BEFORE_RESYNC,
		.flags = VERB_QUIET,
		.run = verb_before_resync,
		.shortdesc = "DRBD handler: ban the peer that is about to be synchronized",
		.longdesc = "DRBD's before-resync-source handler: on a Primary, ban the peer until "
			    "its resync has ended. Follow it with \"|| true\", because DRBD "
			    "disconnects if this handler fails.",
	},
	{
		.name = "after-resync-target",
		.id = V_AFTER_RESYNC,
		.flags = VERB_QUIET,
		.run = verb_after_resync,
		.shortdesc = "DRBD handler: repeat a resync that has left the disk Outdated",
		.longdesc = "DRBD's after-resync-target handler, which three replicas need: if the "
			    "disk is still Outdated beside an UpToDate Primary, start a full "
			    "resync. Runs in the background.",
	},
	{
		.name = "quorum-lost",
		.id = V_QUORUM_LOST,
		.flags = VERB_QUIET,
		.run = verb_quorum_lost,
		.shortdesc = "DRBD handler: ban an outdated replica before I/O can resume",
		.longdesc =
			"DRBD 9's quorum-lost handler, which three replicas need: if the Primary "
			"has lost a replica that has outdated itself, wait until that is "
			"banned. Not limited by --timeout.",
	},
	{
		.name = "reconcile",
		.id = V_RECONCILE,
		.flags = VERB_QUIET,
		.run = verb_reconcile,
		.shortdesc = "Do the work of a handler that has died or was not called",
		.longdesc = "Remove a stale ban, or restore one that has disappeared from the CIB. "
			    "If I/O is suspended and no handler is running, do the handler's work "
			    "and resume I/O. Started by the monitor of ocf_ferry_drbd(7) when "
			    "needed; runs in the background.",
	},
	{
		.name = "exclude",
		.id = V_EXCLUDE,
		.flags = VERB_SLOW,
		.run = verb_exclude,
		.shortdesc = "On a new Primary, ban the replicas that are not connected",
		.longdesc =
			"Do the handler's work for a peer that DRBD takes for outdated already. "
			"With three nodes, each promotion runs this before the gate opens.",
	},
	{
		.name = "outdate-peer",
		.id = V_OUTDATE_PEER,
		.flags = VERB_SLOW,
		.run = verb_outdate_peer,
		.shortdesc = "Continue with the local data after losing the peer for good; "
			     "requires --yes",
	},
	{
		.name = "outdate-cib",
		.id = V_OUTDATE_CIB,
		.flags = VERB_SLOW,
		.run = verb_outdate_cib,
		.shortdesc = "Continue with this node's CIB after starting alone; requires --yes",
		.longdesc = "Let guests start whose owner record is only in the CIB, although an "
			    "absent node may have a newer one. See A LOST PEER.",
	},
	{ 0 },
};

static const struct cli_program program = {
	.name = "ferry-fence",
	.shortdesc = "Keep a disconnected DRBD peer from being promoted with outdated data",
	.params = param_table,
	.verbs = verbs,
	.strict_verbs = ~V_OUTDATE_CIB,
	.params_size = sizeof(struct params),
	.read_params = read_params,
};

int main(int argc, char **argv)
{
	int fd, code;

	/* The kernel starts its helpers without standard descriptors. */
	do
		fd = open("/dev/null", O_RDWR);
	while (fd >= 0 && fd <= STDERR_FILENO);
	cleanup_close(&fd);

	code = cli_main(&program, argc, argv);
	/* DRBD reads 3 to 7 as the peer's state, so no error may exit with its OCF code. */
	return peer_excluded || code <= OCF_ERR_ARGS ? code : OCF_ERR_GENERIC;
}
