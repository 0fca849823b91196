/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Owner records in the CIB, by their guests' disks. Nothing on such a disk leads to its record. */
#pragma once

#include <glib.h>

#include "lib/drbd/conf.h"
#include "lib/owner/record.h"
#include "lib/util/deadline.h"

/* Any other name of a DRBD device is recorded as /dev/drbdMINOR. */
#define OWNER_DRBD_BY_RES "/dev/drbd/by-res/"

/* Stands for storage, such as ZFS, that may be on any DRBD resource of its node. */
#define OWNER_UNKNOWN_DISK "unknown"

/* Append a disk's hash to DISKS, unless it is there already. POOL and SERVER may be "". */
void owner_add_disk(GString *disks, const char *pool, const char *server, const char *source);

/* Copy DISKS for a struct owner_record. OWNER_UNKNOWN_DISK stands for those that do not fit. */
void owner_fit_disks(const char *disks, char ret_disks[OWNER_DISKS_SIZE]);

/* The DRBD resource returns to older data: make the memory stale that was saved with the newer. */
int owner_revoke_by_drbd(const struct drbd_conf *conf, struct ferry_deadline deadline,
			 struct ferry_error *err);
