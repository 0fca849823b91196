/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/virt/fifo.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/ocf.h"

#define FLOW_DIR "/run/ferry/memory"
#define WIDE (16 * 1024 * 1024)
#define NARROW (1024 * 1024) /* allowed for a root without CAP_SYS_RESOURCE */
#define GATHER_NS 1000000
#define GUARD_TIMES 50 /* so many times a guard releases those who wait at the FIFO ... */
#define GUARD_NS 100000000 /* ... at this interval, because libvirt may not have got there yet */

/*
 * Exchange the FIFO PATH for a directory, atomically: whoever then opens the path to write fails,
 * and creates no file. Whoever already waits in an open of the FIFO gets through, and then gets an
 * error, because nobody is at the other end. Allocates no memory and logs nothing, because the
 * guard calls it after a fork.
 */
static int close_way(const char *path, char *aside, size_t size)
{
	int fd;

	if ((size_t)snprintf(aside, size, "%s.d", path) >= size)
		return -ENAMETOOLONG;
	if ((mkdir(aside, 0700) < 0 && errno != EEXIST) ||
	    renameat2(AT_FDCWD, aside, AT_FDCWD, path, RENAME_EXCHANGE) < 0)
		return -errno;
	fd = open(aside, O_RDWR | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW);
	if (fd >= 0)
		close(fd);
	return 0;
}

/* Names are PID.NUMBER, so the pid tells which directories were left by a killed process or its
 * guard. Remove only directories: a file would be a guest's memory. */
static void sweep(void)
{
	ferry_autoclosedir DIR *dir = opendir(FLOW_DIR);
	struct dirent *entry;

	while (dir && (entry = readdir(dir))) {
		long pid = strtol(entry->d_name, NULL, 10);
		char path[sizeof FLOW_DIR + 260];

		if (pid <= 0 || kill((pid_t)pid, 0) == 0 || errno != ESRCH)
			continue;
		snprintf(path, sizeof path, FLOW_DIR "/%s", entry->d_name);
		rmdir(path);
	}
}

/* The guard's main function. It shares only the pipe with its parent: no locks, and not the output,
 * which somebody may be reading to its end. */
static void __attribute__((noreturn)) guard_main(const char *path, int pipe_fd)
{
	const struct timespec pause = { 0, GUARD_NS };
	char aside[160], c;
	ssize_t n;

	setsid();
	if (dup2(pipe_fd, 0) < 0 || close_range(1, ~0U, 0) < 0)
		_exit(1);
	do
		n = read(0, &c, 1);
	while (n < 0 && errno == EINTR);
	if (n == 0 && close_way(path, aside, sizeof aside) == 0) {
		for (int i = 0; i < GUARD_TIMES; i++) {
			int fd = open(aside, O_RDWR | O_NONBLOCK | O_CLOEXEC | O_NOFOLLOW);

			if (fd >= 0)
				close(fd);
			nanosleep(&pause, NULL);
		}
		unlink(aside);
	}
	_exit(0);
}

static int guard_begin(struct virt_fifo *f, struct ferry_error *err)
{
	int fds[2];

	if (pipe2(fds, O_CLOEXEC) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno, "pipe: %s", strerror(errno));
	f->guard = fork();
	if (f->guard == 0)
		guard_main(f->path, fds[0]);
	close(fds[0]);
	f->guard_fd = fds[1];
	return f->guard < 0 ? error_set(err, OCF_ERR_GENERIC, errno, "fork: %s", strerror(errno))
			    : 0;
}

static void guard_end(struct virt_fifo *f)
{
	if (f->guard_fd < 0)
		return;
	io_write_all(f->guard_fd, "", 1);
	close(f->guard_fd);
	f->guard_fd = -1;
	while (f->guard > 0 && waitpid(f->guard, NULL, 0) < 0 && errno == EINTR)
		;
}

static int make_fifo(char *ret_path, size_t size, struct ferry_error *err)
{
	static unsigned int number;

	snprintf(ret_path, size, FLOW_DIR "/%d.%u", (int)getpid(), number++);
	rmdir(ret_path); /* left by an earlier process with this pid */
	if (mkfifo(ret_path, 0600) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno, "%s cannot be made: %s", ret_path,
				 strerror(errno));
	return 0;
}

int fifo_init(struct virt_fifo *f, struct ferry_deadline deadline, struct ferry_error *err)
{
	int r = io_make_dirs(FLOW_DIR, 0700);

	f->done_fd = f->guard_fd = -1;
	f->path[0] = '\0';
	f->deadline = deadline;
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r, FLOW_DIR ": %s", strerror(-r));
	sweep();
	f->done_fd = eventfd(0, EFD_CLOEXEC);
	if (f->done_fd < 0)
		return error_set(err, OCF_ERR_GENERIC, errno, "eventfd: %s", strerror(errno));
	r = make_fifo(f->path, sizeof f->path, err);
	if (r < 0)
		f->path[0] = '\0';
	return r < 0 ? r : guard_begin(f, err);
}

int fifo_create_sibling(const struct virt_fifo *f, char *ret_tmp, struct ferry_error *err)
{
	return make_fifo(ret_tmp, sizeof f->path, err);
}

void fifo_block(struct virt_fifo *f)
{
	char aside[sizeof f->path + 4];
	int r = close_way(f->path, aside, sizeof aside);

	if (r < 0)
		log_warning("%s: %s", f->path, strerror(-r));
	remove(aside);
}

struct start {
	struct virt_fifo *flow;
	int (*call)(struct virt_fifo *f);
};

static void *call_main(void *arg)
{
	struct start s = *(struct start *)arg;
	const uint64_t one = 1;

	free(arg);
	if (s.call(s.flow) <
	    0) /* so it must be read in this thread: libvirt keeps its last error per thread */
		s.flow->result = virt_api_error(s.flow->api, &s.flow->error, "libvirt");
	io_write_all(s.flow->done_fd, &one, sizeof one);
	return NULL;
}

int fifo_begin(struct virt_fifo *f, int (*call)(struct virt_fifo *f), struct ferry_error *err)
{
	struct start *s = malloc(sizeof *s);
	int r = s ? 0 : ENOMEM;

	if (s) {
		*s = (struct start){ f, call };
		r = pthread_create(&f->thread, NULL, call_main, s);
	}
	if (r != 0) {
		free(s);
		return error_set(err, OCF_ERR_GENERIC, r, "cannot start a thread: %s", strerror(r));
	}
	f->begun = true;
	return 0;
}

void fifo_enlarge(int fd)
{
	if (fcntl(fd, F_SETPIPE_SZ, WIDE) < 0)
		fcntl(fd, F_SETPIPE_SZ, NARROW);
}

int fifo_wait(const struct virt_fifo *f, int fd, short events)
{
	struct pollfd p[2] = { { .fd = fd, .events = events },
			       { .fd = f->done_fd, .events = POLLIN } };
	int n;

	do
		n = poll(p, 2, deadline_poll_ms(f->deadline));
	while (n < 0 && errno == EINTR);
	if (n < 0)
		return -errno;
	if (n == 0)
		return -ETIMEDOUT;
	if (!p[0].revents)
		return 0;
	nanosleep(&(struct timespec){ 0, GATHER_NS }, NULL);
	return 1;
}

int fifo_join(struct virt_fifo *f, struct ferry_error *err)
{
	if (f->begun && !f->over) {
		pthread_join(f->thread, NULL);
		f->over = true;
	}
	return f->result < 0 ? error_set(err, f->error.code, f->error.err, "%s", f->error.text) : 0;
}

void fifo_clear(struct virt_fifo *f)
{
	guard_end(f);
	if (f->path[0])
		remove(f->path);
	if (f->done_fd >= 0)
		close(f->done_fd);
}
