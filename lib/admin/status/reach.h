/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether this node reaches a domain's networks and network disks. Source: formatdomain. */
#pragma once

#include <libxml/tree.h>

#include "lib/admin/status/problem.h"

/*
 * Append to PROBLEMS for the element DOMAIN, with messages that follow the node's name. SERVERS is
 * an object, empty at first, that keeps each server's answer for the next domains.
 */
void reach_check(const xmlNode *domain, struct json_object *servers, GPtrArray *problems);
