/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Forking, tracking and signalling session processes. */
#include "helpers/ferryd/sessions.h"

#include <errno.h>
#include <glib.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <syslog.h>
#include <unistd.h>

#include "helpers/ferryd/listen.h"
#include "helpers/ferryd/privilege.h"
#include "helpers/ferryd/sandbox.h"
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/json.h"
#include "lib/util/log.h"

#define SESSION_DATA_LIMIT (64ULL << 20)

#if defined(__SANITIZE_ADDRESS__)
#define SANITIZED 1 /* ASan's shadow memory counts against RLIMIT_DATA */
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define SANITIZED 1
#endif
#endif

int sessions_open(struct sessions *sessions, size_t max, int pidfile_fd, struct ferry_error *err)
{
	size_t slots = 2 * max;
	struct session_status *status = mmap(NULL, slots * sizeof *status, PROT_READ | PROT_WRITE,
					     MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	if (status == MAP_FAILED)
		return error_fail(err, ENOMEM, "cannot allocate %zu sessions", max);
	*sessions = (struct sessions){
		.max = max,
		.slots = slots,
		.pids = g_new0(pid_t, slots),
		.peers = g_new0(struct admit_session, slots),
		.status = status,
		.pidfile_fd = pidfile_fd,
	};
	return 0;
}

void sessions_close(struct sessions *sessions)
{
	if (sessions->status)
		munmap(sessions->status, sessions->slots * sizeof *sessions->status);
	g_free(sessions->pids);
	g_free(sessions->peers);
	*sessions = (struct sessions){ .max = 0 };
}

static void __attribute__((noreturn)) session_main(const struct sessions *sessions, int fd,
						   const struct serve_opts *opts, pid_t parent)
{
	static const int handled[] = { SIGTERM, SIGHUP, SIGINT, SIGCHLD, SIGALRM };
	struct ferry_error err = FERRY_ERROR_INIT;
	int r;

	/* A session must not outlive ferryd; what it has received can be resumed. */
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	for (size_t i = 0; i < sizeof handled / sizeof *handled; i++)
		signal(handled[i], SIG_DFL);
	if (getppid() != parent)
		_exit(1);
	closelog(); /* its socket is closed next, and the sandbox allows no new one */
	privilege_close_files(fd, sessions->pidfile_fd);
	openlog("ferryd", LOG_PID | LOG_NDELAY, LOG_DAEMON);
#ifndef SANITIZED
	setrlimit(RLIMIT_DATA, &(struct rlimit){ SESSION_DATA_LIMIT, SESSION_DATA_LIMIT });
#endif
	if (sandbox_enter(opts, fd, &err) < 0) {
		log_error("connection closed: %s", err.text);
		_exit(1);
	}
	r = call_or_warn(transfer_serve, fd, opts);
	_exit(r < 0 ? 1 : 0);
}

/* Find a slot for PEER, evicting another session if necessary. Returns -1 if refused. */
static int assign_slot(struct sessions *sessions, const struct admit_session *peer)
{
	int slot = -1, verdict = ADMIT_NO;

	for (size_t i = 0; i < sessions->slots; i++) {
		sessions->peers[i].authenticated = sessions->status[i].authenticated != 0;
		if (sessions->pids[i] == 0)
			slot = (int)i;
	}
	if (slot >= 0)
		verdict = admit(sessions->peers, sessions->slots, sessions->max, peer);
	if (verdict >= 0) {
		kill(sessions->pids[verdict], SIGKILL);
		sessions->peers[verdict].active = false;
	}
	if (verdict != ADMIT_NO)
		return slot;
	/* In a flood, log only every 1000th refusal. */
	if (sessions->refused++ % 1000 == 0)
		log_warning("connection refused: %zu sessions are running", sessions->n);
	return -1;
}

bool sessions_accept(struct sessions *sessions, int listen_fd, const struct serve_opts *opts,
		     const struct catalog *catalog)
{
	struct sockaddr_storage from = { .ss_family = AF_UNSPEC };
	socklen_t len = sizeof from;
	ferry_autoclose int fd = accept4(listen_fd, (struct sockaddr *)&from, &len, SOCK_CLOEXEC);
	struct admit_session peer = { .active = true, .start_ms = now_ms() };
	struct serve_opts session_opts = *opts;
	pid_t parent = getpid(), pid;
	char address[INET6_ADDRSTRLEN];
	int slot;

	if (fd < 0)
		return false;
	listen_format_address(&from, peer.address, address);
	/*
	 * A node's users, and guests behind its NAT, share its address but cannot use privileged
	 * ports. The port is at the same offset for IPv4 and IPv6.
	 */
	peer.cluster = ntohs(((struct sockaddr_in *)&from)->sin_port) < IPPORT_RESERVED &&
		       catalog_has_address(catalog, address);
	slot = assign_slot(sessions, &peer);
	if (slot < 0)
		return true;
	memset(&sessions->status[slot], 0, sizeof sessions->status[slot]);
	session_opts.status = &sessions->status[slot];
	pid = fork();
	if (pid == 0)
		session_main(sessions, fd, &session_opts, parent);
	if (pid < 0) {
		log_error("cannot fork a session: %s", strerror(errno));
		return true;
	}
	sessions->pids[slot] = pid;
	sessions->peers[slot] = peer;
	sessions->n++;
	sessions->served++;
	return true;
}

bool sessions_child_exited(struct sessions *sessions, pid_t pid, int status)
{
	for (size_t i = 0; i < sessions->slots; i++) {
		if (sessions->pids[i] != pid)
			continue;
		if (WIFSIGNALED(status) && WTERMSIG(status) != SIGTERM &&
		    sessions->status[i].authenticated)
			log_warning("session with %.*s killed by signal %d",
				    (int)sizeof sessions->status[i].node, sessions->status[i].node,
				    WTERMSIG(status));
		sessions->pids[i] = 0;
		sessions->peers[i].active = false;
		sessions->n--;
		return true;
	}
	return false;
}

void sessions_signal(const struct sessions *sessions, int sig)
{
	for (size_t i = 0; i < sessions->slots; i++)
		if (sessions->pids[i] > 0)
			kill(sessions->pids[i], sig);
}

size_t sessions_cancel(const struct sessions *sessions, const char *name)
{
	size_t n = 0;

	for (size_t i = 0; i < sessions->slots; i++) {
		if (!sessions->peers[i].active || strncmp(sessions->status[i].name, name,
							  sizeof sessions->status[i].name - 1) != 0)
			continue;
		kill(sessions->pids[i], SIGUSR1);
		n++;
	}
	return n;
}

/*
 * Status strings come from the peer and may be torn. Bound their length, and replace characters
 * that could break JSON or a terminal.
 */
static struct json_object *sanitized_string(const char *text, size_t size)
{
	char buf[256];
	size_t n = 0;

	for (; n + 1 < sizeof buf && n < size && text[n]; n++)
		buf[n] = text[n] > ' ' && text[n] < 0x7f ? text[n] : '?';
	buf[n] = '\0';
	return json_object_new_string(buf);
}

static const char *direction_name(const struct session_status *status)
{
	if (!status->name[0])
		return "idle";
	return status->sending ? "sends" : "receives";
}

static void describe_session(struct json_object *obj, const struct sessions *sessions, size_t slot)
{
	const struct session_status *status = &sessions->status[slot];
	int64_t start_ms = status->start_ms ? status->start_ms : sessions->peers[slot].start_ms;

	json_add_int(obj, "pid", sessions->pids[slot]);
	json_add_bool(obj, "proved", status->authenticated != 0);
	json_add(obj, "node", sanitized_string(status->node, sizeof status->node));
	json_add_string(obj, "direction", direction_name(status));
	json_add(obj, "name", sanitized_string(status->name, sizeof status->name));
	json_add_u64(obj, "size", status->size);
	json_add_u64(obj, "done", status->done);
	json_add_int(obj, "seconds", (now_ms() - start_ms) / 1000);
}

void sessions_describe(struct json_object *list, const struct sessions *sessions)
{
	for (size_t i = 0; i < sessions->slots; i++)
		if (sessions->peers[i].active)
			describe_session(json_append_object(list), sessions, i);
}
