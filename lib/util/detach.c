/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A worker process that outlives its caller. */
#include "lib/util/detach.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"

struct reply {
	int result;
	struct ferry_error error;
};

struct detached {
	int fd; /* -1 once the reply is sent */
};

static void send_reply(struct detached *self, const struct reply *reply)
{
	if (!self || self->fd < 0)
		return;
	io_write_all(self->fd, reply, sizeof *reply); /* this fails only if the caller has died */
	close(take_fd(&self->fd));
}

void detach_succeed(struct detached *self)
{
	const struct reply reply = { 0, FERRY_ERROR_INIT };

	send_reply(self, &reply);
}

void detach_fail(struct detached *self, const struct ferry_error *err)
{
	const struct reply reply = { -EIO, *err };

	send_reply(self, &reply);
}

bool detach_is_orphaned(const struct detached *self)
{
	struct pollfd pfd = { .fd = self ? self->fd : -1 };

	/* POLLERR on a pipe's write end means that the read end is closed. */
	return pfd.fd >= 0 && poll(&pfd, 1, 0) == 1 && (pfd.revents & POLLERR);
}

bool detach_is_awaited(const struct detached *self)
{
	return !self || (self->fd >= 0 && !detach_is_orphaned(self));
}

void detach_exit_after(unsigned int seconds)
{
	signal(SIGALRM, SIG_DFL);
	alarm(seconds);
}

static void worker_main(detach_fn fn, void *arg, int fd)
{
	struct reply reply = { 0, FERRY_ERROR_INIT };
	struct detached self = { .fd = fd };

	setsid();
	signal(SIGPIPE, SIG_IGN); /* the caller may have died */
	signal(SIGTERM, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	reply.result = fn(arg, &self, &reply.error);
	send_reply(&self, &reply);
	_exit(0);
}

int detach_run(detach_fn fn, void *arg, struct ferry_error *err)
{
	ferry_autoclose int read_end = -1;
	ferry_autoclose int write_end = -1;
	struct reply reply;
	int fds[2], status;
	size_t received = 0;
	pid_t pid;

	if (pipe2(fds, O_CLOEXEC) < 0)
		return error_errno(err, errno, "pipe");
	read_end = fds[0];
	write_end = fds[1];
	pid = fork();
	if (pid < 0)
		return error_errno(err, errno, "fork");
	if (pid == 0) {
		close(read_end);
		worker_main(fn, arg, write_end);
	}
	close(take_fd(&write_end));
	while (received < sizeof reply) {
		ssize_t n = TEMP_FAILURE_RETRY(
			read(read_end, (char *)&reply + received, sizeof reply - received));

		if (n <= 0)
			break;
		received += (size_t)n;
	}
	/* A worker that has replied may still be running; init will reap it. */
	TEMP_FAILURE_RETRY(waitpid(pid, &status, received < sizeof reply ? 0 : WNOHANG));
	if (received < sizeof reply)
		return error_fail(err, ECHILD, "the worker process died without a result");
	if (reply.result < 0 && err && err->code == 0)
		*err = reply.error;
	return reply.result;
}
