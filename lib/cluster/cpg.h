/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A corosync closed process group, on a libqb main loop. It reports membership changes, and
 * delivers messages to all members in the same order.
 * Source: cpg_overview(3).
 *
 * The node of a member that has left may still be alive.
 *
 * corosync need not be running: a failed or lost connection is retried every second.
 */
#pragma once

#include <qb/qbloop.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/util/error.h"

struct group_events {
	/* Another process has joined or left. If corosync is lost, all are reported as left. */
	void (*member)(void *arg, uint32_t nodeid, uint32_t pid, bool joined);

	/* Own messages are delivered too, in order, with NODEID 0. TEXT is not NUL-terminated. */
	void (*message)(void *arg, uint32_t nodeid, uint32_t pid, const char *text, size_t len);
};

struct group;

/*
 * Join the group NAME, of less than 128 bytes, as soon as possible. EVENTS and ARG must stay valid
 * until group_leave().
 */
struct group *group_join(qb_loop_t *loop, const char *name, const struct group_events *events,
			 void *arg);

bool group_joined(const struct group *group);

/*
 * Send TEXT to all members. -ENOTCONN while this process is not a member, -EAGAIN while corosync
 * is forming a new membership.
 */
int group_send(struct group *group, const char *text, size_t len, struct ferry_error *err);

/* Leave and free GROUP, without further events. Accepts NULL. */
void group_leave(struct group *group);
