/* SPDX-License-Identifier: GPL-2.0-or-later */
/* State files and locks. */
#include "lib/util/statefile.h"

#include <errno.h>
#include <fcntl.h>
#include <glib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/util/cleanup.h"
#include "lib/util/io.h"
#include "lib/util/json.h"
#include "lib/util/ocf.h"

#define CONTENT_MAX (8 * 1024 * 1024)

/*
 * flock() has no timeout. Retry often at first, because a guest may be paused meanwhile, and less
 * often later: in a standby, every guest's action may be waiting.
 */
#define LOCK_RETRY_MIN_MS 20
#define LOCK_RETRY_MAX_MS 250
#define LOCK_RETRY_SHARE 8

static bool is_file_name(const char *name)
{
	return name[0] && !strchr(name, '/') && strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
}

char *statefile_path(const struct statefile *file, const char *key, struct ferry_error *err)
{
	if (key && is_file_name(key) && (!file->key_valid || file->key_valid(key)))
		return g_strconcat(file->dir, "/", key, file->suffix, NULL);

	error_set(err, OCF_ERR_INSTALLED, EINVAL, "%s: invalid name '%s'", file->dir,
		  key ? key : "");
	return NULL;
}

int statefile_error(const struct statefile *file, const char *key, int result,
		    struct ferry_error *err)
{
	return error_wrap(err, result, "%s/%s%s", file->dir, key, file->suffix);
}

int statefile_read(const struct statefile *file, const char *key, char **ret_text, size_t *ret_len,
		   struct ferry_error *err)
{
	ferry_autofree char *path = statefile_path(file, key, err);
	int r;

	if (!path)
		return -EINVAL;
	r = io_read_file(path, CONTENT_MAX, ret_text, ret_len);
	return r == -ENOENT ? r : file_error(path, r, err);
}

int statefile_read_json(const struct statefile *file, const char *key, struct json_object **ret_obj,
			struct ferry_error *err)
{
	ferry_autofree char *text = NULL;
	size_t len = 0;
	int r = statefile_read(file, key, &text, &len, err);

	if (r < 0)
		return r;
	*ret_obj = json_read_object(text, len, err);
	if (!*ret_obj)
		return statefile_error(file, key, -EINVAL, err);
	return 0;
}

int statefile_write_len(const struct statefile *file, const char *key, const char *text, size_t len,
			struct ferry_error *err)
{
	ferry_autofree char *path = statefile_path(file, key, err);
	int r;

	if (!path)
		return -EINVAL;
	if (!text)
		return file_error(path, -ENOMEM, err);
	r = io_make_dirs(file->dir, 0700);
	if (r < 0)
		return file_error(path, r, err);
	return file_error(path, io_replace_file(path, text, len, 0600), err);
}

int statefile_write(const struct statefile *file, const char *key, const char *text,
		    struct ferry_error *err)
{
	return statefile_write_len(file, key, text, text ? strlen(text) : 0, err);
}

int statefile_write_json(const struct statefile *file, const char *key, struct json_object *obj,
			 struct ferry_error *err)
{
	ferry_autofree char *text = obj ? json_write_line(json_object_get(obj)) : NULL;

	return statefile_write(file, key, text, err);
}

int statefile_remove(const struct statefile *file, const char *key, struct ferry_error *err)
{
	ferry_autofree char *path = statefile_path(file, key, err);

	if (!path)
		return -EINVAL;
	return file_error(path, io_remove_file(path), err);
}

bool statefile_exists(const struct statefile *file, const char *key)
{
	ferry_autofree char *path = statefile_path(file, key, NULL);

	return path && access(path, F_OK) == 0;
}

char **statefile_list(const struct statefile *file)
{
	g_autoptr(GStrvBuilder) keys = g_strv_builder_new();
	g_autoptr(GDir) dir = g_dir_open(file->dir, 0, NULL);
	const char *name;

	while (dir && (name = g_dir_read_name(dir))) {
		g_autofree char *key = NULL;

		if (!g_str_has_suffix(name, file->suffix))
			continue;
		key = g_strndup(name, strlen(name) - strlen(file->suffix));
		if (!file->key_valid || file->key_valid(key))
			g_strv_builder_add(keys, key);
	}
	return g_strv_builder_end(keys);
}

bool statefile_is_recent(const struct statefile *file, const char *key, int64_t seconds)
{
	ferry_autofree char *path = statefile_path(file, key, NULL);
	struct stat st;

	return path && stat(path, &st) == 0 && llabs(wall_ms() / 1000 - st.st_mtime) < seconds;
}

void statefile_expire(const struct statefile *file, const char *key)
{
	static const struct timespec epoch[2];
	ferry_autofree char *path = statefile_path(file, key, NULL);

	if (path)
		utimensat(AT_FDCWD, path, epoch, 0);
}

void statefile_renew(const struct statefile *file, const char *key)
{
	ferry_autofree char *path = statefile_path(file, key, NULL);

	if (path)
		utimensat(AT_FDCWD, path, NULL, 0);
}

int statefile_lock(const struct statefile *file, const char *key, int mode,
		   struct ferry_deadline deadline, struct ferry_error *err)
{
	ferry_autofree char *path = statefile_path(file, key, err);
	const int64_t start_ms = now_ms();
	ferry_autoclose int fd = -1;
	int r;

	if (!path)
		return -EINVAL;
	r = io_make_dirs(file->dir, 0700);
	if (r < 0)
		return file_error(path, r, err);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0)
		return file_error(path, -errno, err);

	if (deadline.at != deadline_never().at)
		mode |= LOCK_NB;
	while (flock(fd, mode) < 0) {
		if (errno != EWOULDBLOCK && errno != EINTR)
			return file_error(path, -errno, err);
		if (deadline_passed(deadline))
			return -EWOULDBLOCK;
		deadline_sleep(deadline, CLAMP((now_ms() - start_ms) / LOCK_RETRY_SHARE,
					       LOCK_RETRY_MIN_MS, LOCK_RETRY_MAX_MS));
	}
	return take_fd(&fd);
}

bool statefile_is_locked(const struct statefile *file, const char *key, int mode)
{
	ferry_autofree char *path = statefile_path(file, key, NULL);
	ferry_autoclose int fd = path ? open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW) : -1;

	return fd >= 0 && flock(fd, mode | LOCK_NB) < 0 && errno == EWOULDBLOCK;
}

int statefile_lock_as_holder(const struct statefile *file, const char *key, struct ferry_error *err)
{
	g_autofree char *path = statefile_path(file, key, err);
	struct flock lock = { .l_type = F_WRLCK };
	ferry_autoclose int fd = -1;

	if (!path)
		return -EINVAL;
	io_make_dirs(file->dir, 0700);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd < 0)
		return file_error(path, -errno, err);
	if (fcntl(fd, F_SETLK, &lock) < 0)
		return -EBUSY;
	return take_fd(&fd);
}

pid_t statefile_find_holder(const struct statefile *file, const char *key)
{
	g_autofree char *path = statefile_path(file, key, NULL);
	ferry_autoclose int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
	struct flock lock = { .l_type = F_RDLCK };

	if (fd < 0 || fcntl(fd, F_GETLK, &lock) < 0 || lock.l_type == F_UNLCK)
		return 0;
	return lock.l_pid;
}
