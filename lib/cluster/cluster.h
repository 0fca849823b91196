/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Cluster membership, controller state, node attributes and promotion scores. */
#pragma once

#include <libxml/tree.h>
#include <stdbool.h>
#include <stddef.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"

#define CLUSTER_MAX_NODES 64

/* The local partition. */
struct cluster_membership {
	bool quorate;
	unsigned int nnodes;
	char nodes[CLUSTER_MAX_NODES][NAME_SIZE];
};

/* Get the members and the quorum. A failed query is an error, and never means "offline". */
int cluster_get_membership(struct ferry_deadline deadline, struct cluster_membership *ret_members,
			   struct ferry_error *err);

bool cluster_has_node(const struct cluster_membership *members, const char *node);

/* Whether NODE is known to be outside this partition. False if the query fails. */
static inline bool cluster_node_has_left(const char *node, struct ferry_deadline deadline)
{
	struct cluster_membership members;

	return cluster_get_membership(deadline, &members, NULL) == 0 &&
	       !cluster_has_node(&members, node);
}

/*
 * The node name of HOST, a host name from DRBD (cib_nodes.h). Returns BUF, or HOST if no other name
 * is known. Reads the CIB unless MEMBERS, which may be NULL, has a node called HOST.
 */
const char *cluster_node_of_host(const struct cluster_membership *members, const char *host,
				 struct ferry_deadline deadline, char buf[NAME_SIZE]);

/* cluster_has_node() for a host name from DRBD. */
bool cluster_has_host(const struct cluster_membership *members, const char *host,
		      struct ferry_deadline deadline);

/* Whether HOST, a host name from DRBD, is the cluster node NODE. */
bool cluster_host_is(const char *host, const char *node, struct ferry_deadline deadline);

/*
 * Whether Pacemaker runs on the member NODE; corosync may be up without it. The local CIB is read,
 * so a controller that was lost a moment ago still counts. True if the CIB cannot be read.
 */
bool cluster_controller_online(const char *node, struct ferry_deadline deadline);

/*
 * Returns 1 if the resource RSC has target-role=Stopped, as set by `crm resource stop` and
 * `restart`, 0 if it has not, or -errno. Inheritance, defaults and rules count.
 */
int cluster_resource_disabled(const char *rsc, struct ferry_deadline deadline,
			      struct ferry_error *err);

/*
 * Returns 1 if the primitive RSC is in CONFIGURATION, the CIB's element of that name, and neither
 * it nor a clone that it must run with is disabled. Otherwise returns 0, or -errno. The live
 * cluster is asked only if target-role is set indirectly, as by a default or a rule.
 */
int cluster_resource_wanted_in(const xmlNode *configuration, const char *rsc,
			       struct ferry_deadline deadline, struct ferry_error *err);

/* The same for the live CIB. */
int cluster_resource_wanted(const char *rsc, struct ferry_deadline deadline,
			    struct ferry_error *err);

/*
 * Make Pacemaker forget the history of the resource RSC on NODE alone, and probe it there again.
 * Does not wait for the probe. Returns 0 or -errno.
 *
 * RSC is a primitive. For a clone, crm_resource would repeat this for each instance, while the
 * first has already allowed a start. The node's controller exits if a resource is deleted under a
 * start that it has accepted: see metadata_complete() in Pacemaker's controld_execd.c.
 */
int cluster_refresh_on(const char *rsc, const char *node, struct ferry_deadline deadline,
		       struct ferry_error *err);

/*
 * This prefix and a resource's ID name the constraint that holds a note of the resource's overlays
 * (lib/vm/agent/vm_overlay.h). Its only expression compares node names with the note, which is no
 * node's name. So it has no effect with the operation "eq", and is a ban from all nodes with "ne".
 *
 * The following functions return 0 or -errno. RSC must be name_valid().
 */
#define OVERLAY_BAN_PREFIX "ferry-overlay-"

int cluster_set_overlay_note(const char *rsc, const char *note, bool ban,
			     struct ferry_deadline deadline, struct ferry_error *err);

/* The caller frees *RET_NOTE, which is NULL if there is none. */
int cluster_get_overlay_note(const char *rsc, struct ferry_deadline deadline, char **ret_note,
			     struct ferry_error *err);

/* Delete the note, if there is one. Only the administrator deletes a ban. */
int cluster_delete_overlay_note(const char *rsc, struct ferry_deadline deadline,
				struct ferry_error *err);

/* Raise admin_epoch, so that no absent node's CIB replaces this one, however often it changed. */
int cluster_outrank_absent(struct ferry_deadline deadline, struct ferry_error *err);

/* Returns 1 if XPATH matches in the local CIB, 0 if not, or -errno. */
int cluster_cib_has(const char *xpath, struct ferry_deadline deadline, struct ferry_error *err);

/*
 * Get a node attribute: the permanent value, else the transient one, else "". The caller must
 * validate it. -EMSGSIZE if it does not fit into SIZE bytes, -ENOTUNIQ if several sets have it.
 */
int cluster_node_attribute(const char *node, const char *name, struct ferry_deadline deadline,
			   char *ret_value, size_t size, struct ferry_error *err);

/*
 * Set the local promotion score of the clone instance RSC; -1 deletes it. The score is cached in
 * /run/ferry/score/RSC, because a CIB query costs more than the rest of a monitor. An unchanged
 * score is compared with the CIB once a minute.
 */
int cluster_set_promotion(const char *rsc, int score, struct ferry_deadline deadline,
			  struct ferry_error *err);

/* Make the next cluster_set_promotion() write the score. For start and stop. */
void cluster_invalidate_promotion(const char *rsc);

/*
 * Make the next cluster_set_promotion() compare an unchanged score with the CIB. For probes: a
 * restart of Pacemaker or of its controller loses the score, and writing it again may not help.
 */
void cluster_recheck_promotion(const char *rsc);

/*
 * Set a transient attribute of the local node; a NULL VALUE deletes it. Unless FORCE is set, does
 * nothing if VALUE equals the one cached in /run/ferry/attribute. Waits neither for the CIB nor for
 * a DC. Returns 1 if the value has changed, 0 if not, or -errno.
 */
int cluster_set_attribute(const char *name, const char *value, bool force,
			  struct ferry_deadline deadline, struct ferry_error *err);

/* This prefix and a DRBD resource name the transient attribute that says why it is degraded. */
#define DEGRADED_PREFIX "ferry-degraded-"

/* Selects a permanent attribute on all nodes. */
#define NODE_ATTRIBUTE_XPATH(name) \
	"/cib/configuration/nodes/node/instance_attributes/nvpair[@name='" name "']"

/*
 * This prefix and a resource's ID name the node attribute that has the reason of a failed migration
 * from that node. It is permanent, because the node is often rebooted next. The XPath is a format
 * that takes the ID.
 */
#define FAILED_MIGRATION_PREFIX "ferry-failed-migration-"
#define FAILED_MIGRATION_XPATH NODE_ATTRIBUTE_XPATH(FAILED_MIGRATION_PREFIX "%s")

/*
 * A source that cannot confirm a migration to its target (doc/design/handoff.md) puts the
 * migration's ID into a permanent attribute of its NODE, which is named after the DRBD RESOURCE.
 * RESOURCE must be name_valid(), and MIGRATION nonce_valid(). Returns 0 or -errno.
 */
int cluster_confirm_migration(const char *node, const char *resource, const char *migration,
			      struct ferry_deadline deadline, struct ferry_error *err);

/* Returns 1 if MIGRATION was confirmed, 0 if not, or -errno. */
int cluster_migration_is_confirmed(const char *resource, const char *migration,
				   struct ferry_deadline deadline, struct ferry_error *err);

/* Delete the attribute from all nodes. Returns 0 or -errno. */
int cluster_delete_confirmation(const char *resource, struct ferry_deadline deadline,
				struct ferry_error *err);
