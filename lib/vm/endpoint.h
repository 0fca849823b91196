/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The way to another node, as the parameters and the cluster's configuration tell it. */
#pragma once

#include "lib/virt/endpoint.h"
#include "lib/vm/vm.h"

/* To NODE (which may be this one, for memory that is to be brought here). Its address is the node
 * attribute that migration_address_attribute names, or else its name; an attribute that is not set
 * is an error with its cure. */
int vm_endpoint(const struct vm_opts *opts, const char *node, struct endpoint *ret_endpoint,
		struct ferry_error *err);

/* Connect to libvirtd there, without a timeout (peer.h has one). Errors name their cure. */
int vm_endpoint_open(const struct endpoint *endpoint, struct virt_conn **ret_conn,
		     struct ferry_error *err);
