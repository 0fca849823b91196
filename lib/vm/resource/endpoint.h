/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A node's migration endpoint, from the parameters and the cluster configuration. */
#pragma once

#include "lib/vm/resource/vm.h"
#include "lib/vm/virt/endpoint.h"

/*
 * Get the endpoint of NODE, which may be the local node. The address is the node attribute named by
 * migration_address_attribute (-ENODATA if NODE lacks it), or else the node name with any
 * migration_network_suffix.
 */
int vm_endpoint(const struct vm_opts *opts, const char *node, struct endpoint *ret_endpoint,
		struct ferry_error *err);

/* Connect to its libvirtd, without a timeout (see peer.h). Errors have a hint for the transport. */
int vm_endpoint_open(const struct endpoint *endpoint, struct virt_conn **ret_conn,
		     struct ferry_error *err);
