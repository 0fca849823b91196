/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where ferryd listens: everywhere, on an address of this node, or on the address that it has in a
 * given network, so that all nodes of a cluster can have the same setting. */
#pragma once

#include <netinet/in.h>
#include <stdint.h>
#include <sys/socket.h>

#include "lib/catalog/catalog.h"
#include "lib/util/address.h"
#include "lib/util/error.h"

struct listen_where {
	struct sockaddr_storage address; /* family AF_UNSPEC: everywhere */
	int bits; /* of the network; -1: it is an address */
};

/* "10.1.0.7", "fd00::7", "10.1.0.0/24"; NULL is everywhere. Does not look at the host. -EINVAL with
 * what to give. */
int listen_parse(const char *text, struct listen_where *ret_w, struct ferry_error *err);
/* Open a non-blocking socket that listens. RET_TOLD gets the address to announce to other nodes
 * ("": they use the node's name). */
int listen_open(const struct listen_where *w, uint16_t port, int *ret_fd,
		char ret_told[ADDRESS_SIZE], struct ferry_error *err);
/* The addresses that this node's own connections may come from, without loopback and link-local
 * ones. None if they cannot be listed. */
void listen_own(struct catalog_from *ret_from);
/* The source address of a connection: as 16 bytes, with IPv4 mapped into IPv6, and as text for
 * catalog_has_address(). */
void listen_source(const struct sockaddr_storage *a, unsigned char ret_bytes[16],
		   char ret_text[INET6_ADDRSTRLEN]);
