/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The listening socket. It binds to all addresses, to one, or to the local address in a given
 * network, which lets all nodes use the same setting.
 */
#pragma once

#include <netinet/in.h>
#include <stdint.h>
#include <sys/socket.h>

#include "lib/catalog/catalog.h"
#include "lib/util/address.h"
#include "lib/util/error.h"

struct listen_spec {
	struct sockaddr_storage address; /* AF_UNSPEC: all addresses */
	int prefix_len; /* 0: a single address */
};

/*
 * Parse "10.1.0.7", "fd00::7" or "10.1.0.0/24". Does not inspect the host. Fails with -EINVAL and
 * a hint.
 */
int listen_parse(const char *text, struct listen_spec *ret_spec, struct ferry_error *err);

/*
 * Open a non-blocking listening socket. RET_ANNOUNCED receives the address for other nodes to
 * connect to, or "" if they should use the node name.
 */
int listen_open(const struct listen_spec *spec, uint16_t port, int *ret_fd,
		char ret_announced[ADDRESS_SIZE], struct ferry_error *err);

/* Get the local addresses, except loopback and link-local ones. Empty on error. */
void listen_local_addresses(struct catalog_sources *ret_sources);

/* Convert ADDR to IPv6 or IPv4-mapped bytes, and to text for catalog_has_address(). */
void listen_format_address(const struct sockaddr_storage *addr, unsigned char ret_bytes[16],
			   char ret_text[INET6_ADDRSTRLEN]);
