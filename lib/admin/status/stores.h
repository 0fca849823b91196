/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The part of a node's report (report.h) that is about a guest's checkpoints. */
#pragma once

#include "lib/drbd/events.h"
#include "lib/util/deadline.h"
#include "lib/util/json.h"

/*
 * Search the stores that a start of the guest in REQUEST would search, and add the results to
 * REPLY, which already has "name" and any "state". DRBD is the state of the guest's resource.
 * FILESYSTEMS is an array of the directories of the cluster's Filesystem resources, or NULL.
 */
void stores_report(struct json_object *request, struct json_object *filesystems,
		   const struct drbd_state *drbd, struct ferry_deadline deadline,
		   struct json_object *reply);
