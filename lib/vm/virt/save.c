/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Streaming a save image out of libvirt. */
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/log.h"
#include "lib/vm/virt/fifo.h"
#include "lib/vm/virt/save.h"

#define LATCH_POLL_MS 2

struct virt_save {
	struct virt_fifo fifo;
	struct virt_dom *dom;
	int stream_fd; /* read end of the first FIFO */
	int latch_fd; /* the second FIFO, opened read-only; -1 until data arrives */
	size_t latch_bytes; /* padding still in the latch */
	unsigned char header[HYPERVISOR_SAVE_HEADER_MAX];
	size_t header_size, header_read;
	char *secure_xml; /* XML with passwords that has yet to replace the image's; or NULL */
	char *start; /* what the caller gets in place of the image's header, or header and XML */
	size_t start_size, start_returned;
	bool has_data, eof;
};

static int save_call(struct virt_fifo *fifo)
{
	return hypervisor_get()->save(&(struct virt_dom){ fifo->dom }, fifo->path, fifo->dxml);
}

static int start_save(struct virt_save *save, struct ferry_deadline deadline,
		      struct ferry_error *err)
{
	ferry_autofree char *xml = NULL;
	int r = fifo_init(&save->fifo, deadline, err);

	if (r < 0)
		return r;
	r = virt_get_xml(save->dom, &xml, err);
	if (r < 0)
		return r;
	r = virt_complete_xml(xml, &save->fifo.dxml, err);
	if (r < 0)
		return r;
	/* libvirt's Xen driver omits console passwords, so a restored domain would have none. */
	if (hypervisor_get()->replace_save_xml && strstr(xml, " passwd="))
		save->secure_xml = take_ptr(xml);
	/* Open our end first, or libvirt would block in open() with the domain locked. */
	save->stream_fd = open(save->fifo.path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (save->stream_fd < 0)
		return file_error(save->fifo.path, -errno, err);
	return fifo_begin(&save->fifo, save_call, err);
}

int virt_save_begin(struct virt_dom *dom, struct ferry_deadline deadline,
		    struct virt_save **ret_save, struct ferry_error *err)
{
	struct virt_save *save = g_new0(struct virt_save, 1);
	int r;

	save->stream_fd = save->latch_fd = -1;
	save->header_size = hypervisor_get()->save_header_size;
	save->dom = dom;
	save->fifo.dom = dom->dom;
	r = start_save(save, deadline, err);
	if (r < 0) {
		virt_save_end(save, false, NULL);
		return r;
	}
	*ret_save = save;
	return 0;
}

/* Fill the FIFO completely, so that the next write blocks. */
static int fill_latch(struct virt_save *save, int fd)
{
	static const char zeros[4096];
	ssize_t n;

	fcntl(fd, F_SETPIPE_SZ, (int)sizeof zeros);
	while ((n = write(fd, zeros, sizeof zeros)) > 0 || (n < 0 && errno == EINTR))
		save->latch_bytes += n > 0 ? (size_t)n : 0;
	while (write(fd, zeros, 1) == 1)
		save->latch_bytes++;
	return errno == EAGAIN ? 0 : -errno;
}

/* libvirt has the first FIFO open; install the latch for its next open(). */
static int set_latch(struct virt_save *save, struct ferry_error *err)
{
	char tmp[FIFO_PATH_SIZE];
	ferry_autoclose int fd = -1, reader = -1;
	int r = fifo_create(tmp, err);

	if (r < 0)
		return r;
	fd = open(tmp, O_RDWR | O_NONBLOCK | O_CLOEXEC);
	r = fd < 0 ? -errno : fill_latch(save, fd);
	if (r == 0)
		reader = open(tmp, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (r == 0 && (reader < 0 || rename(tmp, save->fifo.path) < 0))
		r = -errno;
	if (r < 0) {
		unlink(tmp);
		return file_error(tmp, r, err);
	}
	save->latch_fd = take_fd(&reader);
	/*
	 * Do not enlarge the first FIFO before the latch is in place: if the whole image fitted
	 * into it, the save could complete without the latch.
	 */
	fifo_enlarge(save->stream_fd);
	return 0;
}

/* Whether libvirt has opened the latch, which it does only after it has written a whole image. */
static bool is_at_latch(const struct virt_save *save)
{
	return poll(&(struct pollfd){ .fd = save->latch_fd }, 1, 0) == 0; /* no POLLHUP */
}

/* Read bytes of the stream; 0 at its end. */
static ssize_t read_stream(struct virt_save *save, void *buf, size_t len, struct ferry_error *err)
{
	struct pollfd done = { .fd = save->fifo.done_fd, .events = POLLIN };

	for (;;) {
		ssize_t n;
		int r;

		/*
		 * Check the deadline here too: if the store is slower than QEMU, there is always
		 * something to read, and fifo_wait() is never called.
		 */
		if (deadline_passed(save->fifo.deadline))
			return error_fail(err, ETIMEDOUT,
					  "save timed out; raise the stop timeout, or use a faster "
					  "checkpoint store");
		n = read(save->stream_fd, buf, len);
		if (n > 0 && !save->has_data && save->header_size == 0)
			fifo_enlarge(save->stream_fd);
		save->has_data |= n > 0;
		if (n > 0 || (n == 0 && save->latch_fd >= 0 && is_at_latch(save)))
			return n;
		if (n < 0 && errno != EAGAIN && errno != EINTR)
			return file_error(save->fifo.path, -errno, err);
		/* Without a latch, only the call's result tells a whole image from a part. */
		if (n == 0 && save->has_data && save->latch_fd < 0)
			return fifo_join(&save->fifo, err);
		/* The stream also ends if QEMU or libvirtd dies, but then the call returns. */
		if (n == 0 && save->has_data)
			r = poll(&done, 1, LATCH_POLL_MS) <= 0;
		else
			r = fifo_wait(&save->fifo, save->stream_fd, POLLIN);
		if (r == 1)
			continue;
		if (r == 0) { /* the call returned before the end of the stream */
			r = fifo_join(&save->fifo, err);
			if (r < 0)
				return r;
			return error_fail(err, EPROTO,
					  "libvirt reported a successful save but wrote no image");
		}
		if (r != -ETIMEDOUT)
			return error_errno(err, -r, "cannot read the save image");
	}
}

static int read_header(struct virt_save *save, struct ferry_error *err)
{
	int r = 0;

	while (save->header_read < save->header_size) {
		ssize_t n = read_stream(save, save->header + save->header_read,
					save->header_size - save->header_read, err);

		if (n < 0)
			return (int)n;
		if (n > 0 && save->latch_fd < 0)
			r = set_latch(save, err);
		if (r < 0)
			return r;
		if (n == 0)
			return error_fail(err, EPROTO, "save image: truncated header");
		save->header_read += (size_t)n;
	}
	r = hypervisor_get()->finish_save_header(save->header, err);
	if (r < 0)
		return r;
	save->start = g_memdup2(save->header, save->header_size);
	save->start_size = save->header_size;
	return 0;
}

/* For replace_save_xml(). ARG is the struct virt_save. */
static int read_exactly(void *arg, void *buf, size_t len, struct ferry_error *err)
{
	for (size_t done = 0; done < len;) {
		ssize_t n = read_stream(arg, (char *)buf + done, len - done, err);

		if (n < 0)
			return (int)n;
		if (n == 0)
			return error_fail(err, EPROTO, "save image: truncated XML");
		done += (size_t)n;
	}
	return 0;
}

/* On the first call, read the beginning of the image, and put its replacement in SAVE->start. */
static int read_start(struct virt_save *save, struct ferry_error *err)
{
	ferry_autofree char *xml = take_ptr(save->secure_xml);

	if (!xml && save->header_read < save->header_size)
		return read_header(save, err);
	if (!xml)
		return 0;
	save->start =
		hypervisor_get()->replace_save_xml(read_exactly, save, xml, &save->start_size, err);
	return save->start ? 0 : -EPROTO;
}

ssize_t virt_save_read(void *arg, void *buf, size_t len, struct ferry_error *err)
{
	struct virt_save *save = arg;
	ssize_t n;
	int r = read_start(save, err);

	if (r < 0)
		return r;
	if (save->start_returned < save->start_size) {
		n = (ssize_t)MIN(save->start_size - save->start_returned, len);
		memcpy(buf, save->start + save->start_returned, (size_t)n);
		save->start_returned += (size_t)n;
		return n;
	}
	n = read_stream(save, buf, len, err);
	save->eof = n == 0;
	return n;
}

int virt_save_guard(struct virt_save *save, bool (*is_stored)(void *arg), void *arg,
		    struct ferry_error *err)
{
	save->fifo.is_stored = is_stored;
	save->fifo.arg = arg;
	if (save->latch_fd < 0)
		return 0;
	return fifo_guard_latch(&save->fifo, save->latch_fd, err);
}

/* Point of no return: once libvirt has rewritten the header, it destroys the domain. */
int virt_save_release(struct virt_save *save, struct ferry_error *err)
{
	unsigned char discard[4096] = { 0 };

	if (!save->eof)
		return error_fail(err, EPROTO, "save image was not read completely");
	if (save->latch_bytes > 0 && deadline_passed(save->fifo.deadline))
		return error_fail(err, ETIMEDOUT, "save timed out before it could be committed");
	while (save->latch_bytes > 0) {
		ssize_t n = read(save->latch_fd, discard, MIN(save->latch_bytes, sizeof discard));

		if (n > 0)
			save->latch_bytes -= (size_t)n;
		else if (errno != EINTR)
			return error_errno(err, errno, "cannot drain the save FIFO");
	}
	return 0;
}

/* Close the stream, and make libvirt's final write fail. */
static void abort_save(struct virt_save *save)
{
	char buf[4096];

	if (save->latch_fd < 0 && save->stream_fd >= 0 && save->header_size > 0) {
		/*
		 * libvirt may be about to open the path, and must find a reader. Wait for its first
		 * write, then install the latch so that the save cannot complete.
		 */
		while (save->latch_fd < 0) {
			ssize_t n = read_stream(save, buf, sizeof buf, NULL);

			if (n <= 0 || set_latch(save, NULL) < 0)
				break;
		}
	}
	/* Now libvirt can neither block on a FIFO at the path nor create a file there. */
	fifo_block(&save->fifo);
	cleanup_close(&save->stream_fd);
	cleanup_close(&save->latch_fd);
	/*
	 * Abort the job only after closing the latch. While libvirt is blocked on the latch, it
	 * holds the lock that the abort needs.
	 */
	if (!save->eof)
		hypervisor_get()->abort_job(save->dom, deadline_in(0));
}

static void undo_suspend(struct virt_dom *dom)
{
	struct ferry_error err = FERRY_ERROR_INIT;

	if (virt_undo_suspend(dom, &err) < 0)
		log_error("%s", err.text);
}

int virt_save_end(struct virt_save *save, bool durable, struct ferry_error *err)
{
	int r = -ECANCELED;

	if (durable)
		r = virt_save_release(save, err);
	if (r == 0)
		r = fifo_join(&save->fifo, err);
	if (r < 0 && save->fifo.started) {
		if (!save->fifo.joined)
			abort_save(save);
		if (fifo_join(&save->fifo, NULL) == 0)
			r = error_fail(err, ENODATA,
				       "libvirt saved and destroyed the domain, but the image was "
				       "not stored");
		else
			undo_suspend(save->dom);
	}
	cleanup_close(&save->stream_fd);
	cleanup_close(&save->latch_fd);
	fifo_clear(&save->fifo);
	free(save->secure_xml);
	g_free(save->start);
	free(save);
	return r;
}

int virt_save_file(struct virt_dom *dom, const char *path, struct ferry_error *err)
{
	int r;

	if (libvirt.virDomainSaveFlags(dom->dom, path, NULL, 0) == 0)
		return 0;
	r = virt_api_error(err, "cannot save the domain");
	undo_suspend(dom);
	return r;
}
