/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Outgoing TCP connections, from a privileged port if possible. */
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

#define FIRST_PORT 914 /* IANA has assigned none of 914 to 988, except to rndc */
#define PORT_COUNT 75
#define RNDC_PORT 953
#define BIND_ATTEMPTS 8

/* Connect from PORT, or from any port if binding is not permitted. Returns 0 or errno. */
static int connect_from(const struct addrinfo *ai, unsigned int port,
			struct ferry_deadline deadline, int *ret_fd)
{
	ferry_autoclose int fd =
		socket(ai->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	/* struct sockaddr_in has the port at the same offset. */
	struct sockaddr_in6 local = { .sin6_family = (sa_family_t)ai->ai_family,
				      .sin6_port = htons((uint16_t)port) };
	socklen_t len = sizeof(int);
	struct pollfd pfd = { .fd = fd, .events = POLLOUT };
	int err = 0, on = 1;

	if (fd < 0)
		return errno;
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
	if (port != 0 && bind(fd, (struct sockaddr *)&local, ai->ai_addrlen) < 0 &&
	    errno == EADDRINUSE)
		return errno;
	if (connect(fd, ai->ai_addr, ai->ai_addrlen) < 0) {
		if (errno != EINPROGRESS)
			return errno;
		while (poll(&pfd, 1, deadline_poll_ms(deadline)) <= 0)
			if (deadline_passed(deadline))
				return ETIMEDOUT;
		if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &err, &len) < 0 || err != 0)
			return err ? err : errno;
	}
	if (fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) & ~O_NONBLOCK) < 0)
		return errno;
	*ret_fd = take_fd(&fd);
	return 0;
}

/*
 * Connect from a random privileged port, or from any port if those are in use. Returns 0 or errno.
 * A privileged port shows ferryd that the node itself is connecting, rather than one of its users
 * or a guest behind its NAT (helpers/ferryd/sessions.c).
 */
static int connect_privileged(const struct addrinfo *ai, struct ferry_deadline deadline,
			      int *ret_fd)
{
	unsigned char offsets[BIND_ATTEMPTS] = { 0 };
	int r = EADDRINUSE;

	if (getrandom(offsets, sizeof offsets, GRND_NONBLOCK) < 0)
		offsets[0] = (unsigned char)getpid();
	for (int i = 0; i < BIND_ATTEMPTS && (r == EADDRINUSE || r == EADDRNOTAVAIL); i++)
		if (FIRST_PORT + offsets[i] % PORT_COUNT != RNDC_PORT)
			r = connect_from(ai, FIRST_PORT + offsets[i] % PORT_COUNT, deadline,
					 ret_fd);
	if (r != EADDRINUSE && r != EADDRNOTAVAIL)
		return r;
	return connect_from(ai, 0, deadline, ret_fd);
}

int connect_to(const char *address, const char *port, int64_t timeout_ms,
	       struct ferry_deadline deadline, int *ret_fd, struct ferry_error *err)
{
	const struct addrinfo hints = { .ai_family = AF_UNSPEC,
					.ai_socktype = SOCK_STREAM,
					.ai_flags = AI_NUMERICSERV };
	struct addrinfo *addresses = NULL;
	int r = getaddrinfo(address, port, &hints, &addresses);

	if (r != 0)
		return error_set(err, OCF_ERR_CONFIGURED, ENXIO, "cannot resolve %s: %s", address,
				 gai_strerror(r));
	r = ENXIO;
	for (const struct addrinfo *ai = addresses; ai && r != 0; ai = ai->ai_next)
		r = connect_privileged(ai, deadline_min(deadline, timeout_ms), ret_fd);
	freeaddrinfo(addresses);
	if (r == 0)
		return 0;
	return error_fail(err, r, "cannot connect to port %s of %s: %s%s", port, address,
			  strerror(r),
			  r == ECONNREFUSED ? "; is ferryd running on that node?" : "");
}
