/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lib/disk/handoff_file.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>

#include "lib/cluster/cluster.h"
#include "lib/util/cleanup.h"
#include "lib/util/deadline.h"
#include "lib/util/ids.h"
#include "lib/util/io.h"
#include "lib/util/ocf.h"

#define HANDOFF_DIR "/run/ferry/handoff"
#define PATH_SIZE (sizeof HANDOFF_DIR + NAME_SIZE + 8)
#define LOCK_RETRY_MS 20 /* short, because a guest may be paused meanwhile */
#define ASK_MS 3000 /* for the controller's answer, for which a monitor waits */

static const char *const words[] = { [HANDOFF_RELEASED] = "gave", [HANDOFF_ACQUIRED] = "took" };

static int path_of(enum handoff_object of, const char *resource, char *ret, size_t size)
{
	if (!name_valid(resource))
		return -EINVAL;
	snprintf(ret, size, HANDOFF_DIR "/%s.%s", of == HANDOFF_DISK ? "disk" : "gate", resource);
	return 0;
}

/* No answer may mean that the DC has died: a degraded monitor would then delay its fencing. */
static bool at_rest(void)
{
	bool idle = false;

	return cluster_is_idle(deadline_in(ASK_MS), &idle, NULL) == 0 && idle;
}

enum handoff handoff_file_read(enum handoff_object of, const char *resource, bool *ret_fresh)
{
	ferry_autofree char *text = NULL;
	char path[PATH_SIZE], word[8];
	int64_t since, age;

	if (ret_fresh)
		*ret_fresh = false;
	if (path_of(of, resource, path, sizeof path) < 0 ||
	    io_read_file(path, 64, &text, NULL) < 0 ||
	    sscanf(text, "%7s %" SCNd64, word, &since) != 2)
		return HANDOFF_NONE;
	age = now_ms() - since;
	if (ret_fresh)
		*ret_fresh = (age >= 0 && age < HANDOFF_FRESH_MS) || !at_rest();
	for (int h = HANDOFF_RELEASED; h <= HANDOFF_ACQUIRED; h++)
		if (strcmp(word, words[h]) == 0)
			return (enum handoff)h;
	return HANDOFF_NONE;
}

int handoff_file_begin(enum handoff_object of, const char *resource, enum handoff h,
		       struct ferry_error *err)
{
	enum handoff old = handoff_file_read(of, resource, NULL);
	char path[PATH_SIZE], text[40];
	int r = path_of(of, resource, path, sizeof path);

	if (old != HANDOFF_NONE && old != h)
		return 0;
	snprintf(text, sizeof text, "%s %" PRId64 "\n", words[h], now_ms());
	if (r == 0)
		r = io_make_dirs(HANDOFF_DIR, 0700);
	if (r == 0)
		r = io_replace_file(path, text, strlen(text), 0600);
	return r < 0 ? error_set(err, OCF_ERR_GENERIC, -r, HANDOFF_DIR ": %s", strerror(-r)) : 0;
}

void handoff_file_done(enum handoff_object of, const char *resource, enum handoff h)
{
	if (handoff_file_read(of, resource, NULL) != h)
		handoff_file_end(of, resource);
}

void handoff_file_end(enum handoff_object of, const char *resource)
{
	char path[PATH_SIZE];

	if (path_of(of, resource, path, sizeof path) == 0)
		io_remove_file(path);
}

int handoff_file_lock(const char *resource, struct ferry_deadline deadline)
{
	ferry_autoclose int fd = -1;
	char path[PATH_SIZE];
	int r = name_valid(resource) ? io_make_dirs(HANDOFF_DIR, 0700) : -EINVAL;

	if (r < 0)
		return r;
	snprintf(path, sizeof path, HANDOFF_DIR "/lock.%s", resource);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd < 0)
		return -errno;
	while (flock(fd, LOCK_EX | LOCK_NB) < 0) {
		if (errno != EWOULDBLOCK && errno != EINTR)
			return -errno;
		if (deadline_passed(deadline))
			return -ETIMEDOUT;
		deadline_sleep(deadline, LOCK_RETRY_MS);
	}
	return take_fd(&fd);
}
