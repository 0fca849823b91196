/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds, opens and removes checkpoints in a directory. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/checkpoint/store_dir.h"
#include "lib/checkpoint/store_priv.h"
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"

bool store_dir_parse(const char *name, char ret_domain[NAME_SIZE], char ret_id[NONCE_SIZE],
		     const char **ret_kind)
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
	*ret_kind = dot + 1;
	return nonce_valid(ret_id) && domain_name_valid(ret_domain) &&
	       (strcmp(*ret_kind, STORE_SUFFIX_DATA) == 0 ||
		strcmp(*ret_kind, STORE_SUFFIX_MANIFEST) == 0 ||
		strcmp(*ret_kind, STORE_SUFFIX_TMP) == 0);
}

/* Open a regular file; a symbolic link is not followed. -ENOENT without filling ERR. */
static int open_file(int dir, const char *path, const char *name, int *ret_fd, uint64_t *ret_size,
		     struct ferry_error *err)
{
	ferry_autoclose int fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	struct stat st;

	if (fd < 0 && errno == ENOENT)
		return -ENOENT;
	if (fd < 0 && errno == ELOOP)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "%s/%s is a symbolic link: it is not followed", path, name);
	if (fd < 0 || fstat(fd, &st) < 0)
		return error_set(err, OCF_ERR_GENERIC, errno, "%s/%s cannot be opened: %s", path,
				 name, strerror(errno));
	if (!S_ISREG(st.st_mode))
		return error_set(err, OCF_ERR_GENERIC, EBADMSG, "%s/%s is no regular file", path,
				 name);
	*ret_fd = take_fd(&fd);
	*ret_size = (uint64_t)st.st_size;
	return 0;
}

int store_dir_manifest(const char *path, const char *domain, const char *id, const char *text,
		       size_t size, manifest_parse_fn read, struct manifest *ret_m,
		       struct ferry_error *err)
{
	struct manifest manifest;
	int r = read(text, size, &manifest, err);

	if (r < 0) {
		error_context(err, "%s/%s.%s.%s", path, domain, id, STORE_SUFFIX_MANIFEST);
		return r;
	}
	if (strcmp(manifest.domain, domain) != 0 || strcmp(manifest.id, id) != 0) {
		error_set(err, OCF_ERR_GENERIC, EBADMSG,
			  "%s/%s.%s.%s is the manifest of %s.%s: it has been renamed or copied",
			  path, domain, id, STORE_SUFFIX_MANIFEST, manifest.domain, manifest.id);
		manifest_clear(&manifest);
		return -EBADMSG;
	}
	*ret_m = manifest;
	return 0;
}

static int load(int dir, const char *path, const char *domain, const char *id,
		struct manifest *ret_m, struct ferry_error *err)
{
	char name[STORE_FILENAME_SIZE];
	ferry_autofree char *text = NULL;
	ferry_autoclose int fd = -1;
	uint64_t size;
	int r;

	store_dir_name(name, domain, id, STORE_SUFFIX_MANIFEST);
	r = open_file(dir, path, name, &fd, &size, err);
	if (r < 0)
		return r;
	if (size == 0 || size > MANIFEST_TEXT_MAX)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "%s/%s is no manifest: it has %" PRIu64 " bytes", path, name,
				 size);
	text = malloc(size);
	if (!text)
		return error_set(err, OCF_ERR_GENERIC, ENOMEM, "no memory to read %s/%s", path,
				 name);
	r = io_pread_all(fd, text, size, 0);
	if (r < 0)
		return error_set(err, OCF_ERR_GENERIC, -r, "%s/%s cannot be read: %s", path, name,
				 strerror(-r));
	return store_dir_manifest(path, domain, id, text, size, manifest_from_json, ret_m, err);
}

/* 1 with the next file of DOMAIN (NULL: of any), 0 at the end of the directory, -errno. */
static int next(DIR *d, const char *domain, char of[NAME_SIZE], char id[NONCE_SIZE],
		const char **ret_kind)
{
	struct dirent *entry;

	for (;;) {
		errno = 0;
		entry = readdir(d);
		if (!entry)
			return -errno;
		if (store_dir_parse(entry->d_name, of, id, ret_kind) &&
		    (!domain || strcmp(of, domain) == 0))
			return 1;
	}
}

static int open_list(const char *path, DIR **ret_d, struct ferry_error *err)
{
	ferry_autoclose int fd = -1;
	int r = store_dir_open(path, false, &fd, err);

	if (r < 0)
		return r;
	*ret_d = fdopendir(fd);
	if (!*ret_d)
		return error_set(err, OCF_ERR_GENERIC, errno, "%s cannot be listed: %s", path,
				 strerror(errno));
	take_fd(&fd);
	return 0;
}

/* Call FN for each file of DOMAIN (NULL: of any) until it returns something other than 0, which is
 * returned. A directory that does not exist has no files. */
typedef int (*file_fn)(int dir, const char *path, const char *domain, const char *id,
		       const char *kind, const void *arg, struct ferry_error *err);
static int each_file(const char *path, const char *domain, file_fn fn, const void *arg,
		     struct ferry_error *err)
{
	ferry_autoclosedir DIR *d = NULL;
	char of[NAME_SIZE], id[NONCE_SIZE];
	const char *kind;
	int r = open_list(path, &d, err);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	while ((r = next(d, domain, of, id, &kind)) > 0) {
		r = fn(dirfd(d), path, of, id, kind, arg, err);
		if (r != 0)
			return r;
	}
	return r == 0 ? 0
		      : error_set(err, OCF_ERR_GENERIC, -r, "%s cannot be listed: %s", path,
				  strerror(-r));
}

struct scan {
	store_scan_fn fn;
	void *arg;
};

static int scan_one(int dir, const char *path, const char *domain, const char *id, const char *kind,
		    const void *arg, struct ferry_error *err)
{
	const struct scan *s = arg;
	struct ferry_error why = FERRY_ERROR_INIT;
	struct manifest manifest;
	int r;

	(void)err;
	if (strcmp(kind, STORE_SUFFIX_MANIFEST) != 0)
		return 0;
	memset(&manifest, 0, sizeof manifest);
	r = load(dir, path, domain, id, &manifest, &why);
	if (r == -ENOENT)
		return 0; /* removed meanwhile */
	r = s->fn(s->arg, id, r == 0 ? &manifest : NULL, &why);
	manifest_clear(&manifest);
	return r;
}

int store_dir_scan(const char *path, const char *domain, store_scan_fn fn, void *arg,
		   struct ferry_error *err)
{
	return each_file(path, domain, scan_one, &(struct scan){ fn, arg }, err);
}

int store_dir_data(const char *path, const struct manifest *manifest, int *ret_fd,
		   uint64_t *ret_base, struct ferry_error *err)
{
	char name[STORE_FILENAME_SIZE];
	ferry_autoclose int dir = -1, fd = -1;
	uint64_t size;
	int r = store_dir_open(path, false, &dir, err);

	store_dir_name(name, manifest->domain, manifest->id, STORE_SUFFIX_DATA);
	if (r == 0)
		r = open_file(dir, path, name, &fd, &size, err);
	if (r == -ENOENT)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "%s/%s is not there: the checkpoint has lost its data", path,
				 name);
	if (r < 0)
		return r;
	if (size != manifest->stored_bytes)
		return error_set(err, OCF_ERR_GENERIC, EBADMSG,
				 "%s/%s has %" PRIu64 " bytes, and its manifest names %" PRIu64,
				 path, name, size, manifest->stored_bytes);
	store_io_direct(fd);
	*ret_fd = take_fd(&fd);
	*ret_base = 0;
	return 0;
}

/* ---- removing ---- */

static int unlink_kind(int dir, const char *path, const char *domain, const char *id,
		       const char *kind, bool *did, struct ferry_error *err)
{
	char name[STORE_FILENAME_SIZE];

	store_dir_name(name, domain, id, kind);
	if (unlinkat(dir, name, 0) < 0)
		return errno == ENOENT ? 0
				       : error_set(err, OCF_ERR_GENERIC, errno,
						   "%s/%s cannot be removed: %s", path, name,
						   strerror(errno));
	if (did)
		*did = true;
	return 0;
}

static int flush_dir(int dir, const char *path, struct ferry_error *err)
{
	return fsync(dir) == 0 ? 0
			       : error_set(err, OCF_ERR_GENERIC, errno, "%s cannot be flushed: %s",
					   path, strerror(errno));
}

/* Remove a checkpoint. -EBUSY, without filling ERR, if a running process is writing it. The
 * manifest goes first, and is flushed before the data is removed. The removal of the data needs no
 * flush: if a crash undoes it, a prune removes the data later. */
static int take_away(int dir, const char *path, const char *domain, const char *id,
		     struct ferry_error *err)
{
	char name[STORE_FILENAME_SIZE];
	ferry_autoclose int fd = -1;
	bool text = false;
	int r;

	store_dir_name(name, domain, id, STORE_SUFFIX_DATA);
	fd = openat(dir, name, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK)
		return -EBUSY;
	r = unlink_kind(dir, path, domain, id, STORE_SUFFIX_MANIFEST, &text, err);
	if (r == 0 && text)
		r = flush_dir(dir, path, err);
	if (r == 0)
		r = unlink_kind(dir, path, domain, id, STORE_SUFFIX_TMP, NULL, err);
	if (r == 0)
		r = unlink_kind(dir, path, domain, id, STORE_SUFFIX_DATA, NULL, err);
	return r;
}

int store_dir_remove(const char *path, const char *domain, const char *id, struct ferry_error *err)
{
	ferry_autoclose int dir = -1;
	int r = store_dir_open(path, false, &dir, err);

	if (r < 0)
		return r == -ENOENT ? 0 : r;
	r = take_away(dir, path, domain, id, err);
	if (r == -EBUSY)
		return error_set(err, OCF_ERR_GENERIC, EBUSY,
				 "the checkpoint %s of %s in %s is being written: not removed", id,
				 domain, path);
	return r;
}

/* Remove data without a manifest. Whoever writes or receives a checkpoint holds the lock on its
 * data until the manifest is there: so with the lock held and no manifest in sight, the data is a
 * leftover. */
static int take_left(int dir, const char *path, const char *domain, const char *id, int64_t age_ms,
		     struct ferry_error *err)
{
	char data[STORE_FILENAME_SIZE], text[STORE_FILENAME_SIZE], part[STORE_FILENAME_SIZE];
	ferry_autoclose int fd = -1;
	struct stat st;
	int r;

	store_dir_name(data, domain, id, STORE_SUFFIX_DATA);
	store_dir_name(text, domain, id, STORE_SUFFIX_MANIFEST);
	store_dir_name(part, domain, id, STORE_SUFFIX_TMP);
	fd = openat(dir, data, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0 ? errno != ENOENT : flock(fd, LOCK_EX | LOCK_NB) < 0)
		return 0;
	if (fstatat(dir, text, &st, AT_SYMLINK_NOFOLLOW) == 0 || errno != ENOENT)
		return 0;
	if ((fd < 0 ? fstatat(dir, part, &st, AT_SYMLINK_NOFOLLOW) : fstat(fd, &st)) < 0 ||
	    wall_ms() - (int64_t)st.st_mtim.tv_sec * 1000 < age_ms)
		return 0;
	r = unlink_kind(dir, path, domain, id, STORE_SUFFIX_TMP, NULL, err);
	return r < 0 ? r : unlink_kind(dir, path, domain, id, STORE_SUFFIX_DATA, NULL, err);
}

static int prune_one(int dir, const char *path, const char *domain, const char *id,
		     const char *kind, const void *keep, struct ferry_error *err)
{
	int r = keep && strcmp(id, keep) == 0 ? 0 : take_away(dir, path, domain, id, err);

	(void)kind;
	return r == -EBUSY ? 0 : r;
}

int store_dir_prune(const char *path, const char *domain, const char *keep, struct ferry_error *err)
{
	return each_file(path, domain, prune_one, keep, err);
}

static int tidy_one(int dir, const char *path, const char *domain, const char *id, const char *kind,
		    const void *age_ms, struct ferry_error *err)
{
	return strcmp(kind, STORE_SUFFIX_MANIFEST) == 0
		       ? 0
		       : take_left(dir, path, domain, id, *(const int64_t *)age_ms, err);
}

int store_dir_remove_partial(const char *path, const char *domain, int64_t age_ms,
			     struct ferry_error *err)
{
	return each_file(path, domain, tidy_one, &age_ms, err);
}
