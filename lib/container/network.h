/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A container's network namespace.
 *
 * During a restore the address is reachable before CRIU has created the sockets, and the kernel
 * would answer a client's retransmission with a reset. So until then the namespace is "guarded": an
 * nftables rule in it drops outgoing resets. For podman, see agents/host/runtime/netavark.in.
 */
#pragma once

#include "lib/container/container.h"

#define NETNS_DIR "/run/netns/"

/* The namespace that Ferry creates for a bundle. The caller frees the path. */
char *network_path(const char *name);

/* Create the namespace, with the interface that ip, nic and gateway describe, if any. */
int network_create(const struct container *ct, bool guarded, struct ferry_error *err);

/* Delete the namespace, if it exists, and with it the firewall rules that CRIU has left there. */
int network_delete(const struct container *ct, struct ferry_error *err);

/* Set the links down in the namespace that podman has left, so that another node can answer. */
int network_disconnect(const struct container *ct, struct ferry_error *err);

/* After a restore: tell the switches where the addresses are, and end the guard. Logs failures. */
void network_finish_restore(const struct container *ct);
