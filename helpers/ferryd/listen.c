/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The listening socket, and address conversions. */
#include "helpers/ferryd/listen.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

#define BACKLOG 1024 /* large enough that a flood does not fill it */

int listen_parse(const char *text, struct listen_spec *ret_spec, struct ferry_error *err)
{
	struct listen_spec spec = { 0 };
	char host[ADDRESS_SIZE] = "";
	const char *slash = strchr(text, '/');
	size_t len = strcspn(text, "/");
	enum address_kind kind;

	if (len < sizeof host)
		memcpy(host, text, len);
	kind = address_kind(host);
	spec.address.ss_family = kind == ADDRESS_IPV4 ? AF_INET : AF_INET6;
	if (slash && slash[1] && strlen(slash + 1) <= 3 &&
	    strspn(slash + 1, "0123456789") == strlen(slash + 1))
		spec.prefix_len = atoi(slash + 1);
	if ((kind != ADDRESS_IPV4 && kind != ADDRESS_IPV6) || (slash && spec.prefix_len < 1) ||
	    spec.prefix_len > (kind == ADDRESS_IPV4 ? 32 : 128) ||
	    inet_pton(spec.address.ss_family, host,
		      address_bytes((struct sockaddr *)&spec.address)) != 1)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "give an IPv4 or IPv6 address of this node, or a network that all "
				 "nodes are in, such as 10.1.0.0/24");
	*ret_spec = spec;
	return 0;
}

/* Replace the network in SPEC with the local address in that network. */
static int find_local_address(struct listen_spec *spec, struct ferry_error *err)
{
	char net[INET6_ADDRSTRLEN] = "";
	struct ifaddrs *list = NULL, *ifa;
	const int family = spec->address.ss_family;
	const void *bytes = address_bytes((const struct sockaddr *)&spec->address);

	if (getifaddrs(&list) < 0)
		return error_errno(err, errno, "cannot list local addresses");
	ifa = list;
	while (ifa && !address_in_network(ifa->ifa_addr, family, bytes, spec->prefix_len))
		ifa = ifa->ifa_next;
	if (!ifa) {
		inet_ntop(family, bytes, net, sizeof net);
		freeifaddrs(list);
		return error_fail(err, EADDRNOTAVAIL,
				  "no local address in network %s/%d; is the interface up?", net,
				  spec->prefix_len);
	}
	memcpy(&spec->address, ifa->ifa_addr, address_size(ifa->ifa_addr->sa_family));
	freeifaddrs(list);
	return 0;
}

int listen_open(const struct listen_spec *spec, uint16_t port, int *ret_fd,
		char ret_announced[ADDRESS_SIZE], struct ferry_error *err)
{
	struct listen_spec local = *spec;
	struct sockaddr_in6 *sin6 = (struct sockaddr_in6 *)&local.address;
	bool wildcard = local.address.ss_family == AF_UNSPEC;
	int r = 0, on = 1, off = 0;
	char announced[ADDRESS_SIZE] = "";
	ferry_autoclose int fd = -1;

	if (local.prefix_len > 0)
		r = find_local_address(&local, err);
	if (r < 0)
		return r;
	if (wildcard)
		sin6->sin6_family = AF_INET6; /* dual stack */
	else
		inet_ntop(local.address.ss_family, address_bytes((struct sockaddr *)&local.address),
			  announced, sizeof announced);
	sin6->sin6_port = htons(port); /* same offset in struct sockaddr_in */
	fd = socket(local.address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0 && wildcard && errno == EAFNOSUPPORT) {
		local.address.ss_family = AF_INET;
		fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	}
	if (fd >= 0) {
		setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
		if (wildcard && local.address.ss_family == AF_INET6)
			setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
	}
	if (fd < 0 ||
	    bind(fd, (struct sockaddr *)&local.address, address_size(local.address.ss_family)) <
		    0 ||
	    listen(fd, BACKLOG) < 0)
		return error_fail(err, errno, "cannot listen on port %u of %s: %s%s", port,
				  wildcard ? "this node" : announced, strerror(errno),
				  errno != EADDRINUSE ? ""
						      : "; stop its owner (see \"ss -ltnp\"), or "
							"change the port on all nodes");
	memcpy(ret_announced, announced, sizeof announced);
	*ret_fd = take_fd(&fd);
	return 0;
}

void listen_format_address(const struct sockaddr_storage *addr, unsigned char ret_bytes[16],
			   char ret_text[INET6_ADDRSTRLEN])
{
	static const unsigned char v4_mapped[12] = { [10] = 0xff, [11] = 0xff };
	const size_t n = addr->ss_family == AF_INET ? 4 : 16;
	const unsigned char *bytes = address_bytes((struct sockaddr *)addr);
	bool is_ipv4 = n == 4 || memcmp(bytes, v4_mapped, sizeof v4_mapped) == 0;

	memcpy(ret_bytes, v4_mapped, sizeof v4_mapped);
	memcpy(ret_bytes + 16 - n, bytes, n);
	ret_text[0] = '\0';
	inet_ntop(is_ipv4 ? AF_INET : AF_INET6, is_ipv4 ? ret_bytes + 12 : ret_bytes, ret_text,
		  INET6_ADDRSTRLEN);
}

void listen_local_addresses(struct catalog_sources *ret_sources)
{
	struct ifaddrs *list = NULL;

	*ret_sources = (struct catalog_sources){ .n = 0 };
	if (getifaddrs(&list) < 0)
		return;
	for (const struct ifaddrs *ifa = list; ifa && ret_sources->n < CATALOG_SOURCES_MAX;
	     ifa = ifa->ifa_next) {
		struct sockaddr_storage addr = { .ss_family = AF_UNSPEC };
		unsigned char bytes[16];

		if (!ifa->ifa_addr || (ifa->ifa_flags & IFF_LOOPBACK) ||
		    (ifa->ifa_addr->sa_family != AF_INET && ifa->ifa_addr->sa_family != AF_INET6))
			continue;
		memcpy(&addr, ifa->ifa_addr, address_size(ifa->ifa_addr->sa_family));
		if (addr.ss_family == AF_INET6 &&
		    IN6_IS_ADDR_LINKLOCAL(&((struct sockaddr_in6 *)&addr)->sin6_addr))
			continue;
		listen_format_address(&addr, bytes, ret_sources->address[ret_sources->n++]);
	}
	freeifaddrs(list);
}
