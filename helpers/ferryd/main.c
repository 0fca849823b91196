/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferryd and ocf:ferry:receiver: parameters, verbs and actions. The main loop is in daemon.c. */
#include <errno.h>
#include <glib.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <syslog.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include "helpers/common/background.h"
#include "helpers/common/cli.h"
#include "helpers/common/watchdog.h"
#include "helpers/ferryd/daemon.h"
#include "helpers/ferryd/pidfile.h"
#include "helpers/ferryd/privilege.h"
#include "helpers/ferryd/sandbox.h"
#include "lib/catalog/ipc.h"
#include "lib/transfer/key.h"
#include "lib/transfer/serve.h"
#include "lib/util/cleanup.h"
#include "lib/util/detach.h"
#include "lib/util/findings.h"
#include "lib/util/io.h"
#include "lib/util/json.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/store_name.h"

/* Far longer than a healthy ferryd needs */
#define PING_TIMEOUT_MS 5000
/* The part of the stop timeout that is reserved for SIGKILL */
#define KILL_RESERVE_MS 10000

/* cli_verb.id */
enum {
	V_RUN = 1 << 0,
	V_START = 1 << 1,
	V_STOP = 1 << 2,
	V_MONITOR = 1 << 3,
	V_VALIDATE = 1 << 4,
};

struct params {
	struct daemon_opts daemon;
	int level;
};

static int parse_address(const struct param *param, const char *value, void *field,
			 struct ferry_error *err)
{
	return listen_parse(value, field, err);
}

static int invalid_stores(struct ferry_error *err)
{
	return param_invalid(err, "expected up to %d absolute paths separated by colons",
			     DAEMON_STORES_MAX);
}

static int parse_stores(const struct param *param, const char *value, void *field,
			struct ferry_error *err)
{
	/* Static, because the result points into it. */
	static char list[DAEMON_STORES_MAX * STORE_NAME_SIZE];
	const char **stores = field;
	char *rest = list, *dir;
	size_t n = 0;

	if (strlen(value) >= sizeof list)
		return invalid_stores(err);
	strcpy(list, value);
	while ((dir = strsep(&rest, ":"))) {
		if (n == DAEMON_STORES_MAX || dir[0] != '/' || !store_name_valid(dir))
			return invalid_stores(err);
		stores[n++] = dir;
	}
	stores[n] = NULL;
	return 0;
}

static const struct param_type address_type = { "string", "ADDRESS", parse_address };
static const struct param_type stores_type = { "string", "DIRS", parse_stores };

static const struct param param_table[] = {
	{
		.name = "port",
		PARAM_INT(daemon.port, 1, 65535),
		.default_value = G_STRINGIFY(TRANSFER_PORT),
		.shortdesc = "TCP port",
		.longdesc = "The TCP port to listen on. It must be open between the nodes.",
	},
	{
		.name = "address",
		PARAM_CUSTOM(daemon.listen, address_type),
		.shortdesc = "Address or network to listen on",
		.longdesc = "The address that ferryd listens on and announces to the other nodes: "
			    "a local IPv4 or IPv6 address, or a network in which each node has "
			    "one, such as 10.1.0.0/24. If unset, ferryd listens on all addresses "
			    "and is reached by its node name.",
	},
	{
		.name = "stores",
		PARAM_CUSTOM(daemon.stores, stores_type),
		.default_value = STORE_DEFAULT,
		.shortdesc = "Checkpoint directories, separated by colons",
		.longdesc = "Up to 16 checkpoint directories, separated by colons. List the "
			    "checkpoint_store of every guest. A directory is used only if root "
			    "owns it and nobody else can write to it.",
	},
	{
		.name = "files",
		PARAM_STRING(daemon.files, param_path),
		.default_value = TRANSFER_FILES,
		.flags = PARAM_OPTION,
		.metavar = "DIR",
		.shortdesc = "Directory for other files",
	},
	{
		.name = "key",
		PARAM_STRING(daemon.key, param_path),
		.default_value = TRANSFER_KEY,
		.metavar = "FILE",
		.shortdesc = "File with the shared secret",
		.longdesc = "File with the secret shared by all nodes: at least 32 bytes, "
			    "accessible only to root. It encrypts and authenticates transfers, so "
			    "anyone who has it can send checkpoints. The default is the key made "
			    "by corosync-keygen, which Corosync itself need not use.",
	},
	{
		.name = "plain",
		PARAM_BOOL(daemon.plain),
		.default_value = "false",
		.shortdesc = "Disable encryption and authentication",
		.longdesc = "Disable encryption and authentication. Use this only on an isolated "
			    "network: anyone who can connect can read guest memory and fill the "
			    "stores.",
	},
	{
		.name = "max_sessions",
		PARAM_INT(daemon.max_sessions, 1, DAEMON_SESSIONS_MAX),
		.default_value = "32",
		.shortdesc = "Maximum number of connections",
		.longdesc = "Maximum number of concurrent connections. A transfer usually has two, "
			    "and each uses up to 64 MiB of memory. Unauthenticated peers may use a "
			    "quarter of them, or half if they connect from cluster nodes.",
	},
	{
		PARAM_NODE,
		.longdesc = "Cluster name of the local node, if it differs from uname -n. Peers "
			    "must use exactly this name, or an address.",
	},
	{ PARAM_LEVEL(level), .verbs = V_VALIDATE },
	{ 0 },
};

/* Invalid values are added to FINDINGS, and are 0 or NULL in PARAMS. */
static void collect_params(const struct cli *cli, struct params *params, struct findings *findings)
{
	*params = (struct params){ .daemon.node = cli_node(cli) };
	cli_collect_params(cli, params, findings);
}

static int read_params(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	collect_params(cli, params, &findings);
	return findings_report(&findings, err);
}

/* SOCKET_NAME is $NOTIFY_SOCKET from before ferryd cleared its environment, or NULL. */
static void notify_systemd(void *socket_name)
{
	int r;

	if (!socket_name || !*(char *)socket_name)
		return;
	if (setenv("NOTIFY_SOCKET", socket_name, true) < 0)
		r = -errno;
	else
		r = sd_notify(true, "READY=1");
	if (r < 0)
		log_warning("cannot notify systemd of readiness: %s", strerror(-r));
}

static int verb_run(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	g_autofree char *socket_name = g_strdup(getenv("NOTIFY_SOCKET"));

	watchdog_disarm();
	return daemon_run(&params->daemon, notify_systemd, socket_name, err);
}

static int ping(const struct cli *cli, struct ferry_error *err)
{
	json_auto struct json_object *reply = NULL;

	return ferryd_request(JSON_STRINGS({ "op", "ping" }),
			      deadline_min(cli_deadline(cli), PING_TIMEOUT_MS), &reply, err);
}

static void notify_parent(void *self)
{
	detach_succeed(self);
}

static int run_detached(void *arg, struct detached *self, struct ferry_error *err)
{
	int r = background_redirect(err);

	if (r < 0)
		return r;
	openlog("ferryd", LOG_PID, LOG_DAEMON);
	if (chdir("/") < 0)
		return error_errno(err, errno, "/");
	r = daemon_run(arg, notify_parent, self, err);
	log_info("exiting%s%s", r < 0 ? ": " : "", r < 0 ? err->text : "");
	return r;
}

static int verb_start(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	pid_t pid = 0;
	int r = pidfile_query(&pid, err);

	if (r < 0)
		return r;
	if (pid != 0)
		return ping(cli, err);
	privilege_close_files(-1, -1);
	return detach_run(run_detached, &params->daemon, err);
}

static int verb_stop(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct ferry_error invalid = FERRY_ERROR_INIT;
	pid_t pid;
	int r = pidfile_query(&pid, err);

	/* An invalid parameter must not prevent the stop. */
	if (read_params(cli, params, &invalid) < 0)
		log_warning("%s; stopping anyway", invalid.text);
	if (r < 0 || pid == 0)
		return r;
	if (pid > 0)
		kill(pid, SIGTERM);
	if (pidfile_wait(deadline_reserve(cli_deadline(cli), 2, KILL_RESERVE_MS), NULL) == 0)
		return 0;
	r = pidfile_query(&pid, err);
	if (r < 0 || pid == 0)
		return r;
	if (pid > 0) {
		log_warning("ferryd did not exit in time; sending SIGKILL");
		kill(-pid, SIGKILL);
	}
	return pidfile_wait(cli_deadline(cli), err);
}

static int verb_monitor(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	pid_t pid = 0;
	int r = pidfile_query(&pid, err);

	if (r < 0)
		return r;
	if (pid == 0) {
		*cli_exit_code(cli) = OCF_NOT_RUNNING;
		return 0;
	}
	r = ping(cli, err);
	return error_wrap(err, r, "ferryd is running but unresponsive");
}

static void validate_host(const struct daemon_opts *opts, struct findings *findings)
{
	char announced[ADDRESS_SIZE];
	struct transfer_key key;
	ferry_autoclose int fd = -1;
	pid_t pid = 0;

	if (!opts->plain && opts->key)
		key_load(opts->key, &key, findings_next(findings));
	for (const char *const *dir = opts->stores; *dir; dir++) {
		int r = io_can_make_dirs(*dir);

		if (r < 0)
			error_set(findings_next(findings), OCF_ERR_INSTALLED, -r,
				  "stores: %s: %s; give a writable directory", *dir, strerror(-r));
	}
	sandbox_check(findings_next(findings));
	if (opts->port && pidfile_query(&pid, findings_next(findings)) == 0 && pid == 0)
		listen_open(&opts->listen, opts->port, &fd, announced, findings_next(findings));
}

static int verb_validate(const struct cli *cli, struct params *params, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	collect_params(cli, params, &findings);
	if (params->level >= 10)
		validate_host(&params->daemon, &findings);
	return findings_report(&findings, err);
}

static const struct cli_verb verbs[] = {
	{
		.name = "run",
		.id = V_RUN,
		.run = verb_run,
		.shortdesc = "Run in the foreground until SIGTERM",
		.longdesc = "Run in the foreground until SIGTERM, ignoring --timeout. Logs to "
			    "standard error, and notifies systemd when ready.",
	},
	{
		.name = "start",
		.id = V_START,
		.run = verb_start,
		.shortdesc = "Start in the background",
		.longdesc = "Start in the background, logging to syslog. Returns when ferryd "
			    "accepts connections and local requests. Succeeds if it is already "
			    "running.",
	},
	{
		.name = "stop",
		.id = V_STOP,
		.run = verb_stop,
		.shortdesc = "Stop ferryd and all sessions",
		.longdesc = "Stop ferryd and all sessions, however it was started. Unfinished "
			    "transfers leave partial files, from which ferry-xfer(8) resumes.",
	},
	{
		.name = "monitor",
		.id = V_MONITOR,
		.flags = VERB_QUIET,
		.run = verb_monitor,
		.shortdesc = "Check whether ferryd responds",
		.longdesc = "Exit with 0 if ferryd responds, 7 if neither ferryd nor a session is "
			    "running, and 1 otherwise.",
	},
	{
		.name = "validate",
		.id = V_VALIDATE,
		.flags = VERB_QUIET,
		.run = verb_validate,
		.shortdesc = "Validate the parameters and, at level 10, the host",
		.longdesc = "Validate the parameters. At --level 10, also check the key, that the "
			    "stores are writable, that the sandbox works, and that ferryd can "
			    "listen on the address. All problems are reported, one per line.",
	},
	{ 0 },
};

static const struct cli_action actions[] = {
	{ .name = "start", .verb = V_START, .timeout = 20 },
	{ .name = "stop", .verb = V_STOP, .timeout = 40 },
	{ .name = "monitor", .verb = V_MONITOR, .timeout = 20, .interval = 30 },
	{ .name = "status", .verb = V_MONITOR },
	{ .name = "validate-all", .verb = V_VALIDATE, .timeout = 20 },
	{ 0 },
};

static bool is_stopped(const struct cli *cli)
{
	pid_t pid;

	return pidfile_query(&pid, NULL) == 0 && pid == 0;
}

static const struct cli_agent agent = {
	.name = "receiver",
	.actions = actions,
	.is_stopped = is_stopped,
	.shortdesc = "Manages ferryd, which transfers checkpoints between nodes",
	.longdesc = "Manages ferryd, which receives checkpoints from ferry-xfer(8) on other nodes "
		    "and serves the local ones. Configure one clone for the whole cluster, as in "
		    "the example checkpoint-peers.crm.\n"
		    "No guest depends on it. While it is down, guests keep running and checkpoints "
		    "stay on the node that wrote them; interrupted transfers resume when it is "
		    "back. Use no constraints between it and a guest except the example's "
		    "orderings, and keep on-fail=block for stop: otherwise a disk that hangs "
		    "during a transfer would get the node fenced.",
};

static const struct cli_program program = {
	.name = "ferryd",
	.shortdesc = "Receive and serve checkpoints and other files",
	.params = param_table,
	.verbs = verbs,
	.strict_verbs = ~(V_STOP | V_VALIDATE),
	.params_size = sizeof(struct params),
	.read_params = read_params,
	.agent = &agent,
};

int main(int argc, char **argv)
{
	return cli_main(&program, argc, argv);
}
