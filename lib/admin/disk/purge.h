/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ferry remove --purge. It needs no journal: the XML names the DRBD resource, whose file names the
 * volumes, and each is deleted after what it names. Functions return 0 or -errno.
 */
#pragma once

#include "lib/admin/status/view.h"

struct purge {
	struct view view; /* without a guest, if its resources have been removed already */
	char name[NAME_SIZE]; /* of the domain */
	struct json_object *args; /* of purge_op */
	GPtrArray *nodes; /* their names, in the order of the purge */
	GPtrArray *deleted, *kept; /* lines that begin with a node's name */
};

/*
 * Fill PURGE, which is zeroed, and which the caller clears in any case. CONFIG is the XML file of a
 * guest that has no resource. Changes nothing.
 */
int purge_plan(struct purge *purge, const char *guest, const char *config,
	       struct ferry_deadline deadline, struct ferry_error *err);
void purge_clear(struct purge *purge);

/* Delete only the checkpoints. Do that first, because only the resource names their store. */
int purge_checkpoints(const struct purge *purge, struct ferry_deadline deadline,
		      struct ferry_error *err);

/* Delete what was planned. The caller holds the guest's lock, and has removed its resources. */
int purge_run(const struct purge *purge, struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Delete what Ferry has made for the domain "name" with "uuid": its DRBD "resource", its file
 * "config", and its checkpoints, also in "store"; or "only_checkpoints". Without "apply", this
 * only replies with the arrays "deleted" and "kept", and with "has_xml".
 */
extern const struct node_op purge_op;
