/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The directory backend of the checkpoint store. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glib.h>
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
#include "lib/util/deadline.h"
#include "lib/util/io.h"

#define LOCK_TRIES 10

/* The files of one checkpoint. */
struct entry {
	int dir; /* the open store */
	const char *path; /* of the store, for messages */
	const char *domain, *id;
};

int store_dir_open(const char *path, bool create, int *ret_fd, struct ferry_error *err)
{
	ferry_autoclose int fd = -1;
	struct stat st;
	int r = 0;

	if (create)
		r = io_make_dirs(path, 0700);
	if (r < 0)
		return error_errno(err, -r, "%s: cannot create checkpoint directory", path);
	fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0 && errno == ENOENT && !create)
		return -ENOENT;
	if (fd < 0 || fstat(fd, &st) < 0)
		return error_errno(err, errno, "%s: cannot open checkpoint directory", path);
	/* Write access to the directory is enough to delete a checkpoint. */
	if ((st.st_mode & (S_IWGRP | S_IWOTH)) || (st.st_uid != 0 && st.st_uid != geteuid()))
		return error_fail(err, EPERM,
				  "%s: checkpoint directory is writable by non-root users; chown "
				  "root, chmod 0700",
				  path);
	*ret_fd = take_fd(&fd);
	return 0;
}

void store_dir_name(char out[STORE_FILENAME_SIZE], const char *domain, const char *id,
		    const char *suffix)
{
	snprintf(out, STORE_FILENAME_SIZE, "%s.%s.%s", domain, id, suffix);
}

uint64_t store_dir_free_space(const char *dir)
{
	ferry_autoclose int fd = -1;

	if (store_dir_open(dir, true, &fd, NULL) < 0)
		return 0;
	return io_free_space(dir);
}

static int no_space_error(struct store_writer *writer, uint64_t bytes, struct ferry_error *err)
{
	struct statvfs fs;

	if (fstatvfs(writer->dir, &fs) < 0)
		return error_fail(err, ENOSPC,
				  "%s: not enough space for checkpoint: need %" PRIu64 " bytes",
				  writer->path, bytes);
	return error_fail(err, ENOSPC,
			  "%s: not enough space for checkpoint: "
			  "need %" PRIu64 " bytes, have %" PRIu64,
			  writer->path, bytes, (uint64_t)fs.f_bavail * fs.f_frsize);
}

static int reserve_space(struct store_writer *writer, uint64_t bytes, struct ferry_error *err)
{
	struct statvfs fs;
	int r;

	if (bytes == 0)
		return 0;
	/* Check first: fallocate() would fill the file system before failing. */
	if (fstatvfs(writer->dir, &fs) == 0 && (uint64_t)fs.f_bavail * fs.f_frsize < bytes)
		return no_space_error(writer, bytes, err);
	r = TEMP_FAILURE_RETRY(fallocate(writer->fd, 0, 0, (off_t)bytes)) < 0 ? errno : 0;
	if (r == 0 || r == EOPNOTSUPP || r == ENOSYS)
		return 0;
	if (r == ENOSPC || r == EDQUOT || r == EFBIG)
		return no_space_error(writer, bytes, err);
	return error_errno(err, r, "%s: cannot reserve space for checkpoint", writer->path);
}

/*
 * Create and lock a file. Until it is locked, a concurrent prune may remove it as an orphan, so
 * check afterwards that it is still linked.
 */
static int create_locked(struct store_writer *writer, const char *name, struct ferry_error *err)
{
	struct stat fd_stat, name_stat;

	for (int i = 0; i < LOCK_TRIES; i++) {
		writer->fd = openat(writer->dir, name,
				    O_RDWR | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
		if (writer->fd < 0)
			return error_errno(err, errno, "%s/%s: cannot create", writer->path, name);
		if (flock(writer->fd, LOCK_EX) < 0)
			return error_errno(err, errno, "%s/%s: cannot lock", writer->path, name);
		if (fstat(writer->fd, &fd_stat) == 0 &&
		    fstatat(writer->dir, name, &name_stat, AT_SYMLINK_NOFOLLOW) == 0 &&
		    fd_stat.st_dev == name_stat.st_dev && fd_stat.st_ino == name_stat.st_ino)
			return 0;
		close(take_fd(&writer->fd));
	}
	return error_fail(err, EBUSY, "%s/%s: repeatedly removed by another process", writer->path,
			  name);
}

static void dir_abort(struct store_writer *writer)
{
	static const char *const suffixes[] = { STORE_SUFFIX_MANIFEST, STORE_SUFFIX_TMP,
						STORE_SUFFIX_DATA };
	char name[STORE_FILENAME_SIZE];

	for (size_t i = 0; i < G_N_ELEMENTS(suffixes); i++) {
		store_dir_name(name, writer->domain, writer->id, suffixes[i]);
		unlinkat(writer->dir, name, 0);
	}
	fsync(writer->dir);
}

static int dir_begin(struct store_writer *writer, uint64_t reserve, struct ferry_error *err)
{
	char data_name[STORE_FILENAME_SIZE], manifest_name[STORE_FILENAME_SIZE];
	ferry_autoclose int parent = -1;
	struct stat st;
	int r = store_dir_open(writer->path, true, &writer->dir, err);

	if (r < 0)
		return r;
	/* The directory may be new: make its entry in the parent durable. */
	parent = openat(writer->dir, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (parent >= 0)
		fsync(parent);
	store_dir_name(data_name, writer->domain, writer->id, STORE_SUFFIX_DATA);
	store_dir_name(manifest_name, writer->domain, writer->id, STORE_SUFFIX_MANIFEST);
	if (fstatat(writer->dir, manifest_name, &st, AT_SYMLINK_NOFOLLOW) == 0)
		return error_fail(err, EEXIST, "%s/%s: already exists", writer->path,
				  manifest_name);
	writer->size = UINT64_MAX;
	r = create_locked(writer, data_name, err);
	if (r == 0) {
		store_io_direct(writer->fd);
		r = reserve_space(writer, reserve, err);
	}
	if (r < 0 && writer->fd >= 0)
		dir_abort(writer);
	return r;
}

static int write_manifest(struct store_writer *writer, const char *name, const char *json,
			  size_t len)
{
	ferry_autoclose int fd = openat(writer->dir, name,
					O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
	int r;

	if (fd < 0)
		return -errno;
	r = io_write_all(fd, json, len);
	if (r < 0)
		return r;
	return fsync(fd) < 0 ? -errno : 0;
}

static int dir_prepare(struct store_writer *writer, const char *json, size_t len,
		       struct ferry_error *err)
{
	char tmp_name[STORE_FILENAME_SIZE];
	int r;

	store_dir_name(tmp_name, writer->domain, writer->id, STORE_SUFFIX_TMP);
	if (ftruncate(writer->fd, (off_t)writer->written) < 0 || fsync(writer->fd) < 0)
		return error_errno(err, errno, "%s: cannot sync checkpoint", writer->path);
	r = write_manifest(writer, tmp_name, json, len);
	if (r == 0)
		return 0;
	return error_fail(err, r == -EDQUOT || r == -EFBIG ? ENOSPC : -r,
			  "%s: cannot write manifest: %s", writer->path, strerror(-r));
}

static int dir_commit(struct store_writer *writer, struct ferry_error *err)
{
	char tmp_name[STORE_FILENAME_SIZE], manifest_name[STORE_FILENAME_SIZE];

	store_dir_name(tmp_name, writer->domain, writer->id, STORE_SUFFIX_TMP);
	store_dir_name(manifest_name, writer->domain, writer->id, STORE_SUFFIX_MANIFEST);
	if (renameat(writer->dir, tmp_name, writer->dir, manifest_name) < 0 ||
	    fsync(writer->dir) < 0)
		return error_errno(err, errno, "%s: cannot rename manifest", writer->path);
	return 0;
}

bool store_dir_parse(const char *name, char ret_domain[NAME_SIZE], char ret_id[NONCE_SIZE],
		     const char **ret_suffix)
{
	const char *dot = strrchr(name, '.');
	size_t len = dot ? (size_t)(dot - name) : 0; /* of "DOMAIN.ID" */

	if (len < 1 + 1 + NONCE_LEN || len - NONCE_LEN - 1 >= NAME_SIZE ||
	    name[len - NONCE_LEN - 1] != '.')
		return false;
	memcpy(ret_id, dot - NONCE_LEN, NONCE_LEN);
	ret_id[NONCE_LEN] = '\0';
	len -= NONCE_LEN + 1;
	memcpy(ret_domain, name, len);
	ret_domain[len] = '\0';
	*ret_suffix = dot + 1;
	return nonce_valid(ret_id) && domain_name_valid(ret_domain) &&
	       (strcmp(*ret_suffix, STORE_SUFFIX_DATA) == 0 ||
		strcmp(*ret_suffix, STORE_SUFFIX_MANIFEST) == 0 ||
		strcmp(*ret_suffix, STORE_SUFFIX_TMP) == 0);
}

/* Does not follow symbolic links. Returns -ENOENT without setting ERR. */
static int open_regular(int dir, const char *path, const char *name, int *ret_fd,
			uint64_t *ret_size, struct ferry_error *err)
{
	ferry_autoclose int fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	struct stat st;

	if (fd < 0 && errno == ENOENT)
		return -ENOENT;
	if (fd < 0 && errno == ELOOP)
		return error_fail(err, EBADMSG, "%s/%s: refusing to follow symbolic link", path,
				  name);
	if (fd < 0 || fstat(fd, &st) < 0)
		return error_errno(err, errno, "%s/%s: cannot open", path, name);
	if (!S_ISREG(st.st_mode))
		return error_fail(err, EBADMSG, "%s/%s: not a regular file", path, name);
	*ret_fd = take_fd(&fd);
	*ret_size = (uint64_t)st.st_size;
	return 0;
}

int store_dir_manifest(const char *path, const char *domain, const char *id, const char *json,
		       size_t len, manifest_parse_fn parse, struct manifest *ret_manifest,
		       struct ferry_error *err)
{
	struct manifest manifest;
	int r = parse(json, len, &manifest, err);

	if (r < 0)
		return error_wrap(err, r, "%s/%s.%s.%s", path, domain, id, STORE_SUFFIX_MANIFEST);
	if (strcmp(manifest.domain, domain) != 0 || strcmp(manifest.id, id) != 0) {
		error_fail(err, EBADMSG,
			   "%s/%s.%s.%s: manifest belongs to %s.%s; it was renamed or copied", path,
			   domain, id, STORE_SUFFIX_MANIFEST, manifest.domain, manifest.id);
		manifest_clear(&manifest);
		return -EBADMSG;
	}
	*ret_manifest = manifest;
	return 0;
}

static int load_manifest(const struct entry *entry, struct manifest *ret_manifest,
			 struct ferry_error *err)
{
	char name[STORE_FILENAME_SIZE];
	ferry_autofree char *json = NULL;
	ferry_autoclose int fd = -1;
	uint64_t size;
	int r;

	store_dir_name(name, entry->domain, entry->id, STORE_SUFFIX_MANIFEST);
	r = open_regular(entry->dir, entry->path, name, &fd, &size, err);
	if (r < 0)
		return r;
	if (size == 0 || size > MANIFEST_TEXT_MAX)
		return error_fail(err, EBADMSG, "%s/%s: invalid manifest size of %" PRIu64 " bytes",
				  entry->path, name, size);
	json = malloc(size);
	if (!json)
		return error_fail(err, ENOMEM, "%s/%s: out of memory", entry->path, name);
	r = io_pread_all(fd, json, size, 0);
	if (r < 0)
		return error_errno(err, -r, "%s/%s: cannot read", entry->path, name);
	return store_dir_manifest(entry->path, entry->domain, entry->id, json, size,
				  manifest_from_json, ret_manifest, err);
}

typedef int (*file_fn)(const struct entry *entry, const char *suffix, const void *arg,
		       struct ferry_error *err);

/* Call FN for each file of DOMAIN until it returns nonzero. A missing directory is empty. */
static int each_file(const char *path, const char *domain, file_fn fn, const void *arg,
		     struct ferry_error *err)
{
	ferry_autoclosedir DIR *stream = NULL;
	ferry_autoclose int fd = -1;
	const struct dirent *file;
	int r = store_dir_open(path, false, &fd, err);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	stream = fdopendir(fd);
	if (!stream)
		return error_errno(err, errno, "%s: cannot list", path);
	take_fd(&fd);

	for (errno = 0; (file = readdir(stream)); errno = 0) {
		char file_domain[NAME_SIZE], id[NONCE_SIZE];
		const char *suffix;

		if (!store_dir_parse(file->d_name, file_domain, id, &suffix) ||
		    (domain && strcmp(file_domain, domain) != 0))
			continue;
		r = fn(&(struct entry){ dirfd(stream), path, file_domain, id }, suffix, arg, err);
		if (r != 0)
			return r;
	}
	if (errno != 0)
		return error_errno(err, errno, "%s: cannot list", path);
	return 0;
}

struct scan_ctx {
	store_scan_fn fn;
	void *arg;
};

static int scan_one(const struct entry *entry, const char *suffix, const void *arg,
		    struct ferry_error *err)
{
	const struct scan_ctx *ctx = arg;
	struct ferry_error cause = FERRY_ERROR_INIT;
	ferry_cleanup(manifest_clear) struct manifest manifest = { 0 };
	int r;

	if (strcmp(suffix, STORE_SUFFIX_MANIFEST) != 0)
		return 0;
	r = load_manifest(entry, &manifest, &cause);
	if (r == -ENOENT) /* removed concurrently */
		return 0;
	return ctx->fn(ctx->arg, entry->id, r == 0 ? &manifest : NULL, &cause);
}

static int dir_scan(const char *path, const char *domain, store_scan_fn fn, void *arg,
		    struct ferry_error *err)
{
	return each_file(path, domain, scan_one, &(struct scan_ctx){ fn, arg }, err);
}

static int dir_open_data(const char *path, const struct manifest *manifest, int *ret_fd,
			 uint64_t *ret_base, struct ferry_error *err)
{
	char name[STORE_FILENAME_SIZE];
	ferry_autoclose int dir = -1, fd = -1;
	uint64_t size;
	int r = store_dir_open(path, false, &dir, err);

	store_dir_name(name, manifest->domain, manifest->id, STORE_SUFFIX_DATA);
	if (r == 0)
		r = open_regular(dir, path, name, &fd, &size, err);
	/*
	 * The manifest exists, so the checkpoint is damaged; -ENOENT would mean that there is none.
	 */
	if (r == -ENOENT)
		return error_fail(err, EBADMSG, "%s/%s: checkpoint data is missing", path, name);
	if (r < 0)
		return r;
	if (size != manifest->stored_bytes)
		return error_fail(err, EBADMSG,
				  "%s/%s: size is %" PRIu64 " bytes, manifest says %" PRIu64, path,
				  name, size, manifest->stored_bytes);
	store_io_direct(fd);
	*ret_fd = take_fd(&fd);
	*ret_base = 0;
	return 0;
}

/* ---- removing ---- */

/* Returns 1, 0 if there is no such file, or -errno. */
static int unlink_file(const struct entry *entry, const char *suffix, struct ferry_error *err)
{
	char name[STORE_FILENAME_SIZE];

	store_dir_name(name, entry->domain, entry->id, suffix);
	if (unlinkat(entry->dir, name, 0) == 0)
		return 1;
	if (errno == ENOENT)
		return 0;
	return error_errno(err, errno, "%s/%s: cannot remove", entry->path, name);
}

static int unlink_uncommitted(const struct entry *entry, struct ferry_error *err)
{
	int r = unlink_file(entry, STORE_SUFFIX_TMP, err);

	if (r < 0)
		return r;
	r = unlink_file(entry, STORE_SUFFIX_DATA, err);
	return MIN(r, 0);
}

/*
 * Returns -EBUSY, without setting ERR, if the checkpoint is being written. The manifest's removal
 * is synced before the data is removed. The latter needs no sync: if a crash undoes it, a later
 * prune removes the orphan.
 */
static int remove_checkpoint(const struct entry *entry, struct ferry_error *err)
{
	char name[STORE_FILENAME_SIZE];
	ferry_autoclose int fd = -1;
	int r;

	store_dir_name(name, entry->domain, entry->id, STORE_SUFFIX_DATA);
	fd = openat(entry->dir, name, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK)
		return -EBUSY;
	r = unlink_file(entry, STORE_SUFFIX_MANIFEST, err);
	if (r < 0)
		return r;
	if (r > 0 && fsync(entry->dir) < 0)
		return error_errno(err, errno, "%s: cannot sync", entry->path);
	return unlink_uncommitted(entry, err);
}

static int dir_remove(const char *path, const char *domain, const char *id, struct ferry_error *err)
{
	ferry_autoclose int dir = -1;
	int r = store_dir_open(path, false, &dir, err);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	r = remove_checkpoint(&(struct entry){ dir, path, domain, id }, err);
	if (r == -EBUSY)
		return error_fail(err, EBUSY,
				  "cannot remove checkpoint %s of %s from %s: it is being written",
				  id, domain, path);
	return r;
}

/*
 * A writer or receiver keeps the data locked until the manifest exists. So data that can be locked
 * and has no manifest is an orphan.
 */
static int remove_if_orphaned(const struct entry *entry, const char *suffix, const void *arg,
			      struct ferry_error *err)
{
	const int64_t age_ms = *(const int64_t *)arg;
	char data_name[STORE_FILENAME_SIZE], manifest_name[STORE_FILENAME_SIZE],
		tmp_name[STORE_FILENAME_SIZE];
	ferry_autoclose int fd = -1;
	struct stat st;
	int r;

	if (strcmp(suffix, STORE_SUFFIX_MANIFEST) == 0)
		return 0;
	store_dir_name(data_name, entry->domain, entry->id, STORE_SUFFIX_DATA);
	store_dir_name(manifest_name, entry->domain, entry->id, STORE_SUFFIX_MANIFEST);
	store_dir_name(tmp_name, entry->domain, entry->id, STORE_SUFFIX_TMP);
	fd = openat(entry->dir, data_name, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0 && errno != ENOENT)
		return 0;
	if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) < 0)
		return 0;
	if (fstatat(entry->dir, manifest_name, &st, AT_SYMLINK_NOFOLLOW) == 0 || errno != ENOENT)
		return 0;
	if (fd >= 0)
		r = fstat(fd, &st);
	else
		r = fstatat(entry->dir, tmp_name, &st, AT_SYMLINK_NOFOLLOW);
	if (r < 0 || wall_ms() - (int64_t)st.st_mtim.tv_sec * 1000 < age_ms)
		return 0;
	return unlink_uncommitted(entry, err);
}

static int prune_one(const struct entry *entry, const char *suffix, const void *arg,
		     struct ferry_error *err)
{
	int r = remove_checkpoint(entry, err);

	return r == -EBUSY ? 0 : r;
}

static int dir_prune(const char *path, const char *domain, struct ferry_error *err)
{
	return each_file(path, domain, prune_one, NULL, err);
}

int store_dir_remove_partial(const char *path, const char *domain, int64_t age_ms,
			     struct ferry_error *err)
{
	return each_file(path, domain, remove_if_orphaned, &age_ms, err);
}

const struct store_ops store_dir_ops = {
	.begin = dir_begin,
	.prepare = dir_prepare,
	.commit = dir_commit,
	.abort = dir_abort,
	.scan = dir_scan,
	.open_data = dir_open_data,
	.remove = dir_remove,
	.prune = dir_prune,
	.remove_partial = store_dir_remove_partial,
	.cache_coherent = true,
};
