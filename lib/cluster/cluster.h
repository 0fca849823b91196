/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What Ferry asks the cluster, through Pacemaker's own tools and corosync: who is in this
 * partition, whether it has quorum, whether it is busy, and promotion scores. Sources: crm_node(8),
 * quorum_getquorate(3), crmadmin(8), crm_attribute(8).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>

#include "lib/util/deadline.h"
#include "lib/util/error.h"
#include "lib/util/ids.h"

#define CLUSTER_MAX_NODES 64

struct cluster_membership {
	bool quorate;
	unsigned int nnodes;
	char nodes[CLUSTER_MAX_NODES][NAME_SIZE]; /* members of this partition */
};

/* If the cluster cannot be asked, that is an error, never "offline". */
int cluster_get_membership(struct ferry_deadline deadline, struct cluster_membership *ret_view,
			   struct ferry_error *err);
bool cluster_has_node(const struct cluster_membership *v, const char *node);

/* True if Pacemaker runs on NODE, a member of this partition: corosync may be up there without it.
 * Read from this node's CIB, so a Pacemaker that was lost a moment ago still counts. True also if
 * the CIB cannot be read. */
bool cluster_controller_online(const char *node, struct ferry_deadline deadline);

/* True if the resource RSC has target-role=Stopped, as `crm resource stop` and `restart` set it.
 * False also if the CIB cannot be read. */
bool cluster_resource_disabled(const char *rsc, struct ferry_deadline deadline);

/* Whether the cluster has no transition in progress: the DC's controller reports S_IDLE. No answer
 * is an error, never "idle". */
int cluster_is_idle(struct ferry_deadline deadline, bool *ret_idle, struct ferry_error *err);

/* The value of a node attribute, permanent before transient; "" if the node has neither. The value
 * is returned as the CIB has it: the caller validates it. -EMSGSIZE if it does not fit. */
int cluster_node_attribute(const char *node, const char *name, struct ferry_deadline deadline,
			   char *ret_value, size_t size, struct ferry_error *err);

/* Set a permanent node attribute. */
int cluster_set_node_attribute(const char *node, const char *name, const char *value,
			       struct ferry_deadline deadline, struct ferry_error *err);

/* This node's name in the cluster. */
int cluster_local_node(struct ferry_deadline deadline, char ret_node[NAME_SIZE],
		       struct ferry_error *err);
/* The cluster's name for HOST, a name from DRBD (lib/cluster/cib_nodes.h); HOST itself if unknown.
 * Reads the CIB unless V (may be NULL) has a member of that name. Returns HOST or BUF. */
const char *cluster_node_of_host(const struct cluster_membership *v, const char *host,
				 struct ferry_deadline deadline, char buf[NAME_SIZE]);
/* cluster_has_node() for a name from DRBD. */
bool cluster_has_host(const struct cluster_membership *v, const char *host,
		      struct ferry_deadline deadline);
/* Whether HOST, a name from DRBD, is the cluster node NODE. */
bool cluster_host_is(const char *host, const char *node, struct ferry_deadline deadline);

/* Set the promotion score of the clone instance RSC on this node; SCORE -1 removes it. Calls
 * crm_attribute only if the score differs from the one last set (remembered in
 * /run/ferry/score/RSC), and once a minute to check that the cluster still has it. */
int cluster_set_promotion(const char *rsc, int score, struct ferry_deadline deadline,
			  struct ferry_error *err);

/* Forget what was last set: Pacemaker drops transient attributes when it restarts on a node, so a
 * start and a probe set them anew. */
void cluster_invalidate_promotion(const char *rsc);

/*
 * Set this node's transient attribute NAME; VALUE NULL deletes it. Does nothing if that value was
 * the last one set (remembered in /run/ferry/attribute), unless FORCE. It waits neither for the CIB
 * nor for a DC: attrd_updater(8). Returns 1 if the value has changed, 0 if not, or -errno.
 */
int cluster_set_attribute(const char *name, const char *value, bool force,
			  struct ferry_deadline deadline, struct ferry_error *err);
