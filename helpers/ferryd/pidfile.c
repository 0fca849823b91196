/* SPDX-License-Identifier: GPL-2.0-or-later */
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
#include "lib/util/ocf.h"

/* The lock belongs to the open file, not to the process (fcntl(2), "Open file description locks"):
 * a session inherits it, and others can test it without taking it. */
static const struct flock whole = { .l_type = F_WRLCK, .l_whence = SEEK_SET };

int daemon_lock_take(int *ret_fd, struct ferry_error *err)
{
	ferry_autoclose int fd = -1;
	struct flock lock = whole;
	char text[24];
	int r = io_make_dirs("/run/ferry", 0700);

	if (r == 0) {
		fd = open(DAEMON_LOCK, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
		r = fd < 0 ? -errno : 0;
	}
	if (r == 0 && fcntl(fd, F_OFD_SETLK, &lock) < 0)
		r = -errno;
	if (r == -EAGAIN || r == -EACCES)
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "a ferryd runs already on this node: ferry-xfer status tells of "
				 "it, ferryd stop ends it");
	snprintf(text, sizeof text, "%d\n", (int)getpid());
	if (r == 0)
		r = ftruncate(fd, 0) < 0 ? -errno : io_pwrite_all(fd, text, strlen(text), 0);
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r, DAEMON_LOCK " cannot be written: %s",
				 strerror(-r));
	*ret_fd = take_fd(&fd);
	return 0;
}

int daemon_lock_look(pid_t *ret_pid, struct ferry_error *err)
{
	ferry_autoclose int fd = open(DAEMON_LOCK, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
	struct flock lock = whole;
	char text[24] = "";
	long pid;

	if (fd < 0 && errno == ENOENT) {
		*ret_pid = 0;
		return 0;
	}
	if (fd < 0 || fcntl(fd, F_OFD_GETLK, &lock) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno,
				 DAEMON_LOCK " does not tell whether ferryd runs: %s",
				 strerror(errno));
	if (lock.l_type == F_UNLCK) {
		*ret_pid = 0;
		return 0;
	}
	pid = pread(fd, text, sizeof text - 1, 0) > 0 ? strtol(text, NULL, 10) : 0;
	*ret_pid = pid > 1 ? (pid_t)pid : -1;
	return 0;
}

static int wait_now(void *arg, void *reply, struct ferry_error *err)
{
	ferry_autoclose int fd = open(DAEMON_LOCK, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
	struct flock lock = whole;

	(void)arg;
	(void)reply;
	if (fd < 0 && errno == ENOENT)
		return 0;
	if (fd < 0 || fcntl(fd, F_OFD_SETLKW, &lock) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno,
				 DAEMON_LOCK " cannot be waited for: %s", strerror(errno));
	return 0;
}

int daemon_lock_wait(struct ferry_deadline deadline, struct ferry_error *err)
{
	return bounded("the end of ferryd", wait_now, NULL, NULL, 0, deadline, err);
}
