/* SPDX-License-Identifier: GPL-2.0-or-later */
/* DRBD's fence-peer and unfence-peer handlers for a Pacemaker cluster: ferry-fence(8). */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <syslog.h>

#include "helpers/common/cli.h"
#include "lib/fence/fence.h"
#include "lib/util/cleanup.h"
#include "lib/util/log.h"
#include "lib/util/detach.h"
#include "lib/fence/file.h"
#include "lib/util/ids.h"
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

static int read_opts(const struct cli *c, struct fence_opts *o, struct ferry_error *e)
{
	*o = (struct fence_opts){
		.resource = getenv("DRBD_RESOURCE"),
		.host = cli_node(c),
		.peer_node_id = -1,
		.deadline = cli_deadline(c),
	};
	if (cli_get(c, "drbd-resource"))
		return cli_get_name(c, "drbd-resource", &o->resource, e);
	if (!o->resource || !name_valid(o->resource))
		return error_set(e, OCF_ERR_ARGS, EINVAL,
				 "DRBD_RESOURCE='%.60s' is no resource name; give --drbd-resource",
				 o->resource ? o->resource : "");
	return 0;
}

/* drbdadm names the peer in DRBD_PEERS with DRBD 8.4, and by its node-id with DRBD 9. */
static int read_peer(struct fence_opts *o, struct ferry_error *e)
{
	const char *id = getenv("DRBD_PEER_NODE_ID");
	char name[32], *end;
	long n;

	if (!id) {
		o->peer_host = getenv("DRBD_PEERS");
		return 0;
	}
	n = strtol(id, &end, 10);
	if (end == id || *end || n < 0 || n > DRBD_NODE_ID_MAX)
		return error_set(e, OCF_ERR_ARGS, EINVAL,
				 "DRBD_PEER_NODE_ID='%.20s': expected 0 to %d", id,
				 DRBD_NODE_ID_MAX);
	o->peer_node_id = (int)n;
	snprintf(name, sizeof name, "DRBD_NODE_ID_%d", o->peer_node_id);
	o->peer_host = getenv(name);
	return 0;
}

typedef int action_fn(const struct fence_opts *o, struct ferry_error *e);

/* Nobody reads a handler's stderr, and it has no time limit. */
static int run_handler(action_fn *action, const struct fence_opts *o, struct ferry_error *e)
{
	int r;

	cli_watchdog_disarm();
	log_set_sink(log_to_syslog, NULL);
	r = action(o, e);
	if (r < 0)
		log_msg(r == -ECANCELED ? LOG_LEVEL_INFO : LOG_LEVEL_ERROR, "%s: %s", o->resource,
			e->text);
	return r;
}

struct job {
	action_fn *action;
	struct fence_opts opts;
};

static int run_job(void *arg, struct detached *self, struct ferry_error *e)
{
	const struct job *job = arg;

	/* The caller may be reading these until they are closed. */
	if (!freopen("/dev/null", "w", stdout) || !freopen("/dev/null", "w", stderr))
		return -errno;
	signal(SIGTERM, SIG_DFL);
	fence_file_lock(job->opts.resource, FENCE_FILE_ACTIVE); /* until exit */
	detach_succeed(self);
	return run_handler(job->action, &job->opts, e);
}

static int run_in_background(action_fn *action, const struct cli *c, struct ferry_error *e)
{
	struct job job = { .action = action };
	int r = read_opts(c, &job.opts, e);

	return r < 0 ? r : detach_run(run_job, &job, e);
}

static int verb_fence_peer(const struct cli *c, int *ret_code, struct ferry_error *e)
{
	struct fence_opts o;
	int64_t seconds;
	int r;

	if (read_opts(c, &o, e) < 0 || read_peer(&o, e) < 0 ||
	    cli_get_int(c, "promotion-timeout", 1, 86400, &seconds, e) < 0)
		return -EINVAL;
	o.deadline = deadline_in(seconds * 1000);
	fence_file_lock(o.resource, FENCE_FILE_ACTIVE); /* until exit */
	r = run_handler(fence_peer, &o, e);
	if (r < 0)
		return r;
	peer_excluded = true;
	*ret_code = EXIT_PEER_OUTDATED;
	return 0;
}

/* DRBD calls this from its worker thread, which replicates nothing until the handler returns. */
static int verb_unfence_peer(const struct cli *c, int *ret_code, struct ferry_error *e)
{
	(void)ret_code;
	return run_in_background(fence_update_ban, c, e);
}

static int verb_reconcile(const struct cli *c, int *ret_code, struct ferry_error *e)
{
	(void)ret_code;
	return run_in_background(fence_reconcile, c, e);
}

static int verb_outdate_peer(const struct cli *c, int *ret_code, struct ferry_error *e)
{
	struct fence_opts o;
	int r = read_opts(c, &o, e);

	(void)ret_code;
	if (r < 0)
		return r;
	if (!cli_flag(c, "yes"))
		return error_set(e, OCF_ERR_ARGS, EINVAL,
				 "%s: writes that only the peer has will be lost; give --yes",
				 o.resource);
	r = fence_outdate_peer(&o, e);
	error_context(e, "%s", o.resource);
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
