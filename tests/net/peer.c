/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A misbehaving client for a ferryd without TLS. It sends a whole session at once, half-closes the
 * connection, prints each reply as "NAME ARGUMENT TEXT", and finally prints "closed".
 *
 *   peer ADDRESS PORT SCENARIO        run one scenario from the table below
 *   peer ADDRESS PORT mutate N SEED   run N randomly mutated scenarios and count the outcomes
 */
#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/transfer/frame.h"
#include "lib/util/xxh3.h"

#define REPLY_TIMEOUT_MS 60000 /* only reached if ferryd hangs */
#define MIB (1024 * 1024)

struct session {
	unsigned char *pos;
	unsigned char bytes[4 * MIB];
};

static void add_frame(struct session *session, int type, uint64_t arg, const void *body, size_t len)
{
	frame_encode_header(session->pos, type, arg, len);
	if (len > 0)
		memcpy(session->pos + FRAME_HEADER_SIZE, body, len);
	session->pos += FRAME_HEADER_SIZE + len;
}

static void add_hello(struct session *session, uint16_t lowest, uint16_t highest)
{
	const struct frame_hello hello = { lowest, highest, "outsider" };
	unsigned char body[FRAME_CONTROL_MAX];

	add_frame(session, FRAME_HELLO, 0, body, frame_encode_hello(body, &hello));
}

static void add_put(struct session *session, const char *name, uint64_t size, uint64_t amount)
{
	struct frame_request request = { .area = AREA_FILES,
					 .resume = true,
					 .stripes = 1,
					 .amount = amount };
	unsigned char body[FRAME_CONTROL_MAX];

	snprintf(request.name, sizeof request.name, "%s", name);
	add_frame(session, FRAME_PUT, size, body, frame_encode_request(body, &request));
}

/* Add LEN bytes of 'x' at OFFSET, with a wrong digest if CORRUPT. Returns the digest. */
static uint64_t add_data(struct session *session, uint64_t offset, size_t len, bool corrupt)
{
	static unsigned char body[FRAME_DATA_HEADER_SIZE + SPARSE_BUFFER_SIZE];
	struct frame_data data = { .extent = (uint32_t)len };
	size_t packed_len;

	memset(body + FRAME_DATA_HEADER_SIZE, 'x', len);
	packed_len = sparse_pack(body + FRAME_DATA_HEADER_SIZE, len, data.mask);
	data.digest = sparse_digest(body + FRAME_DATA_HEADER_SIZE, packed_len, data.mask) + corrupt;
	frame_encode_data(body, &data);
	add_frame(session, FRAME_DATA, offset, body, FRAME_DATA_HEADER_SIZE + packed_len);
	return data.digest;
}

static void add_u64_frame(struct session *session, int type, uint64_t arg, uint64_t value)
{
	unsigned char body[8];

	frame_encode_u64(body, value);
	add_frame(session, type, arg, body, sizeof body);
}

/* Scenarios */

static void newer_version(struct session *session)
{
	add_hello(session, FRAME_VERSION + 1, FRAME_VERSION + 2);
}

static void version_range(struct session *session)
{
	add_hello(session, FRAME_VERSION, FRAME_VERSION + 9);
}

static void idle(struct session *session)
{
	(void)session;
}

static void put_path(struct session *session, const char *path)
{
	add_hello(session, 1, 1);
	add_put(session, path, 5, 5);
	add_data(session, 0, 5, false);
}

static void parent_path(struct session *session)
{
	put_path(session, "../outside");
}

static void nested_parent_path(struct session *session)
{
	put_path(session, "a/../../outside");
}

static void absolute_path(struct session *session)
{
	put_path(session, "/outside");
}

static void dot_file(struct session *session)
{
	put_path(session, ".outside");
}

static void symlink_path(struct session *session)
{
	put_path(session, "link/outside");
}

static void chunk_beyond_eof(struct session *session)
{
	add_hello(session, 1, 1);
	add_put(session, "bad", 1000, 1000);
	add_data(session, FRAME_CHUNK, 1000, false);
}

static void chunk_too_long(struct session *session)
{
	add_hello(session, 1, 1);
	add_put(session, "bad", 1000, 1000);
	add_data(session, 0, 2000, false);
}

static void missing_chunks(struct session *session)
{
	add_hello(session, 1, 1);
	add_put(session, "bad", 3 * FRAME_CHUNK, 0);
	add_data(session, 0, FRAME_CHUNK, false);
	add_frame(session, FRAME_FLUSH, 0, NULL, 0);
	add_u64_frame(session, FRAME_FINISH, 3 * FRAME_CHUNK, 1);
}

static void corrupt_chunk(struct session *session)
{
	add_hello(session, 1, 1);
	add_put(session, "bad", 1000, 1000);
	add_data(session, 0, 1000, true);
}

static void wrong_file_digest(struct session *session)
{
	add_hello(session, 1, 1);
	add_put(session, "bad", 1000, 1000);
	add_data(session, 0, 1000, false);
	add_frame(session, FRAME_FLUSH, 0, NULL, 0);
	add_u64_frame(session, FRAME_FINISH, 1000, 12345);
}

static void huge_file(struct session *session)
{
	add_hello(session, 1, 1);
	add_put(session, "bad", FRAME_SIZE_MAX, FRAME_SIZE_MAX);
}

static void data_before_put(struct session *session)
{
	add_hello(session, 1, 1);
	add_data(session, 0, 1000, false);
}

static void http_request(struct session *session)
{
	static const char get[] = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";

	memcpy(session->pos, get, sizeof get - 1);
	session->pos += sizeof get - 1;
}

/* A well-formed instance of every request, as a basis for mutation. */
static void all_requests(struct session *session)
{
	struct frame_request request = { .area = AREA_FILES, .stripes = 1, .name = "good" };
	unsigned char body[FRAME_CONTROL_MAX], table[32];
	uint64_t last;

	add_hello(session, 1, 1);
	add_put(session, "good", 3 * FRAME_CHUNK + 77, 0);
	add_u64_frame(session, FRAME_ASK, 0, 5);
	last = add_data(session, 3 * FRAME_CHUNK, 77, false);
	add_u64_frame(session, FRAME_ZERO, 0, 3 * FRAME_CHUNK);
	add_frame(session, FRAME_ALIVE, 0, NULL, 0);
	add_frame(session, FRAME_FLUSH, 0, NULL, 0);
	for (int i = 0; i < 4; i++)
		frame_encode_u64(table + 8 * i, i < 3 ? DIGEST_ZEROS : last);
	add_u64_frame(session, FRAME_FINISH, 3 * FRAME_CHUNK + 77,
		      XXH3_64bits(table, sizeof table));
	add_frame(session, FRAME_JOIN, 0, "0123456789abcdef0123456789abcdef", 32);
	add_frame(session, FRAME_GET, 0, body, frame_encode_request(body, &request));
}

static void put_before_finish(struct session *session)
{
	struct frame_request request = { .area = AREA_CHECKPOINT,
					 .stripes = 1,
					 .name = "vm1.0123456789abcdef0123456789abcdef.json" };
	unsigned char body[FRAME_CONTROL_MAX];

	add_hello(session, 1, 1);
	add_put(session, "small/file", 100, 100);
	add_data(session, 0, 100, false);
	add_frame(session, FRAME_FLUSH, 0, NULL, 0);
	add_frame(session, FRAME_PUT, 100, body, frame_encode_request(body, &request));
}

static const struct scenario {
	const char *name;
	void (*build)(struct session *session);
} scenarios[] = {
	{ "newer_version", newer_version },
	{ "version_range", version_range },
	{ "idle", idle },
	{ "parent_path", parent_path },
	{ "nested_parent_path", nested_parent_path },
	{ "absolute_path", absolute_path },
	{ "dot_file", dot_file },
	{ "symlink_path", symlink_path },
	{ "chunk_beyond_eof", chunk_beyond_eof },
	{ "chunk_too_long", chunk_too_long },
	{ "missing_chunks", missing_chunks },
	{ "corrupt_chunk", corrupt_chunk },
	{ "wrong_file_digest", wrong_file_digest },
	{ "huge_file", huge_file },
	{ "data_before_put", data_before_put },
	{ "http_request", http_request },
	{ "all_requests", all_requests },
	{ "put_before_finish", put_before_finish },
};

/* The connection */

static int connect_or_exit(const char *address, const char *port)
{
	struct sockaddr_in addr = { .sin_family = AF_INET,
				    .sin_port = htons((uint16_t)atoi(port)) };
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	if (inet_pton(AF_INET, address, &addr.sin_addr) != 1 ||
	    connect(fd, (struct sockaddr *)&addr, sizeof addr) < 0) {
		perror(address);
		exit(2);
	}
	return fd;
}

static bool recv_all(int fd, void *buf, size_t len)
{
	for (unsigned char *p = buf; len > 0;) {
		struct pollfd in = { .fd = fd, .events = POLLIN };
		ssize_t n = poll(&in, 1, REPLY_TIMEOUT_MS) > 0 ? recv(fd, p, len, 0) : -2;

		if (n == -2) {
			puts("no reply");
			exit(1);
		}
		if (n <= 0)
			return false;
		p += n;
		len -= (size_t)n;
	}
	return true;
}

/* Send BYTES and read until EOF. Returns the type of the last frame. */
static int run_session(const char *address, const char *port, const unsigned char *bytes,
		       size_t len, bool half_close, bool print)
{
	static unsigned char body[FRAME_BODY_MAX];
	unsigned char raw[FRAME_HEADER_SIZE];
	struct frame_header header = { .type = 0 };
	int fd = connect_or_exit(address, port);

	while (len > 0) {
		ssize_t n = send(fd, bytes, len, MSG_NOSIGNAL);

		if (n <= 0)
			break;
		bytes += n;
		len -= (size_t)n;
	}
	if (half_close)
		shutdown(fd, SHUT_WR);
	while (recv_all(fd, raw, sizeof raw) && frame_decode_header(raw, &header, NULL) == 0 &&
	       recv_all(fd, body, header.len)) {
		char text[FRAME_TEXT_MAX + 1] = "";

		if (header.type == FRAME_REFUSED || header.type == FRAME_CANCEL)
			frame_decode_text(body, header.len, text);
		if (print)
			printf("%s %" PRIu64 " %s\n", frame_name(header.type), header.arg, text);
	}
	if (print)
		puts("closed");
	close(fd);
	return header.type;
}

/* Mutations */

static uint64_t seed;

static uint64_t random_below(uint64_t limit)
{
	seed ^= seed << 13;
	seed ^= seed >> 7;
	seed ^= seed << 17;
	return seed % limit;
}

static size_t mutate(unsigned char *bytes, size_t len)
{
	for (uint64_t n = 1 + random_below(4); n > 0 && len > 1; n--) {
		/* Most bytes are payload, so favor the headers at the start. */
		size_t pos = random_below(3) ? random_below(len < 400 ? len : 400)
					     : random_below(len),
		       count;

		switch (random_below(6)) {
		case 0:
			bytes[pos] ^= (unsigned char)(1 << random_below(8));
			break;
		case 1:
			bytes[pos] = (unsigned char)random_below(256);
			break;
		case 2:
			bytes[pos] = random_below(2) ? 0xff : 0;
			break;
		case 3:
			len = pos + 1;
			break;
		case 4:
			count = 1 + random_below(len - pos);
			memmove(bytes + pos, bytes + pos + count - 1, len - pos - count + 1);
			len -= count - 1;
			break;
		default:
			count = random_below(64);
			memmove(bytes + pos + count, bytes + pos, len - pos);
			len += count;
		}
	}
	return len;
}

static int run_mutations(const char *address, const char *port, long n)
{
	static struct session session;
	long outcomes[FRAME_TYPES] = { 0 };

	for (long i = 0; i < n; i++) {
		const struct scenario *base =
			&scenarios[3 + random_below(sizeof scenarios / sizeof *scenarios - 3)];

		session.pos = session.bytes;
		base->build(&session);
		outcomes[run_session(address, port, session.bytes,
				     mutate(session.bytes, (size_t)(session.pos - session.bytes)),
				     true, false)]++;
	}
	for (int type = 0; type < FRAME_TYPES; type++)
		if (outcomes[type] > 0)
			printf("%s %ld\n", type ? frame_name(type) : "nothing", outcomes[type]);
	return 0;
}

int main(int argc, char **argv)
{
	static struct session session;

	setvbuf(stdout, NULL, _IOLBF, 0);
	if (argc == 6 && strcmp(argv[3], "mutate") == 0) {
		seed = strtoull(argv[5], NULL, 10) * 2654435761 + 88172645463325252ULL;
		return run_mutations(argv[1], argv[2], atol(argv[4]));
	}
	for (size_t i = 0; argc == 4 && i < sizeof scenarios / sizeof *scenarios; i++)
		if (strcmp(scenarios[i].name, argv[3]) == 0) {
			session.pos = session.bytes;
			scenarios[i].build(&session);
			run_session(argv[1], argv[2], session.bytes,
				    (size_t)(session.pos - session.bytes),
				    scenarios[i].build != idle, true);
			return 0;
		}
	fprintf(stderr, "usage: peer ADDRESS PORT SCENARIO | mutate N SEED\n");
	return 2;
}
