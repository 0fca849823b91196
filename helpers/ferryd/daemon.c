/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferryd's main loop: catalog messages, IPC requests, connections and signals. */
#include "helpers/ferryd/daemon.h"

#include <errno.h>
#include <glib.h>
#include <poll.h>
#include <qb/qbloop.h>
#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "helpers/ferryd/pidfile.h"
#include "helpers/ferryd/privilege.h"
#include "helpers/ferryd/sandbox.h"
#include "helpers/ferryd/sessions.h"
#include "helpers/ferryd/stores.h"
#include "lib/catalog/ipc.h"
#include "lib/cluster/cpg.h"
#include "lib/transfer/frame.h"
#include "lib/transfer/key.h"
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/json.h"
#include "lib/util/log.h"

#define ANNOUNCE_DELAY_NS (20 * NS_PER_MS) /* members that join together share one announcement */
#define ANNOUNCE_RETRY_NS (500 * NS_PER_MS)
#define STOP_GRACE_NS (3000 * NS_PER_MS) /* from SIGTERM to SIGKILL for sessions */
#define ACCEPT_BATCH 64 /* connections per loop iteration */
#define RESERVED_FDS 128 /* for IPC, CPG and the stores */
#define LOCATE_MAX 128 /* checkpoints per reply */

struct daemon {
	const struct daemon_opts *opts;
	struct serve_opts serve;
	struct transfer_key key;
	int pidfile_fd, listen_fd;
	int64_t start_ms;
	bool stopping;
	qb_loop_t *loop;
	qb_loop_timer_handle announce_timer;
	struct sessions sessions;
	struct stores *stores;
	struct group *group;
	struct catalog catalog; /* member 0 is this process, with node id 0, even without CPG */
	struct catalog_message self; /* template for announcements */
};

/* Catalog */

static int broadcast(struct daemon *daemon, const struct catalog_message *msg,
		     struct ferry_error *err)
{
	ferry_autofree char *text = NULL;
	int r = catalog_to_json(msg, &text, err);

	if (r < 0)
		return r;
	return group_send(daemon->group, text, strlen(text), err);
}

static void schedule_announce(struct daemon *daemon, uint64_t delay_ns);

/* Build one announcement, starting at OFFSET of the N local ENTRIES. */
static struct catalog_message build_announce(const struct daemon *daemon,
					     const struct catalog_entry *entries, size_t n,
					     size_t offset)
{
	struct catalog_message msg = daemon->self;

	catalog_fill_announce(&msg, entries, n, offset);
	if (msg.first)
		listen_local_addresses(&msg.sources);
	return msg;
}

/* Announce all local checkpoints, in as many messages as necessary. */
static void announce(void *arg)
{
	struct daemon *daemon = arg;
	const struct catalog_member *local = &daemon->catalog.members[0];
	struct ferry_error err = FERRY_ERROR_INIT;
	size_t offset = 0;
	int r = 0;

	daemon->announce_timer = 0;
	/*
	 * Wait for the first scan: an empty list would tell the peers that this node has no
	 * checkpoints.
	 */
	if (!local->node[0])
		return;
	do {
		struct catalog_message msg =
			build_announce(daemon, local->entries, local->n, offset);

		r = broadcast(daemon, &msg, &err);
		offset += msg.n;
	} while (r == 0 && offset < local->n);
	if (r == -EAGAIN)
		schedule_announce(daemon, ANNOUNCE_RETRY_NS);
	else if (r < 0 && r != -ENOTCONN)
		log_warning("cannot announce checkpoints: %s", err.text);
}

static void schedule_announce(struct daemon *daemon, uint64_t delay_ns)
{
	if (!daemon->announce_timer)
		qb_loop_timer_add(daemon->loop, QB_LOOP_MED, delay_ns, daemon, announce,
				  &daemon->announce_timer);
}

static void update_catalog(struct daemon *daemon, enum catalog_event_type type, uint32_t nodeid,
			   uint32_t pid, const struct catalog_message *msg)
{
	const struct catalog_event event = { type, nodeid, pid, msg };

	call_or_warn(catalog_apply, &daemon->catalog, &event);
}

static void on_member(void *arg, uint32_t nodeid, uint32_t pid, bool joined)
{
	struct daemon *daemon = arg;

	update_catalog(daemon, joined ? CATALOG_JOIN : CATALOG_LEAVE, nodeid, pid, NULL);
	if (joined)
		schedule_announce(daemon, ANNOUNCE_DELAY_NS);
}

/* NODEID is 0 for this process. */
static void handle_message(struct daemon *daemon, uint32_t nodeid, uint32_t pid,
			   const struct catalog_message *msg)
{
	/* Our own entries come directly from on_stores_changed(). */
	if (nodeid != 0 || msg->kind != CATALOG_ANNOUNCE)
		update_catalog(daemon, CATALOG_MESSAGE, nodeid, pid, msg);
	if (msg->kind == CATALOG_EXPIRE)
		stores_expire(daemon->stores, msg->domain, msg->uuid, msg->epoch);
}

static void on_message(void *arg, uint32_t nodeid, uint32_t pid, const char *text, size_t len)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct catalog_message msg;
	int r = catalog_from_json(text, len, &msg, &err);

	if (r == 0)
		handle_message(arg, nodeid, pid, &msg);
	else if (r != -ENOTSUP) /* a newer version may send unknown kinds */
		log_warning("invalid catalog message from node %u: %s", nodeid, err.text);
}

static void on_stores_changed(void *arg, const struct catalog_entry *entries, size_t n,
			      bool partial)
{
	struct daemon *daemon = arg;
	size_t offset = 0;

	daemon->self.partial = partial;
	do {
		struct catalog_message msg = build_announce(daemon, entries, n, offset);

		update_catalog(daemon, CATALOG_MESSAGE, 0, 0, &msg);
		offset += msg.n;
	} while (offset < n);
	schedule_announce(daemon, ANNOUNCE_DELAY_NS);
}

/* IPC requests */

/* Append an object that says how to reach MEMBER, and return it. LIST owns it. */
static struct json_object *append_member(struct json_object *list,
					 const struct catalog_member *member)
{
	struct json_object *obj = json_append_object(list);

	json_add_string(obj, "node", member->node);
	json_add_string(obj, "address", member->address[0] ? member->address : member->node);
	json_add_int(obj, "port", member->port);
	return obj;
}

static void list_members(struct json_object *list, const struct daemon *daemon)
{
	array_for_each (member, daemon->catalog.members, daemon->catalog.n) {
		struct json_object *obj = append_member(list, member);

		json_add_bool(obj, "partial", member->partial);
		json_add_int(obj, "checkpoints", (int64_t)member->n);
	}
}

static int handle_locate(struct daemon *daemon, struct json_object *request,
			 struct json_object *reply, struct ferry_error *err)
{
	struct catalog_match matches[LOCATE_MAX];
	struct json_object *list;
	char domain[NAME_SIZE];
	size_t n;

	if (json_read_string(request, "domain", domain_name_valid, domain, sizeof domain, err) < 0)
		return -EINVAL;
	n = catalog_locate(&daemon->catalog, domain, matches, LOCATE_MAX);
	list = json_add_array(reply, "held");
	for (size_t i = 0; i < n; i++)
		catalog_entry_to_json(matches[i].entry, append_member(list, matches[i].member));
	list_members(json_add_array(reply, "members"), daemon);
	return 0;
}

/* CPG delivers the message to its sender too. Without CPG, handle it directly. */
static int handle_expire(struct daemon *daemon, struct json_object *request,
			 struct json_object *reply, struct ferry_error *err)
{
	struct catalog_message msg = { 0 };
	int r = catalog_expiry_from_json(request, &msg, err);

	if (r < 0)
		return r;
	if (group_joined(daemon->group))
		r = broadcast(daemon, &msg, err);
	else
		handle_message(daemon, 0, 0, &msg);
	if (r < 0)
		return r;
	json_add_int(reply, "members", (int64_t)daemon->catalog.n);
	return 0;
}

static int handle_cancel(struct daemon *daemon, struct json_object *request,
			 struct json_object *reply, struct ferry_error *err)
{
	char name[FRAME_NAME_SIZE];

	if (json_read_string(request, "name", frame_path_valid, name, sizeof name, err) < 0)
		return -EINVAL;
	json_add_u64(reply, "sessions", sessions_cancel(&daemon->sessions, name));
	return 0;
}

static void list_stores(struct json_object *list, const struct daemon *daemon)
{
	const struct catalog_member *local = &daemon->catalog.members[0];

	for (const char *const *dir = daemon->opts->stores; *dir; dir++) {
		struct json_object *obj = json_append_object(list);
		uint64_t n = 0, bytes = 0;

		for (size_t i = 0; i < local->n; i++) {
			if (strcmp(local->entries[i].store, *dir) != 0)
				continue;
			n++;
			bytes += local->entries[i].bytes;
		}
		json_add_string(obj, "store", *dir);
		json_add_u64(obj, "checkpoints", n);
		json_add_u64(obj, "bytes", bytes);
	}
}

static int handle_status(struct daemon *daemon, struct json_object *obj)
{
	json_add_string(obj, "version", PACKAGE_VERSION);
	json_add_int(obj, "pid", getpid());
	json_add_string(obj, "node", daemon->self.node);
	json_add_string(obj, "address", daemon->self.address);
	json_add_int(obj, "port", daemon->self.port);
	json_add_string(obj, "key", daemon->opts->key);
	json_add_bool(obj, "plain", daemon->serve.plain);
	json_add_bool(obj, "landlock", sandbox_landlock_abi() > 0);
	json_add_int(obj, "seconds", (now_ms() - daemon->start_ms) / 1000);
	json_add_bool(obj, "group", group_joined(daemon->group));
	list_members(json_add_array(obj, "members"), daemon);
	json_add_int(obj, "max_sessions", (int64_t)daemon->sessions.max);
	json_add_u64(obj, "served", daemon->sessions.served);
	json_add_u64(obj, "refused", daemon->sessions.refused);
	sessions_describe(json_add_array(obj, "sessions"), &daemon->sessions);
	list_stores(json_add_array(obj, "stores"), daemon);
	return 0;
}

static int on_request(void *arg, const char *op, struct json_object *request,
		      struct json_object *reply, struct ferry_error *err)
{
	struct daemon *daemon = arg;

	if (strcmp(op, "ping") == 0)
		return 0;
	if (strcmp(op, "who") == 0)
		return handle_locate(daemon, request, reply, err);
	if (strcmp(op, "expire") == 0)
		return handle_expire(daemon, request, reply, err);
	if (strcmp(op, "cancel") == 0)
		return handle_cancel(daemon, request, reply, err);
	if (strcmp(op, "status") == 0)
		return handle_status(daemon, reply);
	return error_fail(err, ENOTSUP, "unknown request \"%s\"; ferryd is older than its client",
			  op);
}

/* Connections and signals */

static int32_t on_connection(int32_t fd, int32_t events, void *arg)
{
	struct daemon *daemon = arg;

	for (int i = 0; i < ACCEPT_BATCH; i++)
		if (!sessions_accept(&daemon->sessions, fd, &daemon->serve, &daemon->catalog))
			break;
	return 0;
}

static int32_t on_child(int32_t sig, void *arg)
{
	struct daemon *daemon = arg;
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0)
		if (!sessions_child_exited(&daemon->sessions, pid, status))
			stores_child_exited(daemon->stores, pid);
	if (daemon->stopping && daemon->sessions.n == 0)
		qb_loop_stop(daemon->loop);
	return 0;
}

static void kill_sessions(void *arg)
{
	struct daemon *daemon = arg;

	log_warning("killing %zu sessions that did not exit", daemon->sessions.n);
	sessions_signal(&daemon->sessions, SIGKILL);
	qb_loop_stop(daemon->loop);
}

/*
 * Leave the group first, so that no node tries to fetch from this one. Then terminate the sessions;
 * their transfers can be resumed.
 */
static int32_t on_terminate(int32_t sig, void *arg)
{
	struct daemon *daemon = arg;
	qb_loop_timer_handle timer;

	if (daemon->stopping)
		return 0;
	daemon->stopping = true;
	qb_loop_poll_del(daemon->loop, daemon->listen_fd);
	close(take_fd(&daemon->listen_fd));
	group_leave(take_ptr(daemon->group));
	sessions_signal(&daemon->sessions, SIGTERM);
	if (daemon->sessions.n == 0 || qb_loop_timer_add(daemon->loop, QB_LOOP_HIGH, STOP_GRACE_NS,
							 daemon, kill_sessions, &timer) < 0)
		qb_loop_stop(daemon->loop);
	return 0;
}

/* Reload the key. Running sessions keep the old one. */
static int32_t on_reload(int32_t sig, void *arg)
{
	struct ferry_error err = FERRY_ERROR_INIT;
	struct daemon *daemon = arg;
	struct transfer_key key;

	if (daemon->serve.plain)
		return 0;
	if (key_load(daemon->opts->key, &key, &err) < 0) {
		log_error("%s; keeping the previous key", err.text);
		return 0;
	}
	daemon->key = key;
	log_info("reloaded key %s", daemon->opts->key);
	return 0;
}

/* Startup and shutdown */

static int add_loop_sources(struct daemon *daemon)
{
	static const struct {
		int sig;
		qb_loop_signal_dispatch_fn fn;
	} signals[] = {
		{ SIGCHLD, on_child },
		{ SIGTERM, on_terminate },
		{ SIGINT, on_terminate },
		{ SIGHUP, on_reload },
	};

	for (size_t i = 0; i < G_N_ELEMENTS(signals); i++) {
		qb_loop_signal_handle handle;
		int r = qb_loop_signal_add(daemon->loop, QB_LOOP_HIGH, signals[i].sig, daemon,
					   signals[i].fn, &handle);

		if (r < 0)
			return r;
	}
	return qb_loop_poll_add(daemon->loop, QB_LOOP_MED, daemon->listen_fd, POLLIN, daemon,
				on_connection);
}

static int init_loop(struct daemon *daemon, struct ferry_error *err)
{
	static const struct group_events events = { on_member, on_message };
	int r = -ENOMEM;

	daemon->loop = qb_loop_create();
	if (daemon->loop)
		r = add_loop_sources(daemon);
	if (r < 0)
		return error_errno(err, -r, "cannot set up the main loop");

	update_catalog(daemon, CATALOG_JOIN, 0, 0, NULL);
	r = stores_open(daemon->loop, &daemon->serve, on_stores_changed, daemon, &daemon->stores,
			err);
	if (r < 0)
		return r;
	r = ferryd_ipc_open(daemon->loop, on_request, daemon, err);
	if (r < 0)
		return r;
	daemon->group = group_join(daemon->loop, "ferry-transfer", &events, daemon);
	return 0;
}

static int daemon_init(struct daemon *daemon, struct ferry_error *err)
{
	const struct daemon_opts *opts = daemon->opts;
	int r;

	daemon->serve = (struct serve_opts){
		.node = opts->node,
		.stores = opts->stores,
		.files = opts->files,
		.run = TRANSFER_RUN,
		.plain = opts->plain,
		.key = opts->plain ? NULL : &daemon->key,
	};
	daemon->self.port = opts->port;
	g_strlcpy(daemon->self.node, opts->node, sizeof daemon->self.node);

	if (!opts->plain) {
		r = key_load(opts->key, &daemon->key, err);
		if (r < 0)
			return r;
	}
	r = sandbox_check(err);
	if (r < 0)
		return r;
	r = pidfile_lock(&daemon->pidfile_fd, err);
	if (r < 0)
		return r;
	r = listen_open(&opts->listen, opts->port, &daemon->listen_fd, daemon->self.address, err);
	if (r < 0)
		return r;

	r = privilege_drop((size_t)opts->max_sessions + RESERVED_FDS, err);
	if (r < 0)
		return r;
	r = sessions_open(&daemon->sessions, (size_t)opts->max_sessions, daemon->pidfile_fd, err);
	if (r < 0)
		return r;
	return init_loop(daemon, err);
}

static void daemon_free(struct daemon *daemon)
{
	group_leave(daemon->group);
	ferryd_ipc_close();
	stores_close(daemon->stores);
	if (daemon->announce_timer)
		qb_loop_timer_del(daemon->loop, daemon->announce_timer);
	if (daemon->loop)
		qb_loop_destroy(daemon->loop);
	sessions_close(&daemon->sessions);
	catalog_clear(&daemon->catalog);
	cleanup_close(&daemon->listen_fd);
	cleanup_close(&daemon->pidfile_fd);
	g_free(daemon);
}

int daemon_run(const struct daemon_opts *opts, void (*ready)(void *arg), void *arg,
	       struct ferry_error *err)
{
	struct daemon *daemon = g_new0(struct daemon, 1);
	int r;

	daemon->opts = opts;
	daemon->listen_fd = daemon->pidfile_fd = -1;
	daemon->start_ms = now_ms();
	/* Lead a process group, so that a stop can kill sessions that outlive ferryd. */
	if (getpgrp() != getpid())
		setpgid(0, 0);

	r = daemon_init(daemon, err);
	if (r == 0) {
		log_info("listening on port %u, %s", opts->port,
			 opts->plain ? "without encryption or authentication" : "with TLS");
		ready(arg);
		qb_loop_run(daemon->loop);
	}
	daemon_free(daemon);
	return r;
}
