/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/util/ringbuf.h"

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

#define MAGIC 0x6665727279726331ULL
#define HEAD_ROOM 4096

/* Byte I of the file is at I % room. The bytes from begin to end are there. */
struct head {
	uint64_t magic, room;
	_Atomic uint64_t begin, end;
};

struct ringbuf {
	int fd;
	size_t room;
	struct head *head;
	unsigned char *bytes;
	char path[48];
};

static int map(int fd, size_t room, int prot, struct ringbuf **ret_r, struct ferry_error *err)
{
	struct ringbuf *r = calloc(1, sizeof *r);
	void *p = r ? mmap(NULL, HEAD_ROOM + room, prot, MAP_SHARED | MAP_POPULATE, fd, 0)
		    : MAP_FAILED;

	if (p == MAP_FAILED) {
		free(r);
		return error_set(err, OCF_ERR_GENERIC, ENOMEM,
				 "no memory for the newest bytes of a file");
	}
	*r = (struct ringbuf){ .fd = -1,
			       .room = room,
			       .head = p,
			       .bytes = (unsigned char *)p + HEAD_ROOM };
	*ret_r = r;
	return 0;
}

int ringbuf_create(size_t room, struct ringbuf **ret_r, struct ferry_error *e)
{
	ferry_autoclose int fd = memfd_create("ferry-recent", MFD_CLOEXEC);
	struct ringbuf *r;
	int err;

	/* Not ftruncate(): with that, a lack of memory would show only later, as a signal, in the
	 * middle of a stop. */
	if (fd < 0 || fallocate(fd, 0, 0, (off_t)(HEAD_ROOM + room)) < 0)
		return error_set(e, OCF_ERR_GENERIC, errno,
				 "no memory for the newest bytes of a file: %s", strerror(errno));
	err = map(fd, room, PROT_READ | PROT_WRITE, &r, e);
	if (err < 0)
		return err;
	r->fd = take_fd(&fd);
	r->head->room = room;
	r->head->magic = MAGIC;
	snprintf(r->path, sizeof r->path, "/proc/%d/fd/%d", (int)getpid(), r->fd);
	*ret_r = r;
	return 0;
}

const char *ringbuf_path(const struct ringbuf *r)
{
	return r ? r->path : "";
}

void ringbuf_put(struct ringbuf *r, const void *buf, size_t len)
{
	uint64_t at = r->head->end, end = at + len;
	size_t first;

	/* Move BEGIN before the old bytes are overwritten, so that readers notice. */
	if (end > r->room && end - r->room > r->head->begin)
		atomic_store(&r->head->begin, len > r->room ? end : end - r->room);
	atomic_thread_fence(memory_order_release);
	if (len <= r->room) {
		first = r->room - (size_t)(at % r->room);
		if (first > len)
			first = len;
		memcpy(r->bytes + at % r->room, buf, first);
		memcpy(r->bytes, (const unsigned char *)buf + first, len - first);
	}
	atomic_store(&r->head->end, end);
}

int ringbuf_open(const char *path, struct ringbuf **ret_r, struct ferry_error *e)
{
	ferry_autoclose int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct ringbuf *r;
	struct stat st;
	int err;

	if (fd < 0 || fstat(fd, &st) < 0)
		return error_set(e, OCF_ERR_GENERIC, errno, "%s: %s", path, strerror(errno));
	if (!S_ISREG(st.st_mode) || st.st_size <= HEAD_ROOM)
		return error_set(e, OCF_ERR_GENERIC, EINVAL, "%s has no newest bytes of a file",
				 path);
	err = map(fd, (size_t)st.st_size - HEAD_ROOM, PROT_READ, &r, e);
	if (err < 0)
		return err;
	if (r->head->magic != MAGIC || r->head->room != r->room) {
		ringbuf_close(r);
		return error_set(e, OCF_ERR_GENERIC, EINVAL, "%s has no newest bytes of a file",
				 path);
	}
	*ret_r = r;
	return 0;
}

bool ringbuf_get(const struct ringbuf *r, void *buf, size_t len, uint64_t off)
{
	size_t first = r->room - (size_t)(off % r->room);

	if (len > r->room || off + len > r->head->end || off < r->head->begin)
		return false;
	if (first > len)
		first = len;
	memcpy(buf, r->bytes + off % r->room, first);
	memcpy((unsigned char *)buf + first, r->bytes, len - first);
	/* Check that nothing was overwritten while it was copied. */
	atomic_thread_fence(memory_order_acquire);
	return off >= r->head->begin;
}

void ringbuf_close(struct ringbuf *r)
{
	if (!r)
		return;
	munmap(r->head, HEAD_ROOM + r->room);
	if (r->fd >= 0)
		close(r->fd);
	free(r);
}
