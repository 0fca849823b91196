/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Streaming a save image into libvirt. */
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "lib/vm/virt/fifo.h"
#include "lib/vm/virt/save.h"

#define POLL_INTERVAL_MS 2 /* for conditions that raise no event */
#define REPLAY_MAX (1024 * 1024)

/*
 * Newer libvirt opens the image twice, the first time only for the header and XML. So each open()
 * gets a new FIFO, and the start of the image is buffered for replay until the reader is well past
 * the XML. Until then the FIFO keeps its default size.
 */
struct virt_restore {
	struct virt_fifo fifo;
	int fd; /* write end; -1 until libvirt opens the FIFO, or data would be lost */
	char *replay; /* REPLAY_MAX bytes; NULL once no longer needed */
	size_t replay_len;
};

static int restore_call(struct virt_fifo *fifo)
{
	return libvirt.virDomainRestoreFlags(fifo->conn, fifo->path, NULL, VIR_DOMAIN_SAVE_PAUSED);
}

int virt_restore_begin(struct virt_conn *conn, struct ferry_deadline deadline,
		       struct virt_restore **ret_restore, struct ferry_error *err)
{
	struct virt_restore *restore = g_new0(struct virt_restore, 1);
	int r;

	restore->fd = -1;
	restore->fifo.conn = conn->conn;
	restore->replay = g_malloc(REPLAY_MAX);
	r = fifo_init(&restore->fifo, deadline, err);
	if (r == 0)
		r = fifo_begin(&restore->fifo, restore_call, err);
	if (r < 0) {
		virt_restore_end(restore, false, NULL);
		return r;
	}
	*ret_restore = restore;
	return 0;
}

/* Put a new FIFO at the path, for the next open. */
static int replace_fifo(struct virt_restore *restore)
{
	char tmp[FIFO_PATH_SIZE];
	int r = fifo_create(tmp, NULL);

	if (r == 0 && rename(tmp, restore->fifo.path) < 0) {
		r = -errno;
		unlink(tmp);
	}
	return r;
}

/* Open the write end as soon as libvirt opens the read end; -ETIMEDOUT at DEADLINE. */
static int wait_for_reader(struct virt_restore *restore, struct ferry_deadline deadline)
{
	cleanup_close(&restore->fd);
	for (;;) {
		struct pollfd done = { .fd = restore->fifo.done_fd, .events = POLLIN };

		restore->fd = open(restore->fifo.path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
		if (restore->fd >= 0)
			return replace_fifo(restore);
		if (errno != ENXIO && errno != EINTR)
			return -errno;
		if (poll(&done, 1, POLL_INTERVAL_MS) > 0)
			return -ECANCELED; /* the libvirt call has failed */
		if (deadline_passed(deadline))
			return -ETIMEDOUT;
	}
}

/* Returns -EPIPE if the reader has closed the FIFO. */
static int write_fifo(struct virt_restore *restore, const char *data, size_t len)
{
	while (len > 0) {
		ssize_t n = write(restore->fd, data, len);
		int r = 1;

		if (n > 0) {
			data += n;
			len -= (size_t)n;
			continue;
		}
		if (errno == EAGAIN)
			r = fifo_wait(&restore->fifo, restore->fd, POLLOUT);
		else if (errno != EINTR)
			r = -errno;
		if (r == 0) /* the call has returned */
			return -EPIPE;
		if (r < 0)
			return r;
	}
	return 0;
}

/* Send everything written so far to the next reader. */
static int replay_image(struct virt_restore *restore)
{
	int r;

	do {
		r = wait_for_reader(restore, restore->fifo.deadline);
		if (r < 0)
			return r;
		r = write_fifo(restore, restore->replay, restore->replay_len);
	} while (r == -EPIPE);
	return r;
}

/* Write DATA, and keep it for a replay. LEN must fit into the rest of the replay buffer. */
static int write_buffered(struct virt_restore *restore, const char *data, size_t len)
{
	int r;

	memcpy(restore->replay + restore->replay_len, data, len);
	restore->replay_len += len;
	r = write_fifo(restore, data, len);
	if (r == -EPIPE)
		r = replay_image(restore);
	if (r == 0 && restore->replay_len == REPLAY_MAX) {
		free(take_ptr(restore->replay));
		fifo_enlarge(restore->fd);
	}
	return r;
}

int virt_restore_write(void *arg, const void *buf, size_t len)
{
	struct virt_restore *restore = arg;
	size_t n = 0;
	int r;

	if (restore->fd < 0) {
		r = wait_for_reader(restore, restore->fifo.deadline);
		if (r < 0)
			return r;
	}
	if (restore->replay) {
		n = MIN(len, REPLAY_MAX - restore->replay_len);
		r = write_buffered(restore, buf, n);
		if (r < 0)
			return r;
	}
	r = write_fifo(restore, (const char *)buf + n, len - n);

	/* If libvirt stopped reading, virt_restore_end() reports its error. */
	return r == -EPIPE ? -ECANCELED : r;
}

/*
 * A small image may still be in the FIFO, and its reader may yet close it and start again: wait
 * until all was read, or the call has returned.
 */
static void wait_until_drained(struct virt_restore *restore)
{
	struct pollfd fds[2] = { { .fd = restore->fd },
				 { .fd = restore->fifo.done_fd, .events = POLLIN } };
	int unread;

	while (!fds[1].revents && !deadline_passed(restore->fifo.deadline)) {
		poll(fds, 2, POLL_INTERVAL_MS);
		if (ioctl(restore->fd, FIONREAD, &unread) < 0 || unread == 0 ||
		    (fds[0].revents && replay_image(restore) < 0))
			break;
		fds[0] = (struct pollfd){ .fd = restore->fd };
	}
}

int virt_restore_end(struct virt_restore *restore, bool complete, struct ferry_error *err)
{
	int r;

	if (complete && restore->replay && restore->fd >= 0)
		wait_until_drained(restore);
	/*
	 * Keep closing the FIFO until the call returns, so that QEMU sees an incomplete image as
	 * truncated, and any further reader gets EOF.
	 */
	if (restore->fifo.started && (!complete || restore->replay)) {
		while (wait_for_reader(restore, deadline_never()) == 0)
			;
	}
	cleanup_close(&restore->fd);
	r = fifo_join(&restore->fifo, err);
	if (r == 0 && !complete)
		r = error_fail(err, ECANCELED, "restore aborted");
	fifo_clear(&restore->fifo);
	free(restore->replay);
	free(restore);
	return r;
}

/* For replace_save_xml(). ARG points to a descriptor. */
static int read_file(void *arg, void *buf, size_t len, struct ferry_error *err)
{
	if (read(*(int *)arg, buf, len) != (ssize_t)len)
		return error_fail(err, EIO, "save image: cannot read its XML");
	return 0;
}

/* Restore from the image in FD, replacing its XML on the way to libvirt. */
static int restore_edited(struct virt_conn *conn, int fd, const char *xml, struct ferry_error *err)
{
	size_t len = 0;
	ferry_autofree char *start =
		hypervisor_get()->replace_save_xml(read_file, &fd, xml, &len, err);
	ferry_autofree char *buf = g_malloc(REPLAY_MAX);
	struct virt_restore *restore = NULL;
	ssize_t n = 0;
	int r;

	if (!start)
		return -EPROTO;
	r = virt_restore_begin(conn, deadline_never(), &restore, err);
	if (r < 0)
		return r;
	r = virt_restore_write(restore, start, len);
	while (r == 0 && (n = read(fd, buf, REPLAY_MAX)) > 0)
		r = virt_restore_write(restore, buf, (size_t)n);
	return virt_restore_end(restore, r == 0 && n == 0, err);
}

int virt_restore_file(struct virt_conn *conn, const char *path, const char *xml,
		      struct ferry_error *err)
{
	ferry_autoclose int lock = -1;
	ferry_autofree char *completed = NULL;
	ferry_autoclose int fd = -1;
	int r;

	if (xml) {
		lock = virt_lock_start(xml);
		r = virt_complete_xml(xml, &completed, err);
		if (r < 0)
			return r;
	}
	xml = completed ? completed : xml;
	if (!xml || !hypervisor_get()->replace_save_xml) {
		if (libvirt.virDomainRestoreFlags(conn->conn, path, xml, VIR_DOMAIN_SAVE_PAUSED) <
		    0)
			return virt_api_error(err, "cannot restore the domain");
		return 0;
	}
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return file_error(path, -errno, err);
	return restore_edited(conn, fd, xml, err);
}
