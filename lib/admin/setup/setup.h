/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What ferry setup does on each node: see ferry-host(7).
 *
 * Every operation takes "node", the node's name in the cluster, and changes nothing unless "apply"
 * is true. IDENTITY stands for each tls_name().
 */
#pragma once

#include "lib/admin/remote/call.h"

/*
 * Replies with "hypervisor", false if libvirt's daemon is not installed. Otherwise also with
 * IDENTITY: { "foreign": PATH } or { "authority": PEM }, as tls.h defines them. If libvirt's is
 * foreign, it also has "dn" from tls_client_dn(), or that function's message as "dn_error".
 * "own_migration" is true if the administrator's qemu.conf names certificates just for migration.
 */
extern const struct node_op setup_credentials_op;

/*
 * Takes IDENTITY, unless that is the administrator's: { NODE: its "authority", ... }.
 * If libvirt's is the administrator's, takes "clients" instead: { NODE: its "dn", ... }.
 * Takes "own_migration", which is true if it is so on any node.
 * Replies with "changes" and "warnings", arrays of one line each.
 */
extern const struct node_op setup_host_op;

/* Takes "peer", a node name, and connects to its libvirtd by TLS. */
extern const struct node_op setup_connect_op;

/* Returns a message, which the caller frees, if this node lacks libvirt's hook; or else NULL. */
char *setup_describe_missing_hook(void);
