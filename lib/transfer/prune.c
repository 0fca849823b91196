/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Removes what unfinished transfers have left. Files that are still being written are locked, and
 * stay. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/checkpoint/store_dir.h"
#include "lib/transfer/frame.h"
#include "lib/transfer/serve.h"
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/ocf.h"

/* Whether a file of this name may be removed when it is old. */
typedef bool (*left_fn)(const char *name);

static bool is_part(const char *name)
{
	size_t len = strlen(name);

	return name[0] == '.' && len > 6 && strcmp(name + len - 5, ".part") == 0;
}

static bool is_table(const char *name)
{
	return frame_token_valid((const unsigned char *)name, strlen(name));
}

static int prune_one(int dir, const char *name, int64_t age_ms)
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
static int prune_below(int dir, left_fn left, int64_t age_ms, int depth)
{
	ferry_autoclosedir DIR *d = fdopendir(dir);
	struct dirent *entry;
	int first = 0;

	if (!d) {
		close(dir);
		return -errno;
	}
	while ((entry = readdir(d))) {
		int r = 0, below;

		if (left(entry->d_name)) {
			r = prune_one(dirfd(d), entry->d_name, age_ms);
		} else if (depth > 1 && entry->d_name[0] != '.') {
			below = openat(dirfd(d), entry->d_name,
				       O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
			r = below < 0 ? 0 : prune_below(below, left, age_ms, depth - 1);
		}
		if (first == 0)
			first = r;
	}
	return first;
}

static void prune(const char *path, left_fn left, int64_t age_ms, int depth,
		  struct ferry_error *err)
{
	int dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int r = dir < 0 ? (errno == ENOENT ? 0 : -errno) : prune_below(dir, left, age_ms, depth);

	if (r < 0)
		error_set(err, OCF_ERR_GENERIC, -r,
			  "what old transfers have left in %s cannot be taken away: %s", path,
			  strerror(-r));
}

int transfer_prune(const struct serve_opts *opts, int64_t age_ms, struct ferry_error *err)
{
	struct ferry_error why = FERRY_ERROR_INIT;

	if (opts->files)
		prune(opts->files, is_part, age_ms, FRAME_DEPTH_MAX, &why);
	for (const char *const *s = opts->stores; *s; s++)
		store_dir_remove_partial(*s, NULL, age_ms, &why);
	prune(opts->run, is_table, 0, 1, &why);
	return why.code ? error_set(err, why.code, why.err, "%s", why.text) : 0;
}
