/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Name resolution for transferred files, and the life cycle of partial files. */
#include "lib/transfer/destination.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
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
#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"

#define OPEN_ATTEMPTS 10

static int open_dir(int parent, const char *name, bool create)
{
	int fd;

	if (create && mkdirat(parent, name, 0700) < 0 && errno != EEXIST)
		return -errno;
	fd = openat(parent, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

/* Open the directory below ROOT that contains NAME. *ret_leaf is NAME's last component. */
static int open_parent(const char *root, const char *name, bool create, int *ret_dir,
		       const char **ret_leaf, struct ferry_error *err)
{
	ferry_autoclose int dir = -1;
	const char *slash;
	int r = 0;

	if (create)
		r = io_make_dirs(root, 0700);
	if (r < 0)
		return error_errno(err, -r, "cannot create directory %s", root);
	dir = open(root, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dir < 0)
		return error_errno(err, errno, "cannot open directory %s", root);

	for (; (slash = strchr(name, '/')); name = slash + 1) {
		char component[NAME_MAX + 1];
		int next;

		snprintf(component, sizeof component, "%.*s", (int)(slash - name), name);
		next = open_dir(dir, component, create);
		if (next < 0)
			return error_errno(err, -next, "cannot open directory %s below %s",
					   component, root);
		close(dir);
		dir = next;
	}
	*ret_dir = take_fd(&dir);
	*ret_leaf = name;
	return 0;
}

static int find_file(const struct destination_roots *roots, const struct frame_request *request,
		     bool create, struct destination *dest, struct ferry_error *err)
{
	const char *leaf = request->name;
	int r;

	if (!roots->files)
		return error_set(err, OCF_ERR_CONFIGURED, ENOENT,
				 "ferryd has no files directory; it only transfers checkpoints");
	if (!request->name[0] || !frame_path_valid(request->name))
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL, "missing file name");
	r = open_parent(roots->files, request->name, create, &dest->dir, &leaf, err);
	if (r < 0)
		return r;
	snprintf(dest->dir_path, sizeof dest->dir_path, "%s", roots->files);
	snprintf(dest->name, sizeof dest->name, "%.240s", leaf);
	snprintf(dest->part, sizeof dest->part, ".%.240s.part", leaf);
	return 0;
}

/* Returns the configured store that the peer has requested, or NULL if there is no such store. */
static const char *find_store(const struct destination_roots *roots, const char *requested)
{
	if (!requested[0])
		return roots->stores[0];
	for (const char *const *s = roots->stores; *s; s++)
		if (strcmp(*s, requested) == 0)
			return *s;
	return NULL;
}

static int find_checkpoint(const struct destination_roots *roots,
			   const struct frame_request *request, bool create,
			   struct destination *dest, struct ferry_error *err)
{
	const char *store = find_store(roots, request->store), *suffix;
	int r;

	if (!store)
		return error_set(err, OCF_ERR_CONFIGURED, ENOENT,
				 "%.200s is not one of ferryd's checkpoint stores", request->store);
	if (!store_dir_parse(request->name, dest->domain, dest->id, &suffix) ||
	    strcmp(suffix, STORE_SUFFIX_TMP) == 0)
		return error_set(err, OCF_ERR_CONFIGURED, EINVAL,
				 "invalid checkpoint file name \"%.200s\"; expected DOMAIN.ID.ram "
				 "or DOMAIN.ID.json",
				 request->name);
	r = store_dir_open(store, create, &dest->dir, err);
	if (r < 0)
		return error_fail(err, -r, "directory %s does not exist", store);
	dest->kind =
		strcmp(suffix, STORE_SUFFIX_DATA) == 0 ? DESTINATION_RAM : DESTINATION_MANIFEST;
	snprintf(dest->dir_path, sizeof dest->dir_path, "%s", store);
	store_dir_name(dest->name, dest->domain, dest->id, suffix);
	store_dir_name(dest->part, dest->domain, dest->id,
		       dest->kind == DESTINATION_RAM ? STORE_SUFFIX_DATA : STORE_SUFFIX_TMP);
	return 0;
}

int destination_find(const struct destination_roots *roots, const struct frame_request *request,
		     bool create, struct destination *ret_dest, struct ferry_error *err)
{
	*ret_dest = (struct destination){ .kind = DESTINATION_FILE, .dir = -1 };
	if (request->area == AREA_FILES)
		return find_file(roots, request, create, ret_dest, err);
	return find_checkpoint(roots, request, create, ret_dest, err);
}

int destination_local(const char *path, struct destination *ret_dest, struct ferry_error *err)
{
	const char *slash = strrchr(path, '/'), *leaf = slash ? slash + 1 : path;
	struct destination dest = { .kind = DESTINATION_FILE, .dir = -1 };

	snprintf(dest.dir_path, sizeof dest.dir_path, "%.*s", slash ? (int)(slash - path) : 1,
		 slash ? path : ".");
	if (!dest.dir_path[0])
		strcpy(dest.dir_path, "/");
	if (!leaf[0] || strlen(leaf) > 240 || strcmp(leaf, ".") == 0 || strcmp(leaf, "..") == 0)
		return error_set(err, OCF_ERR_ARGS, EINVAL, "invalid file name \"%s\"", path);
	dest.dir = open(dest.dir_path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (dest.dir < 0)
		return error_errno(err, errno, "cannot open directory %s", dest.dir_path);
	snprintf(dest.name, sizeof dest.name, "%s", leaf);
	snprintf(dest.part, sizeof dest.part, ".%.240s.part", leaf);
	*ret_dest = dest;
	return 0;
}

void destination_close(struct destination *dest)
{
	cleanup_close(&dest->dir);
}

static int destination_error(const struct destination *dest, const char *name, const char *action,
			     int errnum, struct ferry_error *err)
{
	return error_errno(err, errnum, "cannot %s %s/%s", action, dest->dir_path, name);
}

/* Open and lock the partial file. Retry if it was pruned before the lock was taken. */
static int open_locked(const struct destination *dest, int flags, int *ret_fd,
		       struct ferry_error *err)
{
	struct stat fd_stat, name_stat;

	for (int i = 0; i < OPEN_ATTEMPTS; i++) {
		ferry_autoclose int fd =
			openat(dest->dir, dest->part,
			       O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC | flags, 0600);

		if (fd < 0)
			return destination_error(dest, dest->part, "open", errno, err);
		if (fstat(fd, &fd_stat) < 0 || !S_ISREG(fd_stat.st_mode))
			return destination_error(dest, dest->part, "write to", EINVAL, err);
		/* The directory's owner may have planted the file to tamper with the data. */
		if (fd_stat.st_uid != geteuid() || fd_stat.st_nlink > 1)
			return error_fail(err, EPERM,
					  "%s/%s belongs to another user or has hard links; remove "
					  "it",
					  dest->dir_path, dest->part);
		/*
		 * The exclusive lock proves that no other transfer is writing. Downgrade it so that
		 * the other connections of this transfer can join.
		 */
		if (((flags & O_CREAT) && flock(fd, LOCK_EX | LOCK_NB) < 0) ||
		    flock(fd, LOCK_SH | LOCK_NB) < 0)
			return error_fail(err, EBUSY, "%s/%s is being written by another transfer",
					  dest->dir_path, dest->name);
		if (fstatat(dest->dir, dest->part, &name_stat, AT_SYMLINK_NOFOLLOW) == 0 &&
		    fd_stat.st_dev == name_stat.st_dev && fd_stat.st_ino == name_stat.st_ino) {
			*ret_fd = take_fd(&fd);
			return 0;
		}
	}
	return destination_error(dest, dest->part, "lock", EBUSY, err);
}

/* Release the space that is reserved beyond the end of the file. */
static void release_reserved(int fd)
{
	struct stat st;

	if (fstat(fd, &st) == 0 && ftruncate(fd, st.st_size) < 0)
		errno = 0; /* it stays reserved until the file is pruned */
}

/*
 * Check that AMOUNT bytes fit, counting the ALLOCATED bytes that the partial file has already, and
 * preallocate the file where that helps.
 */
static int reserve_space(const struct destination *dest, int fd, uint64_t allocated,
			 uint64_t amount, uint64_t size, bool *ret_preallocated,
			 struct ferry_error *err)
{
	struct statvfs fs;
	struct statfs type;
	uint64_t available;
	int r;

	if (amount == 0)
		return 0;
	if (fstatvfs(fd, &fs) == 0) {
		available = (uint64_t)fs.f_bavail * fs.f_frsize + allocated;
		if (available < amount)
			return error_fail(err, ENOSPC,
					  "%s: not enough free space for %s: %" PRIu64
					  " bytes needed, %" PRIu64 " available",
					  dest->dir_path, dest->name, amount, available);
	}
	if (size == FRAME_SIZE_UNKNOWN)
		size = amount;
	/*
	 * Do not preallocate on tmpfs, which would touch every page, or for a sparse file, whose
	 * holes are not known yet.
	 */
	if (amount < size || (fstatfs(fd, &type) == 0 && type.f_type == TMPFS_MAGIC))
		return 0;
	r = TEMP_FAILURE_RETRY(fallocate(fd, FALLOC_FL_KEEP_SIZE, 0, (off_t)size)) < 0 ? errno : 0;
	*ret_preallocated = r == 0;
	if (r == 0 || r == EOPNOTSUPP || r == ENOSYS)
		return 0;
	release_reserved(fd); /* fallocate() may have succeeded in part */
	return error_errno(err, r, "cannot reserve space for %s in %s", dest->name, dest->dir_path);
}

/* Once the manifest exists the checkpoint is complete, and both of its files are immutable. */
static int check_not_committed(const struct destination *dest, struct ferry_error *err)
{
	char manifest[STORE_FILENAME_SIZE];
	struct stat st;

	if (dest->kind == DESTINATION_FILE)
		return 0;
	store_dir_name(manifest, dest->domain, dest->id, STORE_SUFFIX_MANIFEST);
	if (fstatat(dest->dir, manifest, &st, AT_SYMLINK_NOFOLLOW) < 0)
		return 0;
	return error_fail(err, EEXIST, "%s/%s already exists", dest->dir_path, manifest);
}

int destination_begin(const struct destination *dest, bool resume, uint64_t amount, uint64_t size,
		      int *ret_fd, uint64_t *ret_existing, bool *ret_preallocated,
		      struct ferry_error *err)
{
	ferry_autoclose int fd = -1;
	struct stat st = { .st_size = 0 };
	bool preallocated = false;
	int r = check_not_committed(dest, err);

	if (r < 0)
		return r;
	r = open_locked(dest, O_CREAT, &fd, err);
	if (r < 0)
		return r;
	/* The previous holder of the lock may have completed the checkpoint. */
	r = check_not_committed(dest, err);
	if (r < 0)
		return r;
	if (resume && dest->kind != DESTINATION_MANIFEST)
		fstat(fd, &st);
	else if (ftruncate(fd, 0) < 0)
		return destination_error(dest, dest->part, "truncate", errno, err);
	r = reserve_space(dest, fd, (uint64_t)st.st_blocks * 512, amount, size, &preallocated, err);
	if (r < 0) {
		if (st.st_size == 0)
			destination_remove_partial(dest);
		return r;
	}
	*ret_fd = take_fd(&fd);
	*ret_existing = (uint64_t)st.st_size;
	*ret_preallocated = preallocated;
	return 0;
}

uint64_t destination_partial_size(const struct destination *dest)
{
	struct stat st;

	if (fstatat(dest->dir, dest->part, &st, AT_SYMLINK_NOFOLLOW) < 0 || !S_ISREG(st.st_mode))
		return 0;
	return (uint64_t)st.st_size;
}

int destination_join(const struct destination *dest, int *ret_fd, struct ferry_error *err)
{
	return open_locked(dest, 0, ret_fd, err);
}

void destination_remove_partial(const struct destination *dest)
{
	unlinkat(dest->dir, dest->part, 0);
}

void destination_abort(const struct destination *dest, int fd, int result)
{
	/*
	 * A partial file must not keep a disk full for a day. After an I/O error the page cache may
	 * hold data that never reached the disk: a resumed transfer would accept it, and no later
	 * sync would report the error.
	 */
	if (result == -ENOSPC || result == -EIO)
		destination_remove_partial(dest);
	else
		release_reserved(fd);
}

/*
 * Open and lock the data file of MANIFEST, as the session that receives it does. Otherwise it could
 * be pruned as an orphan before the manifest is renamed.
 */
static int lock_data_file(const struct destination *dest, const struct manifest *manifest,
			  int *ret_fd, struct ferry_error *err)
{
	char name[STORE_FILENAME_SIZE];
	ferry_autoclose int fd = -1;
	struct stat st;

	store_dir_name(name, manifest->domain, manifest->id, STORE_SUFFIX_DATA);
	fd = openat(dest->dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) < 0)
		return error_fail(err, EBUSY, "%s/%s is being written or deleted", dest->dir_path,
				  name);
	if (fd < 0 || fstat(fd, &st) < 0 || !S_ISREG(st.st_mode) || st.st_nlink == 0 ||
	    (uint64_t)st.st_size != manifest->stored_bytes)
		return error_fail(err, EBADMSG,
				  "%s/%s does not match its manifest (%" PRIu64 " bytes); send it "
				  "first",
				  dest->dir_path, name, manifest->stored_bytes);
	*ret_fd = take_fd(&fd);
	return 0;
}

/*
 * Validate a received manifest, and lock its data file. The manifest is mapped and its chunk list
 * skipped, so that the session's memory use does not depend on the size of the guest.
 */
static int check_manifest(const struct destination *dest, int fd, uint64_t size, int *ret_data_fd,
			  struct ferry_error *err)
{
	ferry_cleanup(manifest_clear) struct manifest manifest = { .chunks = NULL };
	void *text;
	int r;

	if (size == 0 || size > MANIFEST_TEXT_MAX)
		return error_fail(err, EBADMSG, "%s: invalid manifest of %" PRIu64 " bytes",
				  dest->name, size);
	text = mmap(NULL, size, PROT_READ, MAP_SHARED, fd, 0);
	if (text == MAP_FAILED)
		return destination_error(dest, dest->part, "read", errno, err);

	r = store_dir_manifest(dest->dir_path, dest->domain, dest->id, text, size,
			       manifest_head_from_json, &manifest, err);
	munmap(text, size);
	if (r < 0)
		return r;
	return lock_data_file(dest, &manifest, ret_data_fd, err);
}

int destination_commit(const struct destination *dest, int fd, uint64_t size,
		       struct ferry_error *err)
{
	ferry_autoclose int data_fd = -1;

	if (ftruncate(fd, (off_t)size) < 0 || fsync(fd) < 0)
		return destination_error(dest, dest->part, "sync", errno, err);
	if (dest->kind == DESTINATION_MANIFEST) {
		int r = check_manifest(dest, fd, size, &data_fd, err);

		if (r < 0)
			return r;
	}
	if (strcmp(dest->part, dest->name) != 0 &&
	    renameat(dest->dir, dest->part, dest->dir, dest->name) < 0)
		return destination_error(dest, dest->name, "replace", errno, err);
	if (fsync(dest->dir) < 0)
		return destination_error(dest, dest->name, "sync", errno, err);
	return 0;
}

int destination_open_read(const struct destination *dest, int *ret_fd, struct ferry_error *err)
{
	int fd = openat(dest->dir, dest->name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

	if (fd < 0)
		return destination_error(dest, dest->name, "open", errno, err);
	*ret_fd = fd;
	return 0;
}
