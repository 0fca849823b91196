/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The locks and markers of ferry-fence. */
#include "lib/fence/file.h"

#include <errno.h>

#include "lib/fence/decision.h"
#include "lib/util/ocf.h"
#include "lib/util/statefile.h"

/* The CIB can be replaced, by an administrator or a joining node, so the markers expire. */
#define CLEAR_VALID_S 900
#define BANNED_VALID_S 60

static const struct statefile files[] = {
	[FENCE_FILE_ACTIVE] = { STATEFILE_LOCK, ".fence-active", name_valid },
	[FENCE_FILE_UPDATE] = { STATEFILE_LOCK, ".fence-update", name_valid },
	[FENCE_FILE_RELAX] = { STATEFILE_LOCK, ".fence-relax", name_valid },
	[FENCE_FILE_OVERRIDE] = { STATEFILE_LOCK, ".fence-override", name_valid },
	[FENCE_FILE_CLEAR] = { STATEFILE_RUN "/fence", ".clear", name_valid },
	[FENCE_FILE_BANNED] = { STATEFILE_RUN "/fence", ".banned", name_valid },
	[FENCE_FILE_TIMEOUT] = { STATEFILE_RUN "/fence", ".timeout", name_valid },
};

int fence_file_lock(const char *resource, enum fence_file kind)
{
	int mode = kind == FENCE_FILE_ACTIVE ? LOCK_SH : LOCK_EX;

	return statefile_lock(&files[kind], resource, mode, deadline_never(), NULL);
}

int fence_file_lock_ban(const char *resource, struct ferry_deadline deadline,
			struct ferry_error *err)
{
	const int fd = statefile_lock(&files[FENCE_FILE_RELAX], resource, LOCK_EX, deadline, err);

	if (fd == -EWOULDBLOCK)
		error_set(err, OCF_ERR_GENERIC, EBUSY,
			  "%s: cannot demote while ferry-fence is waiting for the CIB", resource);
	return fd;
}

bool fence_file_is_locked(const char *resource, enum fence_file kind)
{
	int conflicting = kind == FENCE_FILE_ACTIVE ? LOCK_EX : LOCK_SH;

	return statefile_is_locked(&files[kind], resource, conflicting);
}

void fence_file_mark(const char *resource, enum fence_file kind)
{
	enum fence_file other = kind == FENCE_FILE_CLEAR ? FENCE_FILE_BANNED : FENCE_FILE_CLEAR;

	statefile_write(&files[kind], resource, "", NULL);
	if (kind != FENCE_FILE_TIMEOUT)
		statefile_remove(&files[other], resource, NULL);
}

bool fence_file_is_marked(const char *resource, enum fence_file kind)
{
	return statefile_exists(&files[kind], resource);
}

bool fence_file_is_recent(const char *resource, enum fence_file kind, int seconds)
{
	return statefile_is_recent(&files[kind], resource, seconds);
}

static bool has_work(const struct drbd_state *state)
{
	const char *resource = state->resource;

	if (drbd_fully_redundant(state))
		return !fence_file_is_recent(resource, FENCE_FILE_CLEAR, CLEAR_VALID_S);
	if (fence_is_suspended(state))
		return true;
	if (fence_is_ahead(state) || fence_file_is_marked(resource, FENCE_FILE_BANNED))
		return !fence_file_is_recent(resource, FENCE_FILE_BANNED, BANNED_VALID_S);
	return false;
}

bool fence_file_reconcile_due(const struct drbd_state *state)
{
	return has_work(state) && !fence_file_is_locked(state->resource, FENCE_FILE_ACTIVE);
}
