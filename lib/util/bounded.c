/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Calling a function in a child process, with a deadline. */
#include "lib/util/bounded.h"

#include <errno.h>
#include <glib.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/proc.h"

/* Mapped in both processes. */
struct shared {
	int result;
	struct ferry_error error;
	max_align_t reply[];
};

struct bounded {
	char what[96];
	struct shared *shared;
	size_t reply_size;
	pid_t pid;
};

static bool inline_nested;

void bounded_inline_nested(void)
{
	inline_nested = true;
}

static void on_alarm(int signum)
{
	_exit(0); /* shared->result is still 0 */
}

void bounded_exit_after(unsigned int seconds)
{
	signal(SIGALRM, on_alarm);
	alarm(seconds);
}

int bounded_begin(const char *what, bounded_fn fn, void *arg, const void *reply, size_t size,
		  struct bounded **ret_call, struct ferry_error *err)
{
	const pid_t parent = getpid();
	struct bounded *call;
	struct shared *shared;
	pid_t pid;

	shared = mmap(NULL, sizeof *shared + size, PROT_READ | PROT_WRITE,
		      MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (shared == MAP_FAILED)
		return error_errno(err, errno, "%s", what);
	if (size > 0)
		memcpy(shared->reply, reply, size);

	pid = fork();
	if (pid < 0) {
		int r = error_errno(err, errno, "%s: cannot fork", what);

		munmap(shared, sizeof *shared + size);
		return r;
	}
	if (pid == 0) {
		/* An orphan would race with the next action. */
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		if (getppid() != parent)
			_exit(1);
		shared->result = fn(arg, shared->reply, &shared->error);
		_exit(0);
	}

	call = g_new(struct bounded, 1);
	*call = (struct bounded){ .shared = shared, .reply_size = size, .pid = pid };
	g_strlcpy(call->what, what, sizeof call->what);
	*ret_call = call;
	return 0;
}

/* Return RESULT, and after a failure fill ERR, even if the function has left CAUSE empty. */
static int propagate(int result, const struct ferry_error *cause, struct ferry_error *err)
{
	if (result >= 0)
		return result;
	if (!cause->code)
		return error_fail(err, -result, "%s", strerror(-result));
	return error_copy_as(err, -result, cause);
}

static int wait_for_result(const struct bounded *call, void *reply, struct ferry_deadline deadline,
			   struct ferry_error *err)
{
	ferry_autoclose int pidfd = proc_open(call->pid);
	int status, r = pidfd < 0 ? pidfd : proc_reap(call->pid, pidfd, deadline, &status);

	if (r < 0) {
		proc_kill(call->pid, pidfd, false);
		if (r == -ETIMEDOUT)
			return error_fail(err, -r, "%s did not finish in time", call->what);
		return error_fail(err, -r, "%s: cannot wait for the child process", call->what);
	}
	if (!WIFEXITED(status) || WEXITSTATUS(status) != 0)
		return error_fail(err, EIO, "%s: the child process died (wait status %#x)",
				  call->what, (unsigned int)status);

	r = propagate(call->shared->result, &call->shared->error, err);
	if (reply)
		memcpy(reply, call->shared->reply, call->reply_size);
	return r;
}

int bounded_end(struct bounded *call, void *reply, struct ferry_deadline deadline,
		struct ferry_error *err)
{
	int r = wait_for_result(call, reply, deadline, err);

	munmap(call->shared, sizeof *call->shared + call->reply_size);
	g_free(call);
	return r;
}

int bounded(const char *what, bounded_fn fn, void *arg, void *reply, size_t size,
	    struct ferry_deadline deadline, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;
	struct bounded *call = NULL;
	int r;

	if (inline_nested)
		return propagate(fn(arg, reply, &cause), &cause, err);

	r = bounded_begin(what, fn, arg, reply, size, &call, err);
	if (r < 0)
		return r;
	return bounded_end(call, reply, deadline, err);
}

static int write_output(void *arg, void *reply, struct ferry_error *err)
{
	const struct bounded_output *output = arg;

	return output->fn(output->arg, output->fd, err);
}

void bounded_output_begin(const char *what, struct bounded_output *output)
{
	output->fd = memfd_create("output", MFD_CLOEXEC);
	if (output->fd >= 0)
		bounded_begin(what, write_output, output, NULL, 0, &output->call, NULL);
}

int bounded_output_end(struct bounded_output *output, size_t max, struct ferry_deadline deadline,
		       char **ret_text, struct ferry_error *err)
{
	ferry_autoclose int fd = take_fd(&output->fd);
	int r;

	if (!output->call)
		return error_fail(err, EAGAIN, "cannot start a child process");
	r = bounded_end(take_ptr(output->call), NULL, deadline, err);
	if (r < 0)
		return r;
	r = lseek(fd, 0, SEEK_SET) < 0 ? -errno : io_read_fd(fd, max, ret_text, NULL);
	if (r < 0)
		return error_errno(err, -r, "cannot read a child's reply");
	return 0;
}
