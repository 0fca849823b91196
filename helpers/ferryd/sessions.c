/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/ferryd/sessions.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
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
#include "lib/util/log.h"
#include "lib/util/ocf.h"

#define SESSION_DATA (64ULL << 20)

#if defined(__SANITIZE_ADDRESS__)
#define SANITIZED 1 /* its shadow memory counts as data */
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define SANITIZED 1
#endif
#endif

int sessions_open(struct sessions *s, size_t max, int lock, struct ferry_error *err)
{
	size_t places = 2 * max;
	void *notes = mmap(NULL, places * sizeof *s->notes, PROT_READ | PROT_WRITE,
			   MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	*s = (struct sessions){ .max = max,
				.places = places,
				.pids = calloc(places, sizeof *s->pids),
				.who = calloc(places, sizeof *s->who),
				.lock = lock };
	if (notes == MAP_FAILED || !s->pids || !s->who) {
		free(take_ptr(s->pids));
		free(take_ptr(s->who));
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for %zu sessions", max);
	}
	s->notes = notes;
	return 0;
}

void sessions_close(struct sessions *s)
{
	if (s->notes)
		munmap(s->notes, s->places * sizeof *s->notes);
	free(s->pids);
	free(s->who);
	*s = (struct sessions){ .max = 0 };
}

static void __attribute__((noreturn)) session(const struct sessions *s, int fd,
					      const struct serve_opts *opts, pid_t parent)
{
	static const int ours[] = { SIGTERM, SIGHUP, SIGINT, SIGCHLD, SIGALRM };
	struct ferry_error err = FERRY_ERROR_INIT;
	int r;

	/* A session must not outlive ferryd; what it has received can be resumed. */
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	for (size_t i = 0; i < sizeof ours / sizeof *ours; i++)
		signal(ours[i], SIG_DFL);
	if (getppid() != parent)
		_exit(1);
	closelog(); /* its socket is closed next, and the sandbox allows no new one */
	privilege_close_files(fd, s->lock);
	openlog("ferryd", LOG_PID | LOG_NDELAY, LOG_DAEMON);
#ifndef SANITIZED
	setrlimit(RLIMIT_DATA, &(struct rlimit){ SESSION_DATA, SESSION_DATA });
#endif
	if (sandbox_enter(opts, fd, &err) < 0) {
		log_error("connection closed: %s", err.text);
		_exit(1);
	}
	r = transfer_serve(fd, opts, &err);
	if (r < 0)
		log_warning("%s", err.text);
	_exit(r < 0 ? 1 : 0);
}

/* A place for WHO, or -1 with the reason in the log. */
static int place_for(struct sessions *s, const struct admit_session *who)
{
	int place = -1, said;

	for (size_t i = 0; i < s->places; i++) {
		s->who[i].proved = s->notes[i].proved != 0;
		if (s->pids[i] == 0)
			place = (int)i;
	}
	said = place < 0 ? ADMIT_NO : admit(s->who, s->places, s->max, who);
	if (said >= 0) {
		kill(s->pids[said], SIGKILL);
		s->who[said].there = false;
	}
	if (said != ADMIT_NO)
		return place;
	/* In a flood, log only every 1000th refusal. */
	if (s->refused++ % 1000 == 0)
		log_warning("%zu sessions are under way: another connection is turned away", s->n);
	return -1;
}

bool sessions_accept(struct sessions *s, int listening, const struct serve_opts *o,
		     bool (*own)(void *arg, const char *address), void *arg)
{
	struct sockaddr_storage from = { .ss_family = AF_UNSPEC };
	socklen_t len = sizeof from;
	ferry_autoclose int fd = accept4(listening, (struct sockaddr *)&from, &len, SOCK_CLOEXEC);
	struct admit_session who = { .there = true, .since_ms = now_ms() };
	struct serve_opts opts = *o;
	pid_t parent = getpid(), pid;
	char address[INET6_ADDRSTRLEN];
	int place;

	if (fd < 0)
		return false;
	listen_source(&from, who.from, address);
	/* A node's users, and guests behind its NAT, have the node's address, too, but not root's
	 * ports. IPv4 has the port at the same place. */
	who.own = ntohs(((struct sockaddr_in *)&from)->sin_port) < IPPORT_RESERVED &&
		  own(arg, address);
	place = place_for(s, &who);
	if (place < 0)
		return true;
	memset(&s->notes[place], 0, sizeof s->notes[place]);
	opts.note = &s->notes[place];
	pid = fork();
	if (pid == 0)
		session(s, fd, &opts, parent);
	if (pid < 0) {
		log_error("no process for a session: %s", strerror(errno));
		return true;
	}
	s->pids[place] = pid;
	s->who[place] = who;
	s->n++;
	s->served++;
	return true;
}

bool sessions_ended(struct sessions *s, pid_t pid, int status)
{
	for (size_t i = 0; i < s->places; i++) {
		if (s->pids[i] != pid)
			continue;
		if (WIFSIGNALED(status) && WTERMSIG(status) != SIGTERM && s->notes[i].proved)
			log_warning("the session with %.*s was ended by signal %d",
				    (int)sizeof s->notes[i].node, s->notes[i].node,
				    WTERMSIG(status));
		s->pids[i] = 0;
		s->who[i].there = false;
		s->n--;
		return true;
	}
	return false;
}

void sessions_signal(const struct sessions *s, int sig)
{
	for (size_t i = 0; i < s->places; i++)
		if (s->pids[i] > 0)
			kill(s->pids[i], sig);
}

size_t sessions_cancel(const struct sessions *s, const char *name)
{
	size_t n = 0;

	for (size_t i = 0; i < s->places; i++) {
		if (!s->who[i].there ||
		    strncmp(s->notes[i].name, name, sizeof s->notes[i].name - 1) != 0)
			continue;
		kill(s->pids[i], SIGUSR1);
		n++;
	}
	return n;
}

/* A session's text may be half changed, and comes from the peer: limit its length, and replace what
 * could break JSON or a terminal. */
static struct json_object *text_of(const char *p, size_t size)
{
	char buf[256];
	size_t n = 0;

	for (; n + 1 < sizeof buf && n < size && p[n]; n++)
		buf[n] = p[n] > ' ' && p[n] < 0x7f ? p[n] : '?';
	buf[n] = '\0';
	return json_object_new_string(buf);
}

struct json_object *sessions_json(const struct sessions *s)
{
	struct json_object *list = json_object_new_array();

	for (size_t i = 0; i < s->places; i++) {
		const struct serve_note *n = &s->notes[i];
		struct json_object *o;

		if (!s->who[i].there)
			continue;
		o = json_object_new_object();
		json_object_object_add(o, "pid", json_object_new_int(s->pids[i]));
		json_object_object_add(o, "proved", json_object_new_boolean(n->proved != 0));
		json_object_object_add(o, "node", text_of(n->node, sizeof n->node));
		json_object_object_add(o, "way",
				       json_object_new_string(!n->name[0]  ? "idle"
							      : n->sending ? "sends"
									   : "receives"));
		json_object_object_add(o, "name", text_of(n->name, sizeof n->name));
		json_object_object_add(o, "size", json_object_new_uint64(n->size));
		json_object_object_add(o, "done", json_object_new_uint64(n->done));
		json_object_object_add(o, "seconds",
				       json_object_new_int64(
					       (now_ms() -
						(n->begun_ms ? n->begun_ms : s->who[i].since_ms)) /
					       1000));
		json_object_array_add(list, o);
	}
	return list;
}
