/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/transfer/source.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "lib/checkpoint/manifest.h"
#include "lib/checkpoint/store_io.h"
#include "lib/transfer/frame.h"
#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"
#include "lib/util/xxh3.h"

int source_open(const char *path, bool grows, struct source *ret_s, struct ferry_error *err)
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);

	if (fd < 0)
		return error_set(err, OCF_ERR_GENERIC, errno, "%s cannot be opened: %s", path,
				 strerror(errno));
	return source_take(fd, path, grows, ret_s, err);
}

int source_take(int fd, const char *path, bool grows, struct source *ret_s, struct ferry_error *err)
{
	ferry_autoclose int own = fd;
	struct stat st;
	off_t size;

	if (fstat(fd, &st) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno, "%s cannot be looked at: %s", path,
				 strerror(errno));
	if (!S_ISREG(st.st_mode) && !S_ISBLK(st.st_mode))
		return error_set(err, OCF_ERR_GENERIC, EINVAL,
				 "%s is neither a file nor a block device", path);
	size = lseek(fd, 0, SEEK_END);
	if (size < 0)
		return error_set(err, OCF_ERR_GENERIC, errno, "%s: its size cannot be told: %s",
				 path, strerror(errno));
	if ((uint64_t)size > FRAME_SIZE_MAX)
		return error_set(err, OCF_ERR_GENERIC, EFBIG,
				 "%s is larger than 4 TiB: send it in parts", path);
	memset(ret_s, 0, sizeof *ret_s);
	snprintf(ret_s->path, sizeof ret_s->path, "%s", path);
	ret_s->st = st;
	ret_s->grows = grows;
	ret_s->sparse =
		!grows && S_ISREG(st.st_mode) && (uint64_t)st.st_blocks * 512 < (uint64_t)size;
	ret_s->ready = grows ? 0 : (uint64_t)size;
	ret_s->whole = !grows;
	posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL);
	pthread_mutex_init(&ret_s->lock, NULL);
	pthread_cond_init(&ret_s->grown, NULL);
	ret_s->fd = take_fd(&own);
	return 0;
}

void source_use_ringbuf(struct source *s, const struct ringbuf *r)
{
	s->recent = r;
	store_io_direct(s->fd);
}

void source_close(struct source *s)
{
	close(s->fd);
	pthread_cond_destroy(&s->grown);
	pthread_mutex_destroy(&s->lock);
}

uint64_t source_size(struct source *s)
{
	uint64_t size;

	pthread_mutex_lock(&s->lock);
	size = s->whole ? s->ready : FRAME_SIZE_UNKNOWN;
	pthread_mutex_unlock(&s->lock);
	return size;
}

uint64_t source_amount(struct source *s)
{
	uint64_t size = source_size(s);

	if (size == FRAME_SIZE_UNKNOWN)
		return s->expected;
	return s->sparse ? (uint64_t)s->st.st_blocks * 512 : size;
}

uint64_t source_identity(const struct source *s)
{
	const uint64_t parts[] = { (uint64_t)s->st.st_dev, (uint64_t)s->st.st_ino,
				   (uint64_t)s->st.st_size, (uint64_t)s->st.st_mtim.tv_sec,
				   (uint64_t)s->st.st_mtim.tv_nsec };

	return XXH3_64bits(parts, sizeof parts);
}

void source_grow(struct source *s, uint64_t ready)
{
	pthread_mutex_lock(&s->lock);
	if (ready > s->ready)
		s->ready = ready;
	pthread_cond_broadcast(&s->grown);
	pthread_mutex_unlock(&s->lock);
}

void source_end(struct source *s, bool whole)
{
	pthread_mutex_lock(&s->lock);
	s->whole = whole;
	s->given_up = !whole;
	pthread_cond_broadcast(&s->grown);
	pthread_mutex_unlock(&s->lock);
}

int64_t source_ready(struct source *s, uint64_t off, size_t len, int64_t wait_ms)
{
	struct timespec until;
	int64_t there;

	if (!s->grows)
		return s->ready <= off	      ? 0
		       : s->ready - off < len ? (int64_t)(s->ready - off)
					      : (int64_t)len;
	clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += wait_ms / 1000;
	pthread_mutex_lock(&s->lock);
	while (s->ready < off + len && !s->whole && !s->given_up)
		if (pthread_cond_clockwait(&s->grown, &s->lock, CLOCK_MONOTONIC, &until) ==
		    ETIMEDOUT)
			break;
	there = s->ready <= off	       ? 0
		: s->ready - off < len ? (int64_t)(s->ready - off)
				       : (int64_t)len;
	if (s->given_up)
		there = -ECANCELED;
	else if (there < (int64_t)len && !s->whole)
		there = -EAGAIN;
	pthread_mutex_unlock(&s->lock);
	return there;
}

int source_read(struct source *s, void *buf, size_t len, uint64_t off, struct ferry_error *err)
{
	int r = s->recent && ringbuf_get(s->recent, buf, len, off)
			? 0
			: store_io_read(s->fd, buf, len, off);

	if (r == 0)
		return 0;
	return error_set(err, OCF_ERR_GENERIC, -r, "%s cannot be read at %llu: %s", s->path,
			 (unsigned long long)off,
			 r == -EIO ? "it is shorter than it was, or its disk fails" : strerror(-r));
}

bool source_hole(struct source *s, uint64_t off, size_t len)
{
	off_t data;

	if (!s->sparse)
		return false;
	data = lseek(s->fd, (off_t)off, SEEK_DATA);
	return data < 0 ? errno == ENXIO : (uint64_t)data >= off + len;
}

int source_unchanged(struct source *s, struct ferry_error *err)
{
	struct stat st;

	if (s->grows || !S_ISREG(s->st.st_mode))
		return 0;
	if (fstat(s->fd, &st) == 0 && st.st_size == s->st.st_size &&
	    st.st_mtim.tv_sec == s->st.st_mtim.tv_sec &&
	    st.st_mtim.tv_nsec == s->st.st_mtim.tv_nsec)
		return 0;
	return error_set(err, OCF_ERR_GENERIC, ESTALE,
			 "%s was changed while it was sent: send it again when nobody writes to "
			 "it, or use --follow",
			 s->path);
}
