/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What plan.c provides to steps.c. Functions return 0 or -errno. */
#pragma once

#include "lib/admin/disk/disk.h"

/* Run the STEP of disk_op_step on NODE. XML may be NULL. */
int disk_call(struct disk_job *job, const struct disk_node *node, const char *step, const char *xml,
	      struct ferry_error *err);

/* Likewise on each node that has answered: on the guest's home last, unless HOME_FIRST. */
int disk_call_all(struct disk_job *job, const char *step, bool home_first, const char *xml,
		  struct ferry_error *err);

/* Survey, and load any unfinished change. -EBUSY if that is not REQUEST, whose size may be 0. */
int disk_load(struct disk_job *job, const struct disk_request *request, struct ferry_error *err);

/* Fail unless all nodes have answered. */
int disk_require_nodes(const struct disk_job *job, struct ferry_error *err);

/*
 * Whether only some of the replicas that answer have a new volume, and may give it up while another
 * is away. It has no data, because no node commits while any journal says that the volumes differ.
 */
bool disk_can_undo_partly(const struct disk_job *job);
