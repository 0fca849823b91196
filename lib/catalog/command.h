/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The requests "who" and "expire" (lib/catalog/ipc.h) by running ferry-xfer(8), so that
 * ferry-vm need not load the IPC libraries for every monitor. Both return -ENOTCONN if ferry-xfer
 * fails, for example because ferryd is not running.
 */
#pragma once

#include "lib/catalog/location.h"
#include "lib/cluster/cluster.h"
#include "lib/util/deadline.h"

#define REPLICA_HINT "see its log, or unset checkpoint_peers to do without replicas"

/*
 * Find the MAX newest checkpoints of DOMAIN. *RET_SILENT gets the cluster's members whose ferryd
 * has announced no list, or only a partial one. Those nodes may have further checkpoints.
 */
int ferryd_run_locate(const char *domain, struct ferry_deadline deadline,
		      struct catalog_location *ret, size_t max, size_t *ret_n,
		      struct cluster_membership *ret_silent, struct ferry_error *err);

int ferryd_run_expire(const char *domain, const char *uuid, uint64_t epoch,
		      struct ferry_deadline deadline, struct ferry_error *err);

/* Copy the checkpoint at LOCATION into the local store DIR. -EREMOTEIO if the transfer fails. */
int ferryd_run_fetch(const struct catalog_location *location, const char *dir,
		     struct ferry_deadline deadline, struct ferry_error *err);
