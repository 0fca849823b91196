/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Passing a running guest to and from Pacemaker. Functions return 0 or -errno. */
#pragma once

#include "lib/admin/cib/plan.h"
#include "lib/util/deadline.h"

/* Read the live CIB's <configuration>. The caller frees *RET_DOC. */
int resources_read_configuration(struct ferry_deadline deadline, xmlDoc **ret_doc,
				 struct ferry_error *err);

/* Merge DOC into the section of the CIB that its root element names. */
int resources_merge(xmlDoc *doc, struct ferry_deadline deadline, struct ferry_error *err);

/* Wait, for at most ten minutes, until Pacemaker has acted on all changes so far. */
int resources_await_idle(struct ferry_deadline deadline, struct ferry_error *err);

/* Make Pacemaker forget the resource's history, or ONLY_FAILURES, and probe it again. */
int resources_refresh(const char *id, bool only_failures, struct ferry_deadline deadline,
		      struct ferry_error *err);

/*
 * Run the ACTION "start" or "stop" on this node, whose name is NODE, bypassing Pacemaker. This is
 * for an action that is blocked. Pacemaker does not learn of the result until a refresh.
 */
int resources_force(const char *action, const char *id, const char *node, uint64_t timeout_s,
		    struct ferry_error *err);

/* As resources_await_idle(), but CONDITION must hold too. It is called with ARG at each poll. */
typedef bool resources_condition(const void *arg, struct ferry_deadline deadline);
int resources_await_idle_with(resources_condition *condition, const void *arg,
			      struct ferry_deadline deadline, struct ferry_error *err);

/* Whether NODE is known to have a promotion score for the single-primary disk of the guest ID. */
bool resources_have_score(const char *id, const char *node, struct ferry_deadline deadline);

/*
 * A hold keeps Pacemaker from acting on a resource while a command works on it. It is a set of
 * meta-attributes with an ID of its own, which overrides the administrator's and leaves them as
 * they are. This adds one to the element RESOURCE, with the meta-attribute NAME=VALUE.
 */
void resources_add_hold(xmlNode *resource, const char *name, const char *value);

/* Whether RESOURCE or its parent has a hold, even one whose pair was changed or deleted. */
bool resources_has_hold(const xmlNode *resource);

/* Whether a hold of RESOURCE itself has Ferry's pair NAME. */
bool resources_hold_sets(const xmlNode *resource, const char *name);

/* Whether a hold still keeps RESOURCE in maintenance. */
bool resources_is_held(const xmlNode *resource);

/*
 * Put the guest's RESOURCES, which were found in CIB, into maintenance by holds, in one
 * transaction. Actions that have begun go on until resources_await_idle() returns.
 */
int resources_hold(const xmlNode *cib, const struct removal *resources,
		   struct ferry_deadline deadline, struct ferry_error *err);

/* Returns the command, such as "ferry restart", that holds RESOURCE in a role; or "". */
const char *resources_held_by(const xmlNode *resource);

/*
 * Let COMMAND, one of CIB_HOLDER_*, hold RESOURCE in ROLE, and wait. A guest that is stopped for a
 * restart or a restore is shut down, whatever its stop_mode.
 */
int resources_hold_role(const xmlNode *resource, const char *role, const char *command,
			struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Delete the holds of RESOURCES, except for pairs that the administrator has added to those sets,
 * and wait until the cluster is idle.
 */
int resources_release(const struct removal *resources, struct ferry_deadline deadline,
		      struct ferry_error *err);

/*
 * Delete the meta-attributes maintenance and is-managed of RESOURCES, also the administrator's, and
 * wait until the cluster is idle. This is for resources that are about to be deleted.
 */
int resources_manage(const struct removal *resources, struct ferry_deadline deadline,
		     struct ferry_error *err);

/* Set target-role=Stopped. Does not wait. */
int resources_disable(const char *id, struct ferry_deadline deadline, struct ferry_error *err);

/* Set a parameter of the resource ID. Does not wait. */
int resources_set_param(const char *id, const char *name, const char *value,
			struct ferry_deadline deadline, struct ferry_error *err);

/* List the other cluster nodes, also offline ones. Free *RET_NODES with g_strfreev(). */
int resources_list_other_nodes(struct ferry_deadline deadline, char ***ret_nodes,
			       struct ferry_error *err);
