/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whether the cluster's nodes share a guest's disks. The proofs are in lib/vm/guest/sharing.h. */
#pragma once

#include "lib/admin/remote/call.h"
#include "lib/vm/guest/sharing.h"

/* A guest that is to run on several nodes of this cluster. All members are borrowed. */
struct sharing_request {
	const char *xml;
	const char *const *nodes; /* then NULL; the others are compared with the first */
	const char *self; /* the local node */
	const char *assumed; /* the value of --assume-shared, or NULL */
	bool may_be_absent; /* a resource may provide a disk only where the guest runs */
	GHashTable *to_ban; /* gets the NODES that lack Ferry; if NULL, they are an error */
};

/* Fails unless the nodes share each writable disk that is not on DRBD. Returns 0 or -errno. */
int sharing_require(const struct sharing_request *request, struct ferry_deadline deadline,
		    struct ferry_error *err);

/* These run sharing_begin_all(), sharing_check() and sharing_end_all() on a node. */
extern const struct node_op sharing_op_begin, sharing_op_check, sharing_op_end;
