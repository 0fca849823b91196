/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Zeroing and discarding. */
#include "lib/admin/replica/zero.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <linux/fs.h>
#include <sys/ioctl.h>

#include "lib/gate/devmapper.h"
#include "lib/util/bytes.h"
#include "lib/util/cleanup.h"
#include "lib/util/detach.h"
#include "lib/util/io.h"
#include "lib/util/units.h"

/* An ioctl cannot be interrupted, so each covers at most this much. */
#define PIECE (32 * MIB)
#define CHUNK (64 * 1024) /* the smallest unit of a thin pool */
#define ALIGNMENT 4096

static int apply(int fd, unsigned long request, uint64_t offset, uint64_t length)
{
	uint64_t range[] = { offset, length };

	return length > 0 && ioctl(fd, request, range) < 0 ? -errno : 0;
}

/* Read a piece, and apply REQUEST to those of its chunks that are zero, or that are not. */
static int apply_where(int fd, unsigned long request, bool is_zero, uint64_t offset, size_t length)
{
	ferry_autofree unsigned char *buf = aligned_alloc(ALIGNMENT, PIECE);
	int r = buf ? io_pread_all(fd, buf, length, (off_t)offset) : -ENOMEM;
	size_t run = 0;

	for (size_t at = 0; r == 0 && at < length; at += CHUNK) {
		if (bytes_are_zero(buf + at, MIN(CHUNK, length - at)) == is_zero)
			continue;
		r = apply(fd, request, offset + run, at - run);
		run = MIN(at + CHUNK, length);
	}
	return r < 0 ? r : apply(fd, request, offset + run, length - run);
}

int zero_device(const char *path, uint64_t begin, uint64_t end, enum zero_method method,
		struct ferry_error *err)
{
	ferry_autoclose int fd = open(path, O_RDWR | O_DIRECT | O_CLOEXEC);
	int r = fd < 0 ? -errno : 0;

	for (uint64_t at = begin; r == 0 && at < end; at += PIECE) {
		const size_t length = (size_t)MIN(PIECE, end - at);

		if (method == ZERO_DATA)
			r = apply_where(fd, BLKZEROOUT, false, at, length);
		else
			r = apply(fd, method == ZERO_ALL ? BLKZEROOUT : BLKDISCARD, at, length);
	}
	if (r == 0 && fsync(fd) < 0)
		r = -errno;
	return r < 0 ? error_errno(err, r, "cannot zero %s", path) : 0;
}

struct digging {
	const char *path, *gate;
	uint64_t bytes;
};

static int dig(void *arg, struct detached *self, struct ferry_error *err)
{
	const struct digging *digging = arg;
	ferry_autoclose int fd = open(digging->path, O_RDWR | O_DIRECT | O_CLOEXEC);
	int r = fd < 0 ? -errno : 0;

	for (uint64_t at = 0; r == 0 && at < digging->bytes && !detach_is_orphaned(self);
	     at += PIECE) {
		r = devmapper_suspend(digging->gate, err);
		if (r == 0)
			r = apply_where(fd, BLKDISCARD, true, at,
					(size_t)MIN(PIECE, digging->bytes - at));
		if (devmapper_swap(digging->gate, err) < 0)
			r = -EIO;
	}
	return r < 0 ? error_errno(err, r, "cannot discard the zeros of %s", digging->path) : 0;
}

/* A worker does it, so that the gate is resumed even if the command is killed. */
int zero_dig_holes(const char *path, const char *gate, uint64_t bytes, struct ferry_error *err)
{
	return detach_run(dig, &(struct digging){ path, gate, bytes }, err);
}
