/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Streams a guest's memory into libvirt. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "lib/util/ocf.h"
#include "lib/virt/fifo.h"
#include "lib/virt/save.h"

#define MEET_MS 2 /* polling interval for things that cause no event */
#define KEPT_MAX (1024 * 1024)

/*
 * Newer libvirts open the image twice: they read its header and XML, close it, and start again. So
 * each open of the path gets a FIFO of its own, and the beginning of the image is kept until the
 * reader has read more than it would before closing. Until then the FIFO keeps its default size.
 */
struct virt_restore {
	struct virt_fifo flow;
	int fd; /* the write end; -1 until libvirt has opened the other, because a FIFO that nobody
		   has open keeps no data */
	char *kept; /* KEPT_MAX bytes; NULL once nobody will need them again */
	size_t nkept;
};

static int restore_call(struct virt_fifo *f)
{
	return f->api->virDomainRestoreFlags(f->conn, f->path, NULL, VIR_DOMAIN_SAVE_PAUSED);
}

int virt_restore_begin(struct virt_conn *conn, struct ferry_deadline deadline,
		       struct virt_restore **ret_r, struct ferry_error *err)
{
	struct virt_restore *v = calloc(1, sizeof *v);
	int r;

	if (!v)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory to restore a guest");
	v->fd = -1;
	v->flow.api = conn->api;
	v->flow.conn = conn->conn;
	r = fifo_init(&v->flow, deadline, err);
	v->kept = malloc(KEPT_MAX);
	if (r == 0 && !v->kept)
		r = error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory to restore a guest");
	if (r == 0)
		r = fifo_begin(&v->flow, restore_call, err);
	if (r < 0) {
		virt_restore_end(v, false, NULL);
		return r;
	}
	*ret_r = v;
	return 0;
}

/* Put a new FIFO at the path, for the next open. */
static int next_fifo(struct virt_restore *v)
{
	char tmp[sizeof v->flow.path];
	int r = fifo_create_sibling(&v->flow, tmp, NULL);

	if (r == 0 && rename(tmp, v->flow.path) < 0) {
		r = -errno;
		unlink(tmp);
	}
	return r;
}

/* libvirt's open waits for a writer: open the other end. 0 once both are open; -ETIMEDOUT at
 * DEADLINE. */
static int meet(struct virt_restore *v, struct ferry_deadline deadline)
{
	if (v->fd >= 0)
		close(v->fd);
	for (;;) {
		struct pollfd done = { .fd = v->flow.done_fd, .events = POLLIN };

		v->fd = open(v->flow.path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);
		if (v->fd >= 0)
			return next_fifo(v);
		if (errno != ENXIO && errno != EINTR)
			return -errno;
		if (poll(&done, 1, MEET_MS) > 0)
			return -ECANCELED; /* the call has returned: it has failed */
		if (deadline_passed(deadline))
			return -ETIMEDOUT;
	}
}

/* Write to the reader that has the FIFO open. -EPIPE: it has closed it. */
static int push(struct virt_restore *v, const char *p, size_t len)
{
	while (len > 0) {
		ssize_t n = write(v->fd, p, len);
		int r = 1;

		if (n > 0) {
			p += n;
			len -= (size_t)n;
			continue;
		}
		if (errno == EAGAIN)
			r = fifo_wait(&v->flow, v->fd, POLLOUT);
		else if (errno != EINTR)
			r = -errno;
		if (r == 0) /* the call has returned */
			return -EPIPE;
		if (r < 0)
			return r;
	}
	return 0;
}

/* The reader has closed the FIFO: give the next one all of the image so far. */
static int again(struct virt_restore *v)
{
	int r;

	do {
		r = meet(v, v->flow.deadline);
		if (r == 0)
			r = push(v, v->kept, v->nkept);
	} while (r == -EPIPE);
	return r;
}

static int write_kept(struct virt_restore *v, const char *p, size_t len)
{
	int r;

	memcpy(v->kept + v->nkept, p, len);
	v->nkept += len;
	r = push(v, p, len);
	if (r == -EPIPE)
		r = again(v);
	if (r == 0 && v->nkept == KEPT_MAX) {
		free(v->kept);
		v->kept = NULL;
		fifo_enlarge(v->fd);
	}
	return r;
}

int virt_restore_write(void *arg, const void *buf, size_t len)
{
	struct virt_restore *v = arg;
	size_t n = 0;
	int r = v->fd < 0 ? meet(v, v->flow.deadline) : 0;

	if (r == 0 && v->kept) {
		n = len < KEPT_MAX - v->nkept ? len : KEPT_MAX - v->nkept;
		r = write_kept(v, buf, n);
	}
	if (r == 0)
		r = push(v, (const char *)buf + n, len - n);
	return r == -EPIPE ? -ECANCELED : r; /* libvirt did not want all of it: an error, which
						virt_restore_end() reports */
}

/* A small image may still be in the FIFO, and its reader may yet close it and start again: wait
 * until all was read, or the call has returned. */
static void deliver(struct virt_restore *v)
{
	struct pollfd p[2] = { { .fd = v->fd }, { .fd = v->flow.done_fd, .events = POLLIN } };
	int left;

	while (!p[1].revents && !deadline_passed(v->flow.deadline)) {
		poll(p, 2, MEET_MS);
		if (ioctl(v->fd, FIONREAD, &left) < 0 || left == 0 ||
		    (p[0].revents && again(v) < 0))
			break;
		p[0] = (struct pollfd){ .fd = v->fd };
	}
}

int virt_restore_end(struct virt_restore *v, bool whole, struct ferry_error *err)
{
	int r = 0;

	if (!v)
		return 0;
	if (whole && v->kept && v->fd >= 0)
		deliver(v);
	/* Close the FIFO, again and again until the call has returned: an incomplete image then
	 * ends too early for QEMU, and whoever opens the path again finds nothing. */
	if (v->flow.begun && (!whole || v->kept)) {
		while (meet(v, deadline_never()) == 0)
			;
	}
	if (v->fd >= 0)
		close(v->fd);
	if (v->flow.begun)
		r = fifo_join(&v->flow, err);
	if (r == 0 && !whole)
		r = error_set(err, OCF_ERR_GENERIC, ECANCELED, "the restore was given up");
	fifo_clear(&v->flow);
	free(v->kept);
	free(v);
	return r;
}
