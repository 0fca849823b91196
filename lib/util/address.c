/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Host names, IP addresses and socket addresses. */
#include "lib/util/address.h"

#include <arpa/inet.h>
#include <errno.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>

#define LABEL_MAX 63
#define LABEL_CHARS G_CSET_a_2_z G_CSET_A_2_Z G_CSET_DIGITS "_-"

static bool host_name_valid(const char *label)
{
	for (;;) {
		const size_t len = strspn(label, LABEL_CHARS);

		if (len == 0 || len > LABEL_MAX || label[0] == '-' || label[len - 1] == '-')
			return false;
		/* Resolvers treat a name whose last label is numeric as an address. */
		if (label[len] != '.')
			return label[len] == '\0' && strspn(label, G_CSET_DIGITS) < len;
		label += len + 1;
	}
}

enum address_kind address_kind(const char *address)
{
	struct in6_addr binary;

	if (strnlen(address, ADDRESS_SIZE) == ADDRESS_SIZE)
		return ADDRESS_BAD;
	if (inet_pton(AF_INET, address, &binary) == 1)
		return ADDRESS_IPV4;
	if (inet_pton(AF_INET6, address, &binary) == 1)
		return ADDRESS_IPV6;
	return host_name_valid(address) ? ADDRESS_NAME : ADDRESS_BAD;
}

bool address_is_ip(const char *address)
{
	const enum address_kind kind = address_kind(address);

	return kind == ADDRESS_IPV4 || kind == ADDRESS_IPV6;
}

int address_in_uri(const char *address, char *ret_host, size_t size)
{
	const enum address_kind kind = address_kind(address);
	const bool brackets = kind == ADDRESS_IPV6;

	if (kind == ADDRESS_BAD || strlen(address) + (brackets ? 2 : 0) >= size)
		return -EINVAL;
	snprintf(ret_host, size, brackets ? "[%s]" : "%s", address);
	return 0;
}

socklen_t address_size(sa_family_t family)
{
	return family == AF_INET ? sizeof(struct sockaddr_in) : sizeof(struct sockaddr_in6);
}

void *address_bytes(const struct sockaddr *addr)
{
	return addr->sa_family == AF_INET ? (void *)&((struct sockaddr_in *)addr)->sin_addr
					  : (void *)&((struct sockaddr_in6 *)addr)->sin6_addr;
}

bool address_in_network(const struct sockaddr *addr, int family, const unsigned char *network,
			unsigned int prefix)
{
	const unsigned char *bytes;

	if (!addr || addr->sa_family != family)
		return false;
	bytes = address_bytes(addr);
	for (unsigned int bit = 0; bit < prefix; bit++)
		if ((bytes[bit / 8] ^ network[bit / 8]) & (0x80 >> bit % 8))
			return false;
	return true;
}
