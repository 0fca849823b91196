/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tools for the transfer benchmarks.
 *
 *   wire data FILE MIB           write a dump: half zeros, a quarter noise, a quarter text
 *   wire spent OUT COMMAND...    write "WALL-SECONDS CPU-SECONDS PEAK-KIB" of COMMAND to OUT
 *   wire take PORT FILE          receive one connection into FILE
 *   wire give ADDRESS PORT FILE  send FILE with sendfile(2)
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define RUN (256 * 1024)

static void must(int ok, const char *what)
{
	if (!ok) {
		perror(what);
		exit(1);
	}
}

static uint64_t seed = 88172645463325252ULL;

static uint64_t noise(void)
{
	seed ^= seed << 13;
	seed ^= seed >> 7;
	return seed ^= seed << 17;
}

/* Lines as a log has them: words that come again, numbers that do not. */
static void text(char *out, size_t size)
{
	static const char *const words[] = { "kernel",	"connection", "established", "from",
					     "address", "session",    "opened",	     "for",
					     "user",	"root",	      "interface",   "the",
					     "state",	"changed",    "failed",	     "with",
					     "error",	"device",     "timeout",     "status" };
	size_t at = 0;

	while (at + 64 < size) {
		at += (size_t)snprintf(out + at, 64, "%llu",
				       (unsigned long long)(noise() % 1000000));
		for (uint64_t n = 4 + noise() % 8; n > 0 && at + 64 < size; n--)
			at += (size_t)snprintf(out + at, 32, " %s",
					       words[noise() % (sizeof words / sizeof *words)]);
		out[at++] = '\n';
	}
	memset(out + at, '.', size - at);
}

static int data(const char *path, long mib)
{
	static char buf[RUN];
	FILE *f = fopen(path, "w");

	must(f != NULL, path);
	for (long i = 0; i < mib * 4; i++) {
		/* In any order, so that a chunk of whatever size has some of each. */
		uint64_t kind = noise() >> 62;

		if (kind < 2)
			memset(buf, 0, sizeof buf);
		else if (kind == 2)
			for (size_t at = 0; at < sizeof buf; at += 8)
				memcpy(buf + at, &(uint64_t){ noise() }, 8);
		else
			text(buf, sizeof buf);
		must(fwrite(buf, sizeof buf, 1, f) == 1, path);
	}
	must(fclose(f) == 0, path);
	return 0;
}

static double seconds(void)
{
	struct timespec ts;

	clock_gettime(CLOCK_MONOTONIC, &ts);
	return (double)ts.tv_sec + (double)ts.tv_nsec / 1e9;
}

static int spent(const char *out, char **argv)
{
	double begun = seconds(), wall;
	struct rusage u;
	int status = 0;
	pid_t pid = fork();
	FILE *f;

	if (pid == 0) {
		execvp(argv[0], argv);
		perror(argv[0]);
		_exit(127);
	}
	while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
		;
	wall = seconds() - begun;
	getrusage(RUSAGE_CHILDREN, &u);
	f = fopen(out, "w");
	must(f != NULL, out);
	fprintf(f, "%.3f %.3f %ld\n", wall,
		(double)(u.ru_utime.tv_sec + u.ru_stime.tv_sec) +
			(double)(u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1e6,
		u.ru_maxrss);
	fclose(f);
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128;
}

static struct sockaddr_in address_of(const char *address, const char *port)
{
	struct sockaddr_in a = { .sin_family = AF_INET, .sin_port = htons((uint16_t)atoi(port)) };

	must(inet_pton(AF_INET, address, &a.sin_addr) == 1, address);
	return a;
}

static int take(const char *port, const char *path)
{
	static char buf[1 << 20];
	struct sockaddr_in a = address_of("0.0.0.0", port);
	int on = 1, l = socket(AF_INET, SOCK_STREAM, 0),
	    out = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600), fd;
	ssize_t n;

	setsockopt(l, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
	must(bind(l, (struct sockaddr *)&a, sizeof a) == 0 && listen(l, 1) == 0, "listen");
	fd = accept(l, NULL, NULL);
	while ((n = read(fd, buf, sizeof buf)) > 0)
		must(write(out, buf, (size_t)n) == n, path);
	must(n == 0, "read");
	return 0;
}

static int give(const char *address, const char *port, const char *path)
{
	struct sockaddr_in a = address_of(address, port);
	int fd = socket(AF_INET, SOCK_STREAM, 0), in = open(path, O_RDONLY);
	char end;
	ssize_t n;

	must(in >= 0, path);
	must(connect(fd, (struct sockaddr *)&a, sizeof a) == 0, address);
	while ((n = sendfile(fd, in, NULL, 1 << 30)) > 0)
		;
	must(n == 0, "sendfile");
	shutdown(fd, SHUT_WR);
	return read(fd, &end, 1) == 0 ? 0 : 1; /* when the other end has written all of it */
}

int main(int argc, char **argv)
{
	if (argc == 4 && strcmp(argv[1], "data") == 0)
		return data(argv[2], atol(argv[3]));
	if (argc >= 4 && strcmp(argv[1], "spent") == 0)
		return spent(argv[2], argv + 3);
	if (argc == 4 && strcmp(argv[1], "take") == 0)
		return take(argv[2], argv[3]);
	if (argc == 5 && strcmp(argv[1], "give") == 0)
		return give(argv[2], argv[3], argv[4]);
	fprintf(stderr, "usage: wire data|spent|take|give ...\n");
	return 2;
}
