/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/util/proc.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"

#define REAP_GRACE_MS 500 /* after SIGKILL; longer means uninterruptible sleep */
#define TERM_MS 5000 /* between SIGTERM and SIGKILL, at most */

int proc_open(pid_t pid)
{
	int fd = (int)syscall(SYS_pidfd_open, pid, 0);

	return fd < 0 ? -errno : fd;
}

/* 1 when the process behind PIDFD has ended, 0 at DEADLINE. */
static int wait_end(int pidfd, struct ferry_deadline deadline)
{
	struct pollfd p = { .fd = pidfd, .events = POLLIN };
	int n;

	do {
		n = poll(&p, 1, deadline_poll_ms(deadline));
	} while ((n < 0 && errno == EINTR) || (n == 0 && !deadline_passed(deadline)));
	return n < 0 ? -errno : n > 0;
}

int proc_reap(pid_t child, int pidfd, struct ferry_deadline deadline, int *ret_status)
{
	int r = wait_end(pidfd, deadline);
	pid_t p;

	if (r < 0)
		return r;
	do {
		p = waitpid(child, ret_status, r ? 0 : WNOHANG);
	} while (p < 0 && errno == EINTR);
	if (p < 0)
		return -errno;
	return p == 0 ? -ETIMEDOUT : 0;
}

void proc_kill(pid_t child, int pidfd, bool group)
{
	int status;

	kill(group ? -child : child, SIGKILL);
	proc_reap(child, pidfd, deadline_in(REAP_GRACE_MS), &status);
}

int proc_start_time(pid_t pid, uint64_t *ret_ticks, char *ret_state)
{
	ferry_autofree char *text = NULL;
	char path[48], state;
	unsigned long long start;
	long threads;
	char *p;
	int r;

	snprintf(path, sizeof path, "/proc/%ld/stat", (long)pid);
	r = io_read_file(path, 4096, &text, NULL);
	if (r < 0)
		return r == -ENOENT ? -ESRCH : r;
	/* Field 2 is a name in brackets that may hold anything: go on after its last bracket. */
	p = strrchr(text, ')');
	if (!p || sscanf(p + 1,
			 " %c %*d %*d %*d %*d %*d %*u %*u %*u %*u %*u %*u %*u %*d %*d %*d %*d %ld"
			 " %*d %llu",
			 &state, &threads, &start) != 3)
		return -EPROTO;
	*ret_ticks = start;
	if (ret_state)
		*ret_state = (state == 'Z' || state == 'X') && threads > 1 ? 'D' : state;
	return 0;
}

bool proc_alive(pid_t pid, uint64_t start)
{
	uint64_t now;
	char state;
	int r = proc_start_time(pid, &now, &state);

	/* Only "no such process" proves its end. */
	if (r < 0)
		return r != -ESRCH;
	return now == start && state != 'Z' && state != 'X';
}

int proc_wait_gone(pid_t pid, uint64_t start, struct ferry_deadline deadline,
		   struct ferry_error *err)
{
	ferry_autoclose int fd = proc_open(pid);
	int r;

	if (fd < 0 && fd != -ESRCH)
		return error_set(err, OCF_ERR_GENERIC, -fd, "cannot watch process %ld: %s",
				 (long)pid, strerror(-fd));
	/* Check after opening: the descriptor may be that of another process that got the same pid.
	 */
	if (fd < 0 || !proc_alive(pid, start))
		return 0;
	r = wait_end(fd, deadline);
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r, "cannot watch process %ld: %s",
				 (long)pid, strerror(-r));
	if (r == 0 && proc_alive(pid, start))
		return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
				 "process %ld has not ended in time", (long)pid);
	return 0;
}

int proc_terminate(pid_t pid, struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_autoclose int fd = proc_open(pid);
	const int left_ms = deadline_poll_ms(deadline_min(deadline, 3 * TERM_MS));

	if (fd == -ESRCH)
		return 0;
	if (fd < 0)
		return error_set(err, OCF_ERR_GENERIC, -fd, "cannot watch process %ld: %s",
				 (long)pid, strerror(-fd));
	syscall(SYS_pidfd_send_signal, fd, SIGTERM, NULL, 0);
	if (wait_end(fd, deadline_in(left_ms / 3)) > 0)
		return 0;
	syscall(SYS_pidfd_send_signal, fd, SIGKILL, NULL, 0);
	if (wait_end(fd, deadline) > 0)
		return 0;
	return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
			 "process %ld survives SIGKILL; is its storage blocked?", (long)pid);
}
