/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/cluster/cpg.h"

#include <corosync/cpg.h>
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "lib/util/log.h"
#include "lib/util/ocf.h"

#define AGAIN_NS (1000ULL * 1000 * 1000)

struct group {
	qb_loop_t *loop;
	const struct group_events *ev;
	void *arg;
	cpg_handle_t cpg;
	int fd; /* -1: not connected */
	uint32_t nodeid; /* this node's */
	bool joined, lost; /* lost: the loss of corosync was already logged */
	qb_loop_timer_handle again;
	size_t n;
	struct cpg_address members[CPG_MEMBERS_MAX];
};

static void try_again(struct group *g);

static bool is_self(const struct group *g, uint32_t nodeid, uint32_t pid)
{
	return nodeid == g->nodeid && pid == (uint32_t)getpid();
}

static void tell_member(const struct group *g, const struct cpg_address *who, bool here)
{
	if (!is_self(g, who->nodeid, who->pid))
		g->ev->member(g->arg, who->nodeid, who->pid, here);
}

/* Must not be called from a callback: cpg_dispatch() still uses the handle afterwards. */
static void disconnect(struct group *g)
{
	if (g->fd >= 0) {
		qb_loop_poll_del(g->loop, g->fd);
		cpg_finalize(g->cpg);
	}
	g->fd = -1;
	g->joined = false;
	while (g->n > 0) {
		g->n--;
		tell_member(g, &g->members[g->n], false);
	}
}

static void lost(struct group *g, const char *what, cs_error_t why)
{
	if (!g->lost)
		log_warning("corosync: %s (%d): this node is alone until it is back", what,
			    (int)why);
	g->lost = true;
	disconnect(g);
	try_again(g);
}

static struct group *group_of(cpg_handle_t cpg)
{
	void *g = NULL;

	return cpg_context_get(cpg, &g) == CS_OK ? g : NULL;
}

static void on_members(cpg_handle_t cpg, const struct cpg_name *name,
		       const struct cpg_address *members, size_t n, const struct cpg_address *gone,
		       size_t ngone, const struct cpg_address *came, size_t ncame)
{
	struct group *g = group_of(cpg);

	(void)name;
	if (!g)
		return;
	g->n = n < CPG_MEMBERS_MAX ? n : CPG_MEMBERS_MAX;
	memcpy(g->members, members, g->n * sizeof *members);
	for (size_t i = 0; i < ngone; i++)
		tell_member(g, &gone[i], false);
	/* For a process that has just joined, the earlier members are new too. */
	if (!g->joined)
		for (size_t i = 0; i < g->n; i++)
			tell_member(g, &members[i], true);
	else
		for (size_t i = 0; i < ncame; i++)
			tell_member(g, &came[i], true);
	g->joined = true;
}

static void on_message(cpg_handle_t cpg, const struct cpg_name *name, uint32_t nodeid, uint32_t pid,
		       void *text, size_t len)
{
	struct group *g = group_of(cpg);

	(void)name;
	if (g && is_self(g, nodeid, pid))
		g->ev->message(g->arg, 0, 0, text, len);
	else if (g)
		g->ev->message(g->arg, nodeid, pid, text, len);
}

static int32_t on_ready(int32_t fd, int32_t events, void *arg)
{
	struct group *g = arg;
	cs_error_t said = cpg_dispatch(g->cpg, CS_DISPATCH_ALL);

	(void)fd;
	if ((said != CS_OK && said != CS_ERR_TRY_AGAIN) ||
	    (events & (POLLHUP | POLLERR | POLLNVAL)))
		lost(g, "the connection has ended", said);
	return 0;
}

static void connect_now(void *arg)
{
	static cpg_model_v1_data_t model = { .model = CPG_MODEL_V1,
					     .cpg_deliver_fn = on_message,
					     .cpg_confchg_fn = on_members };
	struct cpg_name name = { .length = sizeof GROUP_NAME - 1, .value = GROUP_NAME };
	struct group *g = arg;
	cs_error_t said =
		cpg_model_initialize(&g->cpg, CPG_MODEL_V1, (cpg_model_data_t *)&model, g);

	g->again = 0;
	if (said != CS_OK) {
		lost(g, "no connection to its process groups", said);
		return;
	}
	said = cpg_local_get(g->cpg, &g->nodeid);
	if (said == CS_OK)
		said = cpg_fd_get(g->cpg, &g->fd);
	if (said != CS_OK ||
	    qb_loop_poll_add(g->loop, QB_LOOP_MED, g->fd, POLLIN, g, on_ready) < 0) {
		cpg_finalize(g->cpg);
		g->fd = -1;
		lost(g, "its process groups cannot be waited for", said);
		return;
	}
	said = cpg_join(g->cpg, &name);
	if (said != CS_OK) {
		lost(g, "the group " GROUP_NAME " cannot be joined", said);
		return;
	}
	if (g->lost)
		log_info("corosync: in the group " GROUP_NAME " again");
	g->lost = false;
}

static void try_again(struct group *g)
{
	if (!g->again &&
	    qb_loop_timer_add(g->loop, QB_LOOP_LOW, AGAIN_NS, g, connect_now, &g->again) < 0)
		log_error("corosync: no timer to try it again: this node stays alone");
}

int group_join(qb_loop_t *loop, const struct group_events *ev, void *arg, struct group **ret_g,
	       struct ferry_error *err)
{
	struct group *g = calloc(1, sizeof *g);

	if (!g)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM,
				 "no memory for the group " GROUP_NAME);
	g->loop = loop;
	g->ev = ev;
	g->arg = arg;
	g->fd = -1;
	*ret_g = g;
	connect_now(g);
	return 0;
}

bool group_joined(const struct group *g)
{
	return g && g->joined;
}

int group_send(struct group *g, const char *text, size_t len, struct ferry_error *err)
{
	struct iovec io = { (void *)text, len };
	cs_error_t said;

	if (!group_joined(g))
		return error_set(err, OCF_ERR_GENERIC, ENOTCONN,
				 "this node is not in the group " GROUP_NAME ": is corosync "
				 "running?");
	said = cpg_mcast_joined(g->cpg, CPG_TYPE_AGREED, &io, 1);
	if (said == CS_ERR_TRY_AGAIN)
		return error_set(err, OCF_ERR_GENERIC, EAGAIN,
				 "corosync takes no message at the moment: try again");
	return said == CS_OK ? 0
			     : error_set(err, OCF_ERR_GENERIC, EIO,
					 "corosync does not take a message (%d)", (int)said);
}

void group_leave(struct group *g)
{
	static const struct group_events none;

	if (!g)
		return;
	if (g->again)
		qb_loop_timer_del(g->loop, g->again);
	g->ev = &none;
	g->n = 0;
	disconnect(g); /* leaves the group, too */
	free(g);
}
