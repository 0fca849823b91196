/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * How the ferryds of a cluster reach one another: the closed process group "ferry-transfer" of
 * corosync, on ferryd's main loop. Source: cpg_overview(3). It reports who is a member, and
 * delivers messages to all members, in the same order everywhere.
 *
 * A member that has left offers no checkpoints any more. Whether its node is alive cannot be
 * concluded from that.
 *
 * corosync need not be running: the connection is retried every second, and members join again
 * after a restart of corosync.
 */
#pragma once

#include <qb/qbloop.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/util/error.h"

#define GROUP_NAME "ferry-transfer"

struct group_events {
	/* Another process has joined the group or left it. When corosync is lost, all others count
	 * as having left. */
	void (*member)(void *arg, uint32_t nodeid, uint32_t pid, bool here);
	/* A message from a member. This process gets its own messages too, in their place in the
	 * order, with nodeid 0. TEXT is not NUL-terminated. */
	void (*message)(void *arg, uint32_t nodeid, uint32_t pid, const char *text, size_t len);
};

struct group;

/* Joins as soon as possible. EV and ARG must stay valid until group_leave(). -ENOMEM. */
int group_join(qb_loop_t *loop, const struct group_events *ev, void *arg, struct group **ret_g,
	       struct ferry_error *err);
bool group_joined(const struct group *g);
/* Send TEXT to all members. -ENOTCONN while this process is not a member, -EAGAIN while corosync
 * accepts no messages (a new membership is being formed). */
int group_send(struct group *g, const char *text, size_t len, struct ferry_error *err);
/* No events come after this. Accepts NULL. */
void group_leave(struct group *g);
