/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/vm/endpoint.h"

#include <errno.h>
#include <stdio.h>

#include "lib/cluster/cluster.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

#define ATTRIBUTE_MS 20000 /* Pacemaker's tools normally answer within a tenth of a second */

int vm_endpoint(const struct vm_opts *opts, const char *node, struct endpoint *ret_endpoint,
		struct ferry_error *err)
{
	char value[ADDRESS_SIZE + 8], whence[2 * NAME_SIZE + 32];
	int r;

	if (!opts->address_attribute)
		return endpoint_init(opts->hypervisor, opts->transport, node, node,
				     "the node's name", ret_endpoint, err);
	r = cluster_node_attribute(node, opts->address_attribute,
				   deadline_min(opts->deadline, ATTRIBUTE_MS), value, sizeof value,
				   err);
	if (r < 0)
		return r;
	if (value[0] == '\0')
		return error_set(err, OCF_ERR_GENERIC, ENODATA,
				 "migration_address_attribute='%s', but node %s has no such "
				 "attribute, so its address on the migration network is not known; "
				 "set it: crm node attribute %s set %s ADDRESS",
				 opts->address_attribute, node, node, opts->address_attribute);
	snprintf(whence, sizeof whence, "attribute %s of node %s", opts->address_attribute, node);
	r = endpoint_init(opts->hypervisor, opts->transport, node, value, whence, ret_endpoint,
			  err);
	if (r == 0)
		trace_event("migration-address", "%s: %s", node, value);
	return r;
}

int vm_endpoint_open(const struct endpoint *endpoint, struct virt_conn **ret_conn,
		     struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	char cure[600];
	int r = virt_open(endpoint->libvirt_uri, ret_conn, &why);

	if (r == 0)
		return 0;
	endpoint_hint(endpoint, cure, sizeof cure);
	return error_set(err, why.code, -r, "%s; %s", why.text, cure);
}
