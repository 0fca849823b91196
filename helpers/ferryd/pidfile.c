/* SPDX-License-Identifier: GPL-2.0-or-later */
/* ferryd's pid file and its lock. */
#include "helpers/ferryd/pidfile.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"

/*
 * An open file description lock (fcntl(2)): sessions inherit it, and others can test it without
 * acquiring it.
 */
static const struct flock whole_file = { .l_type = F_WRLCK, .l_whence = SEEK_SET };

/* Returns the locked descriptor or -errno. */
static int create_pidfile(void)
{
	ferry_autoclose int fd = -1;
	struct flock lock = whole_file;
	char text[24];
	int r = io_make_dirs("/run/ferry", 0700);

	if (r < 0)
		return r;
	fd = open(PIDFILE, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0 || fcntl(fd, F_OFD_SETLK, &lock) < 0 || ftruncate(fd, 0) < 0)
		return -errno;

	snprintf(text, sizeof text, "%d\n", (int)getpid());
	r = io_pwrite_all(fd, text, strlen(text), 0);
	if (r < 0)
		return r;
	return take_fd(&fd);
}

int pidfile_lock(int *ret_fd, struct ferry_error *err)
{
	int fd = create_pidfile();

	if (fd == -EAGAIN || fd == -EACCES)
		return error_fail(err, EBUSY,
				  "ferryd is already running; see \"ferry-xfer status\" or "
				  "\"ferryd stop\"");
	if (fd < 0)
		return error_errno(err, -fd, PIDFILE ": cannot write");
	*ret_fd = fd;
	return 0;
}

int pidfile_query(pid_t *ret_pid, struct ferry_error *err)
{
	ferry_autoclose int fd = open(PIDFILE, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
	struct flock lock = whole_file;
	char text[24] = "";
	long pid;

	*ret_pid = 0;
	if (fd < 0 && errno == ENOENT)
		return 0;
	if (fd < 0 || fcntl(fd, F_OFD_GETLK, &lock) < 0)
		return error_errno(err, errno, PIDFILE ": cannot test whether ferryd is running");
	if (lock.l_type == F_UNLCK)
		return 0;
	pid = pread(fd, text, sizeof text - 1, 0) > 0 ? strtol(text, NULL, 10) : 0;
	*ret_pid = pid > 1 ? (pid_t)pid : -1;
	return 0;
}

static int wait_for_lock(void *arg, void *reply, struct ferry_error *err)
{
	ferry_autoclose int fd = open(PIDFILE, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
	struct flock lock = whole_file;

	if (fd < 0 && errno == ENOENT)
		return 0;
	if (fd < 0 || fcntl(fd, F_OFD_SETLKW, &lock) < 0)
		return error_errno(err, errno, PIDFILE ": cannot wait for lock");
	return 0;
}

int pidfile_wait(struct ferry_deadline deadline, struct ferry_error *err)
{
	return bounded("ferryd's shutdown", wait_for_lock, NULL, NULL, 0, deadline, err);
}
