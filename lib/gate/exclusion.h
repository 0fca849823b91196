/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Mutual exclusion between the agents and an administrator's command that works on the volumes of
 * a DRBD resource. Unlike maintenance mode, it cannot outlast the command, and never prevents a
 * failover. See doc/design/disks.md.
 */
#pragma once

#include <stdbool.h>
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/error.h"

/*
 * In a command: make the agents wait, for a change that takes a few seconds at most. VOLUME is the
 * number of the one that changes, or -1. Returns a descriptor for volumes_unlock(), or -errno.
 */
int volumes_lock(const char *resource, int volume, struct ferry_deadline deadline,
		 struct ferry_error *err);

/*
 * In an action that ends at DEADLINE: wait for such a change, and keep others out. The result is
 * -EWOULDBLOCK if the change goes on, or another -errno; the action goes ahead anyway.
 */
int volumes_share(const char *resource, struct ferry_deadline deadline);

/* After -EWOULDBLOCK: returns the number of the volume that is changing, or -1. */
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
