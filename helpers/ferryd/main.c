/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferryd: receives and sends memory dumps. Here it is started, checked and stopped; its main loop
 * is in helpers/ferryd/daemon.c. */
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <syslog.h>
#include <unistd.h>

#include "helpers/common/cli.h"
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
#include "lib/util/log.h"
#include "lib/util/ocf.h"
#include "lib/util/store_name.h"

#define ANSWER_MS 5000 /* far longer than a healthy ferryd needs */
#define KILL_MS \
	10000 /* part of a stop's time that is kept for killing what does not end by itself */

#define SETTINGS "port address stores files key plain max-sessions node"

static const struct cli_option options[] = {
	{ "port", "N", "7480", "TCP port to listen on" },
	{ "address", "ADDRESS", NULL,
	  "where to listen: an address of this node, or a network such as 10.1.0.0/24; default: "
	  "everywhere" },
	{ "stores", "DIRS", STORE_DEFAULT, "directories of checkpoints, separated by colons" },
	{ "files", "DIR", TRANSFER_FILES, "directory of other files" },
	{ "key", "FILE", TRANSFER_KEY, "the secret that all nodes share" },
	{ "plain", "BOOL", "false",
	  "neither encrypted nor authenticated: for a network that nobody else can reach" },
	{ "max-sessions", "N", "32", "connections at a time" },
	{ "node", "NAME", NULL, "this node's name in the cluster; default: uname -n" },
	{ "level", "N", "0", "OCF check level: 0, or 10 for a look at the host" },
	{ NULL, NULL, NULL, NULL },
};

static int read_stores(const struct cli *c, struct daemon_opts *opts, struct ferry_error *err)
{
	static char
		list[DAEMON_STORES_MAX * STORE_NAME_SIZE]; /* static, because OPTS points into it */
	char *rest = list, *dir;
	size_t n = 0;

	if (strlen(cli_get(c, "stores")) >= sizeof list)
		return cli_refuse(c, "stores", err,
				  "give at most %d directories, with a colon between them",
				  DAEMON_STORES_MAX);
	strcpy(list, cli_get(c, "stores"));
	while ((dir = strsep(&rest, ":"))) {
		if (n == DAEMON_STORES_MAX || dir[0] != '/' || !store_name_valid(dir))
			return cli_refuse(c, "stores", err,
					  "give absolute paths of directories, at most %d, with a "
					  "colon between them",
					  DAEMON_STORES_MAX);
		opts->stores[n++] = dir;
	}
	opts->stores[n] = NULL;
	return 0;
}

/* What is invalid is added to FINDINGS, and is 0 or NULL in OPTS. */
static void collect_opts(const struct cli *c, struct daemon_opts *opts, struct findings *findings)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int64_t port = 0;

	cli_get_int(c, "port", 1, 65535, &port, findings_next(findings));
	*opts = (struct daemon_opts){ .port = (uint16_t)port, .node = cli_node(c) };
	if (listen_parse(cli_get(c, "address"), &opts->where, &why) < 0)
		cli_refuse(c, "address", findings_next(findings), "%s", why.text);
	read_stores(c, opts, findings_next(findings));
	cli_get_path(c, "files", &opts->files, findings_next(findings));
	cli_get_path(c, "key", &opts->key, findings_next(findings));
	cli_get_bool(c, "plain", &opts->plain, findings_next(findings));
	cli_get_int(c, "max-sessions", 1, DAEMON_SESSIONS_MAX, &opts->max_sessions,
		    findings_next(findings));
}

static int read_opts(const struct cli *c, struct daemon_opts *opts, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;

	collect_opts(c, opts, &findings);
	return findings_report(&findings, err);
}

/* ---- run ---- */

/* Tell systemd, if it has started this: sd_notify(3). */
static void tell_systemd(void *arg)
{
	const char *path = arg;
	struct sockaddr_un to = { .sun_family = AF_UNIX };
	size_t len = path ? strlen(path) : 0;
	ferry_autoclose int fd = -1;

	if (len == 0 || len >= sizeof to.sun_path)
		return;
	memcpy(to.sun_path, path, len);
	if (to.sun_path[0] == '@')
		to.sun_path[0] = '\0';
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd < 0 || sendto(fd, "READY=1", 7, 0, (struct sockaddr *)&to,
			     (socklen_t)(offsetof(struct sockaddr_un, sun_path) + len)) < 0)
		log_warning("systemd is not told that ferryd is ready: %s", strerror(errno));
}

static int verb_run(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	const char *socket_name = getenv("NOTIFY_SOCKET");
	ferry_autofree char *notify = socket_name ? strdup(socket_name) : NULL;
	struct daemon_opts opts;
	int r = read_opts(c, &opts, err);

	(void)ret_code;
	cli_watchdog_disarm();
	return r < 0 ? r : daemon_run(&opts, tell_systemd, notify, err);
}

/* ---- start, stop, monitor ---- */

static int ping(const struct cli *c, struct ferry_error *err)
{
	struct json_object *question = json_object_new_object(), *answer = NULL;
	int r;

	json_object_object_add(question, "ask", json_object_new_string("ping"));
	r = ferryd_request(question, deadline_min(cli_deadline(c), ANSWER_MS), &answer, err);
	json_object_put(answer);
	return r;
}

static void to_syslog(void *arg, enum log_level level, const char *line)
{
	static const int priorities[] = { LOG_ERR, LOG_WARNING, LOG_INFO, LOG_DEBUG };

	(void)arg;
	syslog(priorities[level], "%s", line);
}

static void tell_starter(void *self)
{
	detach_succeed(self);
}

static int in_background(void *arg, struct detached *self, struct ferry_error *err)
{
	ferry_autoclose int null = open("/dev/null", O_RDWR | O_CLOEXEC);
	int r;

	/* Whoever started ferryd may wait until its output is closed. */
	for (int fd = 0; fd <= STDERR_FILENO; fd++)
		if (null < 0 || dup2(null, fd) < 0)
			return error_set(err, OCF_ERR_GENERIC, errno, "/dev/null: %s",
					 strerror(errno));
	openlog("ferryd", LOG_PID, LOG_DAEMON);
	log_set_sink(to_syslog, NULL);
	if (chdir("/") < 0)
		return error_set(err, OCF_ERR_GENERIC, errno, "/: %s", strerror(errno));
	r = daemon_run(arg, tell_starter, self, err);
	log_info("ended%s%s", r < 0 ? ": " : "", r < 0 ? err->text : "");
	return r;
}

static int verb_start(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct daemon_opts opts;
	pid_t pid = 0;
	int r = read_opts(c, &opts, err);

	(void)ret_code;
	if (r == 0)
		r = daemon_lock_look(&pid, err);
	if (r == 0 && pid != 0)
		return ping(c, err);
	if (r < 0)
		return r;
	privilege_close_files(-1, -1);
	return detach_run(in_background, &opts, err);
}

static int verb_stop(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct daemon_opts opts;
	pid_t pid;
	int r = daemon_lock_look(&pid, err);

	(void)ret_code;
	/* A bad setting must not keep ferryd from being stopped. */
	if (read_opts(c, &opts, &why) < 0)
		log_warning("%s; a stop needs none of it", why.text);
	if (r < 0 || pid == 0)
		return r;
	if (pid > 0)
		kill(pid, SIGTERM);
	if (daemon_lock_wait(deadline_reserve(cli_deadline(c), 2, KILL_MS), NULL) == 0)
		return 0;
	r = daemon_lock_look(&pid, err);
	if (r == 0 && pid > 0) {
		log_warning("ferryd does not end: killed");
		kill(-pid, SIGKILL);
	}
	return r < 0 || pid == 0 ? r : daemon_lock_wait(cli_deadline(c), err);
}

static int verb_monitor(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct daemon_opts opts;
	pid_t pid = 0;
	int r = read_opts(c, &opts, err);

	if (r == 0)
		r = daemon_lock_look(&pid, err);
	if (r < 0)
		return r;
	if (pid == 0) {
		*ret_code = OCF_NOT_RUNNING;
		return 0;
	}
	r = ping(c, err);
	error_context(err, "ferryd runs, and is not well");
	return r;
}

static void validate_host(const struct daemon_opts *opts, struct findings *findings)
{
	char told[ADDRESS_SIZE];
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
	if (opts->port && daemon_lock_look(&pid, findings_next(findings)) == 0 && pid == 0)
		listen_open(&opts->where, opts->port, &fd, told, findings_next(findings));
}

static int verb_validate(const struct cli *c, int *ret_code, struct ferry_error *err)
{
	struct findings findings = FINDINGS_INIT;
	struct daemon_opts opts;
	int64_t level = 0;

	(void)ret_code;
	collect_opts(c, &opts, &findings);
	cli_get_int(c, "level", 0, 20, &level, findings_next(&findings));
	if (level >= 10)
		validate_host(&opts, &findings);
	return findings_report(&findings, err);
}

static const struct cli_verb verbs[] = {
	{ "run", "listen, until a SIGTERM comes", "", SETTINGS, false, verb_run },
	{ "start", "the same in the background; returns when it can be reached", "", SETTINGS,
	  false, verb_start },
	{ "stop", "end ferryd and every session", "", SETTINGS, false, verb_stop },
	{ "monitor", "0 if ferryd answers, 7 if nothing of it runs, 1 if it does not answer", "",
	  SETTINGS, true, verb_monitor },
	{ "validate", "check the parameters; at level 10 key, stores, sandbox and address too", "",
	  SETTINGS " level", true, verb_validate },
	{ NULL, NULL, NULL, NULL, false, NULL },
};

static bool nothing_here(const struct cli *c)
{
	pid_t pid;

	(void)c;
	return daemon_lock_look(&pid, NULL) == 0 && pid == 0;
}

static const struct cli_program program = {
	.name = "ferryd",
	.summary = "receives memory dumps and other files, and gives them, at the speed of the "
		   "wire",
	.stop = "stop",
	.nothing_here = nothing_here,
	.options = options,
	.verbs = verbs,
};

int main(int argc, char **argv)
{
	return cli_main(&program, argc, argv);
}
