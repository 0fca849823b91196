/* SPDX-License-Identifier: GPL-2.0-or-later */
/* DRBD's fence-peer and unfence-peer handlers for a Pacemaker cluster: ferry-fence(8). */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <syslog.h>

#include "helpers/common/cli.h"
#include "lib/fence/fence.h"
#include "lib/fence/file.h"
#include "lib/util/cleanup.h"
#include "lib/util/detach.h"
#include "lib/util/ids.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

#define EXIT_PEER_OUTDATED 4 /* drbd.conf(5), fence-peer */
#define DRBD_NODE_ID_MAX 31

static bool peer_excluded;

static const struct cli_option options[] = {
	{ "drbd-resource", "NAME", NULL, "the DRBD resource; default: $DRBD_RESOURCE" },
	{ "promotion-timeout", "SECONDS", "75", "how long a promotion waits for fencing" },
	{ "yes", NULL, NULL, "accept the loss of writes that only the peer has" },
	{ NULL, NULL, NULL, NULL },
};

static void log_to_syslog(void *arg, enum log_level level, const char *line)
{
	static const int priorities[] = { LOG_ERR, LOG_WARNING, LOG_NOTICE, LOG_DEBUG };

	(void)arg;
	syslog(LOG_DAEMON | priorities[level], "%s", line);
}

static int read_opts(const struct cli *c, struct fence_opts *opts, struct ferry_error *err)
{
	*opts = (struct fence_opts){
		.resource = getenv("DRBD_RESOURCE"),
		.host = cli_node(c),
		.peer_node_id = -1,
		.deadline = cli_deadline(c),
	};
	if (cli_get(c, "drbd-resource"))
		return cli_get_name(c, "drbd-resource", &opts->resource, err);
	if (!opts->resource || !name_valid(opts->resource))
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "DRBD_RESOURCE='%.60s' is no resource name; give --drbd-resource",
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

/* Nobody reads a handler's stderr, and it has no time limit. */
static int run_handler(action_fn *action, const struct fence_opts *opts, struct ferry_error *err)
{
	int r;

	cli_watchdog_disarm();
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

	/* The caller may be reading these until they are closed. */
	if (!freopen("/dev/null", "w", stdout) || !freopen("/dev/null", "w", stderr))
		return -errno;
	signal(SIGTERM, SIG_DFL);
	fence_file_lock(job->opts.resource, FENCE_FILE_ACTIVE); /* until exit */
	detach_succeed(self);
	return run_handler(job->action, &job->opts, err);
}

static int run_in_background(action_fn *action, const struct cli *c, struct ferry_error *err)
{
	struct job job = { .action = action };
	int r = read_opts(c, &job.opts, err);

	return r < 0 ? r : detach_run(run_job, &job, err);
}

static int verb_fence_peer(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct fence_opts opts;
	int64_t seconds;
	int r;

	if (read_opts(c, &opts, err) < 0 || read_peer(&opts, err) < 0 ||
	    cli_get_int(c, "promotion-timeout", 1, 86400, &seconds, err) < 0)
		return -EINVAL;
	opts.deadline = deadline_in(seconds * 1000);
	fence_file_lock(opts.resource, FENCE_FILE_ACTIVE); /* until exit */
	r = run_handler(fence_peer, &opts, err);
	if (r < 0)
		return r;
	peer_excluded = true;
	*ret_code = EXIT_PEER_OUTDATED;
	return 0;
}

/* DRBD calls this from its worker thread, which replicates nothing until the handler returns. */
static int verb_unfence_peer(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	(void)ret_code;
	return run_in_background(fence_update_ban, c, err);
}

static int verb_reconcile(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	(void)ret_code;
	return run_in_background(fence_reconcile, c, err);
}

static int verb_outdate_peer(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct fence_opts opts;
	int r = read_opts(c, &opts, err);

	(void)ret_code;
	if (r < 0)
		return r;
	if (!cli_flag(c, "yes"))
		return error_set(err, OCF_ERR_ARGS, EINVAL,
				 "%s: writes that only the peer has will be lost; give --yes",
				 opts.resource);
	r = fence_outdate_peer(&opts, err);
	error_context(err, "%s", opts.resource);
	return r;
}

static const struct cli_verb verbs[] = {
	{ "fence-peer", "DRBD's handler: wait until the peer cannot be promoted", "",
	  "drbd-resource promotion-timeout", false, verb_fence_peer },
	{ "unfence-peer", "DRBD's handler: remove the ban once the peer is in sync", "",
	  "drbd-resource", true, verb_unfence_peer },
	{ "reconcile", "do the work of a handler that has died or was not called", "drbd-resource",
	  "", true, verb_reconcile },
	{ "outdate-peer", "continue with this node's data, because the peer is lost for good",
	  "drbd-resource", "yes", false, verb_outdate_peer },
	{ NULL, NULL, NULL, NULL, false, NULL },
};

static const struct cli_program program = {
	.name = "ferry-fence",
	.summary = "keeps a disconnected DRBD peer from being promoted with outdated data",
	.patient = "outdate-peer",
	.options = options,
	.verbs = verbs,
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
	/* DRBD takes 3 to 7 for verdicts on the peer, so no error may exit with its OCF code. */
	return peer_excluded || code <= OCF_ERR_ARGS ? code : OCF_ERR_GENERIC;
}
