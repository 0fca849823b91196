/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/util/proc.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"
#include "lib/virt/virt.h"

#define REAP_GRACE_MS 500 /* after SIGKILL; longer means uninterruptible sleep */
#define CMDLINE_MAX (1024 * 1024) /* libvirt's QEMU command lines have tens of KiB */
#define QEMU_LIB_DIR "/var/lib/libvirt/qemu" /* libvirtd gives it to the user of qemu.conf */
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

/* In QEMU's options a comma ends a value, and two commas stand for one (qemu(1)). */
static bool option_value_is(const char *value, const char *want)
{
	for (; *want; want++)
		if (*value++ != *want || (*want == ',' && *value++ != ','))
			return false;
	return value[0] == '\0' || (value[0] == ',' && value[1] != ',');
}

/* Whether OPTION and its VALUE name the guest. */
static bool names_guest(const char *option, const char *value, const char *domain, const char *uuid)
{
	if (domain && strcmp(option, "-name") == 0 && strncmp(value, "guest=", 6) == 0)
		return option_value_is(value + 6, domain);
	return uuid && strcmp(option, "-uuid") == 0 && strcasecmp(value, uuid) == 0;
}

/* 1 or 0, or -errno if it cannot be told; a process that ended meanwhile is 0. -ENODATA: it is
 * exiting, and has no arguments any more. */
static int is_qemu_of(pid_t pid, const char *domain, const char *uuid)
{
	ferry_autofree char *text = NULL;
	char path[48];
	size_t len;
	int r;

	snprintf(path, sizeof path, "/proc/%ld/cmdline", (long)pid);
	r = io_read_file(path, CMDLINE_MAX, &text, &len);
	if (r == -ENOENT || r == -ESRCH)
		return 0;
	if (r == -EFBIG) /* no QEMU has so long a command line */
		return 0;
	if (r < 0)
		return r;
	if (len == 0)
		return -ENODATA;
	for (const char *arg = text, *end = text + len; arg < end;) {
		const char *next = arg + strlen(arg) + 1;

		if (next < end && names_guest(arg, next, domain, uuid))
			return 1;
		arg = next;
	}
	return 0;
}

/* The process that holds the write lock on the domain's pid file, or 0. libvirt takes that lock for
 * QEMU before it drops root's privileges (virCommandSetPidFile), so nobody else can have it. */
static pid_t pid_file_holder(const char *domain)
{
	struct flock lock = { .l_type = F_RDLCK, .l_whence = SEEK_SET };
	ferry_autoclose int fd = -1;
	char path[PATH_MAX];

	if (!domain)
		return 0;
	snprintf(path, sizeof path, VIRT_STATUS_DIR "/%s.pid", domain);
	fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (fd < 0 || fcntl(fd, F_GETLK, &lock) < 0 || lock.l_type == F_UNLCK || lock.l_pid < 0)
		return 0;
	return lock.l_pid;
}

/* Could this node's libvirt have started PID? Arguments alone prove nothing, nor does the user
 * alone: anybody can pass any arguments to a set-user-ID program. */
static bool is_system_qemu(pid_t pid)
{
	char path[48], exe[PATH_MAX] = "";
	struct stat its, ours;

	snprintf(path, sizeof path, "/proc/%ld/exe", (long)pid);
	/* Without CAP_SYS_PTRACE the link cannot be read, and the user has to suffice. */
	if (readlink(path, exe, sizeof exe - 1) < 0
		    ? errno != EACCES
		    : !strstr(basename(exe), "qemu-system") && !strstr(basename(exe), "qemu-kvm"))
		return false;
	snprintf(path, sizeof path, "/proc/%ld/ns/pid", (long)pid);
	if (stat(path, &its) == 0 && stat("/proc/self/ns/pid", &ours) == 0 &&
	    its.st_ino != ours.st_ino)
		return false; /* in a container */
	snprintf(path, sizeof path, "/proc/%ld", (long)pid);
	if (stat(path, &its) < 0)
		return false;
	return its.st_uid == geteuid() ||
	       (stat(QEMU_LIB_DIR, &ours) == 0 && its.st_uid == ours.st_uid);
}

bool proc_is_qemu_of(pid_t pid, const char *domain, const char *uuid)
{
	return (pid == pid_file_holder(domain) || is_system_qemu(pid)) &&
	       is_qemu_of(pid, domain, uuid) == 1;
}

pid_t proc_find_qemu(const char *domain, const char *uuid)
{
	ferry_autoclosedir DIR *dir = NULL;
	pid_t pid = pid_file_holder(domain);
	struct dirent *entry;

	/* Also one that is exiting: while it has files open, a write may still reach the disk. */
	if (pid > 0 && is_qemu_of(pid, domain, uuid) != 0)
		return pid;
	dir = opendir("/proc");
	if (!dir)
		return -errno;
	while (errno = 0, (entry = readdir(dir))) {
		int r;

		if (!isdigit((unsigned char)entry->d_name[0]))
			continue;
		pid = (pid_t)strtol(entry->d_name, NULL, 10);
		r = is_system_qemu(pid) ? is_qemu_of(pid, domain, uuid) : 0;
		if (r != 0 && r != -ENODATA)
			return r < 0 ? r : pid;
	}
	return -errno;
}
