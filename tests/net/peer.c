/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A peer of ferryd that does not keep to the rules; plain. It sends a whole session at once, hangs
 *up its half, and prints each frame that it gets as "NAME ARGUMENT TEXT", at last "closed".
 *
 *	peer ADDRESS PORT SCENARIO		one of the table below
 *	peer ADDRESS PORT mutate N SEED		N sessions that were good before they were changed
 *at random; prints how many got which end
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

#define PATIENCE_MS 60000 /* only reached where ferryd does not answer at all */
#define MIB (1024 * 1024)

struct session {
	unsigned char *at;
	unsigned char bytes[4 * MIB];
};

static void frame(struct session *s, int type, uint64_t arg, const void *body, size_t len)
{
	frame_put_head(s->at, type, arg, len);
	if (len > 0)
		memcpy(s->at + FRAME_HEAD, body, len);
	s->at += FRAME_HEAD + len;
}

static void hello(struct session *s, uint16_t lowest, uint16_t highest)
{
	const struct frame_hello h = { lowest, highest, "stranger" };
	unsigned char body[FRAME_SMALL_MAX];

	frame(s, FRAME_HELLO, 0, body, frame_put_hello(body, &h));
}

static void put(struct session *s, const char *name, uint64_t size, uint64_t amount)
{
	struct frame_request w = { .area = AREA_FILES,
				   .resume = true,
				   .shares = 1,
				   .amount = amount };
	unsigned char body[FRAME_SMALL_MAX];

	snprintf(w.name, sizeof w.name, "%s", name);
	frame(s, FRAME_PUT, size, body, frame_put_request(body, &w));
}

/* LEN bytes of 'x' at OFF; with BAD another digest than theirs. Returns the digest. */
static uint64_t data(struct session *s, uint64_t off, size_t len, bool bad)
{
	static unsigned char body[FRAME_DATA_HEAD + SPARSE_BUFFER_SIZE];
	struct frame_data d = { .extent = (uint32_t)len };
	size_t folded;

	memset(body + FRAME_DATA_HEAD, 'x', len);
	folded = sparse_pack(body + FRAME_DATA_HEAD, len, d.mask);
	d.digest = sparse_digest(body + FRAME_DATA_HEAD, folded, d.mask) + bad;
	frame_put_data(body, &d);
	frame(s, FRAME_DATA, off, body, FRAME_DATA_HEAD + folded);
	return d.digest;
}

static void number(struct session *s, int type, uint64_t arg, uint64_t value)
{
	unsigned char body[8];

	frame_put_u64(body, value);
	frame(s, type, arg, body, sizeof body);
}

/* ---- scenarios ---- */

static void newer(struct session *s)
{
	hello(s, FRAME_VERSION + 1, FRAME_VERSION + 2);
}
static void both(struct session *s)
{
	hello(s, FRAME_VERSION, FRAME_VERSION + 9);
}
static void silent(struct session *s)
{
	(void)s;
}

static void name(struct session *s, const char *path)
{
	hello(s, 1, 1);
	put(s, path, 5, 5);
	data(s, 0, 5, false);
}

static void above(struct session *s)
{
	name(s, "../outside");
}
static void inside(struct session *s)
{
	name(s, "a/../../outside");
}
static void absolute(struct session *s)
{
	name(s, "/outside");
}
static void hidden(struct session *s)
{
	name(s, ".outside");
}
static void linked(struct session *s)
{
	name(s, "link/outside");
}

static void beyond(struct session *s)
{
	hello(s, 1, 1);
	put(s, "lie", 1000, 1000);
	data(s, FRAME_CHUNK, 1000, false);
}

static void longer(struct session *s)
{
	hello(s, 1, 1);
	put(s, "lie", 1000, 1000);
	data(s, 0, 2000, false);
}

static void missing(struct session *s)
{
	hello(s, 1, 1);
	put(s, "lie", 3 * FRAME_CHUNK, 0);
	data(s, 0, FRAME_CHUNK, false);
	frame(s, FRAME_FLUSH, 0, NULL, 0);
	number(s, FRAME_FINISH, 3 * FRAME_CHUNK, 1);
}

static void changed(struct session *s)
{
	hello(s, 1, 1);
	put(s, "lie", 1000, 1000);
	data(s, 0, 1000, true);
}

static void digest(struct session *s)
{
	hello(s, 1, 1);
	put(s, "lie", 1000, 1000);
	data(s, 0, 1000, false);
	frame(s, FRAME_FLUSH, 0, NULL, 0);
	number(s, FRAME_FINISH, 1000, 12345);
}

static void enormous(struct session *s)
{
	hello(s, 1, 1);
	put(s, "lie", FRAME_SIZE_MAX, FRAME_SIZE_MAX);
}

static void order(struct session *s)
{
	hello(s, 1, 1);
	data(s, 0, 1000, false);
}

static void web(struct session *s)
{
	static const char get[] = "GET / HTTP/1.1\r\nHost: localhost\r\n\r\n";

	memcpy(s->at, get, sizeof get - 1);
	s->at += sizeof get - 1;
}

/* What each kind of request looks like when it is right: the ground of all mutations. */
static void good(struct session *s)
{
	struct frame_request w = { .area = AREA_FILES, .shares = 1, .name = "good" };
	unsigned char body[FRAME_SMALL_MAX], table[32];
	uint64_t last;

	hello(s, 1, 1);
	put(s, "good", 3 * FRAME_CHUNK + 77, 0);
	number(s, FRAME_ASK, 0, 5);
	last = data(s, 3 * FRAME_CHUNK, 77, false);
	number(s, FRAME_ZERO, 0, 3 * FRAME_CHUNK);
	frame(s, FRAME_ALIVE, 0, NULL, 0);
	frame(s, FRAME_FLUSH, 0, NULL, 0);
	for (int i = 0; i < 4; i++)
		frame_put_u64(table + 8 * i, i < 3 ? DIGEST_ZEROS : last);
	number(s, FRAME_FINISH, 3 * FRAME_CHUNK + 77, XXH3_64bits(table, sizeof table));
	frame(s, FRAME_LIST, 0, body, frame_put_request(body, &w));
	frame(s, FRAME_JOIN, 0, "0123456789abcdef0123456789abcdef", 32);
	frame(s, FRAME_GET, 0, body, frame_put_request(body, &w));
}

static void small(struct session *s)
{
	struct frame_request w = { .area = AREA_CHECKPOINT,
				   .shares = 1,
				   .name = "vm1.0123456789abcdef0123456789abcdef.json" };
	unsigned char body[FRAME_SMALL_MAX];

	hello(s, 1, 1);
	put(s, "small/file", 100, 100);
	data(s, 0, 100, false);
	frame(s, FRAME_FLUSH, 0, NULL, 0);
	frame(s, FRAME_PUT, 100, body, frame_put_request(body, &w));
}

static const struct scenario {
	const char *name;
	void (*make)(struct session *s);
} scenarios[] = {
	{ "newer", newer },   { "both", both },		{ "silent", silent },
	{ "above", above },   { "inside", inside },	{ "absolute", absolute },
	{ "hidden", hidden }, { "linked", linked },	{ "beyond", beyond },
	{ "longer", longer }, { "missing", missing },	{ "changed", changed },
	{ "digest", digest }, { "enormous", enormous }, { "order", order },
	{ "web", web },	      { "good", good },		{ "small", small },
};

/* ---- the connection ---- */

static int dial(const char *address, const char *port)
{
	struct sockaddr_in a = { .sin_family = AF_INET, .sin_port = htons((uint16_t)atoi(port)) };
	int fd = socket(AF_INET, SOCK_STREAM, 0);

	if (inet_pton(AF_INET, address, &a.sin_addr) != 1 ||
	    connect(fd, (struct sockaddr *)&a, sizeof a) < 0) {
		perror(address);
		exit(2);
	}
	return fd;
}

static bool take(int fd, void *buf, size_t len)
{
	for (unsigned char *p = buf; len > 0;) {
		struct pollfd in = { .fd = fd, .events = POLLIN };
		ssize_t n = poll(&in, 1, PATIENCE_MS) > 0 ? recv(fd, p, len, 0) : -2;

		if (n == -2) {
			puts("no answer");
			exit(1);
		}
		if (n <= 0)
			return false;
		p += n;
		len -= (size_t)n;
	}
	return true;
}

/* Send it, and read to the end; returns the type of the last frame. */
static int play(const char *address, const char *port, const unsigned char *bytes, size_t len,
		bool hang_up, bool print)
{
	static unsigned char body[FRAME_BODY_MAX];
	unsigned char head[FRAME_HEAD];
	struct frame_head h = { .type = 0 };
	int fd = dial(address, port);

	while (len > 0) {
		ssize_t n = send(fd, bytes, len, MSG_NOSIGNAL);

		if (n <= 0)
			break;
		bytes += n;
		len -= (size_t)n;
	}
	if (hang_up)
		shutdown(fd, SHUT_WR);
	while (take(fd, head, sizeof head) && frame_get_head(head, &h, NULL) == 0 &&
	       take(fd, body, h.len)) {
		char text[FRAME_TEXT_MAX + 1] = "";

		if (h.type == FRAME_REFUSED || h.type == FRAME_CANCEL)
			frame_get_text(body, h.len, text);
		if (print)
			printf("%s %" PRIu64 " %s\n", frame_name(h.type), h.arg, text);
	}
	if (print)
		puts("closed");
	close(fd);
	return h.type;
}

/* ---- mutations ---- */

static uint64_t seed;

static uint64_t roll(uint64_t below)
{
	seed ^= seed << 13;
	seed ^= seed >> 7;
	seed ^= seed << 17;
	return seed % below;
}

static size_t mutate(unsigned char *b, size_t len)
{
	for (uint64_t n = 1 + roll(4); n > 0 && len > 1; n--) {
		/* Most of the bytes are data: heads are where it hurts. */
		size_t at = roll(3) ? roll(len < 400 ? len : 400) : roll(len), more;

		switch (roll(6)) {
		case 0:
			b[at] ^= (unsigned char)(1 << roll(8));
			break;
		case 1:
			b[at] = (unsigned char)roll(256);
			break;
		case 2:
			b[at] = roll(2) ? 0xff : 0;
			break;
		case 3:
			len = at + 1;
			break;
		case 4:
			more = 1 + roll(len - at);
			memmove(b + at, b + at + more - 1, len - at - more + 1);
			len -= more - 1;
			break;
		default:
			more = roll(64);
			memmove(b + at + more, b + at, len - at);
			len += more;
		}
	}
	return len;
}

static int many(const char *address, const char *port, long n)
{
	static struct session s;
	long ends[FRAME_TYPES] = { 0 };

	for (long i = 0; i < n; i++) {
		const struct scenario *base =
			&scenarios[3 + roll(sizeof scenarios / sizeof *scenarios - 3)];

		s.at = s.bytes;
		base->make(&s);
		ends[play(address, port, s.bytes, mutate(s.bytes, (size_t)(s.at - s.bytes)), true,
			  false)]++;
	}
	for (int type = 0; type < FRAME_TYPES; type++)
		if (ends[type] > 0)
			printf("%s %ld\n", type ? frame_name(type) : "nothing", ends[type]);
	return 0;
}

int main(int argc, char **argv)
{
	static struct session s;

	setvbuf(stdout, NULL, _IOLBF, 0);
	if (argc == 6 && strcmp(argv[3], "mutate") == 0) {
		seed = strtoull(argv[5], NULL, 10) * 2654435761 + 88172645463325252ULL;
		return many(argv[1], argv[2], atol(argv[4]));
	}
	for (size_t i = 0; argc == 4 && i < sizeof scenarios / sizeof *scenarios; i++)
		if (strcmp(scenarios[i].name, argv[3]) == 0) {
			s.at = s.bytes;
			scenarios[i].make(&s);
			play(argv[1], argv[2], s.bytes, (size_t)(s.at - s.bytes),
			     scenarios[i].make != silent, true);
			return 0;
		}
	fprintf(stderr, "usage: peer ADDRESS PORT SCENARIO | mutate N SEED\n");
	return 2;
}
