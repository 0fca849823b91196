/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/ferryd/listen.h"

#include <arpa/inet.h>
#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

#define WAITING \
	1024 /* connections that are not accepted yet: so many that a flood does not fill the \
		queue */

static void *bytes_of(const struct sockaddr *a, size_t *ret_n)
{
	*ret_n = a->sa_family == AF_INET ? 4 : 16;
	return a->sa_family == AF_INET ? (void *)&((struct sockaddr_in *)a)->sin_addr
				       : (void *)&((struct sockaddr_in6 *)a)->sin6_addr;
}

int listen_parse(const char *text, struct listen_where *ret_w, struct ferry_error *err)
{
	struct listen_where w = { .bits = -1 };
	char host[ADDRESS_SIZE] = "";
	const char *slash = text ? strchr(text, '/') : NULL;
	size_t size, len = text ? slash ? (size_t)(slash - text) : strlen(text) : 0;
	enum address_kind kind;

	if (!text) {
		*ret_w = w;
		return 0;
	}
	if (len < sizeof host)
		memcpy(host, text, len);
	kind = address_kind(host);
	w.address.ss_family = kind == ADDRESS_IPV4 ? AF_INET : AF_INET6;
	if (slash && slash[1] && strlen(slash + 1) <= 3 &&
	    strspn(slash + 1, "0123456789") == strlen(slash + 1))
		w.bits = atoi(slash + 1);
	if ((kind != ADDRESS_IPV4 && kind != ADDRESS_IPV6) || (slash && w.bits < 1) ||
	    w.bits > (kind == ADDRESS_IPV4 ? 32 : 128) ||
	    inet_pton(w.address.ss_family, host, bytes_of((struct sockaddr *)&w.address, &size)) !=
		    1)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "give an IPv4 or IPv6 address of this node, or the network in "
				 "which each node has one, such as 10.1.0.0/24");
	*ret_w = w;
	return 0;
}

static bool in_network(const struct sockaddr *a, const struct listen_where *w)
{
	size_t n, whole = (size_t)w->bits / 8;
	const unsigned char *x, *y = bytes_of((const struct sockaddr *)&w->address, &n);
	unsigned int rest = (unsigned int)w->bits % 8;

	if (!a || a->sa_family != w->address.ss_family)
		return false;
	x = bytes_of(a, &n);
	return memcmp(x, y, whole) == 0 && (rest == 0 || (x[whole] ^ y[whole]) >> (8 - rest) == 0);
}

/* This node's address in the network of W. */
static int find_own(struct listen_where *w, struct ferry_error *err)
{
	char net[INET6_ADDRSTRLEN] = "";
	struct ifaddrs *list = NULL, *i;
	size_t n;
	const void *bytes = bytes_of((const struct sockaddr *)&w->address, &n);

	if (getifaddrs(&list) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno,
				 "this node's addresses cannot be listed: %s", strerror(errno));
	for (i = list; i && !in_network(i->ifa_addr, w); i = i->ifa_next)
		;
	if (!i) {
		inet_ntop(w->address.ss_family, bytes, net, sizeof net);
		freeifaddrs(list);
		return error_set(err, OCF_ERR_GENERIC, EADDRNOTAVAIL,
				 "this node has no address in the network %s/%d: is its interface "
				 "up?",
				 net, w->bits);
	}
	memcpy(&w->address, i->ifa_addr,
	       i->ifa_addr->sa_family == AF_INET ? sizeof(struct sockaddr_in)
						 : sizeof(struct sockaddr_in6));
	freeifaddrs(list);
	return 0;
}

int listen_open(const struct listen_where *w, uint16_t port, int *ret_fd,
		char ret_told[ADDRESS_SIZE], struct ferry_error *err)
{
	struct listen_where at = *w;
	struct sockaddr_in6 *six = (struct sockaddr_in6 *)&at.address;
	bool everywhere = at.address.ss_family == AF_UNSPEC;
	int r = at.bits > 0 ? find_own(&at, err) : 0, on = 1, off = 0;
	char told[ADDRESS_SIZE] = "";
	ferry_autoclose int fd = -1;
	size_t n;

	if (r < 0)
		return r;
	if (everywhere)
		six->sin6_family = AF_INET6; /* and IPv4 through it */
	else
		inet_ntop(at.address.ss_family, bytes_of((struct sockaddr *)&at.address, &n), told,
			  sizeof told);
	six->sin6_port = htons(port); /* IPv4 has it at the same place */
	fd = socket(at.address.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0 && everywhere && errno == EAFNOSUPPORT) {
		at.address.ss_family = AF_INET;
		fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	}
	if (fd >= 0) {
		setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
		if (everywhere && at.address.ss_family == AF_INET6)
			setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
	}
	if (fd < 0 ||
	    bind(fd, (struct sockaddr *)&at.address,
		 at.address.ss_family == AF_INET ? sizeof(struct sockaddr_in) : sizeof *six) < 0 ||
	    listen(fd, WAITING) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno,
				 "port %u of %s cannot be listened on: %s%s", port,
				 everywhere ? "this node" : told, strerror(errno),
				 errno != EADDRINUSE ? ""
						     : "; \"ss -ltnp\" tells which program has it: "
						       "end that, or give ferryd another port, the "
						       "same on all nodes");
	memcpy(ret_told, told, sizeof told);
	*ret_fd = take_fd(&fd);
	return 0;
}

void listen_source(const struct sockaddr_storage *a, unsigned char ret_bytes[16],
		   char ret_text[INET6_ADDRSTRLEN])
{
	static const unsigned char ipv4[12] = { [10] = 0xff, [11] = 0xff };
	size_t n;
	const unsigned char *bytes = bytes_of((struct sockaddr *)a, &n);
	bool is_ipv4 = n == 4 || memcmp(bytes, ipv4, sizeof ipv4) == 0;

	memcpy(ret_bytes, ipv4, sizeof ipv4);
	memcpy(ret_bytes + 16 - n, bytes, n);
	ret_text[0] = '\0';
	inet_ntop(is_ipv4 ? AF_INET : AF_INET6, is_ipv4 ? ret_bytes + 12 : ret_bytes, ret_text,
		  INET6_ADDRSTRLEN);
}

void listen_own(struct catalog_from *ret_from)
{
	struct ifaddrs *list = NULL;

	*ret_from = (struct catalog_from){ .n = 0 };
	if (getifaddrs(&list) < 0)
		return;
	for (const struct ifaddrs *i = list; i && ret_from->n < CATALOG_FROM_MAX; i = i->ifa_next) {
		struct sockaddr_storage a = { .ss_family = AF_UNSPEC };
		unsigned char bytes[16];

		if (!i->ifa_addr || (i->ifa_flags & IFF_LOOPBACK) ||
		    (i->ifa_addr->sa_family != AF_INET && i->ifa_addr->sa_family != AF_INET6))
			continue;
		memcpy(&a, i->ifa_addr,
		       i->ifa_addr->sa_family == AF_INET ? sizeof(struct sockaddr_in)
							 : sizeof(struct sockaddr_in6));
		if (a.ss_family == AF_INET6 &&
		    IN6_IS_ADDR_LINKLOCAL(&((struct sockaddr_in6 *)&a)->sin6_addr))
			continue;
		listen_source(&a, bytes, ret_from->address[ret_from->n++]);
	}
	freeifaddrs(list);
}
