/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The parameters of ocf:heartbeat:VirtualDomain, and what ocf:ferry:vm has for each.
 * doc/reference/virtualdomain.md has the same table. Source: ocf_heartbeat_VirtualDomain(7), 4.16.
 */
#pragma once

#include <glib.h>
#include <libxml/tree.h>

struct virtualdomain_param {
	const char *name;
	const char *equivalent; /* the parameter that takes its value; NULL if there is none */
	const char *hint; /* follows "use"; NULL: the equivalent */
};

extern const struct virtualdomain_param virtualdomain_params[]; /* ends with a NULL name */

/*
 * Translate the parameters of the VirtualDomain PRIMITIVE. Adds NAME=VALUE to PARAMS, and a message
 * to LOST for each setting that has no equivalent. Both arrays own their strings.
 */
void virtualdomain_translate(const xmlNode *primitive, GPtrArray *params, GPtrArray *lost);
