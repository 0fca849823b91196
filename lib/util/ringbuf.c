/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A shared-memory ring buffer with one writer and lock-free readers. */
#include "lib/util/ringbuf.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "lib/util/cleanup.h"

#define MAGIC 0x6665727279726331ULL
#define HEADER_SIZE 4096

/* The buffer holds the file offsets [begin, end), each at data[offset % capacity]. */
struct header {
	uint64_t magic, capacity;
	_Atomic uint64_t begin, end;
};

struct ringbuf {
	int fd; /* -1 for a reader */
	size_t capacity;
	struct header *header;
	unsigned char *data;
	char path[48];
};

static struct ringbuf *ringbuf_map(int fd, size_t capacity, int prot, struct ferry_error *err)
{
	void *map = mmap(NULL, HEADER_SIZE + capacity, prot, MAP_SHARED | MAP_POPULATE, fd, 0);
	struct ringbuf *ring;

	if (map == MAP_FAILED) {
		error_fail(err, ENOMEM, "ring buffer: out of memory");
		return NULL;
	}
	ring = g_new0(struct ringbuf, 1);
	ring->fd = -1;
	ring->capacity = capacity;
	ring->header = map;
	ring->data = (unsigned char *)map + HEADER_SIZE;
	return ring;
}

int ringbuf_create(size_t capacity, struct ringbuf **ret_ring, struct ferry_error *err)
{
	ferry_autoclose int fd = memfd_create("ferry-ringbuf", MFD_CLOEXEC);
	struct ringbuf *ring;

	/* With ftruncate(), a lack of memory would raise SIGBUS in the middle of a stop. */
	if (fd < 0 || fallocate(fd, 0, 0, (off_t)(HEADER_SIZE + capacity)) < 0)
		return error_errno(err, errno, "cannot allocate a ring buffer");
	ring = ringbuf_map(fd, capacity, PROT_READ | PROT_WRITE, err);
	if (!ring)
		return -ENOMEM;

	ring->fd = take_fd(&fd);
	ring->header->capacity = capacity;
	ring->header->magic = MAGIC;
	snprintf(ring->path, sizeof ring->path, "/proc/%d/fd/%d", (int)getpid(), ring->fd);
	*ret_ring = ring;
	return 0;
}

const char *ringbuf_path(const struct ringbuf *ring)
{
	return ring ? ring->path : "";
}

void ringbuf_put(struct ringbuf *ring, const void *buf, size_t len)
{
	const uint64_t off = ring->header->end, end = off + len;
	const size_t pos = off % ring->capacity;
	const size_t before_wrap = MIN(len, ring->capacity - pos);
	const bool fits = len <= ring->capacity;

	/* Advance begin before overwriting data, so that readers notice. */
	if (end > ring->capacity && end - ring->capacity > ring->header->begin)
		atomic_store(&ring->header->begin, fits ? end - ring->capacity : end);
	atomic_thread_fence(memory_order_release);
	if (fits) {
		memcpy(ring->data + pos, buf, before_wrap);
		memcpy(ring->data, (const unsigned char *)buf + before_wrap, len - before_wrap);
	}
	atomic_store(&ring->header->end, end);
}

int ringbuf_open(const char *path, struct ringbuf **ret_ring, struct ferry_error *err)
{
	ferry_autoclose int fd = open(path, O_RDONLY | O_CLOEXEC);
	struct ringbuf *ring;
	struct stat st;

	if (fd < 0 || fstat(fd, &st) < 0)
		return file_error(path, -errno, err);
	if (!S_ISREG(st.st_mode) || st.st_size <= HEADER_SIZE)
		return error_fail(err, EINVAL, "%s: not a ring buffer", path);
	ring = ringbuf_map(fd, (size_t)st.st_size - HEADER_SIZE, PROT_READ, err);
	if (!ring)
		return -ENOMEM;

	if (ring->header->magic != MAGIC || ring->header->capacity != ring->capacity) {
		ringbuf_close(ring);
		return error_fail(err, EINVAL, "%s: not a ring buffer", path);
	}
	*ret_ring = ring;
	return 0;
}

bool ringbuf_get(const struct ringbuf *ring, void *buf, size_t len, uint64_t off)
{
	const size_t pos = off % ring->capacity;
	const size_t before_wrap = MIN(len, ring->capacity - pos);

	if (len > ring->capacity || off + len > ring->header->end || off < ring->header->begin)
		return false;
	memcpy(buf, ring->data + pos, before_wrap);
	memcpy((unsigned char *)buf + before_wrap, ring->data, len - before_wrap);

	/* The writer may have overtaken us during the copy. */
	atomic_thread_fence(memory_order_acquire);
	return off >= ring->header->begin;
}

void ringbuf_close(struct ringbuf *ring)
{
	if (!ring)
		return;
	munmap(ring->header, HEADER_SIZE + ring->capacity);
	cleanup_close(&ring->fd);
	g_free(ring);
}
