/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * linux_client ADDRESS [reconnect]: ask the Linux guest (guest/linux-init.c) for one step after
 * another, over one connection. Prints "UNIX_MS COUNTER NONCE" for each reply. Ends with a line
 * "lost: WHY" if the connection breaks, or the guest has lost a step or found an error.
 *
 * With "reconnect", it connects again after a second without a reply, and accepts a new guest.
 */
#include <arpa/inet.h>
#include <stdbool.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

struct reply {
	char magic[4];
	uint32_t nonce, counter, errors;
};

static int connect_to(const char *address, bool impatient)
{
	const struct sockaddr_in in = { AF_INET, htons(7), { inet_addr(address) }, { 0 } };
	const struct timeval second = { 1, 0 };

	for (;;) {
		int fd = socket(AF_INET, SOCK_STREAM, 0);

		setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &second, sizeof second);
		if (impatient)
			setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &second, sizeof second);
		if (connect(fd, (const struct sockaddr *)&in, sizeof in) == 0)
			return fd;
		close(fd);
		usleep(100000);
	}
}

static const char *converse(int fd)
{
	struct reply reply, last = { .counter = 0 };
	struct timespec now;

	for (;; last = reply) {
		if (send(fd, "", 1, MSG_NOSIGNAL) != 1 ||
		    recv(fd, &reply, sizeof reply, MSG_WAITALL) != sizeof reply)
			return "the connection is broken";
		if (reply.errors)
			return "the guest has found an error in its disk or memory";
		if (last.counter &&
		    (reply.nonce != last.nonce || reply.counter != last.counter + 1))
			return "the guest has lost or repeated a step";
		clock_gettime(CLOCK_REALTIME, &now);
		printf("%lld %u %u\n", now.tv_sec * 1000LL + now.tv_nsec / 1000000, reply.counter,
		       reply.nonce);
	}
}

int main(int argc, char **argv)
{
	const bool reconnect = argc > 2;
	const char *why;

	if (argc < 2)
		return 2;
	setvbuf(stdout, NULL, _IOLBF, 0);
	do {
		int fd = connect_to(argv[1], reconnect);

		why = converse(fd);
		close(fd);
	} while (reconnect);
	printf("lost: %s\n", why);
	return 1;
}
