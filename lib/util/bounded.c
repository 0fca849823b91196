/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/util/bounded.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/util/proc.h"

/* Memory shared with the child, for its answer. REPLY follows. */
struct answer {
	int ret;
	struct ferry_error error;
	max_align_t reply[];
};

struct bounded {
	char what[96];
	struct answer *a;
	size_t size; /* of the reply */
	pid_t pid;
};

static bool suffices; /* this process is already a bounded child */

void bounded_inline_nested(void)
{
	suffices = true;
}

static void leave(int signal_number)
{
	(void)signal_number;
	_exit(0); /* the answer's RET is 0 until FN has returned */
}

void bounded_exit_after(unsigned int seconds)
{
	signal(SIGALRM, leave);
	alarm(seconds);
}

static void bounded_free(struct bounded *b)
{
	munmap(b->a, sizeof *b->a + b->size);
	free(b);
}

int bounded_begin(const char *what, int (*fn)(void *arg, void *reply, struct ferry_error *err),
		  void *arg, const void *reply, size_t size, struct bounded **ret_b,
		  struct ferry_error *err)
{
	struct bounded *b = calloc(1, sizeof *b);
	pid_t self = getpid();

	if (!b)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "%s: no memory", what);
	snprintf(b->what, sizeof b->what, "%s", what);
	b->size = size;
	b->a = mmap(NULL, sizeof *b->a + size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
		    -1, 0);
	if (b->a == MAP_FAILED) {
		free(b);
		return error_set(err, OCF_ERR_GENERIC, errno, "%s: %s", what, strerror(errno));
	}
	if (size > 0)
		memcpy(b->a->reply, reply, size);
	b->pid = fork();
	if (b->pid == 0) {
		/* The child must not outlive this process: the next action would collide with it.
		 */
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		if (getppid() != self)
			_exit(1);
		b->a->ret = fn(arg, b->a->reply, &b->a->error);
		_exit(0);
	}
	if (b->pid < 0) {
		int r = error_set(err, OCF_ERR_GENERIC, errno, "%s: cannot fork: %s", what,
				  strerror(errno));

		bounded_free(b);
		return r;
	}
	*ret_b = b;
	return 0;
}

/* Report FN's failure. FN may have given no more than a return value. */
static int pass_on(int r, const struct ferry_error *why, struct ferry_error *err)
{
	return error_set(err, why->code ? why->code : OCF_ERR_GENERIC, -r, "%s",
			 why->code ? why->text : strerror(-r));
}

int bounded_end(struct bounded *b, void *reply, struct ferry_deadline deadline,
		struct ferry_error *err)
{
	ferry_autoclose int pidfd = proc_open(b->pid);
	int status, r = pidfd < 0 ? pidfd : proc_reap(b->pid, pidfd, deadline, &status);

	if (r < 0) {
		proc_kill(b->pid, pidfd, false);
		error_set(err, OCF_ERR_GENERIC, -r,
			  r == -ETIMEDOUT ? "%s did not come back in time"
					  : "%s: cannot wait for it",
			  b->what);
	} else if (!WIFEXITED(status) || WEXITSTATUS(status) != 0) {
		r = error_set(err, OCF_ERR_GENERIC, EIO,
			      "%s: the child process died (wait status %#x)", b->what,
			      (unsigned int)status);
	} else {
		r = b->a->ret;
		if (r < 0)
			pass_on(r, &b->a->error, err);
		if (b->size > 0)
			memcpy(reply, b->a->reply, b->size);
	}
	bounded_free(b);
	return r;
}

int bounded(const char *what, int (*fn)(void *arg, void *reply, struct ferry_error *err), void *arg,
	    void *reply, size_t size, struct ferry_deadline deadline, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	struct bounded *b;
	int r;

	if (suffices) {
		r = fn(arg, reply, &why);
		return r < 0 ? pass_on(r, &why, err) : r;
	}
	r = bounded_begin(what, fn, arg, reply, size, &b, err);
	return r < 0 ? r : bounded_end(b, reply, deadline, err);
}
