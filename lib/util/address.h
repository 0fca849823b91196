/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Socket addresses, and the syntax check of host names and IP addresses that go into a URI.
 *
 * Sources: RFC 1123 2.1 and RFC 952 (names; we also accept '_', which many sites use),
 * RFC 3986 3.2.2 (brackets).
 */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <sys/socket.h>

/* Includes the NUL. Any node name fits. */
#define ADDRESS_SIZE 128

enum address_kind {
	ADDRESS_BAD,
	ADDRESS_NAME,
	ADDRESS_IPV4, /* dotted quad; "10.1" and "10.0.0.256" are bad, not names */
	ADDRESS_IPV6, /* no brackets, and no zone, which is valid on one node only */
};

enum address_kind address_kind(const char *address);

/* Whether its kind is ADDRESS_IPV4 or ADDRESS_IPV6. */
bool address_is_ip(const char *address);

/* Format ADDRESS as the host part of a URI. Returns -EINVAL if it is bad or does not fit. */
int address_in_uri(const char *address, char *ret_host, size_t size);

/* The size of a socket address of FAMILY, which is AF_INET or AF_INET6. */
socklen_t address_size(sa_family_t family);

/* The struct in_addr or in6_addr in ADDR. */
void *address_bytes(const struct sockaddr *addr);

/* Whether ADDR, which may be NULL, is of FAMILY and has the first PREFIX bits of NETWORK. */
bool address_in_network(const struct sockaddr *addr, int family, const unsigned char *network,
			unsigned int prefix);
