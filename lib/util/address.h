/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks a host's address, given by the CIB or by a node's name, before it is put into a URI, and
 * formats it for that. Looks nothing up. Sources: RFC 1123 2.1 and RFC 952 (names; '_' is accepted,
 * which many sites use), RFC 3986 3.2.2 (brackets).
 */
#pragma once

#include <stddef.h>

#define ADDRESS_SIZE 128 /* with the NUL: as long as a node's name may be */

enum address_kind {
	ADDRESS_BAD, /* empty, too long, or neither a host name nor an address */
	ADDRESS_NAME,
	ADDRESS_IPV4, /* four decimal numbers; near misses (10.1, 10.0.0.256) are bad, not names */
	ADDRESS_IPV6, /* without brackets and zone ("fe80::1%eth0" is bad: a zone is only valid on
			 its own node) */
};

enum address_kind address_kind(const char *s);

/* S as the host of a URI: IPv6 in brackets, anything else as it is. 0, or -EINVAL if it is
 * ADDRESS_BAD or does not fit. */
int address_in_uri(const char *s, char *ret_host, size_t size);
