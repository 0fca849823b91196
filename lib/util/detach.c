/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/util/detach.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"

struct answer {
	int result;
	struct ferry_error error;
};

struct detached {
	int fd; /* -1 once the answer is given */
	bool delivered;
};

static bool answer(struct detached *self, const struct answer *a)
{
	if (self->fd >= 0) {
		self->delivered = io_write_all(self->fd, a, sizeof *a) == 0;
		close(take_fd(&self->fd));
	}
	return self->delivered;
}

bool detach_succeed(struct detached *self)
{
	const struct answer a = { 0, FERRY_ERROR_INIT };

	return answer(self, &a);
}

void detach_fail(struct detached *self, const struct ferry_error *err)
{
	const struct answer a = { -EIO, *err };

	answer(self, &a);
	self->delivered = false; /* no "success" was delivered */
}

bool detach_is_orphaned(const struct detached *self)
{
	struct pollfd p = { .fd = self->fd };

	/* The write end of a pipe reports an error once nobody has the read end open. */
	return self->fd >= 0 && poll(&p, 1, 0) == 1 && (p.revents & POLLERR);
}

void detach_exit_after(unsigned int seconds)
{
	signal(SIGALRM, SIG_DFL);
	alarm(seconds);
}

static void child_main(int (*fn)(void *arg, struct detached *self, struct ferry_error *err),
		       void *arg, int fd)
{
	struct answer a = { 0, FERRY_ERROR_INIT };
	struct detached self = { .fd = fd };

	setsid();
	signal(SIGPIPE, SIG_IGN); /* whoever waited for the answer may be gone */
	signal(SIGTERM, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	a.result = fn(arg, &self, &a.error);
	answer(&self, &a);
	_exit(0);
}

int detach_run(int (*fn)(void *arg, struct detached *self, struct ferry_error *err), void *arg,
	       struct ferry_error *err)
{
	ferry_autoclose int rd = -1;
	ferry_autoclose int wr = -1;
	struct answer a;
	int fds[2], status;
	size_t have = 0;
	pid_t pid;

	if (pipe2(fds, O_CLOEXEC) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno, "pipe: %s", strerror(errno));
	rd = fds[0];
	wr = fds[1];
	pid = fork();
	if (pid < 0)
		return error_set(err, OCF_ERR_GENERIC, errno, "fork: %s", strerror(errno));
	if (pid == 0) {
		close(rd);
		child_main(fn, arg, wr);
	}
	close(take_fd(&wr));
	while (have < sizeof a) {
		ssize_t n = read(rd, (char *)&a + have, sizeof a - have);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			break;
		have += (size_t)n;
	}
	/* A child that has answered may have work left; when this process ends, init adopts it. */
	while (waitpid(pid, &status, have < sizeof a ? 0 : WNOHANG) < 0 && errno == EINTR)
		;
	if (have < sizeof a)
		return error_set(err, OCF_ERR_GENERIC, ECHILD,
				 "the process that did the work died without an answer");
	if (a.result < 0 && err && err->code == 0)
		*err = a.error;
	return a.result;
}
