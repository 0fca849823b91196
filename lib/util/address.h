/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Syntax check of host names and IP addresses from the CIB, before they go into a URI.
 *
 * Sources: RFC 1123 2.1 and RFC 952 (names; we also accept '_', which many sites use),
 * RFC 3986 3.2.2 (brackets).
 */
#pragma once

#include <stddef.h>

/* Includes the NUL. Any node name fits. */
#define ADDRESS_SIZE 128

enum address_kind {
	ADDRESS_BAD,
	ADDRESS_NAME,
	ADDRESS_IPV4, /* dotted quad; "10.1" and "10.0.0.256" are bad, not names */
	ADDRESS_IPV6, /* no brackets, and no zone, which is valid on one node only */
};

enum address_kind address_kind(const char *address);

/* Format ADDRESS as the host part of a URI. Returns -EINVAL if it is bad or does not fit. */
int address_in_uri(const char *address, char *ret_host, size_t size);
