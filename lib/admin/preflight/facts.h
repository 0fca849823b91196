/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The checks of a move that run on its two nodes (lib/admin/remote/call.h). They change nothing. */
#pragma once

#include "lib/admin/remote/call.h"

/*
 * Both take "container" (a boolean), "live", the domain's "name", and "params", the agent's
 * NAME=VALUE. Both reply with "errors" and "warnings", arrays of texts; and for a domain with
 * "qemu", "libvirt" and "cpu" as in struct virt_host_info.
 */

/* For a domain, also replies with its "xml" and the bytes that are "resident". */
extern const struct node_op host_op_check_source;

/* Takes only "params", and "peer", a node. Fails unless this node can connect to libvirt there. */
extern const struct node_op host_op_connect;

/* Takes that "xml". Also replies with the bytes of memory and swap that are "available". */
extern const struct node_op host_op_check_target;

/* What this node could give to a guest, with swap; and what DOMAIN's QEMU uses. In bytes. */
uint64_t host_available_memory(void);
uint64_t host_resident_memory(const char *domain);
