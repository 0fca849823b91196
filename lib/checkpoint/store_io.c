/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "lib/checkpoint/store_priv.h"
#include "lib/util/io.h"

#define HUGE_PAGE (2 * 1024 * 1024)

void store_io_direct(int fd)
{
	int flags = fcntl(fd, F_GETFL);

	/* Not in open(): tmpfs refuses O_DIRECT there only after it has created the file. */
	if (flags >= 0)
		fcntl(fd, F_SETFL, flags | O_DIRECT);
}

/* Turn O_DIRECT off: some file systems refuse it only at the first transfer, or for the rest of a
 * transfer that was cut short. */
static bool undirect(int fd, int r)
{
	int flags = r == -EINVAL ? fcntl(fd, F_GETFL) : -1;

	/* Another thread may have turned it off first. */
	return flags >= 0 && (!(flags & O_DIRECT) || fcntl(fd, F_SETFL, flags & ~O_DIRECT) == 0);
}

int store_io_read(int fd, void *buf, size_t len, uint64_t off)
{
	int r = io_pread_all(fd, buf, len, (off_t)off);

	return undirect(fd, r) ? io_pread_all(fd, buf, len, (off_t)off) : r;
}

int store_io_write(int fd, const void *buf, size_t len, uint64_t off)
{
	int r = io_pwrite_all(fd, buf, len, (off_t)off);

	return undirect(fd, r) ? io_pwrite_all(fd, buf, len, (off_t)off) : r;
}

void *store_io_alloc(size_t len)
{
	void *p = NULL;

	if (posix_memalign(&p, len < HUGE_PAGE ? STORE_BLOCK : HUGE_PAGE, len) != 0)
		return NULL;
	/* A disk takes only so many separate pieces of memory in one request. */
	if (len >= HUGE_PAGE)
		madvise(p, len, MADV_HUGEPAGE);
	return p;
}

void store_cached_open(struct store_cached *c, int fd, uint64_t len)
{
	char path[32];
	void *map;

	snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	c->fd = open(path, O_RDONLY | O_CLOEXEC);
	map = c->fd >= 0 && len > 0 ? mmap(NULL, len, PROT_READ, MAP_SHARED, c->fd, 0) : MAP_FAILED;
	if (map != MAP_FAILED) {
		c->map = map;
		c->len = len;
	}
}

void store_cached_close(struct store_cached *c)
{
	if (c->map)
		munmap(c->map, c->len);
	if (c->fd >= 0)
		close(c->fd);
}

bool store_cached_read(const struct store_cached *c, void *buf, size_t len, uint64_t off)
{
	const size_t page = (size_t)sysconf(_SC_PAGESIZE);
	unsigned char there[STORE_GATHER / 4096 + 2];
	uint64_t from, pages;

	if (!c->map)
		return false;
	from = off / page * page;
	pages = (off + len - from + page - 1) / page;
	if (pages > sizeof there || mincore(c->map + from, off + len - from, there) < 0)
		return false;
	for (uint64_t i = 0; i < pages; i++)
		if (!(there[i] & 1))
			return false;
	return io_pread_all(c->fd, buf, len, (off_t)off) == 0;
}
