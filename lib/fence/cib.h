/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the fence handlers read from the CIB, and the constraint that they write. CIB is always the
 * <cib> element. Source: Pacemaker Explained, "Status" and "Rules"; tests/fixtures/cib.
 */
#pragma once

#include <libxml/tree.h>

#include "lib/fence/decision.h"
#include "lib/util/error.h"

#define FENCE_BAN_PREFIX "drbd-fence-by-handler-"
/*
 * This prefix and a DRBD resource's name form a node attribute. Its value, "GENERATION PEER=KIB
 * ...", has the node's data generation (lib/drbd/generation.h), and how much each peer is known to
 * lack, as fence_count_marks() returns it.
 */
#define FENCE_GENERATION_PREFIX "ferry-generation-"
#define FENCE_ID_SIZE (2 * NAME_SIZE + 32)

/* The cluster resource that manages a DRBD resource. All IDs are safe to put into an XPath. */
struct fence_resource {
	char primitive[NAME_SIZE];
	char clone[NAME_SIZE];
	char ban_id[FENCE_ID_SIZE]; /* as DRBD's own handlers name it, to share the lock */
};

/* Find the clone that manages DRBD_RESOURCE. Returns 0, or -ENOENT if there is none. */
int fence_cib_resource(const xmlNode *cib, const char *drbd_resource,
		       struct fence_resource *ret_rsc, struct ferry_error *err);

/* A child of <configuration>, or NULL. */
const xmlNode *fence_cib_section(const xmlNode *cib, const char *name);

/* Whether the cluster is quorate according to the CIB and to corosync, or ignores quorum. */
bool fence_cib_quorate(const xmlNode *cib, bool corosync_quorate);

/* Returns the cluster's fencing action, "reboot" or "off", or NULL if fencing is disabled. */
const char *fence_cib_action(const xmlNode *cib);

/*
 * Returns 0 if fencing is enabled and has a device or a watchdog, else -ENODEV with
 * OCF_ERR_CONFIGURED. Unlike the other functions, this takes the <configuration> element.
 */
int fence_cib_require_fencing(const xmlNode *configuration, struct ferry_error *err);

/* Whether a lost node fences itself, by SBD. This too takes the <configuration> element. */
bool fence_cib_has_watchdog(const xmlNode *configuration);

/* Set node, role, ban and FENCE_PEER_UPTODATE in FACTS. SELF and PEER are cluster node names. */
void fence_cib_facts(const xmlNode *cib, const struct fence_resource *rsc, const char *self,
		     const char *peer, struct fence_facts *facts);

/* The data generation that NODE has reported, or "". CIB owns it. */
const char *fence_cib_generation(const xmlNode *cib, const char *drbd_resource, const char *node);

/* Whether a migrate_to is pending on NODE. */
bool fence_cib_migrating(const xmlNode *cib, const char *node);

/* Who is banned by a CIB's <constraints>. A ban of unknown form counts as FENCE_BAN_SELF. */
enum fence_ban fence_cib_ban(const xmlNode *constraints, const struct fence_resource *rsc,
			     const char *self, const char *peer);

/* How many nodes the ban exempts. */
unsigned int fence_cib_nexempt(const xmlNode *constraints, const struct fence_resource *rsc);

/* The XML of a ban on all nodes but those in EXEMPT, valid in CIB's schema. Caller frees. */
char *fence_cib_format_ban(const xmlNode *cib, const struct fence_resource *rsc,
			   char exempt[][NAME_SIZE], unsigned int nexempt);

/* Whether any operation is recorded for NODE. A shutdown keeps those, and fencing erases them. */
bool fence_cib_has_history(const xmlNode *cib, const char *node);
