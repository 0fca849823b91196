/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Nodes and name/value pairs in CIB XML. DRBD names a host by `uname -n`, which may differ from its
 * node name in the cluster. Source: Pacemaker Explained, "Nodes".
 */
#pragma once

#include <libxml/tree.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/util/error.h"
#include "lib/util/ids.h"

/* The permanent node attribute that holds `uname -n`, where that is not the node's name. */
#define CIB_HOSTNAME_ATTRIBUTE "ferry-hostname"

/* The node attribute that lists a node's addresses, since DRBD's floating hosts have no names. */
#define CIB_ADDRESSES_ATTRIBUTE "ferry-addresses"

/*
 * A promotion score is the transient node attribute with this prefix and the resource's ID.
 * pcmk_promotion_score_name() gives the same, but is in libcrmcommon, which is loaded only in child
 * processes (pacemaker.h).
 */
#define CIB_PROMOTION_PREFIX "master-"

/*
 * Find HOST in NODES, the CIB's <nodes>: by one of those attributes, else by name, else by name
 * without the domain. NULL if no node matches, or several do.
 */
const xmlNode *cib_node_of_host(const xmlNode *nodes, const char *host);

/* The node name of HOST. False if there is no such node, or its name is not name_valid(). */
bool cib_node_name(const xmlNode *nodes, const char *host, char ret_name[NAME_SIZE]);

/* Like cib_node_name(), for a HOST of the DRBD RESOURCE. Returns 0, or -ENOENT with a hint. */
int cib_require_node(const xmlNode *nodes, const char *resource, const char *host,
		     char ret_name[NAME_SIZE], struct ferry_error *err);

/* An attribute's value, owned by the document; "" if NODE is NULL or has none. */
const char *cib_attr(const xmlNode *node, const char *name);

static inline const char *cib_id(const xmlNode *node)
{
	return cib_attr(node, "id");
}

/* The first child ELEMENT of PARENT (may be NULL) whose attribute NAME is VALUE, or NULL. */
const xmlNode *cib_child(const xmlNode *parent, const char *element, const char *name,
			 const char *value);

/* The value of the first <nvpair> NAME in PARENT's children SET; "" if there is none. */
const char *cib_nvpair(const xmlNode *parent, const char *set, const char *name);

/* cib_nvpair() for a parameter of PRIMITIVE. */
const char *cib_param(const xmlNode *primitive, const char *name);

/* The <node_state> of NODE in CIB, the <cib> element; or NULL. */
const xmlNode *cib_node_state(const xmlNode *cib, const char *node);

/*
 * The <lrm_resource> of PRIMITIVE or of a clone instance of it in STATE, a <node_state> or NULL.
 * NULL if it has not been probed there. A refresh erases it, also while the resource runs.
 */
const xmlNode *cib_resource_history(const xmlNode *state, const char *primitive);

/* The primitive ID, also in a group or clone, in CONFIGURATION, the CIB's element; or NULL. */
const xmlNode *cib_find_primitive(const xmlNode *configuration, const char *id);

/* A meta-attribute of RESOURCE, else of its group or clone, else from rsc_defaults; or "". */
const char *cib_meta(const xmlNode *resource, const char *name);

/* Whether Pacemaker takes VALUE for true. */
bool cib_is_true(const char *value);

/* A timeout such as "90", "90s" or "2min" in seconds; 0 if it has another form. */
uint64_t cib_seconds(const char *value);

/*
 * A hold (lib/admin/cib/manage.h) has its resource's ID with the first suffix. Ferry's pairs in it
 * have the second one; crm and pcs may add others, with the ID SET-NAME.
 */
#define CIB_HOLD_SUFFIX "-ferry-hold"
#define CIB_PAIR_SUFFIX "-by-ferry"

/* The commands that hold a resource in a role, as the hold's pair "description" names them */
#define CIB_HOLDER_REPAIR "ferry repair"
#define CIB_HOLDER_RESTART "ferry restart"
#define CIB_HOLDER_RESTORE "ferry restore"
