/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A node's migration endpoint. */
#include "lib/vm/resource/endpoint.h"

#include <errno.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>

#include "lib/cluster/cluster.h"
#include "lib/util/cluster_shell.h"
#include "lib/util/log.h"

#define ATTRIBUTE_TIMEOUT_MS 20000 /* Pacemaker normally answers within 100 ms */

/* As in VirtualDomain, the suffix goes before the domain part of the name. */
static int init_by_name(const struct vm_opts *opts, const char *node, struct endpoint *ret_endpoint,
			struct ferry_error *err)
{
	const char *suffix = opts->network_suffix;
	const int len = (int)strcspn(node, ".");
	g_autofree char *name =
		g_strdup_printf("%.*s%s%s", len, node, suffix ? suffix : "", node + len);

	return endpoint_init(opts->hypervisor, opts->transport, node, name,
			     suffix ? "with migration_network_suffix" : "the node's name",
			     ret_endpoint, err);
}

static int init_by_attribute(const struct vm_opts *opts, const char *node,
			     struct endpoint *ret_endpoint, struct ferry_error *err)
{
	const char *attribute = opts->address_attribute;
	char address[ADDRESS_SIZE + 8], label[2 * NAME_SIZE + 32];
	int r;

	r = cluster_node_attribute(node, attribute,
				   deadline_min(opts->deadline, ATTRIBUTE_TIMEOUT_MS), address,
				   sizeof address, err);
	if (r < 0)
		return r;
	if (!address[0])
		return error_fail(err, ENODATA,
				  for_shell("migration_address_attribute='%s': not set on node %s; "
					    "run: crm node attribute %s set %s ADDRESS"),
				  attribute, node, node, attribute);
	snprintf(label, sizeof label, "attribute %s of node %s", attribute, node);
	r = endpoint_init(opts->hypervisor, opts->transport, node, address, label, ret_endpoint,
			  err);
	if (r < 0)
		return r;
	trace_event("migration-address", "%s: %s", node, address);
	return 0;
}

int vm_endpoint(const struct vm_opts *opts, const char *node, struct endpoint *ret_endpoint,
		struct ferry_error *err)
{
	int r;

	if (opts->address_attribute)
		r = init_by_attribute(opts, node, ret_endpoint, err);
	else
		r = init_by_name(opts, node, ret_endpoint, err);
	if (r == 0)
		endpoint_customize(ret_endpoint, opts->user, opts->port);
	return r;
}

int vm_endpoint_open(const struct endpoint *endpoint, struct virt_conn **ret_conn,
		     struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	char hint[600];
	int r = virt_open(endpoint->libvirt_uri, ret_conn, &cause);

	if (r == 0)
		return 0;
	endpoint_hint(endpoint, hint, sizeof hint);
	return error_set(err, cause.code, -r, "%s; %s", cause.text, hint);
}
