/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds DRBD's internal metadata, and moves it to the end of a device that has grown. */
#include "lib/drbd/superblock.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <stdlib.h>
#include <string.h>

#include "lib/util/bounded.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/log.h"
#include "lib/util/run.h"
#include "lib/util/statefile.h"

#define BLOCK DRBD_SUPERBLOCK_BYTES
#define NOTE_PATH "/var/lib/drbd/drbd-minor-%d.lkbd"

/* Exists while the bitmap of a minor may be wrong. */
static const struct statefile moving_file = { STATEFILE_LIB "/drbd", ".moving", name_valid };

struct backing {
	int minor;
	const char *path;
};

struct bitmap {
	off_t offset;
	size_t bytes;
};

static off_t read_before(int fd, off_t end, struct drbd_superblock *ret_block)
{
	const off_t offset = end / BLOCK * BLOCK - BLOCK;
	const int r = io_pread_all(fd, ret_block, BLOCK, offset);
	const uint32_t magic = r < 0 ? 0 : be32toh(ret_block->magic);

	if (r < 0)
		return r;
	return magic >= DRBD_MAGIC_84 && magic <= DRBD_MAGIC_9 ? offset : -ENODATA;
}

off_t drbd_superblock_read(int fd, struct drbd_superblock *ret_block)
{
	return fd < 0 ? -errno : read_before(fd, lseek(fd, 0, SEEK_END), ret_block);
}

/* Like drbd_superblock_read(), but only if the metadata is displaced. */
static off_t read_displaced(int fd, int minor, struct drbd_superblock *ret_block)
{
	g_autofree char *note = io_try_read(BLOCK, NOTE_PATH, minor);

	if (!note || drbd_superblock_read(fd, ret_block) != -ENODATA)
		return -ENODATA;
	return read_before(fd, g_ascii_strtoll(note, NULL, 10), ret_block);
}

/* In a bounded() child, because a failed disk may never answer. */
static int probe_displaced(void *arg, void *reply, struct ferry_error *err)
{
	const struct backing *backing = arg;
	ferry_autoclose int fd = open(backing->path, O_RDONLY | O_DIRECT | O_CLOEXEC);
	struct drbd_superblock block;

	return read_displaced(fd, backing->minor, &block) >= 0;
}

int drbd_metadata_is_displaced(int minor, const char *path, struct ferry_deadline deadline,
			       struct ferry_error *err)
{
	g_autofree char *what = g_strconcat("reading ", path, NULL);

	return bounded(what, probe_displaced, &(struct backing){ minor, path }, NULL, 0, deadline,
		       err);
}

int drbd_forget_metadata(int minor, struct ferry_error *err)
{
	g_autofree char *note = g_strdup_printf(NOTE_PATH, minor);
	g_autofree char *device = g_strdup_printf("%d", minor);
	const int r = file_error(note, io_remove_file(note), err);

	return r < 0 ? r : statefile_remove(&moving_file, device, err);
}

/* The bitmap that belongs to the superblock BLOCK at OFFSET. Its size is 0 if that is invalid. */
static struct bitmap find_bitmap(const struct drbd_superblock *block, off_t offset)
{
	const off_t begin = offset + (off_t)(int32_t)be32toh(block->bitmap_offset) * 512;
	const off_t end = offset + (off_t)(int32_t)be32toh(block->log_offset) * 512;

	if (begin < 0 || begin >= end || end >= offset || begin % BLOCK || end % BLOCK)
		return (struct bitmap){ 0 };
	return (struct bitmap){ begin, (size_t)(end - begin) };
}

/* Write the bitmap at the end of PATH: first OLD_BYTES of MARKS, and then the byte FILL. */
static int write_bitmap(const char *path, const void *marks, size_t old_bytes, int fill)
{
	ferry_autoclose int fd = open(path, O_RDWR | O_DIRECT | O_EXCL | O_CLOEXEC);
	char filling[BLOCK] __attribute__((aligned(BLOCK)));
	struct drbd_superblock block;
	const off_t offset = drbd_superblock_read(fd, &block);
	struct bitmap bitmap;
	int r;

	if (offset < 0)
		return (int)offset;
	bitmap = find_bitmap(&block, offset);
	if (bitmap.bytes == 0 || bitmap.bytes < old_bytes)
		return -EINVAL;
	memset(filling, fill, BLOCK);
	r = old_bytes > 0 ? io_pwrite_all(fd, marks, old_bytes, bitmap.offset) : 0;
	for (size_t done = old_bytes; r == 0 && done < bitmap.bytes; done += BLOCK)
		r = io_pwrite_all(fd, filling, BLOCK, bitmap.offset + (off_t)done);
	return r == 0 && fsync(fd) < 0 ? -errno : r;
}

/* The caller frees *RET_MARKS, also after an error. */
static int read_bitmap(int fd, struct bitmap bitmap, void **ret_marks)
{
	const int r = bitmap.bytes == 0 ? -EINVAL : -posix_memalign(ret_marks, BLOCK, bitmap.bytes);

	return r < 0 ? r : io_pread_all(fd, *ret_marks, bitmap.bytes, bitmap.offset);
}

/*
 * Before drbd-utils 9.35, drbdmeta shifts the bitmap by as much as that grows. The next resync
 * would then miss the blocks that were written without the peer. So the bitmap is written again.
 * After an interruption its content is lost, and all blocks are marked instead.
 */
static int move(int minor, const char *device, const char *path, struct ferry_deadline deadline,
		struct ferry_error *err)
{
	ferry_autoclose int fd = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);
	const bool was_interrupted = statefile_exists(&moving_file, device);
	ferry_autofree void *marks = NULL;
	struct drbd_superblock block;
	const off_t offset = read_displaced(fd, minor, &block);
	struct bitmap old = { 0 };
	int r;

	if (!was_interrupted) {
		if (offset >= 0)
			old = find_bitmap(&block, offset);
		r = read_bitmap(fd, old, &marks);
		if (r < 0)
			return error_errno(err, r, "cannot read DRBD's bitmap in %s", path);
		r = statefile_write(&moving_file, device, "", err);
		if (r < 0)
			return r;
	}
	if (offset >= 0) {
		r = RUN(deadline, NULL, err, "drbdmeta", device,
			be32toh(block.magic) == DRBD_MAGIC_9 ? "v09" : "v08", path, "internal",
			"check-resize");
		if (r < 0)
			return r;
		trace_event("metadata-moved", "%s", path);
	}
	r = write_bitmap(path, marks, old.bytes, was_interrupted ? 0xff : 0);
	if (r < 0)
		return error_errno(err, r, "cannot write DRBD's bitmap in %s", path);
	return statefile_remove(&moving_file, device, err);
}

int drbd_move_metadata(int minor, const char *path, struct ferry_deadline deadline,
		       struct ferry_error *err)
{
	g_autofree char *device = g_strdup_printf("%d", minor);
	const int r = drbd_metadata_is_displaced(minor, path, deadline, err);

	if (r < 0 || (r == 0 && !statefile_exists(&moving_file, device)))
		return r;
	return move(minor, device, path, deadline, err);
}
