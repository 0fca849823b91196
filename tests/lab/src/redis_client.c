/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * redis_client ADDRESS COMMAND...: send one command to Redis, and print the reply.
 * redis_client ADDRESS: on one connection, add a field to the hash "keys" every 50 ms, and print
 * "MS COUNT" for each that is acknowledged. It never reconnects.
 */
#include <errno.h>
#include <netdb.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static FILE *in, *out;

static void lost(const char *reason)
{
	printf("lost: %s\n", reason);
	exit(1);
}

/* Returns the reply's first line. */
static const char *call(int argc, char *const argv[])
{
	static char line[256];

	fprintf(out, "*%d\r\n", argc);
	for (int i = 0; i < argc; i++)
		fprintf(out, "$%zu\r\n%s\r\n", strlen(argv[i]), argv[i]);
	if (fflush(out) != 0 || !fgets(line, sizeof line, in))
		lost(feof(in) ? "closed" : strerror(errno));
	line[strcspn(line, "\r")] = '\0';
	if (line[0] == '-')
		lost(line);
	return line;
}

static void add_keys(void)
{
	for (long count = 1;; count++) {
		char key[24];
		struct timespec now;

		snprintf(key, sizeof key, "%ld", count);
		/* 0 would mean that the command was executed twice. */
		if (strcmp(call(4, (char *const[]){ "hset", "keys", key, key }), ":1") != 0)
			lost("the key exists");
		clock_gettime(CLOCK_REALTIME, &now);
		printf("%lld %ld\n", now.tv_sec * 1000LL + now.tv_nsec / 1000000, count);
		usleep(50000);
	}
}

int main(int argc, char **argv)
{
	const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM };
	struct addrinfo *address;
	const char *reply;
	int fd;

	signal(SIGPIPE, SIG_IGN);
	setlinebuf(stdout);
	if (argc < 2 || getaddrinfo(argv[1], "6379", &hints, &address) != 0)
		return 2;
	fd = socket(address->ai_family, SOCK_STREAM, 0);
	if (connect(fd, address->ai_addr, address->ai_addrlen) < 0)
		lost(strerror(errno));
	in = fdopen(fd, "r");
	out = fdopen(dup(fd), "w");
	if (argc == 2)
		add_keys();

	reply = call(argc - 2, argv + 2);
	if (reply[0] != '$')
		fputs(reply + 1, stdout);
	for (long n = reply[0] == '$' ? atol(reply + 1) : 0; n > 0; n--)
		putchar(getc(in));
	putchar('\n');
	return 0;
}
