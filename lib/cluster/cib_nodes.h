/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * DRBD names a host as `uname -n` does; the cluster may have another name for it. This maps one to
 * the other. Source: Pacemaker Explained, "Nodes".
 */
#pragma once

#include <libxml/tree.h>
#include <stdbool.h>

#include "lib/util/ids.h"

/* The permanent node attribute that has `uname -n`, where that is not the node's name. */
#define CIB_HOSTNAME_ATTRIBUTE "ferry-hostname"

/*
 * The element of HOST in NODES, the CIB's <nodes>: the node with that attribute, or else with that
 * name, or else with that name apart from the domain. NULL if there is none, or several.
 */
const xmlNode *cib_node_of_host(const xmlNode *nodes, const char *host);
/* Its name; false if there is none, or it is not name_valid(). */
bool cib_node_name(const xmlNode *nodes, const char *host, char ret_name[NAME_SIZE]);

/* An attribute's value, owned by the document; "" if NODE is NULL or has none. */
const char *cib_attr(const xmlNode *node, const char *name);
/* The first child ELEMENT of PARENT (may be NULL) whose attribute NAME is VALUE, or NULL. */
const xmlNode *cib_child(const xmlNode *parent, const char *element, const char *name,
			 const char *value);
/* The value of the first <nvpair> NAME in PARENT's children SET; "" if there is none. */
const char *cib_nvpair(const xmlNode *parent, const char *set, const char *name);
