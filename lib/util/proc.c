/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Watching and terminating processes. */
#include "lib/util/proc.h"

#include <dirent.h>
#include <errno.h>
#include <glib.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"

#define SIZES_FILE_MAX 65536
#define REAP_GRACE_MS 500 /* after SIGKILL; longer means uninterruptible sleep */
#define TERM_GRACE_MS 5000 /* between SIGTERM and SIGKILL, at most */

int proc_open(pid_t pid)
{
	int pidfd = (int)syscall(SYS_pidfd_open, pid, 0);

	return pidfd < 0 ? -errno : pidfd;
}

int proc_signal(int pidfd, int signum)
{
	return syscall(SYS_pidfd_send_signal, pidfd, signum, NULL, 0) < 0 ? -errno : 0;
}

/* Returns 1 when the process has exited, 0 at DEADLINE, or -errno. */
static int wait_for_exit(int pidfd, struct ferry_deadline deadline)
{
	struct pollfd pfd = { .fd = pidfd, .events = POLLIN };
	int n;

	do {
		n = poll(&pfd, 1, deadline_poll_ms(deadline));
	} while ((n < 0 && errno == EINTR) || (n == 0 && !deadline_passed(deadline)));
	return n < 0 ? -errno : n > 0;
}

int proc_reap(pid_t child, int pidfd, struct ferry_deadline deadline, int *ret_status)
{
	int r = wait_for_exit(pidfd, deadline);
	pid_t reaped;

	if (r < 0)
		return r;
	reaped = TEMP_FAILURE_RETRY(waitpid(child, ret_status, r ? 0 : WNOHANG));
	if (reaped < 0)
		return -errno;
	return reaped == 0 ? -ETIMEDOUT : 0;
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
	char *comm_end;
	int r;

	snprintf(path, sizeof path, "/proc/%ld/stat", (long)pid);
	r = io_read_file(path, 4096, &text, NULL);
	if (r < 0)
		return r == -ENOENT ? -ESRCH : r;
	/* The command name, field 2, may itself contain spaces and parentheses. */
	comm_end = strrchr(text, ')');
	if (!comm_end || sscanf(comm_end + 1,
				" %c %*d %*d %*d %*d %*d %*u %*u %*u %*u "
				"%*u %*u %*u %*d %*d %*d %*d %ld %*d %llu",
				&state, &threads, &start) != 3)
		return -EPROTO;
	*ret_ticks = start;
	if (ret_state)
		*ret_state = (state == 'Z' || state == 'X') && threads > 1 ? 'D' : state;
	return 0;
}

bool proc_alive(pid_t pid, uint64_t start)
{
	uint64_t actual_start;
	char state;
	int r = proc_start_time(pid, &actual_start, &state);

	/* Other errors do not prove that it has exited. */
	if (r < 0)
		return r != -ESRCH;
	return actual_start == start && state != 'Z' && state != 'X';
}

static bool is_same_file(const struct stat *a, const struct stat *b)
{
	if (S_ISBLK(a->st_mode))
		return S_ISBLK(b->st_mode) && a->st_rdev == b->st_rdev;
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

bool proc_has_open(pid_t pid, const struct stat *file)
{
	g_autofree char *path = g_strdup_printf("/proc/%d/fd", (int)pid);
	ferry_autoclosedir DIR *dir = opendir(path);
	const struct dirent *entry;
	struct stat st;

	while (dir && (entry = readdir(dir)))
		if (entry->d_name[0] != '.' && fstatat(dirfd(dir), entry->d_name, &st, 0) == 0 &&
		    is_same_file(file, &st))
			return true;
	return false;
}

int proc_wait_gone(pid_t pid, uint64_t start, struct ferry_deadline deadline,
		   struct ferry_error *err)
{
	ferry_autoclose int pidfd = proc_open(pid);
	int r;

	if (pidfd < 0 && pidfd != -ESRCH)
		return error_errno(err, -pidfd, "cannot watch process %ld", (long)pid);
	/* Check after opening the pidfd: the PID may have been reused. */
	if (pidfd < 0 || !proc_alive(pid, start))
		return 0;
	r = wait_for_exit(pidfd, deadline);
	if (r < 0)
		return error_errno(err, -r, "cannot watch process %ld", (long)pid);
	if (r == 0 && proc_alive(pid, start))
		return error_fail(err, ETIMEDOUT, "process %ld did not exit in time", (long)pid);
	return 0;
}

int proc_signal_and_wait(pid_t pid, int signum, struct ferry_deadline deadline,
			 struct ferry_error *err)
{
	uint64_t start;

	if (pid <= 0 || proc_start_time(pid, &start, NULL) < 0)
		return 0;
	kill(pid, signum);
	return proc_wait_gone(pid, start, deadline, err);
}

int proc_terminate(pid_t pid, struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_autoclose int pidfd = proc_open(pid);
	const int remaining_ms = deadline_poll_ms(deadline_min(deadline, 3 * TERM_GRACE_MS));

	if (pidfd == -ESRCH)
		return 0;
	if (pidfd < 0)
		return error_errno(err, -pidfd, "cannot watch process %ld", (long)pid);
	proc_signal(pidfd, SIGTERM);
	if (wait_for_exit(pidfd, deadline_in(remaining_ms / 3)) > 0)
		return 0;
	proc_signal(pidfd, SIGKILL);
	if (wait_for_exit(pidfd, deadline) > 0)
		return 0;
	return error_fail(err, ETIMEDOUT, "process %ld survives SIGKILL; is its storage blocked?",
			  (long)pid);
}

void proc_set_urgent(bool urgent)
{
	/* Use the lowest real-time priority, as a nice value counts only within a control group. */
	const struct sched_param param = { .sched_priority = urgent ? 1 : 0 };

	/* A kernel with RT_GROUP_SCHED may refuse it; fall back to the nice value then. */
	if (sched_setscheduler(0, urgent ? SCHED_RR : SCHED_OTHER, &param) < 0 || !urgent)
		setpriority(PRIO_PROCESS, 0, urgent ? PRIO_MIN : 0);
}

uint64_t proc_parse_field(const char *text, const char *key)
{
	const char *found = text ? strstr(text, key) : NULL;

	return found ? strtoull(found + strlen(key), NULL, 10) : 0;
}

uint64_t proc_read_size(const char *path, const char *key)
{
	ferry_autofree char *text = io_try_read(SIZES_FILE_MAX, "%s", path);

	return proc_parse_field(text, key) * 1024;
}

int proc_boot_id(char ret_id[UUID_SIZE])
{
	ferry_autofree char *text = NULL;
	int r = io_read_file("/proc/sys/kernel/random/boot_id", UUID_SIZE, &text, NULL);

	if (r == 0)
		snprintf(ret_id, UUID_SIZE, "%s", text);
	return r;
}
