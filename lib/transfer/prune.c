/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Removes the leftovers of unfinished transfers. Files in use are locked, and are skipped. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/checkpoint/store_dir.h"
#include "lib/transfer/frame.h"
#include "lib/transfer/serve.h"
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"

/* Selects the files that may be removed once they are old enough. */
typedef bool (*name_filter_fn)(const char *name);

static bool is_partial_file(const char *name)
{
	size_t len = strlen(name);

	return name[0] == '.' && len > 6 && strcmp(name + len - 5, ".part") == 0;
}

static int prune_file(int dir, const char *name, int64_t age_ms)
{
	ferry_autoclose int fd = openat(dir, name, O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	struct stat st;

	if (fd < 0 || fstat(fd, &st) < 0)
		return errno == ENOENT ? 0 : -errno;
	if (!S_ISREG(st.st_mode) || wall_ms() - (int64_t)st.st_mtim.tv_sec * 1000 < age_ms ||
	    flock(fd, LOCK_EX | LOCK_NB) < 0)
		return 0;
	return unlinkat(dir, name, 0) < 0 ? -errno : 0;
}

/* Takes ownership of DIR. Returns the first failure. */
static int prune_tree(int dir, name_filter_fn matches, int64_t age_ms, int depth)
{
	ferry_autoclosedir DIR *listing = fdopendir(dir);
	struct dirent *entry;
	int first_error = 0;

	if (!listing) {
		close(dir);
		return -errno;
	}
	while ((entry = readdir(listing))) {
		int r = 0, subdir;

		if (matches(entry->d_name)) {
			r = prune_file(dirfd(listing), entry->d_name, age_ms);
		} else if (depth > 1 && entry->d_name[0] != '.') {
			subdir = openat(dirfd(listing), entry->d_name,
					O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
			r = subdir < 0 ? 0 : prune_tree(subdir, matches, age_ms, depth - 1);
		}
		if (first_error == 0)
			first_error = r;
	}
	return first_error;
}

static void prune(const char *path, name_filter_fn matches, int64_t age_ms, int depth,
		  struct ferry_error *err)
{
	int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int r = 0;

	if (dir >= 0)
		r = prune_tree(dir, matches, age_ms, depth);
	else if (errno != ENOENT)
		r = -errno;
	if (r < 0)
		error_errno(err, -r, "cannot prune unfinished transfers in %s", path);
}

int transfer_prune(const struct serve_opts *opts, int64_t age_ms, struct ferry_error *err)
{
	struct ferry_error cause = FERRY_ERROR_INIT;

	if (opts->files)
		prune(opts->files, is_partial_file, age_ms, FRAME_DEPTH_MAX, &cause);
	for (const char *const *store = opts->stores; *store; store++)
		store_dir_remove_partial(*store, NULL, age_ms, &cause);
	prune(opts->run, nonce_valid, 0, 1, &cause);
	if (cause.code)
		return error_copy(err, &cause);
	return 0;
}
