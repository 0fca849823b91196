/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How long a peer can hold a session of ferryd without getting anywhere. Each has a process of its
 * own, as in ferryd. */
#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "lib/transfer/channel_tls.h"
#include "lib/transfer/frame.h"
#include "lib/transfer/serve.h"
#include "lib/util/deadline.h"

#define SILENCE_MS 1500
#define PEERS 5

static const struct transfer_key key = { "the cluster's, and no other one" };
static char top[] = "/tmp/ferry-test-session.XXXXXX";

struct peer {
	const unsigned char *says; /* at once; then nothing more ... */
	size_t len;
	bool trickles; /* ... but a byte now and then */
	bool tls, proved; /* inside TLS; and has the key */
	int fd;
	pid_t pid;
};

static pid_t serve(int fd, int other, bool tls)
{
	const char *const stores[] = { top, NULL };
	const struct serve_opts o = { .node = "node1",
				      .stores = stores,
				      .files = top,
				      .run = top,
				      .key = &key,
				      .plain = !tls,
				      .hello_ms = SILENCE_MS,
				      .idle_timeout_ms = SILENCE_MS };
	pid_t pid = fork();

	assert_true(pid >= 0);
	if (pid == 0) {
		struct ferry_error e = FERRY_ERROR_INIT;

		close(other);
		_exit(-transfer_serve(fd, &o, &e));
	}
	close(fd);
	return pid;
}

static size_t frame(unsigned char *out, int type, uint64_t arg, const void *body, size_t len)
{
	frame_put_head(out, type, arg, len);
	memcpy(out + FRAME_HEAD, body, len);
	return FRAME_HEAD + len;
}

/* A hello, the file NAME, and a part of its first chunk. */
static size_t half_a_file(unsigned char *out, const char *name)
{
	const struct frame_hello hello = { FRAME_VERSION, FRAME_VERSION, "node2" };
	const struct frame_data data = { .digest = 2, .extent = 5000, .mask = { 0xc0 } };
	struct frame_request want = { .shares = 1 };
	unsigned char body[FRAME_SMALL_MAX] = { 0 };
	size_t len = frame(out, FRAME_HELLO, 0, body, frame_put_hello(body, &hello));

	strcpy(want.name, name);
	len += frame(out + len, FRAME_PUT, 5000, body, frame_put_request(body, &want));
	frame_put_head(out + len, FRAME_DATA, 0, FRAME_DATA_HEAD + 5000);
	frame_put_data(out + len + FRAME_HEAD, &data);
	return len + FRAME_HEAD + FRAME_DATA_HEAD + 7;
}

static int go_on(void *arg, struct ferry_error *e)
{
	(void)arg;
	(void)e;
	return 0;
}

static void test_time(void **state)
{
	/* The heads of records that will never be whole: of a handshake, and of data. */
	const unsigned char hello[] = { 22, 3, 1, 0x3f, 0xff }, record[] = { 23, 3, 3, 0x3f, 0xff };
	unsigned char one[3 * FRAME_SMALL_MAX] = { 0 }, other[3 * FRAME_SMALL_MAX] = { 0 };
	struct peer peers[PEERS] = {
		{ .says = one, .len = half_a_file(one, "one") },
		{ .says = other, .len = half_a_file(other, "other"), .trickles = true },
		{ .says = one, .len = 0 },
		{ .says = hello, .len = sizeof hello, .trickles = true, .tls = true },
		{ .says = record,
		  .len = sizeof record,
		  .trickles = true,
		  .tls = true,
		  .proved = true }
	};
	struct tls *t = NULL;
	struct ferry_deadline patience =
		deadline_in(60000); /* only reached where a session does not end */
	int left = PEERS;

	(void)state;
	for (int i = 0; i < PEERS; i++) {
		int ends[2];

		assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
		peers[i].fd = ends[0];
		peers[i].pid = serve(ends[1], ends[0], peers[i].tls);
		if (peers[i].proved)
			assert_int_equal(tls_open(ends[0], &key, false, go_on, NULL, &t, NULL), 0);
		assert_int_equal(write(ends[0], peers[i].says, peers[i].len),
				 (ssize_t)peers[i].len);
	}
	while (left > 0 && !deadline_passed(patience)) {
		int status;
		pid_t pid = waitpid(-1, &status, WNOHANG);

		for (int i = 0; i < PEERS; i++) {
			if (peers[i].trickles)
				send(peers[i].fd, "", 1, MSG_NOSIGNAL | MSG_DONTWAIT);
			if (pid != peers[i].pid)
				continue;
			assert_true(WIFEXITED(status));
			assert_int_equal(WEXITSTATUS(status), ETIMEDOUT);
			left--;
		}
		poll(NULL, 0, 50);
	}
	assert_int_equal(left, 0);
	tls_close(t);
	for (int i = 0; i < PEERS; i++)
		close(peers[i].fd);
}

/* Who never stops talking does not keep a session from being cancelled. */
static void test_talks(void **state)
{
	const struct frame_hello hello = { FRAME_VERSION, FRAME_VERSION, "node2" };
	struct ferry_deadline patience = deadline_in(60000);
	unsigned char out[2 * FRAME_SMALL_MAX], body[FRAME_SMALL_MAX] = { 0 },
						alive[64 * FRAME_HEAD];
	int ends[2], status = 0;
	pid_t pid, ended = 0;

	(void)state;
	for (size_t i = 0; i < sizeof alive; i += FRAME_HEAD)
		frame_put_head(alive + i, FRAME_ALIVE, 0, 0);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends), 0);
	pid = serve(ends[1], ends[0], false);
	assert_true(write(ends[0], out,
			  frame(out, FRAME_HELLO, 0, body, frame_put_hello(body, &hello))) > 0);
	assert_int_equal(recv(ends[0], body, FRAME_HEAD, MSG_WAITALL), FRAME_HEAD);
	for (int n = 0; ended == 0 && !deadline_passed(patience); n++) {
		poll(&(struct pollfd){ .fd = ends[0], .events = POLLOUT }, 1, 100);
		send(ends[0], alive, sizeof alive, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (n == 100)
			kill(pid, SIGUSR1);
		ended = waitpid(pid, &status, WNOHANG);
	}
	if (ended == 0)
		kill(pid, SIGKILL);
	assert_int_equal(ended, pid);
	assert_int_equal(WEXITSTATUS(status), ECANCELED);
	close(ends[0]);
}

static int setup(void **state)
{
	(void)state;
	return mkdtemp(top) ? 0 : -1;
}

static int teardown(void **state)
{
	DIR *d = opendir(top);
	struct dirent *entry;

	(void)state;
	while (d && (entry = readdir(d)))
		unlinkat(dirfd(d), entry->d_name, 0);
	closedir(d);
	return rmdir(top);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(test_time),
					    cmocka_unit_test(test_talks) };

	return cmocka_run_group_tests_name("session", tests, setup, teardown);
}
