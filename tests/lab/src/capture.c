/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * capture INTERFACE NONCE: count the traffic on an interface. Run it as root in the lab's network
 * namespace. On SIGTERM it prints
 *
 *   FRAMES BYTES MATCHES CONNECTIONS
 *
 * A match is four consecutive plaintext words of the memory pattern of the witness with this
 * hexadecimal NONCE (guest/witness.S). CONNECTIONS counts SYNs to QEMU's migration ports.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_packet.h>
#include <net/ethernet.h>
#include <net/if.h>
#include <netinet/in.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>

#define BASE (1u << 20) /* as in guest/witness.S */
#define FILL (16u << 20)
#define WORDS 4

static volatile sig_atomic_t stopped;

static void stop(int signo)
{
	(void)signo;
	stopped = 1;
}

static uint32_t get_le32(const unsigned char *p)
{
	return (uint32_t)p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16 | (uint32_t)p[3] << 24;
}

static bool is_memory(const unsigned char *p, uint32_t nonce)
{
	uint32_t address = get_le32(p) ^ nonce;

	if (address < BASE || address >= BASE + FILL || address % 4 != 0)
		return false;
	for (unsigned int i = 1; i < WORDS; i++)
		if ((get_le32(p + 4 * i) ^ nonce) != address + 4 * i)
			return false;
	return true;
}

static unsigned long long count_matches(const unsigned char *frame, size_t len, uint32_t nonce)
{
	unsigned long long n = 0;

	for (size_t i = 0; i + 4 * WORDS <= len;) {
		if (is_memory(frame + i, nonce)) {
			n++;
			i += 4 * WORDS;
		} else {
			i++;
		}
	}
	return n;
}

/* True for a SYN without ACK to a migration port. IPv6 extension headers are not handled. */
static bool begins_migration(const unsigned char *frame, size_t len)
{
	size_t at = sizeof(struct ether_header);
	unsigned int port;

	if (len < at + 20)
		return false;
	if (frame[at] >> 4 == 4 && frame[at + 9] == IPPROTO_TCP)
		at += (frame[at] & 15u) * 4;
	else if (frame[at] >> 4 == 6 && frame[at + 6] == IPPROTO_TCP)
		at += 40;
	else
		return false;
	if (len < at + 20)
		return false;
	port = (unsigned int)frame[at + 2] << 8 | frame[at + 3];
	return port >= 49152 && port <= 49215 && (frame[at + 13] & 0x12) == 0x02;
}

int main(int argc, char **argv)
{
	struct sockaddr_ll addr = { .sll_family = AF_PACKET, .sll_protocol = htons(ETH_P_ALL) };
	struct sigaction action = { .sa_handler = stop };
	unsigned long long frames = 0, bytes = 0, matches = 0, connections = 0;
	const struct timeval timeout = { 0, 100000 };
	const int buffer = 64 << 20;
	static unsigned char frame[128 << 10];
	uint32_t nonce;
	int fd;

	if (argc != 3) {
		fprintf(stderr, "usage: capture INTERFACE NONCE\n");
		return 2;
	}
	nonce = (uint32_t)strtoul(argv[2], NULL, 16);
	fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, htons(ETH_P_ALL));
	addr.sll_ifindex = (int)if_nametoindex(argv[1]);
	if (fd < 0 || addr.sll_ifindex == 0 ||
	    bind(fd, (struct sockaddr *)&addr, sizeof addr) < 0) {
		perror(argv[1]);
		return 1;
	}
	/* Buffer frames during the search. Dropped frames are missing from BYTES too. */
	setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &buffer, sizeof buffer);
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof timeout);
	sigaction(SIGTERM, &action, NULL);
	for (;;) {
		ssize_t n = recv(fd, frame, sizeof frame, 0);

		if (n < 0 && stopped)
			break; /* the queue is drained */
		if (n < 0 && errno != EAGAIN && errno != EINTR) {
			perror(argv[1]);
			return 1;
		}
		if (n <= 0)
			continue;
		frames++;
		bytes += (unsigned long long)n;
		matches += count_matches(frame, (size_t)n, nonce);
		connections += begins_migration(frame, (size_t)n);
	}
	printf("%llu %llu %llu %llu\n", frames, bytes, matches, connections);
	return 0;
}
