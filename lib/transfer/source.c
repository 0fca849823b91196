/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reading the file or block device to send. */
#include "lib/transfer/source.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/checkpoint/store_io.h"
#include "lib/transfer/frame.h"
#include "lib/util/cleanup.h"
#include "lib/util/xxh3.h"

int source_open(const char *path, bool growing, struct source *ret_source, struct ferry_error *err)
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);

	if (fd < 0)
		return error_errno(err, errno, "cannot open %s", path);
	return source_from_fd(fd, path, growing, ret_source, err);
}

int source_from_fd(int fd, const char *path, bool growing, struct source *ret_source,
		   struct ferry_error *err)
{
	ferry_autoclose int owned_fd = fd;
	struct stat st;
	off_t size;

	if (fstat(fd, &st) < 0)
		return error_errno(err, errno, "cannot stat %s", path);
	if (!S_ISREG(st.st_mode) && !S_ISBLK(st.st_mode))
		return error_fail(err, EINVAL, "%s is not a regular file or block device", path);
	size = lseek(fd, 0, SEEK_END);
	if (size < 0)
		return error_errno(err, errno, "cannot get the size of %s", path);
	if ((uint64_t)size > FRAME_SIZE_MAX)
		return error_fail(err, EFBIG, "%s exceeds the limit of 4 TiB; send it in parts",
				  path);
	memset(ret_source, 0, sizeof *ret_source);
	snprintf(ret_source->path, sizeof ret_source->path, "%s", path);
	ret_source->st = st;
	ret_source->growing = growing;
	/* A file that has fewer blocks than its size needs has holes. */
	ret_source->sparse =
		!growing && S_ISREG(st.st_mode) && (uint64_t)st.st_blocks * 512 < (uint64_t)size;
	ret_source->readable = growing ? 0 : (uint64_t)size;
	ret_source->complete = !growing;
	posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL);
	pthread_mutex_init(&ret_source->lock, NULL);
	pthread_cond_init(&ret_source->changed, NULL);
	ret_source->fd = take_fd(&owned_fd);
	return 0;
}

void source_use_ringbuf(struct source *source, const struct ringbuf *ringbuf)
{
	source->ringbuf = ringbuf;
	store_io_direct(source->fd);
}

void source_close(struct source *source)
{
	close(source->fd);
	pthread_cond_destroy(&source->changed);
	pthread_mutex_destroy(&source->lock);
}

uint64_t source_size(struct source *source)
{
	uint64_t size;

	pthread_mutex_lock(&source->lock);
	size = source->complete ? source->readable : FRAME_SIZE_UNKNOWN;
	pthread_mutex_unlock(&source->lock);
	return size;
}

uint64_t source_space_needed(struct source *source)
{
	uint64_t size = source_size(source);

	if (size == FRAME_SIZE_UNKNOWN)
		return source->max_size;
	return source->sparse ? (uint64_t)source->st.st_blocks * 512 : size;
}

uint64_t source_identity(const struct source *source)
{
	const uint64_t fields[] = { (uint64_t)source->st.st_dev, (uint64_t)source->st.st_ino,
				    (uint64_t)source->st.st_size,
				    (uint64_t)source->st.st_mtim.tv_sec,
				    (uint64_t)source->st.st_mtim.tv_nsec };

	return XXH3_64bits(fields, sizeof fields);
}

void source_grow(struct source *source, uint64_t readable)
{
	pthread_mutex_lock(&source->lock);
	if (readable > source->readable)
		source->readable = readable;
	pthread_cond_broadcast(&source->changed);
	pthread_mutex_unlock(&source->lock);
}

void source_end(struct source *source, bool complete)
{
	pthread_mutex_lock(&source->lock);
	source->complete = complete;
	source->aborted = !complete;
	pthread_cond_broadcast(&source->changed);
	pthread_mutex_unlock(&source->lock);
}

static int64_t readable_length(const struct source *source, uint64_t offset, size_t len)
{
	if (source->readable <= offset)
		return 0;
	return (int64_t)MIN(source->readable - offset, len);
}

int64_t source_wait(struct source *source, uint64_t offset, size_t len, int64_t wait_ms)
{
	struct timespec deadline;
	int64_t result;

	if (!source->growing)
		return readable_length(source, offset, len);

	clock_gettime(CLOCK_MONOTONIC, &deadline);
	deadline.tv_sec += wait_ms / 1000;
	pthread_mutex_lock(&source->lock);
	while (source->readable < offset + len && !source->complete && !source->aborted)
		if (pthread_cond_clockwait(&source->changed, &source->lock, CLOCK_MONOTONIC,
					   &deadline) == ETIMEDOUT)
			break;
	result = readable_length(source, offset, len);
	if (source->aborted)
		result = -ECANCELED;
	else if (result < (int64_t)len && !source->complete)
		result = -EAGAIN;
	pthread_mutex_unlock(&source->lock);
	return result;
}

int source_read(struct source *source, void *buf, size_t len, uint64_t offset,
		struct ferry_error *err)
{
	int r;

	if (source->ringbuf && ringbuf_get(source->ringbuf, buf, len, offset))
		return 0;
	r = store_io_read(source->fd, buf, len, offset);
	if (r == 0)
		return 0;
	return error_fail(err, -r, "cannot read %s at offset %llu: %s", source->path,
			  (unsigned long long)offset,
			  r == -EIO ? "file truncated, or I/O error" : strerror(-r));
}

bool source_is_hole(struct source *source, uint64_t offset, size_t len)
{
	off_t data;

	if (!source->sparse)
		return false;
	data = lseek(source->fd, (off_t)offset, SEEK_DATA);
	return data < 0 ? errno == ENXIO : (uint64_t)data >= offset + len;
}

int source_check_unchanged(struct source *source, struct ferry_error *err)
{
	struct stat st;

	if (source->growing || !S_ISREG(source->st.st_mode))
		return 0;
	if (fstat(source->fd, &st) == 0 && st.st_size == source->st.st_size &&
	    st.st_mtim.tv_sec == source->st.st_mtim.tv_sec &&
	    st.st_mtim.tv_nsec == source->st.st_mtim.tv_nsec)
		return 0;
	return error_fail(err, ESTALE,
			  "%s changed during the transfer; retry when it is not being written, or "
			  "use --follow",
			  source->path);
}
