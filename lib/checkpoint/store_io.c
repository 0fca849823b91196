/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Direct I/O with a fallback to buffered I/O. */
#include "lib/checkpoint/store_io.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "lib/checkpoint/manifest.h"
#include "lib/util/io.h"

#define HUGE_PAGE (2 * 1024 * 1024)

void store_io_direct(int fd)
{
	int flags = fcntl(fd, F_GETFL);

	/*
	 * The flag is set afterwards, because open() on tmpfs would create the file and then fail.
	 */
	if (flags >= 0)
		fcntl(fd, F_SETFL, flags | O_DIRECT);
}

/*
 * Some file systems reject O_DIRECT only at the first transfer, or after a short one. Returns true
 * if the transfer that returned R should be retried.
 */
static bool fall_back_to_buffered(int fd, int r)
{
	int flags = r == -EINVAL ? fcntl(fd, F_GETFL) : -1;

	/* Another thread may have turned O_DIRECT off already. */
	return flags >= 0 && (!(flags & O_DIRECT) || fcntl(fd, F_SETFL, flags & ~O_DIRECT) == 0);
}

int store_io_read(int fd, void *buf, size_t len, uint64_t offset)
{
	int r = io_pread_all(fd, buf, len, (off_t)offset);

	if (fall_back_to_buffered(fd, r))
		r = io_pread_all(fd, buf, len, (off_t)offset);
	return r;
}

int store_io_write(int fd, const void *buf, size_t len, uint64_t offset)
{
	int r = io_pwrite_all(fd, buf, len, (off_t)offset);

	if (fall_back_to_buffered(fd, r))
		r = io_pwrite_all(fd, buf, len, (off_t)offset);
	return r;
}

void *store_io_alloc(size_t len)
{
	void *buf = NULL;

	if (posix_memalign(&buf, len < HUGE_PAGE ? STORE_BLOCK : HUGE_PAGE, len) != 0)
		return NULL;
	/* Huge pages allow larger requests: a disk limits the segments per request. */
	if (len >= HUGE_PAGE)
		madvise(buf, len, MADV_HUGEPAGE);
	return buf;
}
