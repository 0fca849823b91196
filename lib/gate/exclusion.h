/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Mutual exclusion between the agents' actions and a process that works on the volumes of a DRBD
 * resource, usually an administrator's command. Unlike maintenance mode, it cannot outlast that
 * process, and never prevents a failover. See doc/design/disks.md.
 */
#pragma once

#include <stdbool.h>
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

/*
 * Outside an action: make the agents wait, for a change that normally takes a few seconds. Returns
 * a descriptor for volumes_unlock(), or -errno.
 */
int volumes_lock(const char *resource, struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Under that lock: enclose a change during which VOLUME may be incomplete. If the process dies in
 * between, the next action passes the request RECOVERY to "ferry node". Both return 0 or -errno.
 */
int volumes_begin_change(const char *resource, int volume, const char *recovery,
			 struct ferry_error *err);
int volumes_end_change(const char *resource, struct ferry_error *err);

/*
 * Under that lock: suspend the open gates, so that no request is in flight. With DRBD 8.4, also
 * interrupt the firmware's replicator, which the gate's monitor restarts. Returns 0 or -errno.
 * -ETIMEDOUT means that some gate has not drained, and the others are suspended.
 */
int volumes_drain(const char *resource, struct ferry_deadline deadline, struct ferry_error *err);

/* Resume the gates, whatever volumes_drain() has returned. If the process dies, an action does. */
int volumes_resume(const char *resource, struct ferry_error *err);

/*
 * In an action that ends at DEADLINE: wait for such a change or its recovery, and keep others out.
 * The result is -EWOULDBLOCK if the change goes on, or another -errno; the action goes ahead
 * anyway.
 */
int volumes_share(const char *resource, struct ferry_deadline deadline);

/* Returns the number of the volume whose change has begun and not ended, or -1. */
int volumes_find_changing(const char *resource);

/* Release either lock, also in the processes that have inherited it. *FD may be negative. */
void volumes_unlock(int *fd);
#define volumes_autounlock ferry_cleanup(volumes_unlock)

/* volumes_share() until the end of the enclosing block, with its result in volumes_fd */
#define VOLUMES_SHARE(resource, deadline) \
	volumes_autounlock int volumes_fd = volumes_share(resource, deadline)

/*
 * Under volumes_lock(): announce that this process and its children open the DRBD devices of a
 * stopped guest, until the returned descriptor is closed. Returns -errno on failure.
 */
int volumes_begin_export(const char *resource, struct ferry_error *err);

/*
 * Kill that process, and wait until it has ended. Returns false if there is none. Its last writes
 * can keep the devices open a little longer.
 */
bool volumes_end_export(const char *resource, struct ferry_deadline deadline);
