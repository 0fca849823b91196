/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Writes a checkpoint into a directory. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/checkpoint/store_dir.h"
#include "lib/checkpoint/store_priv.h"
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"

#define LOCK_TRIES 10

int store_dir_open(const char *path, bool make, int *ret_fd, struct ferry_error *err)
{
	ferry_autoclose int fd = -1;
	struct stat st;
	int r = make ? io_make_dirs(path, 0700) : 0;

	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r,
				 "the directory %s for checkpoints cannot be made: %s", path,
				 strerror(-r));
	fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0 && errno == ENOENT && !make)
		return -ENOENT;
	if (fd < 0 || fstat(fd, &st) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno,
				 "the directory %s for checkpoints cannot be opened: %s", path,
				 strerror(errno));
	/* Whoever can write there can delete a guest's memory. */
	if ((st.st_mode & (S_IWGRP | S_IWOTH)) || (st.st_uid != 0 && st.st_uid != geteuid()))
		return error_set(err, OCF_ERR_GENERIC, EPERM,
				 "others than root can write to the directory %s: it is not used "
				 "for checkpoints; chown root, chmod 0700",
				 path);
	*ret_fd = take_fd(&fd);
	return 0;
}

void store_dir_name(char out[STORE_FILENAME_SIZE], const char *domain, const char *id,
		    const char *kind)
{
	snprintf(out, STORE_FILENAME_SIZE, "%s.%s.%s", domain, id, kind);
}

uint64_t store_dir_free_space(const char *dir)
{
	ferry_autoclose int fd = -1;
	struct statvfs fs;

	if (store_dir_open(dir, true, &fd, NULL) < 0 || fstatvfs(fd, &fs) < 0 ||
	    (fs.f_flag & ST_RDONLY))
		return 0;
	return (uint64_t)fs.f_bavail * fs.f_frsize;
}

static int no_room(struct store_writer *writer, uint64_t want, struct ferry_error *err)
{
	struct statvfs fs;

	if (fstatvfs(writer->dir, &fs) < 0)
		return error_set(err, OCF_ERR_GENERIC, ENOSPC,
				 "%s has no room for a checkpoint of %" PRIu64 " bytes",
				 writer->path, want);
	return error_set(err, OCF_ERR_GENERIC, ENOSPC,
			 "%s has no room for a checkpoint: %" PRIu64 " bytes are wanted, %" PRIu64
			 " are free",
			 writer->path, want, (uint64_t)fs.f_bavail * fs.f_frsize);
}

static int reserve_room(struct store_writer *writer, uint64_t want, struct ferry_error *err)
{
	struct statvfs fs;
	int r;

	/* Ask first, so that fallocate() does not fill a file system to its end before it fails. */
	if (want == 0)
		return 0;
	if (fstatvfs(writer->dir, &fs) == 0 && (uint64_t)fs.f_bavail * fs.f_frsize < want)
		return no_room(writer, want, err);
	do
		r = fallocate(writer->fd, 0, 0, (off_t)want) < 0 ? errno : 0;
	while (r == EINTR);
	if (r == 0 || r == EOPNOTSUPP || r == ENOSYS)
		return 0;
	if (r == ENOSPC || r == EDQUOT || r == EFBIG)
		return no_room(writer, want, err);
	return error_set(err, OCF_ERR_GENERIC, r,
			 "room for a checkpoint in %s cannot be reserved: %s", writer->path,
			 strerror(r));
}

/* Create a file and lock it. Before it is locked, a prune may take it for a leftover of a crash and
 * remove it: so check that it still has its name. */
static int create_locked(struct store_writer *writer, const char *name, struct ferry_error *err)
{
	struct stat of_fd, of_name;

	for (int i = 0; i < LOCK_TRIES; i++) {
		writer->fd = openat(writer->dir, name,
				    O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
		if (writer->fd < 0)
			return error_set(err, OCF_ERR_GENERIC, errno, "%s/%s cannot be made: %s",
					 writer->path, name, strerror(errno));
		if (flock(writer->fd, LOCK_EX) < 0)
			return error_set(err, OCF_ERR_GENERIC, errno, "%s/%s cannot be locked: %s",
					 writer->path, name, strerror(errno));
		if (fstat(writer->fd, &of_fd) == 0 &&
		    fstatat(writer->dir, name, &of_name, AT_SYMLINK_NOFOLLOW) == 0 &&
		    of_fd.st_dev == of_name.st_dev && of_fd.st_ino == of_name.st_ino)
			return 0;
		close(take_fd(&writer->fd));
	}
	return error_set(err, OCF_ERR_GENERIC, EBUSY, "%s/%s is taken away again and again",
			 writer->path, name);
}

int store_dir_begin(struct store_writer *writer, uint64_t reserve, struct ferry_error *err)
{
	char data[STORE_FILENAME_SIZE], text[STORE_FILENAME_SIZE];
	ferry_autoclose int parent = -1;
	struct stat st;
	int r = store_dir_open(writer->path, true, &writer->dir, err);

	if (r < 0)
		return r;
	/* The directory may be new: flush the one above, which holds its name. */
	parent = openat(writer->dir, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (parent >= 0)
		fsync(parent);
	store_dir_name(data, writer->domain, writer->id, STORE_SUFFIX_DATA);
	store_dir_name(text, writer->domain, writer->id, STORE_SUFFIX_MANIFEST);
	if (fstatat(writer->dir, text, &st, AT_SYMLINK_NOFOLLOW) == 0)
		return error_set(err, OCF_ERR_GENERIC, EEXIST, "%s/%s is there already",
				 writer->path, text);
	writer->size = UINT64_MAX;
	r = create_locked(writer, data, err);
	if (r == 0) {
		store_io_direct(writer->fd);
		r = reserve_room(writer, reserve, err);
	}
	if (r < 0 && writer->fd >= 0)
		store_dir_abort(writer);
	return r;
}

static int write_text(struct store_writer *writer, const char *name, const char *text, size_t len)
{
	ferry_autoclose int fd = openat(writer->dir, name,
					O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
	int r;

	if (fd < 0)
		return -errno;
	r = io_write_all(fd, text, len);
	if (r == 0 && fsync(fd) < 0)
		r = -errno;
	return r;
}

int store_dir_prepare(struct store_writer *writer, const char *text, size_t len,
		      struct ferry_error *err)
{
	char part[STORE_FILENAME_SIZE];
	int r;

	store_dir_name(part, writer->domain, writer->id, STORE_SUFFIX_TMP);
	if (ftruncate(writer->fd, (off_t)writer->off) < 0 || fsync(writer->fd) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno,
				 "the checkpoint in %s cannot be flushed: %s", writer->path,
				 strerror(errno));
	r = write_text(writer, part, text, len);
	return r == 0 ? 0
		      : error_set(err, OCF_ERR_GENERIC, r == -EDQUOT || r == -EFBIG ? ENOSPC : -r,
				  "the manifest cannot be written to %s: %s", writer->path,
				  strerror(-r));
}

int store_dir_commit(struct store_writer *writer, struct ferry_error *err)
{
	char part[STORE_FILENAME_SIZE], final[STORE_FILENAME_SIZE];

	store_dir_name(part, writer->domain, writer->id, STORE_SUFFIX_TMP);
	store_dir_name(final, writer->domain, writer->id, STORE_SUFFIX_MANIFEST);
	if (renameat(writer->dir, part, writer->dir, final) < 0 || fsync(writer->dir) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno,
				 "the manifest cannot be renamed in %s: %s", writer->path,
				 strerror(errno));
	return 0;
}

void store_dir_abort(struct store_writer *writer)
{
	static const char *const kinds[] = { STORE_SUFFIX_MANIFEST, STORE_SUFFIX_TMP,
					     STORE_SUFFIX_DATA };
	char name[STORE_FILENAME_SIZE];

	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
		store_dir_name(name, writer->domain, writer->id, kinds[i]);
		unlinkat(writer->dir, name, 0);
	}
	fsync(writer->dir);
}
