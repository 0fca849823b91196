/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A peer cannot occupy a session without making progress. Sessions are forked, as in ferryd. */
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

#define TIMEOUT_MS 1500
#define PEERS 5

static const struct transfer_key key = { "the cluster's, and no other one" };
static char tmpdir[] = "/tmp/ferry-test-session.XXXXXX";

struct peer {
	const unsigned char *input; /* sent at the start */
	size_t len;
	bool trickles; /* then keeps sending single bytes */
	bool tls, authenticated;
	int fd;
	pid_t pid;
};

static pid_t fork_session(int fd, int other, bool tls)
{
	const char *const stores[] = { tmpdir, NULL };
	const struct serve_opts opts = { .node = "node1",
					 .stores = stores,
					 .files = tmpdir,
					 .run = tmpdir,
					 .key = &key,
					 .plain = !tls,
					 .handshake_timeout_ms = TIMEOUT_MS,
					 .idle_timeout_ms = TIMEOUT_MS };
	pid_t pid = fork();

	assert_true(pid >= 0);
	if (pid == 0) {
		struct ferry_error err = FERRY_ERROR_INIT;

		close(other);
		_exit(-transfer_serve(fd, &opts, &err));
	}
	close(fd);
	return pid;
}

static size_t encode_frame(unsigned char *out, int type, uint64_t arg, const void *body, size_t len)
{
	frame_encode_header(out, type, arg, len);
	memcpy(out + FRAME_HEADER_SIZE, body, len);
	return FRAME_HEADER_SIZE + len;
}

/* HELLO, PUT of NAME, and the start of the first chunk. */
static size_t encode_truncated_put(unsigned char *out, const char *name)
{
	const struct frame_hello hello = { FRAME_VERSION, FRAME_VERSION, "node2" };
	const struct frame_data data = { .digest = 2, .extent = 5000, .mask = { 0xc0 } };
	struct frame_request request = { .stripes = 1 };
	unsigned char body[FRAME_CONTROL_MAX] = { 0 };
	size_t len = encode_frame(out, FRAME_HELLO, 0, body, frame_encode_hello(body, &hello));

	strcpy(request.name, name);
	len += encode_frame(out + len, FRAME_PUT, 5000, body, frame_encode_request(body, &request));
	frame_encode_header(out + len, FRAME_DATA, 0, FRAME_DATA_HEADER_SIZE + 5000);
	frame_encode_data(out + len + FRAME_HEADER_SIZE, &data);
	return len + FRAME_HEADER_SIZE + FRAME_DATA_HEADER_SIZE + 7;
}

static int keep_waiting(void *arg, struct ferry_error *err)
{
	(void)arg;
	(void)err;
	return 0;
}

static void test_slow_peers_time_out(void **state)
{
	/* Headers of a TLS handshake record and a data record that are never completed. */
	const unsigned char hello[] = { 22, 3, 1, 0x3f, 0xff }, record[] = { 23, 3, 3, 0x3f, 0xff };
	unsigned char one[3 * FRAME_CONTROL_MAX] = { 0 }, other[3 * FRAME_CONTROL_MAX] = { 0 };
	struct peer peers[PEERS] = {
		{ .input = one, .len = encode_truncated_put(one, "one") },
		{ .input = other, .len = encode_truncated_put(other, "other"), .trickles = true },
		{ .input = one, .len = 0 },
		{ .input = hello, .len = sizeof hello, .trickles = true, .tls = true },
		{ .input = record,
		  .len = sizeof record,
		  .trickles = true,
		  .tls = true,
		  .authenticated = true }
	};
	struct tls *tls = NULL;
	struct ferry_deadline deadline = deadline_in(60000); /* only reached on failure */
	int running = PEERS;

	(void)state;
	for (int i = 0; i < PEERS; i++) {
		int fds[2];

		assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
		peers[i].fd = fds[0];
		peers[i].pid = fork_session(fds[1], fds[0], peers[i].tls);
		if (peers[i].authenticated)
			assert_int_equal(tls_open(fds[0], &key, false, keep_waiting, NULL, &tls,
						  NULL),
					 0);
		assert_int_equal(write(fds[0], peers[i].input, peers[i].len),
				 (ssize_t)peers[i].len);
	}
	while (running > 0 && !deadline_passed(deadline)) {
		int status;
		pid_t pid = waitpid(-1, &status, WNOHANG);

		for (int i = 0; i < PEERS; i++) {
			if (peers[i].trickles)
				send(peers[i].fd, "", 1, MSG_NOSIGNAL | MSG_DONTWAIT);
			if (pid != peers[i].pid)
				continue;
			assert_true(WIFEXITED(status));
			assert_int_equal(WEXITSTATUS(status), ETIMEDOUT);
			running--;
		}
		poll(NULL, 0, 50);
	}
	assert_int_equal(running, 0);
	tls_close(tls);
	for (int i = 0; i < PEERS; i++)
		close(peers[i].fd);
}

/* A continuous stream of frames must not prevent cancellation. */
static void test_cancel_with_busy_peer(void **state)
{
	const struct frame_hello hello = { FRAME_VERSION, FRAME_VERSION, "node2" };
	struct ferry_deadline deadline = deadline_in(60000);
	unsigned char out[2 * FRAME_CONTROL_MAX], body[FRAME_CONTROL_MAX] = { 0 },
						  alive[64 * FRAME_HEADER_SIZE];
	int fds[2], status = 0;
	pid_t pid, reaped = 0;

	(void)state;
	for (size_t i = 0; i < sizeof alive; i += FRAME_HEADER_SIZE)
		frame_encode_header(alive + i, FRAME_ALIVE, 0, 0);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
	pid = fork_session(fds[1], fds[0], false);
	assert_true(write(fds[0], out,
			  encode_frame(out, FRAME_HELLO, 0, body,
				       frame_encode_hello(body, &hello))) > 0);
	assert_int_equal(recv(fds[0], body, FRAME_HEADER_SIZE, MSG_WAITALL), FRAME_HEADER_SIZE);
	for (int n = 0; reaped == 0 && !deadline_passed(deadline); n++) {
		poll(&(struct pollfd){ .fd = fds[0], .events = POLLOUT }, 1, 100);
		send(fds[0], alive, sizeof alive, MSG_NOSIGNAL | MSG_DONTWAIT);
		if (n == 100)
			kill(pid, SIGUSR1);
		reaped = waitpid(pid, &status, WNOHANG);
	}
	if (reaped == 0)
		kill(pid, SIGKILL);
	assert_int_equal(reaped, pid);
	assert_int_equal(WEXITSTATUS(status), ECANCELED);
	close(fds[0]);
}

static void test_old_client_is_told_to_upgrade(void **state)
{
	const struct frame_hello hello = { FRAME_VERSION, FRAME_VERSION, "node2" };
	const struct frame_request request = { .stripes = 1, .name = "file" };
	unsigned char buf[2 * FRAME_CONTROL_MAX], body[FRAME_CONTROL_MAX];
	size_t len = encode_frame(buf, FRAME_HELLO, 0, body, frame_encode_hello(body, &hello));
	const char advice[] = "upgrade ferry-xfer";
	ssize_t received;
	int fds[2];
	pid_t pid;

	(void)state;
	len += encode_frame(buf + len, FRAME_OBSOLETE_LIST, 0, body,
			    frame_encode_request(body, &request));
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds), 0);
	assert_int_equal(write(fds[0], buf, len), len);
	pid = fork_session(fds[1], fds[0], false);
	received = recv(fds[0], buf, sizeof buf, MSG_WAITALL);
	close(fds[0]);
	assert_int_equal(waitpid(pid, NULL, 0), pid);
	assert_true(received > 0);
	assert_non_null(memmem(buf, (size_t)received, advice, strlen(advice)));
}

static int setup(void **state)
{
	(void)state;
	return mkdtemp(tmpdir) ? 0 : -1;
}

static int teardown(void **state)
{
	DIR *dir = opendir(tmpdir);
	struct dirent *entry;

	(void)state;
	while (dir && (entry = readdir(dir)))
		unlinkat(dirfd(dir), entry->d_name, 0);
	closedir(dir);
	return rmdir(tmpdir);
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(test_slow_peers_time_out),
					    cmocka_unit_test(test_old_client_is_told_to_upgrade),
					    cmocka_unit_test(test_cancel_with_busy_peer) };

	return cmocka_run_group_tests_name("session", tests, setup, teardown);
}
