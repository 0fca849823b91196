/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Begins, joins and completes partial files. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "lib/checkpoint/store_dir.h"
#include "lib/transfer/destination.h"
#include "lib/util/cleanup.h"
#include "lib/util/ocf.h"

#define TRIES 10

static int failed(const struct destination *p, const char *name, const char *what, int err,
		  struct ferry_error *e)
{
	return error_set(e, OCF_ERR_GENERIC, err, "%s/%s cannot be %s: %s", p->shown, name, what,
			 strerror(err));
}

/* Open and lock the partial file, and check that it still has its name: it may have been pruned in
 * between. */
static int open_locked(const struct destination *p, int flags, int *ret_fd, struct ferry_error *err)
{
	struct stat of_fd, of_name;

	for (int i = 0; i < TRIES; i++) {
		ferry_autoclose int fd =
			openat(p->dir, p->part,
			       O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC | flags, 0600);

		if (fd < 0)
			return failed(p, p->part, "opened", errno, err);
		if (fstat(fd, &of_fd) < 0 || !S_ISREG(of_fd.st_mode))
			return failed(p, p->part, "written to", EINVAL, err);
		/* In another user's directory that user may have put it there, to be able to change
		 * what arrives. */
		if (of_fd.st_uid != geteuid() || of_fd.st_nlink > 1)
			return error_set(err, OCF_ERR_GENERIC, EPERM,
					 "%s/%s is another user's, or has a second name: remove it",
					 p->shown, p->part);
		/* First an exclusive lock, which proves that no other transfer writes to it; then a
		 * shared one, for the other connections of this transfer. */
		if (((flags & O_CREAT) && flock(fd, LOCK_EX | LOCK_NB) < 0) ||
		    flock(fd, LOCK_SH | LOCK_NB) < 0)
			return error_set(err, OCF_ERR_GENERIC, EBUSY,
					 "%s/%s is being written by another transfer", p->shown,
					 p->name);
		if (fstatat(p->dir, p->part, &of_name, AT_SYMLINK_NOFOLLOW) == 0 &&
		    of_fd.st_dev == of_name.st_dev && of_fd.st_ino == of_name.st_ino) {
			*ret_fd = take_fd(&fd);
			return 0;
		}
	}
	return failed(p, p->part, "kept", EBUSY, err);
}

/* Keep the file, but free the space that is reserved behind its end. */
static void trim(int fd)
{
	struct stat st;

	if (fstat(fd, &st) == 0 && ftruncate(fd, st.st_size) < 0)
		errno = 0; /* it stays reserved until the file is pruned */
}

static int reserve(const struct destination *p, int fd, uint64_t had, uint64_t amount,
		   uint64_t size, bool *ret_full, struct ferry_error *err)
{
	struct statvfs fs;
	struct statfs type;
	uint64_t room;
	int r = 0;

	if (amount == 0)
		return 0;
	if (fstatvfs(fd, &fs) == 0) {
		room = (uint64_t)fs.f_bavail * fs.f_frsize + had;
		if (room < amount)
			return error_set(err, OCF_ERR_GENERIC, ENOSPC,
					 "%s has no room for %s: %" PRIu64 " bytes are wanted, "
					 "%" PRIu64 " are free",
					 p->shown, p->name, amount, room);
	}
	if (size == FRAME_SIZE_UNKNOWN)
		size = amount;
	/* Not on tmpfs, which would write every page; and not for a sparse file, whose holes are
	 * not known yet. */
	if (amount < size || (fstatfs(fd, &type) == 0 && type.f_type == TMPFS_MAGIC))
		return 0;
	do
		r = fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)size) < 0 ? errno : 0;
	while (r == EINTR);
	*ret_full = r == 0;
	if (r == 0 || r == EOPNOTSUPP || r == ENOSYS)
		return 0;
	trim(fd); /* free what was reserved before the space ran out */
	return error_set(err, OCF_ERR_GENERIC, r, "room for %s in %s cannot be reserved: %s",
			 p->name, p->shown, strerror(r));
}

static bool exists(const struct destination *p, const char *name)
{
	struct stat st;

	return fstatat(p->dir, name, &st, AT_SYMLINK_NOFOLLOW) == 0;
}

/* Once the manifest exists, the checkpoint is complete, and neither of its files may be changed any
 * more. */
static int is_there(const struct destination *p, struct ferry_error *err)
{
	char domain[NAME_SIZE], id[NONCE_SIZE], text[STORE_FILENAME_SIZE];
	const char *kind;

	if (p->kind == DESTINATION_FILE || !store_dir_parse(p->name, domain, id, &kind))
		return 0;
	store_dir_name(text, domain, id, STORE_SUFFIX_MANIFEST);
	return exists(p, text) ? error_set(err, OCF_ERR_GENERIC, EEXIST, "%s/%s is there already",
					   p->shown, text)
			       : 0;
}

int destination_begin(const struct destination *p, bool resume, uint64_t amount, uint64_t size,
		      int *ret_fd, uint64_t *ret_had, bool *ret_full, struct ferry_error *err)
{
	ferry_autoclose int fd = -1;
	struct stat st = { .st_size = 0 };
	bool full = false;
	int r = is_there(p, err);

	if (r == 0)
		r = open_locked(p, O_CREAT, &fd, err);
	/* Check again: whoever held the lock until now may have completed the checkpoint. */
	if (r == 0)
		r = is_there(p, err);
	if (r < 0)
		return r;
	if (resume && p->kind != DESTINATION_MANIFEST)
		fstat(fd, &st);
	else if (ftruncate(fd, 0) < 0)
		return failed(p, p->part, "emptied", errno, err);
	r = reserve(p, fd, (uint64_t)st.st_blocks * 512, amount, size, &full, err);
	if (r < 0) {
		if (st.st_size == 0)
			destination_drop(p);
		return r;
	}
	*ret_fd = take_fd(&fd);
	*ret_had = (uint64_t)st.st_size;
	*ret_full = full;
	return 0;
}

uint64_t destination_partial(const struct destination *p)
{
	struct stat st;

	return fstatat(p->dir, p->part, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(st.st_mode)
		       ? (uint64_t)st.st_size
		       : 0;
}

int destination_join(const struct destination *p, int *ret_fd, struct ferry_error *err)
{
	return open_locked(p, 0, ret_fd, err);
}

void destination_drop(const struct destination *p)
{
	unlinkat(p->dir, p->part, 0);
}

void destination_leave(const struct destination *p, int fd, int r)
{
	/* A partial file must not keep a full disk full for a day. And after an I/O error, data
	 * that never reached the disk may still be in the page cache: the next transfer would find
	 * it there, and no flush would report the error again. */
	if (r == -ENOSPC || r == -EIO)
		destination_drop(p);
	else
		trim(fd);
}

/* Open and lock the data file that a manifest describes, as its sender's session does: else it
 * could be pruned as a leftover before the manifest has its name. */
static int hold_data(const struct destination *p, const struct manifest *manifest, int *ret_fd,
		     struct ferry_error *err)
{
	char name[STORE_FILENAME_SIZE];
	ferry_autoclose int fd = -1;
	struct stat st;

	store_dir_name(name, manifest->domain, manifest->id, STORE_SUFFIX_DATA);
	fd = openat(p->dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) < 0)
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "%s/%s is being written or taken away", p->shown, name);
	if (fd < 0 || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode) || st.st_nlink == 0 ||
	    (uint64_t)st.st_size != manifest->stored_bytes)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "%s/%s is not what its manifest says, %" PRIu64 " bytes: send it "
				 "first",
				 p->shown, name, manifest->stored_bytes);
	*ret_fd = take_fd(&fd);
	return 0;
}

/* The text is mapped, and its chunks are not kept, so that the session's memory does not grow with
 * the guest. */
static int check_manifest(const struct destination *p, int fd, uint64_t size, int *ret_data,
			  struct ferry_error *err)
{
	char domain[NAME_SIZE], id[NONCE_SIZE];
	struct manifest manifest;
	const char *kind;
	void *text;
	int r;

	if (size == 0 || size > MANIFEST_TEXT_MAX || !store_dir_parse(p->name, domain, id, &kind))
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "%s is no manifest: it has %" PRIu64 " bytes", p->name, size);
	text = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0);
	if (text == MAP_FAILED)
		return failed(p, p->part, "read", errno, err);
	memset(&manifest, 0, sizeof manifest);
	r = store_dir_manifest(p->shown, domain, id, text, size, manifest_head_from_json, &manifest,
			       err);
	munmap(text, size);
	if (r == 0)
		r = hold_data(p, &manifest, ret_data, err);
	manifest_clear(&manifest);
	return r;
}

int destination_commit(const struct destination *p, int fd, uint64_t size, struct ferry_error *err)
{
	ferry_autoclose int data = -1;
	int r = 0;

	if (ftruncate(fd, (off_t)size) < 0 || fsync(fd) < 0)
		return failed(p, p->part, "flushed", errno, err);
	if (p->kind == DESTINATION_MANIFEST)
		r = check_manifest(p, fd, size, &data, err);
	if (r < 0)
		return r;
	if (strcmp(p->part, p->name) != 0 && renameat(p->dir, p->part, p->dir, p->name) < 0)
		return failed(p, p->name, "replaced", errno, err);
	return fsync(p->dir) < 0 ? failed(p, p->name, "flushed", errno, err) : 0;
}

int destination_read(const struct destination *p, int *ret_fd, struct ferry_error *err)
{
	ferry_autoclose int fd =
		openat(p->dir, p->name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

	if (fd < 0)
		return failed(p, p->name, "opened", errno, err);
	*ret_fd = take_fd(&fd);
	return 0;
}
