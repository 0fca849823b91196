/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finding owner records in the CIB by a guest's disks. Without a gate, nothing on a disk names its
 * record, so each record lists hashes of its guest's disks.
 */
#pragma once

#include <glib.h>

#include "lib/drbd/conf.h"
#include "lib/owner/record.h"
#include "lib/util/deadline.h"

/* A record names a DRBD device either by a path below this directory, or as /dev/drbdMINOR. */
#define OWNER_DRBD_BY_RES "/dev/drbd/by-res/"

/* The name for a disk that may be on any DRBD resource of its node, such as a ZFS volume. */
#define OWNER_UNKNOWN_DISK "unknown"

/* Append a disk's hash to DISKS, unless it is there already. POOL and SERVER may be "". */
void owner_add_disk(GString *disks, const char *pool, const char *server, const char *source);

/* Copy DISKS for a struct owner_record. OWNER_UNKNOWN_DISK stands for those that do not fit. */
void owner_fit_disks(const char *disks, char ret_disks[OWNER_DISKS_SIZE]);

/*
 * Make the saved memory of all guests on the DRBD resource stale, because the resource is about to
 * continue with a replica that may be older than that memory. Returns 0 or -errno.
 */
int owner_revoke_by_drbd(const struct drbd_conf *conf, struct ferry_deadline deadline,
			 struct ferry_error *err);
