/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/fence/file.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>

#include "lib/fence/decision.h"
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/io.h"

#define FENCE_DIR "/run/ferry/fence"
/* The CIB can be replaced, by an administrator or a joining node, so the markers expire. */
#define CLEAR_VALID_S 900
#define BANNED_VALID_S 60

struct path {
	char text[sizeof FENCE_DIR + NAME_SIZE + 16];
};

static const char *path_of(const char *resource, enum fence_file kind, struct path *p)
{
	static const char *const kinds[] = {
		"active", "update", "override", "clear", "banned", "timeout",
	};

	snprintf(p->text, sizeof p->text, FENCE_DIR "/%s.%s", resource, kinds[kind]);
	return p->text;
}

static int create(const char *resource, enum fence_file kind)
{
	int r = name_valid(resource) ? io_make_dirs(FENCE_DIR, 0700) : -EINVAL;
	struct path p = { "" };

	if (r < 0)
		return r;
	r = open(path_of(resource, kind, &p), O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	return r < 0 ? -errno : r;
}

int fence_file_lock(const char *resource, enum fence_file kind)
{
	ferry_autoclose int fd = create(resource, kind);

	if (fd >= 0 && flock(fd, kind == FENCE_FILE_ACTIVE ? LOCK_SH : LOCK_EX) < 0)
		return -errno;
	return take_fd(&fd);
}

bool fence_file_is_locked(const char *resource, enum fence_file kind)
{
	struct path p = { "" };
	ferry_autoclose int fd = open(path_of(resource, kind, &p), O_RDONLY | O_CLOEXEC);
	int conflicting = kind == FENCE_FILE_ACTIVE ? LOCK_EX : LOCK_SH;

	return fd >= 0 && flock(fd, conflicting | LOCK_NB) < 0 && errno == EWOULDBLOCK;
}

void fence_file_mark(const char *resource, enum fence_file kind)
{
	enum fence_file other = kind == FENCE_FILE_CLEAR ? FENCE_FILE_BANNED : FENCE_FILE_CLEAR;
	ferry_autoclose int fd = create(resource, kind);
	struct path p = { "" };

	if (fd >= 0)
		futimens(fd, NULL);
	if (kind != FENCE_FILE_TIMEOUT)
		unlink(path_of(resource, other, &p));
}

bool fence_file_is_marked(const char *resource, enum fence_file kind)
{
	struct path p = { "" };

	return access(path_of(resource, kind, &p), F_OK) == 0;
}

bool fence_file_is_recent(const char *resource, enum fence_file kind, int seconds)
{
	struct stat st;
	struct path p = { "" };

	return stat(path_of(resource, kind, &p), &st) == 0 &&
	       llabs(wall_ms() / 1000 - st.st_mtime) < seconds;
}

bool fence_file_reconcile_due(const struct drbd_state *state)
{
	bool due;

	if (drbd_fully_redundant(state))
		due = !fence_file_is_recent(state->resource, FENCE_FILE_CLEAR, CLEAR_VALID_S);
	else
		due = fence_is_suspended(state) ||
		      (fence_file_is_marked(state->resource, FENCE_FILE_BANNED) &&
		       !fence_file_is_recent(state->resource, FENCE_FILE_BANNED, BANNED_VALID_S));
	return due && !fence_file_is_locked(state->resource, FENCE_FILE_ACTIVE);
}
