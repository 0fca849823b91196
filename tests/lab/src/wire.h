/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The TCP protocol between `on` and a node's agent.
 *
 * The client sends the line "TIMEOUT_MS LENGTH NOW_MS\n" and a shell command of LENGTH bytes. Then
 * both sides send frames: a type byte, a 32-bit big-endian length, and the payload. If the client
 * closes the connection before the result, the agent kills the command.
 */
#pragma once

#include <arpa/inet.h>
#include <errno.h>
#include <stdint.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define WIRE_PORT 7000
#define WIRE_MAX 65536

enum wire_type {
	WIRE_INPUT = 'I', /* client: bytes for the command's stdin */
	WIRE_INPUT_END = 'E', /* client: end of stdin */
	WIRE_OUT = 'O', /* agent: bytes of its stdout */
	WIRE_ERR = 'R', /* agent: bytes of its stderr */
	WIRE_EXIT = 'X', /* agent: four bytes, the exit status (124: timeout); the last frame */
};

struct wire_header {
	uint8_t type;
	uint8_t length[4];
};

/* Read exactly size bytes. Returns -1 on error or end of file. */
static inline int wire_read(int fd, void *buffer, size_t size)
{
	size_t done = 0;

	while (done < size) {
		ssize_t n = read(fd, (char *)buffer + done, size - done);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			return -1;
		done += (size_t)n;
	}
	return 0;
}

static inline int wire_write(int fd, const void *buffer, size_t size)
{
	size_t done = 0;

	while (done < size) {
		ssize_t n = send(fd, (const char *)buffer + done, size - done, MSG_NOSIGNAL);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return -1;
		done += (size_t)n;
	}
	return 0;
}

static inline int wire_send(int fd, enum wire_type type, const void *data, uint32_t size)
{
	char frame[sizeof(struct wire_header) + WIRE_MAX];
	struct wire_header header = { .type = (uint8_t)type };
	uint32_t be = htonl(size);

	if (size > WIRE_MAX)
		return -1;
	memcpy(header.length, &be, sizeof(be));
	memcpy(frame, &header, sizeof(header));
	if (size)
		memcpy(frame + sizeof(header), data, size);
	return wire_write(fd, frame, sizeof(header) + size);
}

/* Read one frame into data, a buffer of WIRE_MAX bytes. Returns its type, or -1. */
static inline int wire_receive(int fd, void *data, uint32_t *ret_size)
{
	struct wire_header header;
	uint32_t be, size;

	if (wire_read(fd, &header, sizeof(header)) < 0)
		return -1;
	memcpy(&be, header.length, sizeof(be));
	size = ntohl(be);
	if (size > WIRE_MAX || wire_read(fd, data, size) < 0)
		return -1;
	*ret_size = size;
	return header.type;
}
