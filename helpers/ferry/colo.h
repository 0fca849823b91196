/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What ferry configure --colo chooses and checks. PARAMS are NAME=VALUE, and end with NULL. */
#pragma once

#include <libxml/tree.h>

#include "helpers/common/cli.h"
#include "lib/admin/remote/call.h"

/* Check this node for the domain in "xml". Replies with "qemu", its version. */
extern const struct node_op colo_op_check;

/*
 * Choose the parameters "nodes" and "port" of the resource ID; the caller frees both. A resource
 * that exists in CIB, a <configuration>, keeps its values. PEER is the value of --peer, or NULL.
 * Returns 0 or -errno.
 */
int colo_choose(const struct cli *cli, const xmlNode *cib, const char *id, const char *peer,
		char **ret_nodes, char **ret_port, struct ferry_error *err);

/*
 * Check both nodes, the ports, and that this node has disks from which the guest may boot. Returns
 * 0 or -errno.
 */
int colo_check_new(const struct cli *cli, const xmlNode *cib, char *const *params,
		   struct ferry_error *err);

/* Forget which disks "domain" had on this node. Replies with "disk", their state. */
extern const struct node_op colo_op_release;

/* Release the disks of GUEST, a COLO primitive that has been removed, and name the newest. */
void colo_release(const struct cli *cli, const xmlNode *guest);
