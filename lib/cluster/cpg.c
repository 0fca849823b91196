/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A corosync process group. */
#include "lib/cluster/cpg.h"

#include <corosync/cpg.h>
#include <errno.h>
#include <glib.h>
#include <poll.h>
#include <string.h>
#include <sys/uio.h>
#include <unistd.h>

#include "lib/util/log.h"

#define RECONNECT_NS (1000ULL * 1000 * 1000)

struct group {
	qb_loop_t *loop;
	struct cpg_name name;
	const struct group_events *events;
	void *arg;
	cpg_handle_t cpg;
	int fd; /* -1: not connected */
	uint32_t nodeid; /* of the local node */
	bool joined;
	bool failure_logged;
	qb_loop_timer_handle reconnect_timer;
	size_t nmembers;
	struct cpg_address members[CPG_MEMBERS_MAX];
};

static void schedule_reconnect(struct group *group);

static bool is_self(const struct group *group, uint32_t nodeid, uint32_t pid)
{
	return nodeid == group->nodeid && pid == (uint32_t)getpid();
}

static void report_member(const struct group *group, const struct cpg_address *member, bool joined)
{
	if (!is_self(group, member->nodeid, member->pid))
		group->events->member(group->arg, member->nodeid, member->pid, joined);
}

/* Must not be called from a callback: cpg_dispatch() still uses the handle afterwards. */
static void disconnect(struct group *group)
{
	if (group->fd >= 0) {
		qb_loop_poll_del(group->loop, group->fd);
		cpg_finalize(group->cpg);
	}
	group->fd = -1;
	group->joined = false;
	while (group->nmembers > 0) {
		group->nmembers--;
		report_member(group, &group->members[group->nmembers], false);
	}
}

static void handle_failure(struct group *group, const char *problem, cs_error_t rc)
{
	if (!group->failure_logged)
		log_warning("corosync: %s (error %d); no peers until reconnected", problem,
			    (int)rc);
	group->failure_logged = true;
	disconnect(group);
	schedule_reconnect(group);
}

static struct group *group_of(cpg_handle_t cpg)
{
	void *group = NULL;

	return cpg_context_get(cpg, &group) == CS_OK ? group : NULL;
}

static void on_membership_change(cpg_handle_t cpg, const struct cpg_name *name,
				 const struct cpg_address *members, size_t nmembers,
				 const struct cpg_address *left, size_t nleft,
				 const struct cpg_address *joined, size_t njoined)
{
	struct group *group = group_of(cpg);

	if (!group)
		return;
	group->nmembers = MIN(nmembers, CPG_MEMBERS_MAX);
	memcpy(group->members, members, group->nmembers * sizeof *members);
	for (size_t i = 0; i < nleft; i++)
		report_member(group, &left[i], false);
	/* For a process that has just joined, the existing members are new too. */
	if (!group->joined)
		for (size_t i = 0; i < group->nmembers; i++)
			report_member(group, &members[i], true);
	else
		for (size_t i = 0; i < njoined; i++)
			report_member(group, &joined[i], true);
	group->joined = true;
}

static void on_message(cpg_handle_t cpg, const struct cpg_name *name, uint32_t nodeid, uint32_t pid,
		       void *text, size_t len)
{
	struct group *group = group_of(cpg);

	if (group && is_self(group, nodeid, pid))
		group->events->message(group->arg, 0, 0, text, len);
	else if (group)
		group->events->message(group->arg, nodeid, pid, text, len);
}

static int32_t on_readable(int32_t fd, int32_t revents, void *arg)
{
	struct group *group = arg;
	cs_error_t rc = cpg_dispatch(group->cpg, CS_DISPATCH_ALL);

	if ((rc != CS_OK && rc != CS_ERR_TRY_AGAIN) || (revents & (POLLHUP | POLLERR | POLLNVAL)))
		handle_failure(group, "connection lost", rc);
	return 0;
}

static void connect_and_join(void *arg)
{
	static cpg_model_v1_data_t model = { .model = CPG_MODEL_V1,
					     .cpg_deliver_fn = on_message,
					     .cpg_confchg_fn = on_membership_change };
	struct group *group = arg;
	cs_error_t rc =
		cpg_model_initialize(&group->cpg, CPG_MODEL_V1, (cpg_model_data_t *)&model, group);

	group->reconnect_timer = 0;
	if (rc != CS_OK) {
		handle_failure(group, "cannot connect to CPG", rc);
		return;
	}
	rc = cpg_local_get(group->cpg, &group->nodeid);
	if (rc == CS_OK)
		rc = cpg_fd_get(group->cpg, &group->fd);
	if (rc != CS_OK ||
	    qb_loop_poll_add(group->loop, QB_LOOP_MED, group->fd, POLLIN, group, on_readable) < 0) {
		cpg_finalize(group->cpg);
		group->fd = -1;
		handle_failure(group, "cannot poll the CPG connection", rc);
		return;
	}
	rc = cpg_join(group->cpg, &group->name);
	if (rc != CS_OK) {
		handle_failure(group, "cannot join the group", rc);
		return;
	}
	if (group->failure_logged)
		log_info("corosync: rejoined group %s", group->name.value);
	group->failure_logged = false;
}

static void schedule_reconnect(struct group *group)
{
	if (!group->reconnect_timer &&
	    qb_loop_timer_add(group->loop, QB_LOOP_LOW, RECONNECT_NS, group, connect_and_join,
			      &group->reconnect_timer) < 0)
		log_error("corosync: cannot schedule a reconnect; continuing without peers");
}

struct group *group_join(qb_loop_t *loop, const char *name, const struct group_events *events,
			 void *arg)
{
	struct group *group = g_new0(struct group, 1);

	g_strlcpy(group->name.value, name, sizeof group->name.value);
	group->name.length = (uint32_t)strlen(group->name.value);
	group->loop = loop;
	group->events = events;
	group->arg = arg;
	group->fd = -1;
	connect_and_join(group);
	return group;
}

bool group_joined(const struct group *group)
{
	return group && group->joined;
}

int group_send(struct group *group, const char *text, size_t len, struct ferry_error *err)
{
	struct iovec iov = { (void *)text, len };
	cs_error_t rc;

	if (!group_joined(group))
		return error_fail(err, ENOTCONN,
				  "not a member of the process group; is corosync running?");
	rc = cpg_mcast_joined(group->cpg, CPG_TYPE_AGREED, &iov, 1);
	if (rc == CS_ERR_TRY_AGAIN)
		return error_fail(err, EAGAIN, "corosync: busy; try again");
	if (rc != CS_OK)
		return error_fail(err, EIO, "corosync: cannot send a message (error %d)", (int)rc);
	return 0;
}

void group_leave(struct group *group)
{
	if (!group)
		return;
	if (group->reconnect_timer)
		qb_loop_timer_del(group->loop, group->reconnect_timer);
	group->nmembers = 0; /* so that disconnect() reports no member as having left */
	disconnect(group); /* leaves the group, too */
	g_free(group);
}
