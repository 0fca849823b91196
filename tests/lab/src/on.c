/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * on [-i] [-t SECONDS] NODE COMMAND...: run a shell command on a node, like ssh.
 *
 * The arguments are joined with spaces; -i forwards stdin. Exits with the command's status, with
 * 124 after SECONDS (default 300), or with 125 if the node is unreachable or the connection is
 * lost.
 *
 * FERRY_LAB_NETNS is the path of the lab's network namespace. The last digit of NODE is its host
 * address on the management network, 10.79.0.0/24.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "wire.h"

#define CONNECT_MS 8000

static int fail(const char *node, const char *message)
{
	fprintf(stderr, "on %s: %s\n", node, message);
	return 125;
}

static int enter_network(void)
{
	const char *path = getenv("FERRY_LAB_NETNS");
	int fd;

	if (!path)
		return -1;
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || setns(fd, CLONE_NEWNET) < 0)
		return -1;
	close(fd);
	return 0;
}

/* A frozen or disconnected node never responds, so connecting has a separate timeout. */
static int connect_node(unsigned int number)
{
	struct sockaddr_in to = { .sin_family = AF_INET,
				  .sin_port = htons(WIRE_PORT),
				  .sin_addr.s_addr = htonl(0x0a4f0000u | number) };
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct pollfd p = { .fd = fd, .events = POLLOUT };
	int error = 0, yes = 1;
	socklen_t size = sizeof(error);

	if (fd < 0)
		return -1;
	if (connect(fd, (struct sockaddr *)&to, sizeof(to)) < 0 && errno != EINPROGRESS)
		goto fail;
	if (poll(&p, 1, CONNECT_MS) != 1 ||
	    getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) < 0 || error)
		goto fail;
	fcntl(fd, F_SETFL, 0);
	setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes));
	/* Detect a node that dies during the command, within 5 + 3 * 2 s. */
	setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &yes, sizeof(yes));
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &(int){ 5 }, sizeof(int));
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &(int){ 2 }, sizeof(int));
	setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &(int){ 3 }, sizeof(int));
	return fd;
fail:
	close(fd);
	return -1;
}

static char *join(char **words)
{
	size_t size = 1;
	char *text;

	for (char **w = words; *w; w++)
		size += strlen(*w) + 1;
	text = calloc(1, size);
	for (char **w = words; text && *w; w++) {
		if (w != words)
			strcat(text, " ");
		strcat(text, *w);
	}
	return text;
}

static int forward_input(int node, int *input)
{
	char data[WIRE_MAX];
	ssize_t n = read(0, data, sizeof(data));

	if (n < 0 && errno == EINTR)
		return 0;
	if (n > 0)
		return wire_send(node, WIRE_INPUT, data, (uint32_t)n);
	*input = -1;
	return wire_send(node, WIRE_INPUT_END, NULL, 0);
}

static void write_all(int fd, const char *data, size_t size)
{
	while (size) {
		ssize_t n = write(fd, data, size);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			exit(125);
		data += n;
		size -= (size_t)n;
	}
}

static int relay(int node, int input, const char *name)
{
	char data[WIRE_MAX];
	uint32_t size = 0, be;

	for (;;) {
		struct pollfd p[] = { { .fd = node, .events = POLLIN },
				      { .fd = input, .events = POLLIN } };
		int type;

		if (poll(p, 2, -1) < 0) {
			if (errno == EINTR)
				continue;
			return fail(name, strerror(errno));
		}
		if (p[1].revents && forward_input(node, &input) < 0)
			return fail(name, "connection lost");
		if (!p[0].revents)
			continue;
		type = wire_receive(node, data, &size);
		if (type == WIRE_OUT || type == WIRE_ERR)
			write_all(type == WIRE_OUT ? 1 : 2, data, size);
		else if (type == WIRE_EXIT && size == sizeof(be)) {
			memcpy(&be, data, sizeof(be));
			return (int)(ntohl(be) & 255);
		} else
			return fail(name, "connection lost");
	}
}

int main(int argc, char **argv)
{
	int option, input = -1, node;
	double seconds = 300;
	char *name, *text, header[64];
	struct timespec now;
	unsigned int number;

	while ((option = getopt(argc, argv, "+it:")) != -1) {
		if (option == 'i')
			input = 0;
		else if (option == 't')
			seconds = atof(optarg);
		else
			return 125;
	}
	if (argc - optind < 2)
		return fail("?", "usage: on [-i] [-t SECONDS] NODE COMMAND...");
	name = argv[optind];
	number = name[0] ? (unsigned int)(name[strlen(name) - 1] - '0') : 0;
	if (number < 1 || number > 9)
		return fail(name, "node name must end in a digit from 1 to 9");
	if (enter_network() < 0)
		return fail(name, "no lab is up (FERRY_LAB_NETNS)");
	node = connect_node(number);
	if (node < 0)
		return fail(name, "unreachable");
	text = join(argv + optind + 1);
	if (!text)
		return fail(name, "out of memory");
	clock_gettime(CLOCK_REALTIME, &now);
	snprintf(header, sizeof(header), "%ld %zu %lld\n", (long)(seconds * 1000), strlen(text),
		 (long long)now.tv_sec * 1000 + now.tv_nsec / 1000000);
	if (wire_write(node, header, strlen(header)) < 0 ||
	    wire_write(node, text, strlen(text)) < 0)
		return fail(name, "connection lost");
	if (input < 0 && wire_send(node, WIRE_INPUT_END, NULL, 0) < 0)
		return fail(name, "connection lost");
	return relay(node, input, name);
}
