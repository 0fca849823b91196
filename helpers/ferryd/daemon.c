/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/ferryd/daemon.h"

#include <errno.h>
#include <poll.h>
#include <qb/qbloop.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "helpers/ferryd/daemon_priv.h"
#include "helpers/ferryd/pidfile.h"
#include "helpers/ferryd/privilege.h"
#include "helpers/ferryd/sandbox.h"
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

#define MS (1000ULL * 1000)
#define TELL_NS (20 * MS) /* so that members that join together get one message */
#define TELL_AGAIN_NS (500 * MS)
#define END_NS (3000 * MS) /* for sessions to end, before they are killed */
#define AT_ONCE 64 /* connections accepted in a row before anything else has its turn */
#define FILES_OF_ITS_OWN 128 /* descriptors: IPC, the group, the stores */

/* ---- the group ---- */

static int tell(struct daemon *d, struct catalog_message *m)
{
	ferry_autofree char *text = NULL;
	struct ferry_error err = FERRY_ERROR_INIT;
	int r = catalog_to_json(m, &text, &err);

	if (r == 0)
		r = group_send(d->group, text, strlen(text), &err);
	if (r < 0 && r != -ENOTCONN && r != -EAGAIN)
		log_warning("the group is not told: %s", err.text);
	return r;
}

static void tell_soon(struct daemon *d, uint64_t ns);

/* The message about this node's checkpoints HELD, N in all, from number AT on. */
static struct catalog_message part(const struct daemon *d, const struct catalog_entry *held,
				   size_t n, size_t at)
{
	struct catalog_message m = d->self;

	m.first = at == 0;
	if (m.first)
		listen_own(&m.from);
	m.n = n - at < CATALOG_PART ? n - at : CATALOG_PART;
	for (size_t i = 0; i < m.n; i++)
		m.held[i] = held[at + i];
	return m;
}

/* Announce all of this node's checkpoints, in as many messages as it takes. */
static void tell_all(void *arg)
{
	struct daemon *d = arg;
	const struct catalog_member *own = &d->table.members[0];
	size_t at = 0;
	int r = 0;

	d->telling = 0;
	do {
		struct catalog_message m = part(d, own->held, own->n, at);

		r = tell(d, &m);
		at += m.n;
	} while (r == 0 && at < own->n);
	if (r == -EAGAIN)
		tell_soon(d, TELL_AGAIN_NS);
}

static void tell_soon(struct daemon *d, uint64_t ns)
{
	if (!d->telling)
		qb_loop_timer_add(d->loop, QB_LOOP_MED, ns, d, tell_all, &d->telling);
}

static void next(struct daemon *d, enum catalog_what what, uint32_t nodeid, uint32_t pid,
		 const struct catalog_message *m)
{
	const struct catalog_event ev = { what, nodeid, pid, m };
	struct ferry_error err = FERRY_ERROR_INIT;

	if (catalog_apply(&d->table, &ev, &err) < 0)
		log_warning("%s", err.text);
}

static void on_member(void *arg, uint32_t nodeid, uint32_t pid, bool here)
{
	struct daemon *d = arg;

	next(d, here ? CATALOG_JOIN : CATALOG_LEAVE, nodeid, pid, NULL);
	if (here)
		tell_soon(d, TELL_NS);
}

void daemon_heard(struct daemon *d, uint32_t nodeid, uint32_t pid, const struct catalog_message *m)
{
	/* This process knows its own checkpoints first-hand. */
	if (nodeid != 0 || m->kind != CATALOG_ANNOUNCE)
		next(d, CATALOG_MESSAGE, nodeid, pid, m);
	if (m->kind == CATALOG_EXPIRE)
		stores_forget(d->stores, m->domain, m->epoch);
}

static void on_message(void *arg, uint32_t nodeid, uint32_t pid, const char *text, size_t len)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct catalog_message m;
	int r = catalog_from_json(text, len, &m, &err);

	if (r == 0)
		daemon_heard(arg, nodeid, pid, &m);
	else if (r != -ENOTSUP) /* a newer Ferry may send more kinds */
		log_warning("a message of node %u is not understood: %s", nodeid, err.text);
}

static void on_held(void *arg, const struct catalog_entry *held, size_t n)
{
	struct daemon *d = arg;
	size_t at = 0;

	do {
		struct catalog_message m = part(d, held, n, at);

		next(d, CATALOG_MESSAGE, 0, 0, &m);
		at += m.n;
	} while (at < n);
	tell_soon(d, TELL_NS);
}

/* ---- signals ---- */

static bool is_own(void *arg, const char *address)
{
	const struct daemon *d = arg;

	return catalog_has_address(&d->table, address);
}

static int32_t on_connection(int32_t fd, int32_t events, void *arg)
{
	struct daemon *d = arg;

	(void)events;
	for (int i = 0; i < AT_ONCE && sessions_accept(&d->sessions, fd, &d->serve, is_own, d); i++)
		;
	return 0;
}

static int32_t on_child(int32_t sig, void *arg)
{
	struct daemon *d = arg;
	int status;
	pid_t pid;

	(void)sig;
	while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
		if (!sessions_ended(&d->sessions, pid, status))
			stores_ended(d->stores, pid);
	if (d->ending && d->sessions.n == 0)
		qb_loop_stop(d->loop);
	return 0;
}

static void kill_sessions(void *arg)
{
	struct daemon *d = arg;

	log_warning("%zu sessions do not end: killed", d->sessions.n);
	sessions_signal(&d->sessions, SIGKILL);
	qb_loop_stop(d->loop);
}

/* First leave the group, so that nobody tries to fetch from here any more; then end the sessions,
 * whose transfers can be resumed. */
static int32_t on_end(int32_t sig, void *arg)
{
	struct daemon *d = arg;
	qb_loop_timer_handle timer;

	(void)sig;
	if (d->ending)
		return 0;
	d->ending = true;
	qb_loop_poll_del(d->loop, d->listening);
	close(take_fd(&d->listening));
	group_leave(take_ptr(d->group));
	sessions_signal(&d->sessions, SIGTERM);
	if (d->sessions.n == 0 ||
	    qb_loop_timer_add(d->loop, QB_LOOP_HIGH, END_NS, d, kill_sessions, &timer) < 0)
		qb_loop_stop(d->loop);
	return 0;
}

/* The key may have been changed. Sessions that are under way keep theirs. */
static int32_t on_hangup(int32_t sig, void *arg)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct daemon *d = arg;
	struct transfer_key key;

	(void)sig;
	if (d->serve.plain)
		return 0;
	if (key_load(d->opts->key, &key, &err) < 0) {
		log_error("%s; going on with the key that was there before", err.text);
		return 0;
	}
	d->key = key;
	log_info("the key %s has been read again", d->opts->key);
	return 0;
}

/* ---- life ---- */

static int set_up_loop(struct daemon *d, struct ferry_error *err)
{
	static const struct group_events events = { on_member, on_message };
	static const struct {
		int sig;
		qb_loop_signal_dispatch_fn fn;
	} signals[] = { { SIGCHLD, on_child },
			{ SIGTERM, on_end },
			{ SIGINT, on_end },
			{ SIGHUP, on_hangup } };
	qb_loop_signal_handle handle;
	int r = 0;

	d->loop = qb_loop_create();
	if (!d->loop)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for a main loop");
	for (size_t i = 0; r == 0 && i < sizeof signals / sizeof *signals; i++)
		r = qb_loop_signal_add(d->loop, QB_LOOP_HIGH, signals[i].sig, d, signals[i].fn,
				       &handle);
	if (r == 0)
		r = qb_loop_poll_add(d->loop, QB_LOOP_MED, d->listening, POLLIN, d, on_connection);
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r, "the main loop cannot be set up: %s",
				 strerror(-r));
	next(d, CATALOG_JOIN, 0, 0, NULL);
	r = stores_open(d->loop, &d->serve, on_held, d, &d->stores, err);
	if (r == 0)
		r = ferryd_ipc_open(d->loop, daemon_answer, d, &d->ipc, err);
	if (r == 0)
		r = group_join(d->loop, &events, d, &d->group, err);
	return r;
}

static int set_up(struct daemon *d, struct ferry_error *err)
{
	const struct daemon_opts *opts = d->opts;
	int r = opts->plain ? 0 : key_load(opts->key, &d->key, err);

	d->serve = (struct serve_opts){ .node = opts->node,
					.stores = opts->stores,
					.files = opts->files,
					.run = TRANSFER_RUN,
					.plain = opts->plain,
					.key = opts->plain ? NULL : &d->key };
	if (r == 0)
		r = sandbox_check(err);
	if (r == 0)
		r = daemon_lock_take(&d->lock, err);
	if (r == 0)
		r = listen_open(&opts->where, opts->port, &d->listening, d->self.address, err);
	d->self.port = opts->port;
	memcpy(d->self.node, opts->node, strnlen(opts->node, sizeof d->self.node - 1));
	if (r == 0)
		r = privilege_drop((size_t)opts->max_sessions + FILES_OF_ITS_OWN, err);
	if (r == 0)
		r = sessions_open(&d->sessions, (size_t)opts->max_sessions, d->lock, err);
	return r < 0 ? r : set_up_loop(d, err);
}

static void tear_down(struct daemon *d)
{
	group_leave(d->group);
	ferryd_ipc_close(d->ipc);
	stores_close(d->stores);
	if (d->telling)
		qb_loop_timer_del(d->loop, d->telling);
	if (d->loop)
		qb_loop_destroy(d->loop);
	sessions_close(&d->sessions);
	catalog_clear(&d->table);
	if (d->listening >= 0)
		close(d->listening);
	if (d->lock >= 0)
		close(d->lock);
	free(d);
}

int daemon_run(const struct daemon_opts *opts, void (*ready)(void *arg), void *arg,
	       struct ferry_error *err)
{
	struct daemon *d = calloc(1, sizeof *d); /* it contains a message: too large for a stack */
	int r;

	if (!d)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory for ferryd");
	d->opts = opts;
	d->listening = d->lock = -1;
	d->begun_ms = now_ms();
	/* Lead a process group, so that a stop can kill the sessions even if ferryd has died before
	 * them. */
	if (getpgrp() != getpid())
		setpgid(0, 0);
	r = set_up(d, err);
	if (r == 0) {
		log_info("listening on port %u, for %s", opts->port,
			 opts->plain ? "everybody: neither encrypted nor authenticated"
				     : "who has the key");
		ready(arg);
		qb_loop_run(d->loop);
	}
	tear_down(d);
	return r;
}
