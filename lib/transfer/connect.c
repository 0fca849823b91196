/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/transfer/connect.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <poll.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

#define PORT 914 /* to 988: IANA has assigned none of these but rndc's */
#define PORTS 75
#define PORT_OF_RNDC 953
#define TRIES 8

/* Connect from PORT, or from any port if this process may not use that one; 0 or an errno. */
static int connect_from(const struct addrinfo *a, unsigned int port, struct ferry_deadline until,
			int *ret_fd)
{
	ferry_autoclose int fd =
		socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct sockaddr_in6 own = { .sin6_family = (sa_family_t)a->ai_family,
				    .sin6_port = htons((uint16_t)port) }; /* IPv4 has it at the same
									   * place */
	socklen_t len = sizeof(int);
	struct pollfd p = { .fd = fd, .events = POLLOUT };
	int err = 0, on = 1;

	if (fd < 0)
		return errno;
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
	if (port != 0 && bind(fd, (struct sockaddr *)&own, a->ai_addrlen) < 0 &&
	    errno == EADDRINUSE)
		return errno;
	if (connect(fd, a->ai_addr, a->ai_addrlen) < 0) {
		if (errno != EINPROGRESS)
			return errno;
		while (poll(&p, 1, deadline_poll_ms(until)) <= 0)
			if (deadline_passed(until))
				return ETIMEDOUT;
		if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &err, &len) < 0 || err != 0)
			return err ? err : errno;
	}
	if (fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) & ~O_NONBLOCK) < 0)
		return errno;
	*ret_fd = take_fd(&fd);
	return 0;
}

/* Uses a source port that only root can have. It shows ferryd that the node itself connects, not
 * one of its users, or a guest behind its NAT (helpers/ferryd/sessions.c). */
static int connect_one(const struct addrinfo *a, struct ferry_deadline until, int *ret_fd)
{
	unsigned char at[TRIES] = { 0 };
	int r = EADDRINUSE;

	if (getrandom(at, sizeof at, GRND_NONBLOCK) < 0)
		at[0] = (unsigned char)getpid();
	for (int i = 0; i < TRIES && (r == EADDRINUSE || r == EADDRNOTAVAIL); i++)
		if (PORT + at[i] % PORTS != PORT_OF_RNDC)
			r = connect_from(a, PORT + at[i] % PORTS, until, ret_fd);
	return r == EADDRINUSE || r == EADDRNOTAVAIL ? connect_from(a, 0, until, ret_fd) : r;
}

int connect_to(const char *address, const char *port, int64_t ms, struct ferry_deadline deadline,
	       int *ret_fd, struct ferry_error *err)
{
	const struct addrinfo hints = { .ai_family = AF_UNSPEC,
					.ai_socktype = SOCK_STREAM,
					.ai_flags = AI_NUMERICSERV };
	struct addrinfo *found = NULL;
	int r = getaddrinfo(address, port, &hints, &found);

	if (r != 0)
		return error_set(err, OCF_ERR_CONFIGURED, ENXIO,
				 "%s is no address, and no name of one: %s", address,
				 gai_strerror(r));
	r = ENXIO;
	for (const struct addrinfo *a = found; a && r != 0; a = a->ai_next)
		r = connect_one(a, deadline_min(deadline, ms), ret_fd);
	freeaddrinfo(found);
	if (r == 0)
		return 0;
	return error_set(err, OCF_ERR_GENERIC, r, "port %s of %s cannot be reached: %s%s", port,
			 address, strerror(r),
			 r == ECONNREFUSED ? "; is ferryd running there?" : "");
}
