/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Streams a guest's memory out of libvirt. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/util/ocf.h"
#include "lib/virt/fifo.h"
#include "lib/virt/save.h"

#define IMAGE_FORMAT "image_format" /* VIR_DOMAIN_SAVE_PARAM_IMAGE_FORMAT, since libvirt 11.2 */

struct virt_save {
	struct virt_fifo flow;
	int stream_fd; /* read end of the first FIFO */
	int latch_fd; /* both ends of the second FIFO, which is full; -1 until the stream flows */
	size_t latch_bytes; /* the bytes that fill it */
	unsigned char header[HYPERVISOR_SAVE_HEADER_MAX];
	size_t header_size;
	size_t nheader, given; /* header bytes read from libvirt, and returned to the caller */
	bool ended;
};

/*
 * Ask for the format "raw", whatever save_image_format in qemu.conf says: "sparse" needs a file to
 * seek in, and a compressed image would be compressed twice. A libvirt that does not know this
 * parameter refuses before it does anything.
 */
static int save_call(struct virt_fifo *f)
{
	virTypedParameterPtr p = NULL;
	int n = 0, size = 0, r = -1;

	if (f->api->virTypedParamsAddString(&p, &n, &size, VIR_DOMAIN_SAVE_PARAM_FILE, f->path) ==
		    0 &&
	    f->api->virTypedParamsAddString(&p, &n, &size, IMAGE_FORMAT, "raw") == 0)
		r = f->api->virDomainSaveParams(f->dom, p, n, VIR_DOMAIN_SAVE_PAUSED);
	f->api->virTypedParamsFree(p, n);
	if (r < 0 && virt_api_errno(f->api) == VIR_ERR_ARGUMENT_UNSUPPORTED)
		r = f->api->virDomainSaveFlags(f->dom, f->path, NULL, VIR_DOMAIN_SAVE_PAUSED);
	return r;
}

int virt_save_begin(struct virt_dom *dom, struct ferry_deadline deadline, struct virt_save **ret_s,
		    struct ferry_error *err)
{
	struct virt_save *s = calloc(1, sizeof *s);
	int r;

	if (!s)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory to save a guest");
	s->stream_fd = s->latch_fd = -1;
	s->header_size = hypervisor_get()->save_header_size;
	s->flow.api = dom->api;
	s->flow.dom = dom->dom;
	r = fifo_init(&s->flow, deadline, err);
	if (r == 0) {
		/* open this end first: else libvirt's open would wait for it, holding the domain */
		s->stream_fd = open(s->flow.path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
		if (s->stream_fd < 0)
			r = error_set(err, OCF_ERR_GENERIC, errno, "%s: %s", s->flow.path,
				      strerror(errno));
	}
	if (r == 0) {
		r = fifo_begin(&s->flow, save_call, err);
	}
	if (r < 0) {
		virt_save_end(s, false, NULL);
		return r;
	}
	*ret_s = s;
	return 0;
}

/* Fill the FIFO to the last byte, so that the next write to it waits. */
static int fill(struct virt_save *s, int fd)
{
	static const char zeros[4096];
	ssize_t n;

	fcntl(fd, F_SETPIPE_SZ, (int)sizeof zeros);
	while ((n = write(fd, zeros, sizeof zeros)) > 0 || (n < 0 && errno == EINTR))
		s->latch_bytes += n > 0 ? (size_t)n : 0;
	while (write(fd, zeros, 1) == 1)
		s->latch_bytes++;
	return errno == EAGAIN ? 0 : -errno;
}

/* libvirt has opened the path and writes: put the latch there for its next open. */
static int set_latch(struct virt_save *s, struct ferry_error *err)
{
	char tmp[sizeof s->flow.path];
	int fd, r = fifo_create_sibling(&s->flow, tmp, err);

	if (r < 0)
		return r;
	fd = open(tmp, O_RDWR | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		r = -errno;
	if (r == 0)
		r = fill(s, fd);
	if (r == 0 && rename(tmp, s->flow.path) < 0)
		r = -errno;
	if (r < 0) {
		if (fd >= 0)
			close(fd);
		unlink(tmp);
		return error_set(err, OCF_ERR_GENERIC, -r, "%s: %s", tmp, strerror(-r));
	}
	s->latch_fd = fd;
	/* Only now: if the whole image fitted into the first FIFO, the save could complete without
	 * the latch. */
	fifo_enlarge(s->stream_fd);
	return 0;
}

/* Read bytes of the stream; 0 at its end. */
static ssize_t next(struct virt_save *s, void *buf, size_t len, struct ferry_error *err)
{
	for (;;) {
		/* Check the deadline here too: if the store is slower than QEMU, there is always
		 * something to read, and fifo_wait() is never called. */
		bool late = deadline_passed(s->flow.deadline);
		ssize_t n = late ? -1 : read(s->stream_fd, buf, len);
		int r;

		if (late)
			return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
					 "the guest's memory could not be saved within the "
					 "action's time; give op stop a longer timeout, or the "
					 "store a faster disk");
		if (n > 0 || (n == 0 && s->latch_fd >= 0))
			return n;
		if (n < 0 && errno != EAGAIN && errno != EINTR)
			return error_set(err, OCF_ERR_GENERIC, errno, "%s: %s", s->flow.path,
					 strerror(errno));
		r = fifo_wait(&s->flow, s->stream_fd, POLLIN);
		if (r == 1)
			continue;
		if (r == 0) { /* the call has returned before its stream ended: it says why */
			r = fifo_join(&s->flow, err);
			return r < 0 ? r
				     : error_set(err, OCF_ERR_GENERIC, EPROTO,
						 "libvirt says that it has saved the guest, but "
						 "gave no image");
		}
		if (r != -ETIMEDOUT)
			return error_set(err, OCF_ERR_GENERIC, -r, "the guest's memory: %s",
					 strerror(-r));
	}
}

static int read_header(struct virt_save *s, struct ferry_error *err)
{
	while (s->nheader < s->header_size) {
		ssize_t n = next(s, s->header + s->nheader, s->header_size - s->nheader, err);
		int r = 0;

		if (n < 0)
			return (int)n;
		if (n > 0 && s->latch_fd < 0)
			r = set_latch(s, err);
		if (r < 0)
			return r;
		if (n == 0)
			return error_set(err, OCF_ERR_GENERIC, EPROTO,
					 "libvirt's image ends within its header");
		s->nheader += (size_t)n;
	}
	return hypervisor_get()->finish_save_header(s->header, err);
}

ssize_t virt_save_read(void *arg, void *buf, size_t len, struct ferry_error *err)
{
	struct virt_save *s = arg;
	ssize_t n;
	int r = s->nheader < s->header_size ? read_header(s, err) : 0;

	if (r < 0)
		return r;
	if (s->given < s->header_size) {
		n = (ssize_t)(s->header_size - s->given < len ? s->header_size - s->given : len);
		memcpy(buf, s->header + s->given, (size_t)n);
		s->given += (size_t)n;
		return n;
	}
	n = next(s, buf, len, err);
	s->ended = n == 0;
	return n;
}

/* Let libvirt write its header: then it ends the guest, and there is no way back. */
int virt_save_release(struct virt_save *s, struct ferry_error *err)
{
	unsigned char junk[4096] = { 0 };
	int r = 1;

	if (!s->ended)
		return error_set(err, OCF_ERR_GENERIC, EPROTO, "the image was not read to its end");
	if (s->latch_bytes > 0 && deadline_passed(s->flow.deadline))
		return error_set(err, OCF_ERR_GENERIC, ETIMEDOUT,
				 "no time is left to end the save");
	while (s->latch_bytes > 0 && r == 1) {
		ssize_t n = read(s->latch_fd, junk,
				 s->latch_bytes < sizeof junk ? s->latch_bytes : sizeof junk);

		if (n > 0)
			s->latch_bytes -= (size_t)n;
		else
			r = errno == EINTR ? 1 : -errno;
	}
	return r < 0 ? error_set(err, OCF_ERR_GENERIC, -r, "the save's latch: %s", strerror(-r))
		     : 0;
}

/* Give the save up: close the stream, and make libvirt's last write fail. */
static void give_up(struct virt_save *s)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	char buf[4096];

	if (s->latch_fd < 0 && s->stream_fd >= 0) {
		/* No byte was read yet, and libvirt may be about to open the path: it must find a
		 * reader. Once it has written, set the latch, without which the save cannot
		 * complete. */
		while (s->latch_fd < 0) {
			ssize_t n = next(s, buf, sizeof buf, &why);

			if (n <= 0 || set_latch(s, &why) < 0)
				break;
		}
	}
	/* From here on there is no FIFO at the path, where libvirt would wait for a reader, and
	 * libvirt cannot create a file there. */
	fifo_block(&s->flow);
	if (s->stream_fd >= 0)
		close(s->stream_fd);
	if (s->latch_fd >= 0)
		close(s->latch_fd);
	s->stream_fd = s->latch_fd = -1;
	/* Only now: during its last write, to the latch, libvirt holds the lock that this call
	 * needs. */
	if (!s->ended)
		s->flow.api->virDomainAbortJob(s->flow.dom);
}

int virt_save_end(struct virt_save *s, bool safe, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;
	int r;

	if (!s)
		return 0;
	r = safe ? virt_save_release(s, err) : -ECANCELED;
	if (r == 0)
		r = fifo_join(&s->flow, err);
	if (r < 0 && s->flow.begun && !s->flow.over) {
		give_up(s);
		if (fifo_join(&s->flow, &why) == 0)
			r = error_set(err, OCF_ERR_GENERIC, ENODATA,
				      "libvirt has saved the guest and ended it, but the image was "
				      "not kept");
	}
	if (s->stream_fd >= 0)
		close(s->stream_fd);
	if (s->latch_fd >= 0)
		close(s->latch_fd);
	fifo_clear(&s->flow);
	free(s);
	return r;
}
